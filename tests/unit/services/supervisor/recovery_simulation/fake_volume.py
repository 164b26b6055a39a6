"""A member's volume in memory."""

from collections.abc import Callable
from posixpath import dirname
from random import Random
from typing import override

from galera_swarm.services.supervisor.volume import Volume


class FakeVolume(Volume):
    """A power cut undoes what was not synced. As on a real filesystem, a sync covers a directory's entries.

    entries: the server's data, one for each seqno. InnoDB flushes each commit, so a power cut loses none.
    on_change: is called with a file's name before and after it changes, and may crash the member.
    """

    def __init__(self, on_change: Callable[[str], None]) -> None:
        self._on_change = on_change
        self.wipe()

    def wipe(self) -> None:
        self.files: dict[str, str] = {}
        self.entries: list[object] | None = None
        #: For each file that is not synced: what a power cut leaves of it.
        self._synced: dict[str, str | None] = {}

    def lose_power(self, random: Random) -> None:
        """The kernel may have written a file by itself, or only its new name, which leaves it empty."""
        for name, old in self._synced.items():
            new = self.files.get(name)
            self._set(name, random.choice((old, old, new, new and "")))
        self._synced.clear()

    def _set(self, name: str, text: str | None) -> None:
        if text is None:
            self.files.pop(name, None)
        else:
            self.files[name] = text

    def _change(self, name: str, text: str | None, *, is_synced: bool) -> None:
        self._on_change(name)
        self._synced.setdefault(name, self.files.get(name))
        self._set(name, text)
        if is_synced:
            del self._synced[name]
            self._sync_directory(dirname(name))
        self._on_change(name)

    def _sync_directory(self, directory: str) -> None:
        """That makes removals and renames last, but not the content of the renamed files."""
        for name in self._synced:
            if dirname(name) == directory:
                self._synced[name] = "" if name in self.files else None

    @override
    def lines(self, name: str) -> list[str]:
        return self.files.get(name, "").split("\n")

    @override
    def has(self, name: str) -> bool:
        return name in self.files

    @override
    def write(self, name: str, text: str, *, is_synced: bool = False) -> None:
        self._change(name, f"{text}\n", is_synced=is_synced)

    @override
    def remove(self, *names: str) -> None:
        for name in names:
            if name in self.files:
                self._change(name, None, is_synced=False)

    @override
    def remove_durably(self, *names: str) -> None:
        self.remove(*names)
        for name in names:
            self._sync_directory(dirname(name))

    @override
    def remove_drafts(self) -> None:
        pass

    @override
    def reserve_space(self) -> None:
        pass

    @override
    def space_kib(self) -> tuple[int, int]:
        return 1 << 30, 1 << 31

    @override
    def peer_addresses(self) -> list[str]:
        return []

    @override
    def read_only_table(self) -> int | None:
        return None
