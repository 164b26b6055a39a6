"""Reads init scripts that may be compressed. That is detected by content, not by name."""

import re
import subprocess
from collections import deque
from pathlib import Path
from typing import IO, cast

from galera_swarm.services.agent_common.dumps import DECOMPRESSORS, HEADERS, LAST_LINE
from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.flavors.errors import SetupError

_CREATE_DATABASE = re.compile(rb"""(^|[;"'])\s*CREATE\s+(DATABASE|SCHEMA)\s""", re.IGNORECASE)


def _decompressor(path: Path) -> str | None:
    with path.open("rb") as file:
        return DECOMPRESSORS.get(file.read(2))


def start_reading(path: Path, errors: IO[bytes] | int = subprocess.DEVNULL) -> "subprocess.Popen[bytes]":
    """Return a process that prints the file's text."""
    command = [program, "-dc"] if (program := _decompressor(path)) else ["cat"]
    return programs.start([*command, path], stdout=subprocess.PIPE, stderr=errors, bufsize=1 << 20)


def text_of(reader: "subprocess.Popen[bytes]") -> IO[bytes]:
    return cast("IO[bytes]", reader.stdout)


def require_complete_zstd_dump(path: Path) -> None:
    """Raises SetupError. settings/checks/init_scripts.py does that earlier for all other formats."""
    if _decompressor(path) != "zstd":
        return
    with start_reading(path) as reader:
        first = text_of(reader).read(1000)
        if not first.replace(b"\0", b"").strip():
            message = f"the init script {path.name} is empty, which usually means that the dump failed"
            raise SetupError(message)
        if any(header in first for header in HEADERS):
            end = b"".join([first, *deque(iter(lambda: text_of(reader).read(262144), b""), maxlen=2)])
            if LAST_LINE not in end[-262144:]:
                lack = 'without the last line "-- Dump completed"'
                message = f"the init script {path.name} is a truncated dump, {lack}"
                raise SetupError(message)


def creates_database(path: Path, name: str) -> bool:
    named = re.compile(rb"""[`\s]%b([`;"'\s]|$)""" % re.escape(name.encode()), re.IGNORECASE)
    with start_reading(path) as reader:
        # Most of a dump is rows, and this search is much faster than a pattern's.
        lines = (line for line in text_of(reader) if b"create" in line.lower())
        return any(_CREATE_DATABASE.search(line) and named.search(line) for line in lines)
