"""One run of a member's database server: it applies what Galera delivers, and notifies its supervisor."""

import io
import os
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING

from galera_swarm.services.supervisor.member import Health, Result
from galera_swarm.services.supervisor.volume import MARK
from tests.unit.services.supervisor.recovery_simulation.fake_clock import Signal, sleep
from tests.unit.services.supervisor.recovery_simulation.fake_galera import CLUSTER, Branch, PrimaryView

if TYPE_CHECKING:
    from tests.unit.services.supervisor.recovery_simulation.supervisor import Supervisor

_WAIT_PRIM_SECONDS = 15
_NO_QUORUM, _SYNCED = "no quorum", "synced"


class WouldBlockError(Exception):
    """The supervisor makes a notification wait, so the server repeats it a little later."""


def fake_wait_for(condition: Callable[[], object], seconds: float, every: float) -> bool:
    if seconds > 0 and not condition():
        raise WouldBlockError
    return bool(condition())


class FakeLog:
    """The methods of `Path` with which the supervisor reads the server's log. What it appends is dropped."""

    text = ""

    def __fspath__(self) -> str:
        return os.devnull

    @property
    def st_size(self) -> int:
        return len(self.text)

    def stat(self) -> FakeLog:
        return self

    def exists(self) -> bool:
        return True

    def read_bytes(self) -> bytes:
        return self.text.encode()

    def open(self, mode: str) -> io.BytesIO:
        return io.BytesIO(self.text.encode())


@dataclass(frozen=True)
class _Transfer:
    """The state up to the view in which the server has joined."""

    view: PrimaryView


class FakeServer:
    """is_primary: as Galera knows it, which the supervisor learns only behind the queue.

    has_state: it needs no state transfer. has_left: it has told the others of its shutdown.
    """

    def __init__(self, supervisor: Supervisor, command: Sequence[str]) -> None:
        self._supervisor, self._machine = supervisor, (machine := supervisor.machine)
        self._galera, self._volume, self._random = machine.galera, machine.volume, machine.galera.random
        self.name, self.address, self.pid = machine.name, machine.address, next(self._galera.numbers)
        self.identity = f"{self.pid:08x}-0000-1000-8000-000000000000/{self.name}/{self.address}:3306"
        self.is_read_only = "--read-only=ON" in command
        self.is_primary = self.has_state = self.has_left = False
        self.branch: Branch | None = None
        self.exited, self._received = Signal(), Signal()
        self._queue: deque[object] = deque()
        self._status = "connected"
        self._has_position = any(each.startswith("--wsrep-start-position=") for each in command)
        self._task = self._galera.clock.start(self._run(is_new="--wsrep-new-cluster" in command))

    @property
    def entries(self) -> list[object]:
        return self._volume.entries or []

    @property
    def is_synced(self) -> bool:
        return self.is_primary and self._status == _SYNCED and not self._queue

    def accepts_writes(self) -> bool:
        """A transaction commits after everything that was delivered before it."""
        return not self.is_read_only and self.is_synced

    def exit(self, *, is_graceful: bool = False) -> None:
        if self in self._galera.servers:
            self.has_left = is_graceful and self._galera.can_replicate(self)
            self._galera.servers.remove(self)
            if self.has_left:
                self._galera.regroup()
            self._galera.notice()
        self.is_primary = False
        self._task.cancel()
        self.exited()

    # ---- what Galera delivers ----

    def receive(self, *items: object) -> None:
        self._queue.extend(items)
        self._received()

    def enter(self, branch: Branch, view: PrimaryView, *, has_missed: bool) -> None:
        if has_missed:
            self.lose_quorum()
            self.has_state = False
        self.receive(_Transfer(view) if has_missed else view, *[_SYNCED] * (not self.is_primary))
        self.branch, self.is_primary = branch, True

    def lose_quorum(self) -> None:
        """That ends a state transfer, and with it the server."""
        if self.is_primary and not self.has_state:
            self.exit()
        elif self.is_primary:
            self.is_primary = False
            self.receive(_NO_QUORUM)

    def commit(self, entry: object) -> None:
        self._machine.reach("commit")
        self.entries.append(entry)

    # ---- the applier ----

    async def _run(self, *, is_new: bool) -> None:
        await sleep(self._random.uniform(0.1, 1))
        self._galera.servers.append(self)
        if is_new:
            self._galera.bootstrap(self)
        else:
            self._galera.clock.after(0.1, self._galera.regroup)
            await sleep(_WAIT_PRIM_SECONDS, self._received)
        while self._queue:
            await sleep(self._machine.lag())
            await self._apply(self._queue[0])
            self._queue.popleft()
            if not self._queue:
                await sleep(inf, self._received)
        self.exit()

    async def _apply(self, item: object) -> None:
        match item:
            case int():
                self.commit(item)
            case PrimaryView():
                await self._notify_view(item)
                self.commit(item)
            case _Transfer(view):
                await self._transfer(view)
            case str() if item == _SYNCED:
                self._status, self._supervisor.state.last_poll = _SYNCED, Result(Health.YES, "Synced")
                await self._notify("")
            case _:
                self._status = "connected"
                await self._notify(f"--uuid {CLUSTER} --primary no --members {self.identity}")

    async def _transfer(self, view: PrimaryView) -> None:
        """The request follows the view, so the donor has applied that. An IST replays past views too."""
        assert self.branch
        while not (donors := [each for each in self.branch.members if each.can_donate(view)]):
            await sleep(0.3)
        donor, self._status = self._random.choice(donors), "joiner"
        missed = donor.entries[: view.seqno]
        if self._has_position:
            self._galera.check_prefix(self, donor)
        if is_sst := not self._has_position or self._random.random() < 0.1:
            self._volume.entries = None
            self._volume.remove_durably(MARK)
        await sleep(self._random.uniform(0, 3 if is_sst else 0.3))
        if donor not in self.branch.members or not donor.is_primary:
            self.exit()
            await sleep(inf)
        if is_sst:
            self._volume.entries, self._has_position = missed, True
            await self._notify_view(view)
        for entry in missed[len(self.entries) :]:
            await self._apply(entry)
        self.has_state = True

    def can_donate(self, view: PrimaryView) -> bool:
        return self.is_primary and self.has_state and len(self.entries) >= view.seqno

    async def _notify_view(self, view: PrimaryView) -> None:
        members = "".join(f"\t0: {', '.join(each.split('/')[:2])}\n" for each in view.members)
        self._supervisor.log.text = f"View:\n  id: {CLUSTER}:{view.seqno}\n  status: primary\n{members}"
        await self._notify(f"--uuid {CLUSTER} --primary yes --members {','.join(view.members)}")

    async def _notify(self, words: str) -> None:
        notifications, clock = self._supervisor.notifications, self._galera.clock
        deadline = clock.now + type(notifications).fence_seconds
        while True:
            notifications.fence_seconds = deadline - clock.now
            with suppress(WouldBlockError):
                notifications.handle(f"--status {self._status} {words}")
                break
            await sleep(0.5)
        if self.exited.count:  # The supervisor has killed it.
            await sleep(inf)
