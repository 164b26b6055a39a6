"""Makes text from servers and programs safe to show: no passwords, and no control characters."""

import re

_BLANK = r"(?>\s|/\*.*?\*/|(?:\#|--\s)[^\n]*+)"
#: What follows the word "password" where its value comes next: an operator, a string, or a row's values.
_VALUE = rf"""`?{_BLANK}*+(?:[=<>!] | (?:LIKE|IN)?{_BLANK}*+\(?{_BLANK}*+(?:_\w++\s*+)?['"]
    | (?:,[^()'"]*+)?\){_BLANK}*+(?:VALUES?|SELECT)\b)"""
#: Everything after a match is cut, since finding a password's end needs the session's sql_mode.
_CREDENTIAL = re.compile(
    rf"""(\bIDENTIFIED{_BLANK}++(?:BY|VIA|WITH)\b | \bSET{_BLANK}++PASSWORD(?={_BLANK}*+(?:=|FOR\b))
    | \bCONNECTION(?=[\s=]*+['"]) | (?:PASSW(?:OR)?D|\bPWD)(?!'\s)(?={_VALUE})).*""",
    re.IGNORECASE | re.DOTALL | re.VERBOSE,
)
_LOGIN_IN_URL = re.compile(r"""://(?:[^/@\s:]*:(?!\d+/)[^'"\n]*|[^/@\s]+)@""")


def without_secrets(text: str) -> str:
    """Return the text on one line, cut off at the first SQL password, and without logins in URLs."""
    return " ".join(_LOGIN_IN_URL.sub("://***@", _CREDENTIAL.sub(r"\1 ***", text)).split())


def printable(text: str) -> str:
    """Escapes control characters, so that users' names cannot break a line or control a terminal."""
    return "".join(character if character.isprintable() else ascii(character)[1:-1] for character in text)


def presentable(text: str) -> str:
    """Return a server's message on one line, without passwords and control characters."""
    return printable(without_secrets(text))
