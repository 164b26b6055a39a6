"""Elections and joins with real data directories in the states that a crash can leave."""

import re
import secrets
from collections.abc import Iterator

import pymysql
import pytest

from galera_swarm.cli.client.consistency import Incident
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.galera import overrides
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.disk_states import (
    DATA,
    SETTINGS,
    add_five_rows,
    assert_rows,
    begin_alter,
    override,
    with_table,
)
from tests.e2e.galera_service.members import IMAGE, NOTES, STORE_POSITION, Members, eventually
from tests.e2e.galera_service.small_disks import FILLER, make_room, small_disks

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

NULL = "00000000-0000-0000-0000-000000000000"
ZERO_UUID = f"sed -i 's/^uuid:.*/uuid: {NULL}/; s/^seqno:.*/seqno: -1/' {DATA}/grastate.dat"
COPIED = 300_000
SST = "Proceeding with SST"

#: For the states that the server leaves by itself. The others are made by hand, or concern only Galera.
on_both_releases = pytest.mark.parametrize(
    "shared", [IMAGE, pytest.param("mariadb:11.8", marks=pytest.mark.long)], indirect=True
)


@pytest.fixture(scope="module", params=[IMAGE])
def shared(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(request.param)
    made = Members(scratch=tmp_path_factory.mktemp("states"), image=request.param, settings=SETTINGS)
    yield from closed_at_the_end(made, request)


@pytest.fixture
def three(shared: Members, request: pytest.FixtureRequest) -> Iterator[Members]:
    with_table(shared, 1, 2, 3)
    failed_before = request.session.testsfailed
    yield shared
    if request.session.testsfailed > failed_before:
        print(*(f"--- galera-{n}\n{shared.log(n)[-12000:]}" for n in (1, 2, 3)))


def locally(members: Members, n: int, statement: str) -> None:
    members.root_client(n, f"SET wsrep_on = OFF, sql_log_bin = OFF; {statement}")


def restart_all(members: Members) -> None:
    members.start(*sorted(members.started))
    members.synced(*sorted(members.started), seconds=400)


def incidents(members: Members, n: int) -> tuple[Incident, ...]:
    return members.findings(n).incidents


@on_both_releases
@pytest.mark.parametrize("is_behind", [True, False])
def test_all_crash_during_an_alter(three: Members, is_behind: bool) -> None:
    with three.connection(3, 60) as dump:
        if is_behind:
            dump.query("FLUSH TABLES WITH READ LOCK")
        add_five_rows(three, 1)
        begin_alter(three, *((1, 2) if is_behind else (1, 2, 3)))
        three.kill(1, 2, 3)
    assert NULL in three.in_volume(1, f"cat {DATA}/grastate.dat")
    restart_all(three)
    assert "`c`" not in assert_rows(three, 1005)
    assert [incidents(three, n) for n in (1, 2, 3)] == [(), (), ()]


@on_both_releases
def test_one_member_crashes_during_an_alter_and_needs_no_sst(three: Members) -> None:
    begin_alter(three, 3, work=300_000)
    three.kill(3)
    assert NULL in three.in_volume(3, f"cat {DATA}/grastate.dat")
    three.start(3)
    three.synced(1, 2, 3)
    assert "`c`" in assert_rows(three, 1000)
    assert SST not in three.log(3)


def test_ddl_that_committed_before_its_position_did_is_not_run_twice(three: Members) -> None:
    """The crash would have to hit a few microseconds, so the test makes that state by hand."""
    locally(three, 3, "ALTER TABLE d.t ADD INDEX (id)")
    three.kill(3)
    three.in_volume(3, ZERO_UUID)
    three.synced(1, 2)
    three.sql(1, "ALTER TABLE d.t ADD INDEX (id)")
    three.start(3)
    three.synced(1, 2, 3)
    assert assert_rows(three, 1000).count("KEY `id") == 1


def test_ddl_that_committed_on_the_winner_alone_reaches_all(three: Members) -> None:
    with three.connection(1, 60) as dump:
        dump.query("FLUSH TABLES WITH READ LOCK")
        add_five_rows(three, 2)
        locally(three, 2, "ALTER TABLE d.t ADD c INT")
        three.kill(1, 2, 3)
    for n in (2, 3):
        three.in_volume(n, ZERO_UUID)
    restart_all(three)
    assert "`c`" in assert_rows(three, 1005)


def copy_table(members: Members, n: int, name: str = "copy") -> None:
    """Returns while the other members still apply it."""
    columns = "id INT PRIMARY KEY, h CHAR(32), KEY (h)"
    rows = f"SELECT seq id, MD5(seq) h FROM d.seq_1_to_{COPIED}"
    members.sql(n, f"CREATE TABLE d.`{name}` ({columns}) {rows}", 300)


def await_created(members: Members, *numbers: int, name: str = "copy") -> None:
    for n in numbers:
        eventually("the table", lambda n=n: (name,) in members.sql(n, "SHOW TABLES FROM d"))


def assert_copied(members: Members, name: str = "copy") -> None:
    count = f"SET STATEMENT wsrep_sync_wait=1 FOR SELECT COUNT(*) FROM d.`{name}`"
    assert [members.sql(n, count) for n in (1, 2, 3)] == [((COPIED,),)] * 3


@on_both_releases
@pytest.mark.parametrize("is_altering", [False, True])
def test_all_crash_while_a_create_select_is_applied(three: Members, is_altering: bool) -> None:
    copy_table(three, 3, name := "Kopie 'für' 1.1.")
    if is_altering:
        begin_alter(three, 3)
    await_created(three, 1, 2, name=name)
    three.kill(1, 2, 3)
    restart_all(three)
    assert_copied(three, name)


@on_both_releases
def test_all_crash_before_a_create_select_is_applied(three: Members) -> None:
    """It follows failed DDL, which galera-3 saves as a failed write at the position that it keeps.

    The second recovery of galera-3 shows that reading the table has kept the position.
    """
    with pytest.raises(pymysql.MySQLError, match="1050"):
        three.sql(1, "CREATE TABLE d.t (id INT PRIMARY KEY)")
    for n in (1, 2, 3):
        three.root_client(n, f"SET wsrep_sync_wait = 1; SELECT 1 FROM d.t LIMIT 1; {STORE_POSITION}")
    with three.connection(1, 60) as connection, three.connection(2, 60) as two:
        for dump in (connection, two):
            dump.query("FLUSH TABLES WITH READ LOCK")
        copy_table(three, 3)
        three.kill(1, 2, 3)
    three.start(3)
    three.parked(3, "[v1 member-unreachable]")
    restart_all(three)
    assert_copied(three)


@on_both_releases
def test_an_earlier_create_select_costs_no_sst(three: Members) -> None:
    copy_table(three, 1)
    add_five_rows(three, 1)
    assert_copied(three)
    three.kill(1, 2, 3)
    restart_all(three)
    assert_copied(three)
    assert SST not in "".join(map(three.log, (1, 2, 3)))


def leave_rows_on_the_third(members: Members) -> None:
    """Crash all members after only galera-3 has applied five acknowledged rows."""
    with members.connection(1, 60) as connection, members.connection(2, 60) as two:
        for dump in (connection, two):
            dump.query("FLUSH TABLES WITH READ LOCK")
        add_five_rows(members, 3)
        members.kill(1, 2, 3)


@on_both_releases
def test_a_crash_of_all_ends_in_ist_without_a_search_of_the_gcache(three: Members) -> None:
    leave_rows_on_the_third(three)
    restart_all(three)
    assert_rows(three, 1005)
    assert "Offset: 1280\nSynced: 0" in three.log(3)
    assert SST not in three.log(1) + three.log(2)


def test_a_joiner_that_deleted_its_full_gcache_can_send_an_ist_later(members: Members) -> None:
    with_table(members, 1, 2, 3, more=("GALERA_GCACHE_MB=300",))
    members.sql(1, "CREATE TABLE d.large (id INT PRIMARY KEY, body MEDIUMBLOB)")
    for number in range(45):
        members.sql(1, f"REPLACE INTO d.large VALUES (1, REPEAT('{number % 10}', 4 << 20))")
    members.kill(3)
    members.start(3)
    members.synced(1, 2, 3)
    assert "gapless sequence" not in members.log(3)
    assert SST not in members.log(3)
    leave_rows_on_the_third(members)
    restart_all(members)
    assert_rows(members, 1005)
    assert "gapless sequence" in members.log(3)
    assert SST not in members.log(1) + members.log(2)


def test_the_files_of_an_ist_and_of_an_sst(three: Members) -> None:
    leave_rows_on_the_third(three)
    three.in_volume(3, f"{ZERO_UUID}; cd {DATA}; touch sst_in_progress; echo 1 >wsrep_sst.pid")
    three.in_volume(1, f"{ZERO_UUID}; cd {DATA}; install -d -o mysql .sst; rm -r d ib_logfile0")
    three.in_volume(2, f": >{DATA}/grastate.dat")
    restart_all(three)
    assert_rows(three, 1005)


def crash_in_the_bootstrap(members: Members, n: int) -> None:
    """Crash a member during the bootstrap, after its server has erased the position and before it stores it
    again.
    """
    slow = members.scratch / f"notify-{secrets.token_hex(4)}"
    slow.write_text("#!/bin/sh\ntouch /tmp/notified; exec sleep 600\n")
    slow.chmod(0o755)
    members.mounts = [f"{slow}:/opt/galera-swarm/notify:ro"]
    members.start(n)
    members.mounts = []
    eventually("the position is erased", lambda: bool(members.inside(n, "ls /tmp/notified", check=False)))
    members.kill(n)


@on_both_releases
def test_the_winner_crashes_again_while_it_bootstraps(three: Members) -> None:
    leave_rows_on_the_third(three)
    three.start(1, 2)
    crash_in_the_bootstrap(three, 3)
    three.start(3)
    three.synced(1, 2, 3)
    assert_rows(three, 1005)


def test_a_lost_position_parks_all_until_the_operator_chooses(three: Members) -> None:
    leave_rows_on_the_third(three)
    three.start(1, 2)
    crash_in_the_bootstrap(three, 3)
    three.in_volume(3, f"rm {DATA}/galera-swarm-mark")  # as 0.4.0 leaves it
    three.start(3)
    three.parked(3, "[v1 position-lost]")
    three.parked(1, "[v1 peer-recovery-failed]")
    with pytest.raises(OperationError, match="may be ahead"):
        override(three, overrides.discard, named="galera-3")
    override(three, overrides.bootstrap, forced="galera-3")
    three.synced(1, 2, 3)
    assert_rows(three, 1005)


def test_a_failed_recovery_ends_with_discard(three: Members) -> None:
    three.kill(1, 2, 3)
    three.in_volume(1, f"echo damaged >{DATA}/ib_logfile0")
    three.start(1, 2, 3)
    three.parked(2, "[v1 peer-recovery-failed]")
    override(three, overrides.discard, forced="galera-1")
    three.synced(1, 2, 3)
    assert_rows(three, 1000)


def test_damaged_data_with_a_zero_uuid_is_kept_aside_after_three_retries(three: Members) -> None:
    """As an SST leaves it if the power fails before its sync."""
    three.stop(2)
    three.in_volume(2, f"{ZERO_UUID}; echo damaged >{DATA}/ib_logfile0")
    three.start(2)
    three.synced(1, 2, 3)
    assert re.findall(r"retrying in (\d+) s", three.evidence(2)) == ["1", "2", "4"]
    (incident,) = incidents(three, 2)
    assert three.inside(2, f"cat {incident.path}/ib_logfile0") == "damaged"
    assert_rows(three, 1000)
    three.ask(2, "acknowledge", times=[incident.time], deletes_data=True)


@pytest.mark.parametrize(
    "damage",
    [
        "truncate -s 5000 galera.cache; chmod 0 galera.cache",
        "dd if=/dev/urandom of=galera.cache bs=1k seek=2 count=4096 conv=notrunc",
        "perl -0777 -pi -e 's/d.t .id. VALUES/chr(0) x 15/ge' galera.cache",
    ],
    ids=["unreadable", "overwritten", "torn write sets"],
)
def test_a_damaged_gcache(three: Members, damage: str) -> None:
    leave_rows_on_the_third(three)
    three.in_volume(3, f"cd {DATA}; cp galera.cache /tmp; {damage}; ! cmp galera.cache /tmp/galera.cache")
    restart_all(three)
    assert_rows(three, 1005)


@pytest.mark.parametrize("size", [1, 2, pytest.param(5, marks=pytest.mark.long)])
def test_other_sizes_crash_during_an_alter(members: Members, size: int) -> None:
    numbers = range(1, size + 1)
    with_table(members, *numbers)
    add_five_rows(members, size)
    begin_alter(members, *numbers)
    members.kill(*numbers)
    restart_all(members)
    assert_rows(members, 1005)


def vote_out_the_third(members: Members, row: int) -> None:
    """Get galera-3 voted out: it has a row of its own, and no room for a second copy of its data."""
    locally(members, 3, f"INSERT INTO d.t VALUES ({row})")
    free = int(members.inside(3, f"df -m --output=avail {DATA} | tail -n 1"))
    members.inside(3, f"mkdir -p $(dirname {FILLER}); fallocate -l {free - 100}M {FILLER}")
    parked = members.evidence(3).count("[v1 no-room]")
    members.sql(1, f"INSERT INTO d.t VALUES ({row})")
    eventually("it parks", lambda: members.evidence(3).count("[v1 no-room]") > parked)


def test_inconsistent_data_is_never_overwritten_without_a_copy(members: Members) -> None:
    with small_disks(members, [3]):
        with_table(members, 1, 2, 3)
        members.restart_on_failure(3)
        vote_out_the_third(members, -1)
        override(members, overrides.discard, named="galera-3")
        members.synced(1, 2, 3)
        assert ["no room" in incident.data for incident in incidents(members, 3)] == [True]
        make_room(members, 3)

        vote_out_the_third(members, -2)
        members.kill(1, 2, 3)
        members.in_volume(3, f"rm -r {NOTES}/voted-out")  # as if the crash had come before the record
        make_room(members, 3)
        members.start(3)
        members.parked(3, "[v1 inconsistent]")
        members.start(1, 2)
        members.synced(1, 2, 3)
        (incident,) = incidents(members, 3)
        assert (incident.is_new, incident.data) == (True, "kept")
        assert members.inside(3, f"ls {incident.path}/d/t.ibd")
        assert_rows(members, 1002)


def test_the_last_copy_is_inconsistent(members: Members) -> None:
    with_table(members, 1)
    members.kill(1)
    members.in_volume(1, f"{ZERO_UUID}; echo inconsistent >{DATA}/galera-swarm-mark")
    members.start(1)
    members.parked(1, "[v1 inconsistent]")
    with pytest.raises(OperationError, match="found inconsistent"):
        override(members, overrides.bootstrap)
    with pytest.raises(OperationError, match="last copy"):
        override(members, overrides.discard, named="galera-1")
    override(members, overrides.bootstrap, forced="galera-1")
    assert_rows(members, 1000)
