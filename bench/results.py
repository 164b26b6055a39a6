"""Results with their targets, as a table and as a JSON file."""

import dataclasses
import json
import statistics
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from galera_swarm.workstation.terminal.device import Text
from galera_swarm.workstation.terminal.layout import Table

DIRECTORY = Path(__file__).resolve().parent / "results"


@dataclass(frozen=True, kw_only=True)
class Figure:
    """One measurement. `target` is its upper limit; None if there is none."""

    step: str
    what: str
    value: float
    unit: str = "s"
    target: float | None = None
    note: str = ""

    @property
    def verdict(self) -> str:
        if self.target is None:
            return ""
        return "ok" if self.value <= self.target else "over"


@dataclass(frozen=True, kw_only=True)
class Row:
    """One figure over all repetitions, judged by its median."""

    figure: Figure
    values: Sequence[float]


def rows(figures: Iterable[Figure]) -> list[Row]:
    """Return one row for each thing measured, in the order in which it was first measured."""
    grouped: dict[tuple[str, str], list[Figure]] = {}
    for figure in figures:
        grouped.setdefault((figure.step, figure.what), []).append(figure)
    return [
        Row(
            figure=dataclasses.replace(same[-1], value=statistics.median(figure.value for figure in same)),
            values=[figure.value for figure in same],
        )
        for same in grouped.values()
    ]


def table(found: Sequence[Row]) -> Table:
    """Return the rows as a table, with the target beside each."""
    repeated = any(len(row.values) > 1 for row in found)
    numbers = ("value", "target", *["lowest … highest"] * repeated)
    made = Table("step", "measured", *numbers, "", "note", right=numbers, wrapped="note")
    style = {"ok": "green", "over": "red", "": ""}
    for row in found:
        figure = row.figure
        cells = [figure.step, figure.what, format_value(figure.value, figure.unit)]
        cells.append("" if figure.target is None else f"≤ {format_value(figure.target, figure.unit)}")
        if repeated:
            cells.append(
                f"{format_value(min(row.values), figure.unit)} … {format_value(max(row.values), figure.unit)}"
            )
        made.add_row(*cells, Text(figure.verdict, style[figure.verdict]), figure.note)
    return made


def format_value(value: float, unit: str) -> str:
    """Return a value with a precision that suits its size."""
    digits = 0 if value >= 100 or unit in {"MiB", "writes"} else 2 if value < 10 else 1
    return f"{value:.{digits}f} {unit}"


def document(found: Sequence[Row], machine: Mapping[str, Any], **more: Any) -> dict[str, Any]:
    """Return the document that is written as JSON."""
    return {
        "machine": dict(machine),
        "figures": [
            dataclasses.asdict(row.figure) | {"verdict": row.figure.verdict, "values": list(row.values)}
            for row in found
        ],
        **more,
    }


def write(content: Mapping[str, Any], name: str = "", directory: Path = DIRECTORY) -> Path:
    """Write a document named after this moment; returns the file."""
    directory.mkdir(parents=True, exist_ok=True)
    stamp = datetime.now(UTC).strftime("%Y-%m-%dT%H%M%SZ")
    file = directory / f"{name}{'-' if name else ''}{stamp}.json"
    file.write_text(json.dumps({"date": stamp, **content}, indent=2, ensure_ascii=False) + "\n")
    return file
