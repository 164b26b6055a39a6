"""The system metadata (SMD) of the sandbox's fake Aerospike: secondary indexes, UDFs and truncations.

As in the real server, each kind is a file below the work directory. A node starts with what its files hold,
and adopts any newer item from its peers.
"""

import json
import time
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

KINDS = ("sindex", "truncate", "UDF")
#: All items are sent with each heartbeat, and a datagram holds 64 KB.
MOST_CHARACTERS = 16384
#: Timestamps are milliseconds since 2010.
EPOCH_SECONDS = 1262304000


class Metadata:
    """The items of each kind: key to (timestamp, generation, value)."""

    def __init__(self, work_directory: Path) -> None:
        """Raises FileNotFoundError if the directory is missing, as the real server fails to start."""
        self._directory = work_directory / "smd"
        if not self._directory.is_dir():
            message = f"system metadata directory '{self._directory}' is not set up properly"
            raise FileNotFoundError(message)
        self.items: dict[str, dict[str, tuple[int, int, str]]] = {kind: {} for kind in KINDS}
        for kind in KINDS:
            path = self._path(kind)
            if path.exists():
                self._take(kind, json.loads(path.read_text()).items())

    def show(self, kind: str) -> str:
        """Return all items of a kind, in the format of the command `smd-show`."""
        return ";".join(f"{key}={value}" for key, (_, _, value) in self.items[kind].items()) or "<empty>"

    def put(self, kind: str, key: str, value: str) -> bool:
        """Add or change an item; False if there is no room."""
        if len(json.dumps(self.items)) + len(key) + len(value) > MOST_CHARACTERS:
            return False
        _, generation, before = self.items[kind].get(key, (0, 0, None))
        if value != before:
            self._take(kind, [(key, (now(), generation + 1, value))])
            self._save(kind)
        return True

    def merge(self, heard: Mapping[str, Mapping[str, Any]]) -> None:
        """Adopt the newer items of another node."""
        for kind in KINDS:
            if self._take(kind, heard.get(kind, {}).items()):
                self._save(kind)

    def _take(self, kind: str, items: Iterable[tuple[str, Any]]) -> bool:
        known, is_news = self.items[kind], False
        for key, (timestamp, generation, value) in items:
            item = (int(timestamp), int(generation), str(value))
            if key not in known or known[key][:2] < item[:2]:
                known[key], is_news = item, True
        return is_news

    def _save(self, kind: str) -> None:
        path = self._path(kind)
        fresh = path.with_suffix(".smd.save")
        fresh.write_text(json.dumps(self.items[kind], indent=3))
        fresh.replace(path)

    def _path(self, kind: str) -> Path:
        return self._directory / f"{kind}.smd"


def now() -> int:
    """Return the current time as an Aerospike timestamp."""
    return int((time.time() - EPOCH_SECONDS) * 1000)
