"""Wraps the commands' messages for a terminal, but never inside something that a user may copy."""

import re
import unicodedata

#: What stays in one piece although it has spaces. Each is extended to the next space on both sides.
_PIECE = re.compile(
    r"""(?: `[^`]*`                                                   # a quoted command or name
    | \d{4}-\d\d-\d\d\ \d\d:\d\d(?::\d\d)?(?:\ UTC)?                  # a time
    | (?: (?:(?<=:\ )|(?<=:\ \ )|^)(?:galera-swarm|docker|systemctl|apt-get)\ [a-z-]+(?![a-z:-])
        | \b(?:galera-swarm|docker|pulumi|rm|sudo)(?:\ [a-z-]+){0,2}\ - | \bexport\ \w+= )
        .*?(?=[,;.]\ [A-Za-z]|$)                                      # a command, to the end of its clause
    | \b(?:ALTER|CALL|CREATE|DROP|GRANT|KILL|RENAME|SELECT|SET)\ (?:`[^`]*`|(?![.,]\ [A-Z][a-z])[^;`])*;
    | \bSET\ GLOBAL\ \w+\ =\ \w+ | \bWHERE\ .*                        # SQL
    | ^\w+=.*                                                         # a line of an option file
    | \S)+""",
    re.VERBOSE,
)
_STYLE = re.compile(r"\033\[\d+m")


def width_of(text: str) -> int:
    """Return the columns that one line takes. East Asian characters take two, and accents and styles none."""
    text = _STYLE.sub("", text)
    if text.isascii():
        return len(text)
    spacing = (char for char in text if not unicodedata.combining(char))
    return sum(1 + (unicodedata.east_asian_width(char) in "WF") for char in spacing)


def height_of(lines: list[str], columns: int) -> int:
    """Return the rows that lines take in a terminal, which itself continues a long line in the next row."""
    return sum(max(1, -(-width_of(line) // columns)) for line in lines)


def wrap(text: str, columns: int, *, indent: int = 0) -> list[str]:
    """Return the lines of a text. A continuation is indented like its first line, and by `indent` more.

    A piece that is too wide gets a line of its own. The terminal folds that, and still copies it as one.
    """
    return [part for line in text.split("\n") for part in _wrap_line(line, columns, indent)]


def _wrap_line(line: str, columns: int, indent: int) -> list[str]:
    if width_of(line) <= columns:
        return [line]
    words = line.lstrip(" ")
    margin = len(line) - len(words)
    lines: list[str] = []
    end = 0
    for piece in _PIECE.finditer(words):
        if lines and width_of(longer := lines[-1] + words[end : piece.end()]) <= columns:
            lines[-1] = longer
        else:
            spaces = margin + indent * bool(lines)
            lines.append(" " * spaces * (spaces + width_of(piece[0]) <= columns) + piece[0])
        end = piece.end()
    return lines or [""]
