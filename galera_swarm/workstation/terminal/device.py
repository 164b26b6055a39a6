"""Detects what a standard stream is connected to, and what that can show."""

import os
import sys
from dataclasses import dataclass
from typing import Self, TextIO


class Text(str):
    """Text with one of rich's styles, such as dim or red. The words must carry the meaning without it."""

    style: str

    def __new__(cls, text: str, style: str = "") -> Self:
        made = super().__new__(cls, text)
        made.style = style
        return made


def style_of(text: str) -> str:
    """Return the style of a `Text`. Plain text has none."""
    return text.style if isinstance(text, Text) else ""


@dataclass(frozen=True)
class Device:
    """A terminal of this size, or with the defaults a pipe or a file, which has no limits.

    can_redraw: whether it understands the codes that move the cursor and erase text.
    """

    columns: int = sys.maxsize
    rows: int = sys.maxsize
    has_colour: bool = False
    can_redraw: bool = False

    @property
    def is_terminal(self) -> bool:
        """Return whether a person reads the output, and not a program."""
        return self.columns != sys.maxsize

    def paint(self, text: str, style: str) -> str:
        """Return the text in this style, if the device shows styles."""
        if not (self.has_colour and style):
            return text
        from rich.style import Style

        return Style.parse(style).render(text)


PIPE = Device()


def device_of(stream: TextIO | None = None) -> Device:
    """Return the device behind a stream, by default stdout, with the size that it has now."""
    stream = stream or sys.stdout
    if stream is None or not stream.isatty():
        return PIPE
    try:
        columns, rows = os.get_terminal_size(stream.fileno())
    except OSError:
        columns, rows = 0, 0
    can_redraw = os.environ.get("TERM") != "dumb"
    return Device(
        columns=_number("COLUMNS") or columns or 80,  # A serial console reports no size.
        rows=_number("LINES") or rows or 24,
        has_colour=can_redraw and not os.environ.get("NO_COLOR"),
        can_redraw=can_redraw,
    )


def _number(variable: str) -> int:
    value = os.environ.get(variable, "")
    return int(value) if value.isdecimal() else 0
