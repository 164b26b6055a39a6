"""How work is told from waiting, and when a hung disk costs a restart, with a fake /proc."""

import fcntl
from dataclasses import dataclass
from pathlib import Path
from uuid import UUID

import pytest

from galera_swarm.services.supervisor.counters import Disk
from galera_swarm.services.supervisor.kernel import Kernel
from galera_swarm.services.supervisor.polling.answers import Flow
from galera_swarm.services.supervisor.stalls.sampler import Sampler
from galera_swarm.services.supervisor.stalls.server import StalledServer
from providers.galera.reports import parse_report
from tests.unit.services.supervisor.fakes import (
    DENIED,
    LOST,
    FakeMember,
    FakeSession,
    notified,
)
from tests.unit.services.supervisor.stalls.fake_stall import FakeStall, row

WAITS, BURNS = ("S 0 0", "S 90000 1"), ("S 0 0", "S 300000000 9")
IDLE_DISK, BUSY_DISK, DEAD_DISK = ("5 0", "6 0"), ("5 3", "6 3"), ("5 3", "5 3")
EXT4 = "202:32 /v {} rw master:1 - ext4 /dev/root rw"


@dataclass(frozen=True)
class FakeKernel(Kernel):
    def show(self, threads, disk, mount=EXT4, reads=1):
        """A thread is STATE NANOSECONDS SWITCHES, and the disk WRITES IN_PROGRESS."""
        files = {"self/mountinfo": f"9 8 {mount.format(self.data_dir)}"}
        for thread, facts in threads.items():
            state, nanoseconds, switches = facts.split()
            files[f"100/task/{thread}/stat"] = f"{thread} (a) b) {state} 1 1"
            files[f"100/task/{thread}/schedstat"] = f"{nanoseconds} 0 {switches}"
        writes, in_progress = disk.split()
        files["diskstats"] = (
            f"202 0 xvda 1 0 0 0 1 0 0 0 0\n202 32 xvdc {reads} 0 0 0 {writes} 0 0 0 {in_progress}"
        )
        write_files(Path(self.proc), files)


def write_files(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(f"{text}\n")


def applier(state):
    return row(2, "system user", state, command="Sleep")


def client(statement):
    return row(7, state="copy to tmp table", statement=statement)


def sampled(root, rows, threads, disk, *, kilobytes=1 << 20, is_behind=False, **replies):
    """Each session's thread has its id plus 100."""
    kernel = FakeKernel(root, str(root / "proc"))
    usual = {
        "PROCESSLIST": rows,
        "tid": [(each[0], each[0] + 100) for each in rows],
        "STATUS": [(b"wsrep_last_committed", b"10")],
    }
    session, state = FakeSession(usual | replies), FakeMember(root).state
    state.volume.space_kib = lambda: (kilobytes, 1 << 21)
    sampler = Sampler(state, StalledServer(state, lambda: session, None), kernel, 10)
    for n in (0, 1):
        kernel.show({thread: facts[n] for thread, facts in threads.items()}, disk[n])
        sample = sampler.take(Flow.PAUSING, is_behind=is_behind)
    return sample.cause or "works" if sample else "unknown"


@pytest.mark.parametrize(
    ("state", "statement", "of_applier", "of_client", "disk", "verdict"),
    [
        ("Write_rows", "SELECT 1", WAITS, WAITS, IDLE_DISK, "stalled"),
        ("Write_rows", "\r\n (select 1)", WAITS, BURNS, IDLE_DISK, "stalled"),
        ("Write_rows", "SELECT '\xff\xe2", WAITS, BURNS, IDLE_DISK, "stalled"),
        ("Write_rows", "SELECT 1", ("S 0 0", "R 90000 1"), WAITS, IDLE_DISK, "stalled"),
        ("Commit", "SELECT 1", ("D 0 0", "D 0 0"), WAITS, DEAD_DISK, "stalled-disk"),
        ("Waiting for table metadata lock", "SELECT 1", WAITS, BURNS, BUSY_DISK, "stalled-lock"),
        ("Waiting for someone to free space", "ALTER", BURNS, BURNS, BUSY_DISK, "disk-full"),
        ("Write_rows", "SELECT 1", BURNS, WAITS, IDLE_DISK, "works"),
        ("Write_rows", "SELECT 1", ("S 0 0", "S 90000 20"), WAITS, IDLE_DISK, "works"),
        ("Write_rows", "SELECT 1", ("R 0 0", "R 0 0"), WAITS, IDLE_DISK, "works"),
        ("Write_rows", "SELECT 1", ("D 0 0", "D 90000 1"), WAITS, DEAD_DISK, "works"),
        ("Write_rows", "SELECT 1", WAITS, WAITS, BUSY_DISK, "works"),
        ("Write_rows", "/* a */ INSERT INTO t /* b */ SELECT 1", WAITS, BURNS, IDLE_DISK, "works"),
        ("Commit", "SELECT 1", ("D 0 0", "D 0 0"), WAITS, IDLE_DISK, "works"),
        ("Waiting for table metadata lock", "/* x */ ALTER TABLE t", WAITS, BURNS, IDLE_DISK, "works"),
    ],
)
def test_work_is_distinguished_from_waiting(tmp_path, state, statement, of_applier, of_client, disk, verdict):
    assert (
        sampled(tmp_path, [applier(state), client(statement)], {102: of_applier, 107: of_client}, disk)
        == verdict
    )


@pytest.mark.parametrize(
    ("statement", "verdict"), [("/* m */ alter table t", "works"), ("COMMIT", "stalled")]
)
def test_a_schema_change_may_wait_for_threads_that_work_for_it(tmp_path, statement, verdict):
    assert sampled(tmp_path, [client(statement)], {107: WAITS, 108: BURNS}, IDLE_DISK) == verdict


@pytest.mark.parametrize(
    ("waiting", "user", "state", "statement", "verdict"),
    [
        ("RENAME TABLE a TO b", "mysql", "Filling schema table", "INSERT INTO seen", "stalled-lock"),
        ("/* m */ ALTER TABLE a", "app", "User sleep", "CALL worker()", "stalled-lock"),
        ("TRUNCATE a", "app", "Sending data", "SELECT 1", "stalled-lock"),
        ("DROP TABLE a", "app", "copy to tmp table", "ALTER TABLE a", "works"),
        ("DROP TABLE a", "app", "Collecting statistics", "ANALYZE TABLE a", "works"),
        ("DROP TABLE a", "app", "Updating", "UPDATE b", "works"),
        ("SET STATEMENT lock_wait_timeout = 5 FOR ALTER", "app", "Sending data", "SELECT 1", "stalled-lock"),
        ("-- m\nALTER TABLE a", "app", "Sending data", "/* x */ SELECT 1", "stalled-lock"),
        ("DESCRIBE a", "app", "starting", "BEGIN", "stalled"),
        ("/* a comment that is cut", "app", "starting", "START TRANSACTION", "stalled"),
        ("CREATE TABLE c AS SELECT * FROM a", "app", "Sending data", "SELECT 1", "stalled"),
        ("INSERT INTO a", "app", "Sending data", "SELECT 1", "stalled"),
        ("FLUSH TABLES WITH READ LOCK", "app", "Sending data", "SELECT 1", "stalled"),
    ],
)
def test_a_statement_that_waits_for_a_lock_beside_a_busy_session(
    tmp_path, waiting, user, state, statement, verdict
):
    rows = [row(6, "app", "Waiting for table metadata lock", waiting), row(7, user, state, statement)]
    assert sampled(tmp_path, rows, {106: WAITS, 107: BURNS}, IDLE_DISK) == verdict


@pytest.mark.parametrize(
    ("kilobytes", "statement", "is_behind", "verdict"),
    [
        (64, "SELECT 1", True, "disk-full"),
        (64, "SELECT 1", False, "stalled"),
        (2048, "SELECT 1", True, "works"),
        (64, "ALTER TABLE t", True, "works"),
    ],
    ids=["behind", "not known to be behind", "some space is left", "a schema change"],
)
def test_busy_threads_do_not_excuse_a_member_without_space(
    tmp_path, kilobytes, statement, is_behind, verdict
):
    rows = [applier("Write_rows"), client(statement)]
    assert (
        sampled(tmp_path, rows, {102: BURNS}, BUSY_DISK, kilobytes=kilobytes, is_behind=is_behind) == verdict
    )


@pytest.mark.parametrize(
    ("replies", "verdict"),
    [({"PROCESSLIST": LOST}, "unknown"), ({"STATUS": LOST}, "unknown"), ({"tid": DENIED}, "works")],
)
def test_a_late_answer_proves_nothing_and_all_threads_stand_in_for_unknown_ones(tmp_path, replies, verdict):
    assert (
        sampled(tmp_path, [applier("Write_rows")], {102: WAITS, 108: BURNS}, IDLE_DISK, **replies) == verdict
    )


@pytest.mark.parametrize(
    ("devices", "disk"),
    [
        (["loop1"], Disk(1, 1, 0)),
        (["dm-0"], Disk(9, 9, 32)),
        (["loop1", "dm-0"], Disk(10, 10, 32)),
        ([], Disk(110, 110, 32)),
    ],
    ids=["an alias", "LUKS", "two devices", "unknown"],
)
def test_the_devices_of_btrfs_are_found_by_its_uuid(tmp_path, monkeypatch, devices, disk):
    uuid = UUID("7cfd9924-fbda-11f1-9200-e28b48c4bc0d")
    monkeypatch.setattr(fcntl, "ioctl", lambda *_: bytes(16) + uuid.bytes + bytes(992))
    files = {
        "self/mountinfo": f"1 2 0:45 / {tmp_path} rw - btrfs /dev/xvdc rw",
        "diskstats": "253 0 dm-0 9 0 0 0 9 0 0 0 32\n7 1 loop1 1 0 0 0 1 0 0 0 0\n"
        "8 0 sda 100 0 0 0 100 0 0 0 0",
        f"{UUID(int=1)}/devices/sda": "",
    }
    write_files(tmp_path, files | {f"{uuid}/devices/{name}": "" for name in devices})
    assert Kernel(tmp_path, str(tmp_path), str(tmp_path)).disk() == disk


@pytest.mark.parametrize(
    ("line", "listens"), [("00000000:0CEA 00000000:0000 0A", True), ("0100007F:0CEA 0100007F:9C40 01", False)]
)
def test_whether_the_server_listens(tmp_path, line, listens):
    write_files(tmp_path, {"net/tcp": f"   0: {line} 00000000:00000000"})
    assert Kernel(tmp_path, str(tmp_path)).server_listens() == listens


@dataclass(frozen=True)
class HungDisk:
    """By default, a thread waits for a disk that only reads, and the other members go on."""

    flow: str = "mute"
    thread_state: str = "D"
    wakes_every: int = 999
    writes_every: int = 999
    peer: str = "applied=20 flow=free"
    galera_state: str = "synced"
    mount: str = EXT4


ZFS = "0:45 / {} rw - zfs tank/docker rw"
HUNG_DISKS = {
    "silent": (HungDisk(), True),
    "answers the poll, but not the sample": (HungDisk(flow="free"), True),
    "waits for a lock": (HungDisk(thread_state="S"), False),
    "a slow disk wakes the thread": (HungDisk(wakes_every=10), False),
    "one long sync on a disk that writes": (HungDisk(writes_every=10), False),
    "ZFS on a disk that writes": (HungDisk(writes_every=10, mount=ZFS), False),
    "ZFS on a disk that hangs": (HungDisk(mount=ZFS), True),
    "nobody is ahead": (HungDisk(peer="applied=10 flow=free"), False),
    "all disks hang": (HungDisk(peer="applied=20 flow=mute"), False),
    "a donor": (HungDisk(galera_state="donor"), False),
}


@pytest.mark.parametrize(("disk", "is_killed"), HUNG_DISKS.values(), ids=HUNG_DISKS)
def test_only_a_hung_disk_costs_a_restart(tmp_path, capfd, disk, is_killed):
    stall = FakeStall(tmp_path, "late " * 30, disk.flow, [disk.peer] * 2)
    stall.member.note(notified=notified(f"{disk.galera_state} yes"))
    kernel, sleep = FakeKernel(tmp_path, str(tmp_path / "proc")), stall.sleep

    def advance(seconds):
        sleep(seconds)
        state = disk.thread_state if stall.step < 30 else "S"
        kernel.show(
            {7: f"{state} 1 {stall.step // disk.wakes_every}"},
            f"{stall.step // disk.writes_every} 0",
            disk.mount,
            stall.step,
        )

    advance(0)
    stall.sleep = advance
    assert ("kill" in stall.examine(kernel)) == is_killed
    assert parse_report(stall.state.incident).code == "stalled-disk" * is_killed
    assert not capfd.readouterr().out, "the container's log may block"
