"""The files in memory that other programs read (docs/internals/member-files.md)."""

import os
import threading
from contextlib import suppress
from pathlib import Path

#: While the server is nearly full, this holds a login for the extra port. Only MariaDB has it.
CROWDED = "crowded.cnf"
#: Root's login for the image's client, which commands start.
ROOT_LOGIN = "client.cnf"


class RunFiles:
    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def write(self, name: str, text: str) -> None:
        """Replace a file, which others read at any time. It may hold a password."""
        draft = f"{self.directory}/{name}.{threading.get_ident()}"
        with open(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
            file.write((text and f"{text}\n").encode())
        os.replace(draft, f"{self.directory}/{name}")

    def publish(self, name: str, text: str | None) -> None:
        """Write a file, or remove it for None. A failure must not stop a remedy.

        The directory may be full. A file that exists can still be overwritten in place.
        """
        with suppress(OSError):
            if text is None:
                return (self.directory / name).unlink(missing_ok=True)
            return self.write(name, text)
        with suppress(OSError), open(self.directory / name, "r+b", buffering=0) as file:
            file.truncate(file.write(f"{text}\n".encode() if text else b""))
        return None
