"""Lays out every table and paragraph that a command prints. Nothing is ever cut.

In a pipe, a table has all its columns, and no line is wrapped. In a terminal that is too narrow, it loses its
optional columns; if the others still do not fit, it becomes one record after another.
"""

import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import zip_longest

from galera_swarm.workstation.terminal.device import Device, device_of, style_of
from galera_swarm.workstation.terminal.wrapping import width_of, wrap

_GAP = "  "
#: Prose in a narrower column is harder to read than a record.
_NARROWEST_PROSE = 24


class Table:
    """Rows of text under titles. A cell may be a `Text`, and may have several lines.

    optional: the columns that a narrow terminal may lose, the most important first.
    wrapped: the column with prose, which alone may break its lines. right: the columns with numbers.
    widths: the least width of columns, for rows that are printed as they arrive.
    has_heading: whether the titles are printed above the rows.
    whole: how to see the columns that were lost; empty if the text around the table says so.
    """

    def __init__(
        self,
        *titles: str,
        optional: Sequence[str] = (),
        wrapped: str = "",
        right: Sequence[str] = (),
        widths: Mapping[str, int] | None = None,
        has_heading: bool = True,
        whole: str = "add `| cat`",
    ) -> None:
        self.titles, self.optional, self.wrapped, self.right = titles, optional, wrapped, right
        self.widths, self.has_heading, self.whole = widths or {}, has_heading, whole
        self.rows: list[tuple[str, ...]] = []
        self.caption = ""

    def add_row(self, *cells: str) -> None:
        """Append a row, which has a cell for each title."""
        self.rows.append(tuple(cell for cell, _ in zip(cells, self.titles, strict=True)))


Part = str | Table


def show(*parts: Part) -> None:
    """Print paragraphs and tables on stdout, unbuffered."""
    print("\n".join(lay_out(parts, device_of())), flush=True)


def print_error(text: str) -> None:
    """Print a message on stderr."""
    print("\n".join(lay_out([text], device_of(sys.stderr))), file=sys.stderr)


def lay_out(parts: Iterable[Part], device: Device) -> list[str]:
    """Return the lines of paragraphs and tables on this device."""
    lines: list[str] = []
    for part in parts:
        if isinstance(part, Table):
            lines += _table(part, device)
        else:
            lines += (device.paint(line, style_of(part)) for line in wrap(part, device.columns))
    return lines


def _table(table: Table, device: Device) -> Iterator[str]:
    widths = _fitted(table, device.columns)
    if widths is None:
        yield from _records(table, device)
    else:
        if table.has_heading:
            yield device.paint("".join(_row(table, table.titles, widths, device)), "dim")
        for row in table.rows:
            yield from _row(table, row, widths, device)
        if table.whole and (lost := [title for at, title in enumerate(table.titles) if at not in widths]):
            note = f"To see {', '.join(lost)} too, {table.whole}."
            yield from (device.paint(line, "dim") for line in wrap(note, device.columns))
    if table.caption:
        yield from wrap(table.caption, device.columns)


def _fitted(table: Table, columns: int) -> dict[int, int] | None:
    """Return the width of each column that is shown, by its position.

    None if the essential ones do not fit.
    """
    full, least = {}, {}
    for at, title in enumerate(table.titles):
        cells = [*[title] * table.has_heading, *(row[at] for row in table.rows)]
        full[at] = least[at] = max(_widest(cells, None), table.widths.get(title, 0))
        if title == table.wrapped:
            least[at] = min(full[at], max(_widest(cells, _NARROWEST_PROSE), _NARROWEST_PROSE))

    def spare(shown: Sequence[int]) -> int:
        return columns - sum(least[at] for at in shown) - len(_GAP) * (len(shown) - 1)

    shown = [at for at, title in enumerate(table.titles) if title not in table.optional]
    if spare(shown) < 0:
        return None
    for optional in table.optional:
        more = [*shown, *(at for at, title in enumerate(table.titles) if title == optional)]
        shown = more if spare(more) >= 0 else shown
    return {at: min(full[at], least[at] + spare(shown)) for at in sorted(shown)}


def _widest(cells: Sequence[str], columns: int | None) -> int:
    lines = (line for cell in cells for line in (wrap(cell, columns) if columns else cell.split("\n")))
    return max(map(width_of, lines), default=0)


def _row(table: Table, row: Sequence[str], widths: Mapping[int, int], device: Device) -> Iterator[str]:
    for texts in zip_longest(*(wrap(row[at], width) for at, width in widths.items()), fillvalue=""):
        cells = []
        for (at, width), text in zip(widths.items(), texts, strict=True):
            padding, painted = " " * (width - width_of(text)), device.paint(text, style_of(row[at]))
            cells.append(padding + painted if table.titles[at] in table.right else painted + padding)
        yield _GAP.join(cells).rstrip()


def _records(table: Table, device: Device) -> Iterator[str]:
    """Yield each row with all its columns, one below the other."""
    margin = max(map(width_of, table.titles)) + len(_GAP)
    for row in table.rows:
        for title, cell in zip(table.titles, row, strict=True):
            label = device.paint(title, "dim") + " " * (margin - width_of(title))
            lines = wrap(cell, device.columns - margin)
            if _widest(lines, None) > device.columns - margin:
                yield label.rstrip()
                yield from lay_out([cell], device)
                continue
            for at, line in enumerate(lines):
                yield ((" " * margin if at else label) + device.paint(line, style_of(cell))).rstrip()
        yield ""
