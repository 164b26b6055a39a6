"""Picks the errors from a program's output, without the passwords that any output may contain."""

import re

_QUOTED_PASSWORD = re.compile(
    r"""((?:IDENTIFIED|PASSWORD) *[ =(][A-Z0-9_ =(]*["'])(?:''|""|\\.|[^'"\\\n])*""", re.IGNORECASE
)


class SetupError(Exception):
    """A step on the data has failed. The message says why, and has no secrets. output: may have some."""

    def __init__(self, message: str, output: str = "") -> None:
        super().__init__(message)
        self.output = output


def mask_secrets(text: str, root_password: str) -> str:
    """Mask root's password, also as a shell quotes it, and passwords in SQL statements."""
    for form in filter(None, (root_password, root_password.replace("'", "'\\''"))):
        text = text.replace(form, "***")
    return _QUOTED_PASSWORD.sub(r"\1***", text)


def last_errors(output: str, root_password: str) -> str:
    """Return its last error lines, or else its last lines."""
    lines = [line for line in output.split("\n") if line.strip()]
    errors = [
        line for line in lines if re.search(r"^ERROR|\[ERROR\]", line) and not line.endswith("Aborting")
    ]
    return mask_secrets("\n".join((errors or lines)[-3:]), root_password) or "it printed nothing"
