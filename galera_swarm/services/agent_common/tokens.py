"""Splits SQL into tokens, as a server with a given sql_mode does."""

import re
from collections.abc import Iterator
from functools import cache
from typing import NamedTuple


class Token(NamedTuple):
    """One token.

    kind: word, quoted (an identifier), string or other. value: of an identifier, without its quotes.
    """

    kind: str
    value: str
    start: int
    end: int

    @property
    def is_name(self) -> bool:
        """Return whether it can be an identifier."""
        return self.kind in ("word", "quoted")

    def is_one_of(self, *texts: str) -> bool:
        """Return whether it is one of these keywords or signs."""
        return self.kind in ("word", "other") and self.value.upper() in texts


@cache
def _pattern(sql_mode: str) -> re.Pattern[str]:
    """Return the pattern of one token. White space and comments match no named group."""
    modes = sql_mode.split(",")
    inside = r"[^{0}]++|{0}{0}" if "NO_BACKSLASH_ESCAPES" in modes else r"[^{0}\\]++|\\.|{0}{0}"
    quoted, strings = [r"`(?>[^`]++|``)*+`"], [f"'(?>{inside.format(chr(39))})*+'"]
    if "ANSI_QUOTES" in modes:
        quoted.append(r'"(?>[^"]++|"")*+"')
    else:
        strings.append(f'"(?>{inside.format(chr(34))})*+"')
    if "MSSQL" in modes:
        quoted.append(r"\[(?>[^\]]++|\]\])*+\]")
    return re.compile(
        r"[ \t-\r]+|(?P<opening>/\*M?!\d*)|/\*.*?(?:\*/|\Z)|(?:#|--(?=[\x00- ]|\Z))[^\n]*"
        f"|(?P<quoted>{'|'.join(quoted)})|(?P<string>{'|'.join(strings)})"
        r"|(?P<word>[\w$\x80-\U0010ffff]+)|(?P<other>@[\w$.]+|.)",
        re.DOTALL,
    )


def tokens(text: str, sql_mode: str = "") -> Iterator[Token]:
    """Yield the tokens, without comments. The content of an executable comment is code."""
    pattern, at, is_executable = _pattern(sql_mode), 0, False
    while match := pattern.match(text, at):
        value, at = match[0], match.end()
        if is_executable and text.startswith("*/", match.start()):
            is_executable, at = False, at + 1
        elif match.lastgroup == "opening":
            is_executable = True
        elif match.lastgroup == "quoted":
            yield Token("quoted", value[1:-1].replace(value[-1] * 2, value[-1]), *match.span())
        elif match.lastgroup:
            yield Token(match.lastgroup, value, *match.span())
