"""The wait for a member: what ends it, what prolongs it, and its errors."""

import dataclasses
from typing import Any

import pytest
from pulumi.runtime.rpc import UNKNOWN

from providers.galera import GaleraError, SyncedMemberProvider
from providers.galera.member_view import SqlView
from providers.galera.sql import NoSqlError, SqlDeniedError
from providers.ssh import ConnectionLostError, UnreachableError
from providers.swarm.errors import NoServiceError, SwarmError
from providers.swarm.task_view import TaskView
from tests.unit.providers.galera.fake_member import PROPS, SYNCED, UUID, FakeMember, created, like, view
from tests.unit.providers.galera.fake_server import FakeClock


def test_a_member_that_is_there_is_seen_at_once(member: FakeMember, clock: FakeClock) -> None:
    outs = created()
    seen = {key: outs[key] for key in ("state", "size", "version", "node_address")}
    assert seen == {"state": "Synced", "size": 3, "version": SYNCED.version, "node_address": "10.77.0.4"}
    assert clock.now == 0.0
    assert {key: outs[key] for key in PROPS} == PROPS


@pytest.mark.parametrize(
    "before",
    [
        NoSqlError("nothing answers"),
        like(state="Joiner"),
        like(state="Joined"),
        like(component="non-Primary"),
        like(is_ready=False),
        like(size=2),
        like(state="Donor/Desynced"),
        like(uuid="", state="Initialized", component="Disconnected"),
    ],
)
def test_what_is_waited_for(member: FakeMember, clock: FakeClock, before: SqlView | Exception) -> None:
    member.sql = [(0, before), (20, SYNCED)]
    created()
    assert 20.0 <= clock.now < 25.0


def test_the_old_task_does_not_count_even_if_it_is_synced(member: FakeMember, clock: FakeClock) -> None:
    member.tasks = [
        (0, view("old", "the task with the previous settings is still running", False)),
        (9, view("new")),
    ]
    created()
    assert 9.0 <= clock.now < 12.0


def test_a_task_that_is_replaced_after_it_answered_nothing_is_looked_at_again(
    member: FakeMember, clock: FakeClock
) -> None:
    member.tasks = [(0, view("one")), (5, view("two", "preparing", False)), (15, view("two"))]
    member.sql = [(0, NoSqlError("no")), (16, SYNCED)]
    created()
    assert [at for at in member.polls if 9.0 < at < 15.0] == []
    assert clock.now >= 16.0


def test_absent_members_are_not_waited_for(member: FakeMember, clock: FakeClock) -> None:
    member.sql = [(0, like(size=2))]
    created(absent=["galera-3"])
    assert clock.now == 0.0


def test_a_wait_without_progress_ends_with_the_members_evidence(member: FakeMember, clock: FakeClock) -> None:
    member.sql = [(0, like(state="Initialized", component="non-Primary"))]
    with pytest.raises(GaleraError) as caught:
        created()
    assert 60.0 < clock.now < 70.0
    assert str(caught.value).startswith(
        "galera-2: not Synced, and there was no progress for 60 s (last seen: Initialized, non-Primary)"
    )
    assert "galera-swarm: parked for 9 s: galera-1 is silent" in str(caught.value)


def test_a_state_transfer_that_moves_is_never_given_up(
    member: FakeMember, clock: FakeClock, capsys: pytest.CaptureFixture[str]
) -> None:
    member.sql = [(0, NoSqlError("receiving")), (900, SYNCED)]
    member.kilobytes = lambda: 1024 * int(clock.now)
    created()
    assert clock.now >= 900.0
    reports = capsys.readouterr().err.splitlines()
    assert 60 < len(reports) < 100
    assert reports[0].startswith("galera-2: SQL does not answer yet, 1")
    assert "SST: 5 KiB received" in reports[0]


def test_a_state_transfer_that_stops_is_given_up(member: FakeMember, clock: FakeClock) -> None:
    member.sql = [(0, NoSqlError("receiving"))]
    member.kilobytes = lambda: 1024 * min(int(clock.now), 300)
    with pytest.raises(GaleraError, match="there was no progress"):
        created()
    assert 350.0 < clock.now < 380.0


def test_a_recovery_is_awaited_for_as_long_as_it_works(member: FakeMember, clock: FakeClock) -> None:
    member.sql = [(0, NoSqlError("recovering"))]
    member.work = lambda: [(f"{min(clock.now, 3000)} MiB", "galera-1", "start")]
    with pytest.raises(GaleraError, match="there was no progress"):
        created()
    assert 3050.0 < clock.now < 3080.0


def test_work_that_keeps_starting_over_is_no_progress(member: FakeMember, clock: FakeClock) -> None:
    member.sql = [(0, like(size=2)), (3000, SYNCED)]
    member.work = lambda: [(f"{clock.now} MiB", "galera-1", str(clock.now // 50))]
    with pytest.raises(GaleraError, match="there was no progress"):
        created()


def test_a_busy_cluster_does_not_hide_that_a_member_is_missing(member: FakeMember, clock: FakeClock) -> None:
    member.sql = [(0, like(size=2))]
    member.kilobytes = lambda: 1024 * int(clock.now)
    with pytest.raises(GaleraError, match="the cluster has 2 of 3 members"):
        created()
    assert clock.now < 70.0


def test_a_member_that_starts_again_and_again_is_given_up(member: FakeMember, clock: FakeClock) -> None:
    member.tasks = [(n * 8.0, view(f"task{n}", "starting", False)) for n in range(100)]
    with pytest.raises(GaleraError, match="started 7 times, and exited each time"):
        created()
    assert clock.now < 70.0


def test_another_cluster_is_an_error_at_once(member: FakeMember, clock: FakeClock) -> None:
    member.sql = [(0, like(uuid="another"))]
    with pytest.raises(GaleraError, match=f"in the wrong cluster, another: .* is {UUID}"):
        created()
    assert clock.now == 0.0


def test_a_refused_password_is_reported_soon(member: FakeMember, clock: FakeClock) -> None:
    member.sql = [(0, SqlDeniedError("the member on 10.140.0.2 refuses the password"))]
    with pytest.raises(GaleraError, match="refuses the password"):
        created()
    assert clock.now < 30.0


def test_a_password_that_is_refused_while_the_member_is_set_up_is_fine(member: FakeMember) -> None:
    member.sql = [(0, SqlDeniedError("not yet")), (3, SYNCED)]
    created()


@pytest.mark.parametrize("trouble", [ConnectionLostError("broke"), UnreachableError("gone")])
def test_a_server_that_restarts_meanwhile_is_reached_again(
    member: FakeMember, clock: FakeClock, trouble: Exception
) -> None:
    member.sql = [(0, trouble), (10, SYNCED)]
    created()
    assert member.connections > 1
    assert 10.0 <= clock.now < 15.0


def test_a_server_that_stays_unreachable_is_reported(member: FakeMember, clock: FakeClock) -> None:
    member.ssh = [(0, UnreachableError("no SSH session to 10.140.0.2"))]
    with pytest.raises(GaleraError, match=r"last seen: no SSH session to 10\.140\.0\.2"):
        created()


def test_a_poll_costs_little(member: FakeMember, clock: FakeClock) -> None:
    member.sql = [(0, NoSqlError("no")), (30, SYNCED)]
    created()
    assert len(member.polls) < 40


class TestAService:
    """What the managers report about the member's service."""

    def test_one_that_is_taken_away_meanwhile_is_not_waited_for(
        self, member: FakeMember, clock: FakeClock
    ) -> None:
        member.sql = [(0, NoSqlError("no"))]
        member.tasks = [(0, view("one")), (9, NoServiceError("the swarm does not know the service galera-2"))]
        with pytest.raises(GaleraError, match=r"galera-2: the swarm does not know .*(?s:\n.*parked for 9 s)"):
            created()
        assert clock.now < 20.0

    @pytest.mark.parametrize("if_there", [False, True])
    def test_managers_without_a_leader_are_asked_again(
        self, member: FakeMember, clock: FakeClock, if_there: bool
    ) -> None:
        member.tasks = [(0, SwarmError("the swarm does not have a leader")), (20, view("one"))]
        assert created(if_there=if_there)["state"] == "Synced"
        assert 20.0 <= clock.now < 25.0

    def test_managers_that_stay_without_a_leader_are_reported(self, member: FakeMember) -> None:
        member.tasks = [(0, SwarmError("the swarm does not have a leader"))]
        with pytest.raises(GaleraError, match="does not have a leader"):
            created(if_there=True)

    @pytest.mark.parametrize("nothing", [NoServiceError("no such service"), view("")])
    def test_without_a_task_there_is_nothing_to_wait_for(
        self, member: FakeMember, nothing: TaskView | Exception
    ) -> None:
        member.tasks = [(0, nothing)]
        assert created(if_there=True)["state"] == ""


def test_refresh_reads_the_state_and_plans_nothing(member: FakeMember) -> None:
    outs = created()
    member.sql = [(0, like(size=5, state="Donor/Desynced"))]
    seen = SyncedMemberProvider().read("galera-2", outs)
    assert seen.outs is not None
    assert (seen.outs["size"], seen.outs["state"]) == (5, "Donor/Desynced")
    assert seen.inputs == PROPS
    assert SyncedMemberProvider().diff("galera-2", seen.outs, PROPS).changes is False


@pytest.mark.parametrize("trouble", [NoSqlError("down"), SqlDeniedError("no"), UnreachableError("gone")])
def test_refresh_of_a_member_that_is_down_is_no_error(member: FakeMember, trouble: Exception) -> None:
    member.sql = [(0, trouble)]
    seen = SyncedMemberProvider().read("galera-2", {**PROPS, "version": "10.11", "state": "Synced"})
    assert seen.outs is not None
    assert (seen.outs["state"], seen.outs["size"], seen.outs["version"]) == ("Unreachable", 0, "10.11")
    assert SyncedMemberProvider().diff("galera-2", seen.outs, PROPS).changes is False


@pytest.mark.parametrize(
    ("news", "changes"),
    [
        ({}, False),
        ({"timeout_seconds": 1.0}, False),
        ({"triggers": ["b"]}, True),
        ({"triggers": [UNKNOWN]}, True),
        ({"cluster_uuid": UNKNOWN}, True),
        ({"password": "other"}, True),
    ],
)
def test_diff(news: dict[str, Any], changes: bool | None) -> None:
    old = {**PROPS, "state": "Synced", "size": 3, "version": "v", "node_address": "a"}
    result = SyncedMemberProvider().diff("galera-2", old, {**PROPS, **news})
    assert (result.changes, result.replaces) == (changes, [])


def test_an_update_waits_again(member: FakeMember, clock: FakeClock) -> None:
    member.tasks = [(0, view("old", "old", False)), (5, view("new"))]
    outs = SyncedMemberProvider().update("galera-2", {**PROPS, "size": 2}, {**PROPS, "triggers": ["b"]}).outs
    assert outs is not None
    assert (outs["size"], outs["triggers"]) == (3, ["b"])
    assert clock.now >= 5.0


def test_the_next_member_waits_while_the_supervisor_is_silent(member: FakeMember, clock: FakeClock) -> None:
    member.tables = [(0, None), (20, "fit")]
    created()
    assert 20 <= clock.now < 30


def test_the_next_member_waits_until_the_servers_own_tables_fit(member: FakeMember, clock: FakeClock) -> None:
    member.tables = [(0, "behind"), (12, "fit")]
    created()
    assert 12.0 <= clock.now < 15.0


def test_an_upgrade_that_rebuilds_large_tables_is_not_cut_off(member: FakeMember, clock: FakeClock) -> None:
    member.tables = [(0, "behind"), (300, "fit")]
    member.kilobytes = lambda: 1024 * int(min(clock.now, 290))
    created()
    assert 300.0 <= clock.now < 305.0
    member.tables = [(0, "behind")]
    with pytest.raises(GaleraError, match=r"there was no progress for 60 s .*system tables"):
        created()


def test_a_member_that_does_not_report_its_system_tables_is_not_waited_for(
    member: FakeMember, clock: FakeClock
) -> None:
    member.tables = [(0, "")]
    created()
    assert clock.now == 0.0


def test_a_failing_upgrade_stops_the_rolling_restart_with_its_reason(
    member: FakeMember, clock: FakeClock
) -> None:
    failed = "ERROR 1114 (HY000): The table 'proc' is full"
    member.tables = [(0, "behind"), (5, f"failed 3 {failed}"), (40, f"failed 4 {failed}")]
    with pytest.raises(GaleraError, match=r"no further member is touched: ERROR 1114 .*'proc' is full"):
        created()
    assert 40.0 <= clock.now < 45.0


def test_a_stale_failure_does_not_stop_the_wait(member: FakeMember, clock: FakeClock) -> None:
    """However long the next try takes: with many tables it is more than half a minute."""
    member.tables = [(0, "failed 7 ERROR 1114 (HY000): The table 'proc' is full"), (50, "fit")]
    created()
    assert 50.0 <= clock.now < 55.0


def test_a_member_that_gets_the_new_image_later_is_not_waited_for(
    member: FakeMember, clock: FakeClock
) -> None:
    """It cannot rejoin with the old image, and the next step brings it back."""
    member.sql = [(0, like(size=2))]
    member.to_be_upgraded = ["galera-3"]
    created()
    assert clock.now == 0.0


PAUSED = dataclasses.replace(
    view("one", "running, the update of its service is paused", False), roll="paused"
)


def test_a_roll_that_the_swarm_has_paused_goes_on_when_all_members_are_there(
    member: FakeMember, clock: FakeClock
) -> None:
    member.tasks = [(0, PAUSED), (30, view("two"))]
    member.sql = [(0, like(size=2)), (9, NoSqlError("restarts")), (20, SYNCED)]
    created(node_id="n1")
    assert 20.0 <= member.resumed[0] < 23.0
    assert clock.now >= 30.0


def test_a_roll_stays_paused_while_a_member_is_away(member: FakeMember, clock: FakeClock) -> None:
    member.tasks, member.sql = [(0, PAUSED)], [(0, like(size=2))]
    with pytest.raises(GaleraError, match="last seen: running, the update of its service is paused"):
        created(node_id="n1")
    assert member.resumed == []


def test_a_member_waits_as_long_as_another_one_moves_in_the_same_roll(
    member: FakeMember, clock: FakeClock
) -> None:
    rolls = dataclasses.replace(
        PAUSED, roll="updating", phase="running, the update of its service is updating"
    )
    member.tasks = [(0, rolls), (600, view("one"))]
    member.rolled.received = lambda: int(clock.now)
    created(node_id="n1")
    member.tasks, member.rolled.received = [(0, rolls)], lambda: 7
    with pytest.raises(GaleraError, match="is updating; db-3: SST: 7 KiB received"):
        created(node_id="n1")


def test_a_check_before_the_restart_and_a_refresh_find_the_member_at_its_present_port(
    member: FakeMember,
) -> None:
    state = created(port=13306.0, if_there=True)
    assert (member.port, state["state"]) == (3306, "Synced")
    assert SyncedMemberProvider().read("galera-2", state).outs["state"] == "Synced"
