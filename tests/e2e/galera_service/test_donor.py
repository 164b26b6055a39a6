"""A donor serves a joiner for as long as it takes, and stops when the joiner has left."""

import re
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

import pytest

from tests.e2e.galera_service.members import NOTES, Members, cut_off, docker, eventually
from tests.e2e.stack import await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

#: So slow that the smallest database takes a quarter of a minute: the tests need no gigabytes.
SLOW = "[sst]\ninno-backup-opts='--throttle=40'\n"
#: From the moment when the joiner has left the view.
LIMIT_SECONDS = 10.0


@dataclass
class Donors:
    """Polls two members: since when the joiner is out of the view, and which one is a donor."""

    members: Members
    numbers: tuple[int, ...]
    all_at_once: int = 0
    polls: int = 0
    latest: dict[int, str] = field(default_factory=dict)

    @contextmanager
    def watched(self) -> Iterator[Donors]:
        over = threading.Event()

        def poll() -> None:
            while not over.wait(0.2):
                self.latest = {
                    n: self.members.status(n).get("wsrep_local_state_comment", "") for n in self.numbers
                }
                self.polls += 1
                self.all_at_once += all(state.startswith("Donor") for state in self.latest.values())

        watcher = threading.Thread(target=poll)
        watcher.start()
        try:
            yield self
        finally:
            over.set()
            watcher.join()

    def somebody(self) -> bool:
        return any(state.startswith("Donor") for state in self.latest.values())


@pytest.fixture
def slow(lasting: Members) -> Members:
    """Return two members with slow state transfers, and an empty third that will join them."""
    if 3 in lasting.started:
        lasting.wipe(3)
    lasting.bootstrap(1, 2)
    lasting.restart_on_failure(1, 2)
    with (lasting.scratch / "user.cnf").open("a") as user:
        user.write(SLOW)
    return lasting


def in_the_middle(members: Members, donors: Donors) -> None:
    """Waits until the third member receives data."""
    received = "cat /proc/[0-9]*/comm | grep -q mbstream && du -s /var/lib/mysql/.sst"
    eventually("a donor", donors.somebody, 60)
    eventually("data is received", lambda: bool(members.inside(3, received, check=False)), 60)


def free_again(members: Members, donors: Donors) -> float:
    """Return seconds from the view without the joiner to two Synced members."""
    eventually(
        "the joiner has left the view",
        lambda: {members.status(n).get("wsrep_cluster_size") for n in donors.numbers} == {"2"},
        30,
    )
    return members.synced(*donors.numbers, size=2, seconds=60)


def writes_pass(members: Members) -> None:
    """Asserts that the transfer has left neither a backup lock nor a paused provider."""
    for n in (1, 2):
        members.sql(n, "CREATE OR REPLACE TABLE mysql.after (i INT PRIMARY KEY) ENGINE=InnoDB", seconds=10)
        members.sql(n, "INSERT INTO mysql.after VALUES (1)", seconds=10)
        assert members.status(n)["wsrep_desync_count"] == "0"


def test_a_joiner_that_is_cut_off(slow: Members) -> None:
    with Donors(slow, (1, 2)).watched() as donors:
        slow.start(3)
        slow.restart_on_failure(3)
        in_the_middle(slow, donors)
        with cut_off(slow.name(3)):
            took = free_again(slow, donors)
            assert took < LIMIT_SECONDS
            writes_pass(slow)
        slow.synced(1, 2, 3)
    assert not donors.all_at_once


@pytest.mark.long
def test_a_joiner_that_is_frozen(slow: Members) -> None:
    with Donors(slow, (1, 2)).watched() as donors:
        slow.start(3)
        slow.restart_on_failure(3)
        in_the_middle(slow, donors)
        docker("pause", slow.name(3))
        took = free_again(slow, donors)
        assert took < LIMIT_SECONDS
        docker("unpause", slow.name(3))
        slow.synced(1, 2, 3)
    assert not donors.all_at_once


@pytest.mark.long
def test_twenty_joiners_that_end_in_the_middle(slow: Members) -> None:
    """Each in a container of its own, whose address is gone with it."""
    with Donors(slow, (1, 2)).watched() as donors:
        for _ in range(20):
            slow.start(3)
            eventually("a donor", donors.somebody, 60)
            docker("rm", "-f", "-v", slow.name(3))
        took = free_again(slow, donors)
        assert took < LIMIT_SECONDS
        writes_pass(slow)
        slow.start(3)
        slow.synced(1, 2, 3)
    assert not donors.all_at_once
    assert donors.polls > 20


#: A session that holds the lock until it is signalled.
LOCK = """
{
    echo "FLUSH TABLES WITH READ LOCK; SELECT 'locked';"
    until [ -e /tmp/unlock ]; do sleep 0.1; done
    echo "UNLOCK TABLES;"
} | MYSQL_PWD=$(cat /run/secrets/galera_root_password) mariadb -uroot -NB --unbuffered >/tmp/lock
"""


def test_a_donor_that_cannot_report_the_end_of_its_transfer(lasting: Members) -> None:
    """Two reasons for being a donor end while there is no quorum; Galera later reports only one."""
    lasting.bootstrap(1, 2, 3)
    lasting.root_client(3, "SET GLOBAL wsrep_desync = ON")
    docker("exec", "--detach", lasting.name(3), "bash", "-c", LOCK)
    eventually("the lock", lambda: lasting.inside(3, "cat /tmp/lock", check=False) == "locked")
    with cut_off(lasting.name(2)), cut_off(lasting.name(3)):
        eventually("no quorum", lambda: "Shifting DONOR/DESYNCED -> OPEN" in lasting.log(3), 30)
        lasting.root_client(3, "SET GLOBAL wsrep_desync = OFF")
        lasting.inside(3, "touch /tmp/unlock")
        eventually("both are over", lambda: lasting.log(3).count("Sending JOIN failed") == 2, 30)
    eventually("it is seen", lambda: "still a donor although it has no joiner" in lasting.log(3))
    lasting.synced(1, 2, 3)


def begin_sst(members: Members) -> tuple[int, str]:
    """Start the third member. Return its donor, and the PID of the donor's script."""
    members.start(3)
    members.restart_on_failure(3)
    eventually("an SST", lambda: "Waiting for SST streaming" in members.log(3))
    find = "pgrep -P $(pidof mariadbd) -f wsrep_sst"
    ((donor, script),) = ((n, pid) for n in (1, 2) if (pid := members.inside(n, find, check=False)))
    return donor, script


def test_a_transfer_whose_failure_is_reported_after_the_quorum_has_returned(slow: Members) -> None:
    """Galera restores the joiner's role, but no longer knows whose transfer has failed.

    This comes before the test that restarts the donor. A member that has joined during a change of view may
    repeat its last report, a success, in place of this one (need_to_join in gcs.cpp).
    """
    donor, script = begin_sst(slow)
    before = slow.log(donor).count("cancelling its state transfer")
    slow.inside(donor, f"kill -STOP {script}")  # the server learns the outcome when this process ends
    with cut_off(slow.name(3), "-p tcp --dport 4444"):
        with cut_off(slow.name(2)), cut_off(slow.name(3)):
            eventually("the abort", lambda: slow.log(donor).count("cancelling its state transfer") > before)
        eventually("the joiner's return", lambda: "Restored state OPEN -> JOINER" in slow.log(3))
        slow.inside(donor, f"kill -CONT {script}")
        eventually("the report", lambda: "(left the group) failed" in slow.log(3), 30)
        eventually("the joiner's restart", lambda: "joining again" in slow.log(3), 30)
    slow.synced(1, 2, 3, seconds=300)
    writes_pass(slow)


def test_a_transfer_that_is_cancelled_while_no_member_has_a_quorum(slow: Members) -> None:
    """Galera restores both roles afterwards, and the joiner has not seen its connection end."""
    begin_sst(slow)
    before = slow.log(1) + slow.log(2)

    def donor_has_logged(text: str) -> bool:
        return (slow.log(1) + slow.log(2)).count(text) > before.count(text)

    with cut_off(slow.name(3), "-p tcp --dport 4444"):
        with cut_off(slow.name(2)), cut_off(slow.name(3)):
            eventually("the cancellation", lambda: donor_has_logged("sst sent called when not SST donor"))
        eventually("the joiner's return", lambda: "Restored state OPEN -> JOINER" in slow.log(3))
        eventually("the donor's restart", lambda: donor_has_logged("still a donor although it has no joiner"))
    slow.synced(1, 2, 3, seconds=300)
    writes_pass(slow)


@pytest.mark.long
def test_a_joiner_gives_up_a_dead_stream_whose_failure_nobody_reports(slow: Members) -> None:
    donor, script = begin_sst(slow)
    eventually("the stream", lambda: bool(slow.inside(3, "find /var/lib/mysql/.sst -name 'ibdata1*'")))
    slow.inside(donor, f"kill -STOP {script}")
    with cut_off(slow.name(3), "-p tcp --dport 4444"), cut_off(slow.name(3), "-p tcp --sport 4444"):
        eventually("the joiner's failure", lambda: "Connection timed out" in slow.log(3))
        slow.inside(donor, f"kill -CONT {script}", check=False)
    slow.synced(1, 2, 3, seconds=300)
    writes_pass(slow)


@pytest.mark.long
def test_a_slow_joiner_is_served_to_the_end(slow: Members) -> None:
    def ended() -> int:
        return (slow.log(1) + slow.log(2)).count("cancelling its state transfer")

    before, started = ended(), time.monotonic()
    slow.start(3)
    slow.synced(1, 2, 3)
    assert time.monotonic() - started > 1.5 * LIMIT_SECONDS, "it was not slow enough to prove anything"
    assert ended() == before


def test_a_joiner_backs_off_after_three_failures(slow: Members) -> None:
    slow.in_volume(3, f"mkdir -p {NOTES} && echo 2 0 >{NOTES}/sst-failures")
    slow.start(3)
    slow.restart_on_failure(3)
    eventually("an SST", lambda: "Waiting for SST streaming" in slow.log(3))
    slow.inside(3, "kill $(pidof mbstream)")
    slow.parked(3, "failed 3 times", "[v1 sst-backoff]")
    metrics = slow.inside(3, r"printf 'GET /metrics HTTP/1.1\r\n\r\n' | socat -t30 - TCP4:127.0.0.1:9200")
    assert 'galera_swarm_sst_failures{instance="galera-3"} 3' in metrics
    slow.synced(1, 2, 3, seconds=300)
    eventually("the count is reset", lambda: "sst-failures" not in slow.inside(3, f"ls {NOTES}"))


def test_a_member_joins_only_after_its_rollback(lasting: Members) -> None:
    lasting.bootstrap(1, 2, 3)
    lasting.sql(3, "CREATE TABLE mysql.batch (id INT PRIMARY KEY) ENGINE=InnoDB SELECT 0 id")
    with lasting.connection(3, 120) as session, session.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute("INSERT INTO mysql.batch SELECT seq FROM mysql.seq_1_to_200000")
        lasting.sql(3, "INSERT INTO mysql.batch VALUES (-1)")  # flushes the redo log
        lasting.kill(3)
    lasting.start(3)
    lasting.synced(1, 2, 3)
    before, _, after = lasting.log(3).partition("Joining gcomm")
    assert "the rollback has ended with status 0" in before
    assert "must be rolled back" not in after
    assert lasting.sql(3, "SELECT id FROM mysql.batch ORDER BY id") == ((-1,), (0,))


def test_the_disk_writes_of_a_server_that_does_not_serve_are_reported(lasting: Members) -> None:
    """No real join or shutdown of so little data lasts for two samples, so the member is told of one."""
    lasting.bootstrap(1, 2, 3)
    lasting.sql(3, "CREATE TABLE mysql.written (id INT PRIMARY KEY, text LONGTEXT) ENGINE=InnoDB")
    earlier, worked = len(lasting.evidence(3)), int(lasting.state(3, "worked"))
    epoch = lasting.state(3, "epoch")
    report = rf"mariadbd is working: [1-9]\d* MiB .* \[v1 working galera-3 {epoch}]"

    def writes_and_is_reported() -> bool:
        lasting.sql(3, "REPLACE mysql.written VALUES (1, REPEAT(UUID(), 10000))")
        return bool(re.search(report, lasting.evidence(3)[earlier:]))

    lasting.ask(3, "notify", words="--status joined")
    try:
        eventually("a report", writes_and_is_reported)
    finally:
        lasting.ask(3, "notify", words="--status synced")
    assert int(lasting.state(3, "worked")) > worked


@pytest.mark.long
def test_a_member_ends_its_own_hung_shutdown(lasting: Members) -> None:
    lasting.bootstrap(1, 2, 3)

    def is_shutting_down() -> bool:
        """This is what a server's removal waits for."""
        return lasting.state(3, "phase") == "stopping" or bool(lasting.state(3, "draining"))

    assert not is_shutting_down()
    lasting.inside(3, "kill -STOP $(pidof mariadbd)")
    docker("kill", "--signal=TERM", lasting.name(3))
    await_condition("the shutdown", is_shutting_down, 30)
    lasting.stop(3)
    assert "no progress for 60 s" in lasting.evidence(3)
    lasting.bootstrap(1, 2, 3)


def test_the_only_donor_loses_the_quorum_while_a_member_waits_outside(members: Members) -> None:
    """Galera leaves it a donor that serves nobody, so the member outside finds no Primary member to join."""
    members.bootstrap(1)
    members.restart_on_failure(1)
    with (members.scratch / "user.cnf").open("a") as user:
        user.write(SLOW)
    members.start(2)
    members.restart_on_failure(2)
    eventually("an SST", lambda: "Waiting for SST streaming" in members.log(2))
    with cut_off(members.name(2)):
        eventually("the cancellation", lambda: "sst sent called when not SST donor" in members.log(1))
    eventually("the quorum", lambda: "Restored state OPEN -> DONOR" in members.log(1))
    members.start(3)
    members.restart_on_failure(3)
    eventually("its restart", lambda: "still a donor although it has no joiner" in members.log(1), 60)
    members.synced(1, 2, 3)
