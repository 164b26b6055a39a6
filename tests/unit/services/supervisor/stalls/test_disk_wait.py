"""How long a writer's disk may pause before its server is ended, however much of the server it blocks."""

from dataclasses import dataclass

import pytest

from galera_swarm.services.supervisor.counters import Disk, Thread
from galera_swarm.services.supervisor.stalls.disk_wait import DiskWait
from tests.unit.services.supervisor.fakes import LOST
from tests.unit.services.supervisor.stalls.fake_stall import FakeStall

#: The seconds from the disk's pause to a poll that fails, and to two that show the same position.
LATE_POLL, STUCK_POLL = 2.8, 1.6
QUERY_TIMEOUT = 1


@dataclass
class FakePausedDisk:
    """The kernel, the poller's event and the server's queries. A thread waits from 0 until `ends`."""

    stall: FakeStall
    ends: float
    polled_at: float

    def threads(self, pid, ids=()):
        return {102: Thread("D", 1, 1) if self.stall.now < self.ends else Thread("S", 2, 2)}

    def disk(self):
        return Disk()

    def wait(self, seconds=999):
        self.stall.now = min(self.stall.now + seconds, self.polled_at)
        return self.stall.now == self.polled_at

    def set(self):
        pass

    def clear(self):
        pass

    def time_out(self):
        self.stall.now += QUERY_TIMEOUT
        return LOST


#: The flow, when the examination begins, and the queries that the disk blocks.
SERVERS = {
    "answers no poll": ("mute", LATE_POLL, ["SHOW PROCESSLIST", "SHOW GLOBAL STATUS"]),
    "answers polls, but lists no sessions": ("free", STUCK_POLL, ["SHOW PROCESSLIST"]),
    "cannot write the temporary file for its threads": ("free", STUCK_POLL, ["tid"]),
    "answers everything": ("free", STUCK_POLL, []),
}


def killed_after(tmp_path, server, pause):
    flow, polled_at, blocked = server
    stall = FakeStall(tmp_path, "stalled " * 99, flow, ["applied=20 flow=free"] * 2, patience=8)
    disk, kills = FakePausedDisk(stall, pause, polled_at), []
    stall.poller.has_progress, stall.state.kill = disk, lambda *_: kills.append(stall.now)
    stall.session.replies |= dict.fromkeys(blocked, disk.time_out)
    stall.poller.is_current = lambda: stall.now < pause  # Its position then advances.
    stall.examine(disk)
    return kills


@pytest.mark.parametrize("server", SERVERS.values(), ids=SERVERS)
def test_a_hung_disk_leaves_the_next_writer_time_for_a_backlog(tmp_path, server):
    (seconds,) = killed_after(tmp_path, server, pause=60)
    assert 7 <= seconds <= 8.7


@pytest.mark.parametrize("pause", [0.5, 3, 6])
@pytest.mark.parametrize("server", SERVERS.values(), ids=SERVERS)
def test_a_disk_that_pauses_briefly_is_spared(tmp_path, server, pause):
    assert not killed_after(tmp_path, server, pause)


@pytest.mark.parametrize(("gaps", "is_hung"), [([0.6] * 11, True), ([0.6] * 9, False), ([0.6, 300], False)])
def test_a_frozen_machine_does_not_use_the_time_up(tmp_path, gaps, is_hung):
    stall = FakeStall(tmp_path, "", "free", [])
    wait = DiskWait(FakePausedDisk(stall, 999, 0), lambda: stall.now)
    for gap in (0, *gaps):
        stall.now += gap
        wait.read(100)
    assert wait.is_hung == is_hung
