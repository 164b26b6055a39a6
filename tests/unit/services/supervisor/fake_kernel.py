"""The kernel's figures about memory: from given files, or of a fake server whose sessions allocate."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from galera_swarm.services.supervisor.memory_guard import GuardSession, MemoryGuard
from galera_swarm.services.supervisor.memory_readings import MemoryReadings
from galera_swarm.services.supervisor.memory_rules import MIB, Census, Faults, Listed, Memory
from galera_swarm.services.supervisor.sql import SqlError
from tests.unit.services.supervisor.fakes import (
    FakeClock,
    fake_state,
)

RESERVE = 72


def kernel_with(files: dict[str, str], root: Path) -> MemoryReadings:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return MemoryReadings(str(root), str(root))


class FakeLoadedServer(GuardSession):
    """A server with `spare` MB above the reserve, and its guard. Each session's thread has its id.

    Killed sessions free their memory at once. `least_spare` is the lowest that the spare memory has been.
    """

    def __init__(self, root: Path, spare: int) -> None:
        self.spare = self.least_spare = spare * MIB
        self.size, self.free_pool = 200 * MIB, 4096 * MIB
        self.rows: dict[int, Listed] = {}
        self.held: dict[int, int] = {}
        self.faults: dict[int, int] = {}
        self.killed: list[int] = []
        self.unkillable: set[int] = set()
        self.error: SqlError | None = None
        self.is_open, self.lists_memory, self.questions = False, True, 0
        self.state, self.clock, self._next_turn = (
            fake_state(root, server_pid=7, was_primary=True),
            FakeClock(),
            0.0,
        )
        server = self

        class FakeReadings(MemoryReadings):
            def memory(self, pid: int) -> Memory:
                return Memory(server.size, server.spare, RESERVE * MIB)

            def faults(self, pid: int, size: int) -> Faults:
                return Faults(size, dict(server.faults))

        self.guard = MemoryGuard(self.state, self, FakeReadings(), self.clock)
        self.wait(1)

    def wait(self, seconds: float) -> None:
        end = self.clock.now + seconds
        while self._next_turn <= end:
            self.clock.now = self._next_turn
            self._next_turn += self.guard.turn()
        self.clock.now = end

    def take(self, id_: int, megabytes: float, *, kind: str = "counted", account: str = "shop") -> None:
        """kind: `counted` by the server, a MEMORY `table`, or pages of the buffer `pool`."""
        if id_ in self.killed:
            return
        size = int(megabytes * MIB)
        row = self.rows.get(id_) or Listed(id=id_, thread=id_, account=account, counted=0)
        self.rows[id_] = replace(row, counted=row.counted + size * (kind == "counted"))
        self.faults[id_] = self.faults.get(id_, 0) + size // 4
        self.held[id_] = self.held.get(id_, 0) + size * (kind != "pool")
        self.free_pool -= size * (kind == "pool")
        self.size, self.spare = self.size + size, self.spare - size
        self.least_spare = min(self.least_spare, self.spare)

    def census(self) -> Census | None:
        self.questions += 1
        if self.error:
            raise self.error
        self.is_open = True
        return Census([*self.rows.values()], self.free_pool, 1) if self.lists_memory else None

    def kill(self, ids: Sequence[int]) -> set[int]:
        for id_ in (id_ for id_ in ids if id_ not in self.unkillable):
            self.killed.append(id_)
            del self.rows[id_]
            self.size, self.spare = self.size - self.held[id_], self.spare + self.held[id_]
        return self.unkillable & {*ids}

    def close(self) -> None:
        self.is_open = False
