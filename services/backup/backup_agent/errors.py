"""The agent's errors, and how the output of other programs gets into them."""

import re

_BLANK = r"(?:\s|/\*.*?\*/|(?:\#|--\s)[^\n]*+)"
#: Everything after a match is cut, since finding a password's end needs the session's sql_mode.
_CREDENTIAL = re.compile(
    rf"""(\bIDENTIFIED{_BLANK}++(?:BY|VIA|WITH)\b | \bSET{_BLANK}++PASSWORD(?={_BLANK}*+(?:=|FOR\b))
    | (?:PASSWORD|PASSWD|\bPWD)(?={_BLANK}*+(?:=|\(?{_BLANK}*+['"]))).*""",
    re.IGNORECASE | re.DOTALL | re.VERBOSE,
)
_LOGIN_IN_URL = re.compile(r"""://(?:[^/@\s:]*:(?!\d+/)[^'"\n]*|[^/@\s]+)@""")


class BackupError(Exception):
    """A failure whose message is one sentence for the operator."""


class BrokenError(BackupError):
    """The repository's content does not reproduce the cluster's data. A retry would not help."""


class UnreadableError(BrokenError):
    """A snapshot cannot be read completely from the repository."""


class NoSpaceError(BackupError):
    """A member's volume is too small for the work."""


def without_secrets(text: str) -> str:
    """The text on one line, up to the first password of an SQL statement, and without logins in URLs."""
    return " ".join(_LOGIN_IN_URL.sub("://***@", _CREDENTIAL.sub(r"\1 ***", text)).split())


def last_errors(output: str, count: int = 3) -> str:
    """A program's last error lines, or else its last lines, as one line."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    errors = [
        line
        for line in lines
        if re.search(r"^ERROR|\[ERROR\]|backup: Error|FATAL ERROR|Failed to connect", line)
        and not line.endswith("Aborting")
    ]
    return without_secrets(" ".join((errors or lines)[-count:])) or "no output"


def printable(text: str) -> str:
    """Escapes control characters, so that users' names cannot break a line or control a terminal."""
    return "".join(one if one.isprintable() else ascii(one)[1:-1] for one in text)
