"""Repairs the encoding of file contents that were pasted into the configuration.

`pulumi config set … "$(cat my.cnf)"` passes a file's bytes unchanged. They may start with a byte order mark,
or be UTF-16 from PowerShell's `>`, of which the engine keeps only what is valid UTF-8.
"""

from typing import Final

#: Replaces a byte that was not valid UTF-8; the original character cannot be recovered.
LOST: Final = "\ufffd"
#: A byte order mark: intact, misread as Latin-1 or a Windows code page, or left over from UTF-16.
_MARKS: Final = ("\ufeff", "ï»¿", "∩╗┐", "\u00b4╗┐", LOST * 2, "ÿþ", "þÿ")


def as_written(text: str) -> str:
    """Remove a byte order mark and UTF-16's zero bytes, and convert CR line endings if there is no LF."""
    mark = next((mark for mark in _MARKS if text.startswith(mark)), "")
    text = text.removeprefix(mark)
    for letters, zeros in ((text[::2], text[1::2]), (text[1::2], text[::2])):
        if zeros and not zeros.strip("\0") and "\0" not in letters:
            text = letters
    return text if "\n" in text else text.replace("\r", "\n")


def runnable(text: str) -> str:
    """Act like `as_written`, and also convert CRLF in a script, whose shebang line would otherwise fail."""
    text = as_written(text)
    return text.replace("\r\n", "\n") if text.startswith("#!") else text
