"""Accepts file contents that were pasted into the configuration.

`pulumi config set … "$(cat my.cnf)"` passes a file's bytes unchanged, and the engine reads them as UTF-8.
"""

import re
from typing import Final

#: Replaces a byte that was not valid UTF-8; the original character cannot be recovered.
LOST: Final = "\ufffd"
#: What a wrong encoding leaves behind: zero bytes, or the remains of a byte order mark.
_GARBLED: Final = re.compile(rf"\0|\A{LOST}|\A[^\x00-\x7f]{{2,3}}[#\[]")


def as_written(text: str) -> str:
    """Remove a byte order mark, and convert CR line endings if there is no LF. Raises ValueError."""
    text = text.removeprefix("\ufeff")
    if _GARBLED.search(text):
        message = "is garbled by a wrong encoding: save its file as UTF-8, and set the key again"
        raise ValueError(message)
    return text if "\n" in text else text.replace("\r", "\n")


def runnable(text: str) -> str:
    """Act like `as_written`, and also convert CRLF in a script, whose shebang line would otherwise fail."""
    text = as_written(text)
    return text.replace("\r\n", "\n") if text.startswith("#!") else text
