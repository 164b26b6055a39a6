"""A pseudo-terminal, and what a person sees on it. Any control code that our commands do not need fails."""

import os
import pty
import re
import sys
import termios
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress

_CODES = re.compile(r"\033\[2J\033\[H|\033\[K|\033\[\d+m|.", re.DOTALL)


class Terminal:
    """A pseudo-terminal. written: everything that a program has sent, once it has ended."""

    def __init__(self, columns: int, rows: int) -> None:
        self.columns, self.rows, self.written = columns, rows, ""

    def resize(self, columns: int, rows: int) -> None:
        """Change the size while attached. The caller sends the signal."""
        self.columns, self.rows = columns, rows
        termios.tcsetwinsize(sys.stdout.fileno(), (rows, columns))

    @contextmanager
    def attached(self) -> Iterator[None]:
        """Make it the stdout and stderr of this process."""
        ours, theirs = pty.openpty()
        with ThreadPoolExecutor(max_workers=1) as pool:
            reading = pool.submit(_read_all, ours)
            with open(theirs, "w", encoding="utf-8") as file, redirect_stdout(file), redirect_stderr(file):
                self.resize(self.columns, self.rows)
                yield
        self.written = reading.result().decode()

    @property
    def lines(self) -> list[str]:
        """Return every row since the screen was last cleared, with the cursor's."""
        lines, column = [""], 0
        for code in _CODES.findall(self.written):
            if code.endswith("\033[H"):
                lines, column = [""], 0
            elif code == "\033[K":
                lines[-1] = lines[-1][:column]
            elif code == "\r":
                column = 0
            elif code == "\n":
                lines.append("")
            elif len(code) == 1:
                assert code.isprintable(), f"unknown control code {code!r}"
                if column == self.columns:
                    lines, column = [*lines, ""], 0
                lines[-1] = lines[-1][:column] + code + lines[-1][column + 1 :]
                column += 1
        return [line.rstrip() for line in lines]

    @property
    def screen(self) -> str:
        """Return the rows that have not scrolled away."""
        return "\n".join(self.lines[-self.rows :]).rstrip()


def _read_all(descriptor: int) -> bytes:
    data = b""
    with suppress(OSError):  # Linux reports the closed other end as an error
        while chunk := os.read(descriptor, 65536):
            data += chunk
    os.close(descriptor)
    return data
