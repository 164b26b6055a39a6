"""Wraps the commands' messages for a terminal, but never inside something that a user may copy."""

import re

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
    from rich.cells import cell_len

    return cell_len(text)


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
    from rich.console import Console
    from rich.text import Text

    console, rest = Console(), line.lstrip()
    margin = len(line) - len(line.lstrip(" "))
    # rich breaks at any white space, so it gets a copy that has none inside the pieces.
    masked = _PIECE.sub(lambda piece: re.sub(r"[\s\0-\x1f]", "_", piece[0]), rest)
    masked = re.sub(r"\s", " ", masked)
    lines: list[str] = []
    while masked.strip():
        spaces = margin + indent * bool(lines)
        fitting = Text(masked).wrap(console, max(columns - spaces, 2))[0].plain.rstrip()
        end = f"{masked} ".index(" ", len(fitting))  # rich has folded a piece that is too wide
        lines.append(" " * spaces * (spaces + width_of(rest[:end]) <= columns) + rest[:end])
        masked = masked[end:].lstrip()
        rest = rest[len(rest) - len(masked) :]
    return lines or [""]
