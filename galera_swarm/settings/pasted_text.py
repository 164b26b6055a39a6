"""Accepts file contents that were pasted into the configuration.

`pulumi config set … "$(cat my.cnf)"` passes a file's bytes unchanged, and the engine reads them as UTF-8.
"""


def as_written(text: str) -> str:
    """Remove a byte order mark, and convert CR line endings if there is no LF."""
    text = text.removeprefix("\ufeff")
    return text if "\n" in text else text.replace("\r", "\n")


def runnable(text: str) -> str:
    """Act like `as_written`, and also convert CRLF in a script, whose shebang line would otherwise fail."""
    text = as_written(text)
    return text.replace("\r\n", "\n") if text.startswith("#!") else text
