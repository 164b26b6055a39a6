"""How a member records the views of which its server notifies it."""

from unittest.mock import Mock, patch

import pytest

from galera_swarm.services.supervisor.lifecycle.notifications import Notifications
from galera_swarm.services.supervisor.member import Notified
from galera_swarm.services.supervisor.volume import Volume
from tests.unit.services.supervisor.election.cases import primary
from tests.unit.services.supervisor.election.member import JOIN, Member
from tests.unit.services.supervisor.election.tables import UUID_A, UUID_B

VIEW = """2026-11-21  3:40:35 2 [Note] WSREP: ================================================
View:
  id: {uuid}:{seqno}
  status: {status}
  protocol_version: 4
  capabilities: MULTI-MASTER, CERTIFICATION, PARALLEL_APPLYING
  final: no
  own_index: 0
  members({count}):
{members}=================================================
"""
RECOVERED = """2026-11-21  4:03:24 3 [Note] WSREP: Recovered view from SST:
  id: {uuid}:{seqno}
  status: {status}
  protocol_version: 4
  final: no
  own_index: 1
  members({count}):
{members}
2026-11-21  4:03:24 5 [Note] WSREP: Starting applier thread 5
"""


def view(names: str, seqno: int, uuid: str = UUID_A, status: str = "primary", form: str = VIEW) -> str:
    members = "".join(
        f"\t{i}: 4b90037f-e55d-11f1-9007-97f95c2f140e, {name}\n" for i, name in enumerate(names.split(","))
    )
    return form.format(uuid=uuid, seqno=seqno, status=status, count=names.count(",") + 1, members=members)


def members(names: str) -> str:
    return ",".join(f"4b90037f-e55d-11f1-9007-97f95c2f140e/{name}/10.0.0.9:0" for name in names.split(","))


@pytest.fixture(autouse=True)
def running(member: Member) -> None:
    member.start_server()


def notify(
    member: Member, names: str = "", *, status: str = "synced", primary: str = "yes", uuid: str = UUID_A
) -> None:
    words = f" --uuid {uuid} --primary {primary} --index 0 --members {members(names)}" if names else ""
    Notifications(
        state=member.state,
        history=member.history,
        has_single_writer=False,
        are_tables_current=lambda: True,
        sync_volume=lambda: None,
    ).handle(f"--status {status}{words}")


def recorded(member: Member) -> str:
    return member.volume.read("view")


def test_a_view_is_recorded(member: Member) -> None:
    member.log(view("g1", 1))
    notify(member, "g1")
    assert recorded(member) == f"{UUID_A} 1 g1"
    member.log(view("g2,g1", 7))
    notify(member, "g2,g1")
    assert recorded(member) == f"{UUID_A} 7 g1,g2"


@pytest.mark.parametrize("failing", [("write",), ("write", "remove")], ids=["full disk", "failing disk"])
def test_a_view_that_cannot_be_recorded_still_counts_for_the_writer_role(
    member: Member, failing: tuple[str, ...]
) -> None:
    """With the former view, it would wait for a writer that has left, or overlook one that has joined."""
    notify(member, "g1,g2")
    with patch.multiple(Volume, **dict.fromkeys(failing, Mock(side_effect=OSError))):
        notify(member, "g1,g3")
    assert member.state.member_names() == ["g1", "g3"]
    notify(member, "g1,g3")
    assert recorded(member) == f"{UUID_A} -1 g1,g3"


def test_the_view_an_sst_brings(member: Member) -> None:
    member.log(view("g1,g2", 9, form=RECOVERED))
    notify(member, "g1,g2")
    assert recorded(member) == f"{UUID_A} 9 g1,g2"


@pytest.mark.parametrize(
    "text",
    [
        "",
        view("g1,g3", 9),
        view("g1,g2", 9, uuid=UUID_B),
        view("g1,g2", 9, status="non-primary"),
        view("g1,g2", 9) + view("g1", 10),
        view("g1,g2,g3", 9),
    ],
)
def test_a_view_that_the_log_does_not_show_has_no_known_seqno(member: Member, text: str) -> None:
    member.log(text)
    notify(member, "g1,g2")
    assert recorded(member) == f"{UUID_A} -1 g1,g2"


@pytest.mark.parametrize(
    ("names", "more"),
    [
        ("g1", {"primary": "no"}),
        ("g2,g3", {}),
        ("g1", {"uuid": "00000000-0000-0000-0000-000000000000"}),
    ],
)
def test_a_view_that_is_not_primary_or_not_ours_changes_nothing(
    member: Member, names: str, more: dict[str, str]
) -> None:
    member.log(view("g1,g2", 5))
    notify(member, "g1,g2")
    member.log(view(names, 6))
    notify(member, names, **more)
    assert recorded(member) == f"{UUID_A} 5 g1,g2"


def test_history_replayed_by_an_ist_does_not_replace_the_present(member: Member) -> None:
    member.log(view("g1,g2,g3", 20))
    notify(member, "g1,g2,g3", status="joiner")
    member.log(view("g1,g2", 14))
    notify(member, "g1,g2", status="joiner")
    assert recorded(member) == f"{UUID_A} 20 g1,g2,g3"


def test_a_joiner_records_nothing_older_than_the_primarys_view(member: Member) -> None:
    """An IST first replays what this member missed, including old views that contain it."""
    member.volume.write("view", f"{UUID_A} 20 g1,g2")
    member.prepare_start(JOIN, primary("g2", view_seqno=30))
    member.log(view("g1", 18))
    notify(member, "g1", status="joiner")
    assert recorded(member) == f"{UUID_A} 20 g1,g2"
    member.log(view("g1,g2", 31))
    notify(member, "g1,g2", status="joiner")
    assert recorded(member) == f"{UUID_A} 31 g1,g2"


@pytest.mark.parametrize(("seqnos", "oldest"), [([30, 9], 31), ([-1], -1), ([None], -1), ([-1, 4], 5)])
def test_a_joiners_first_view_follows_the_newest_that_a_primary_shows(
    member: Member, seqnos: list[int | None], oldest: int
) -> None:
    answers = [
        primary(f"g{n}", view=()) if seqno is None else primary(f"g{n}", view_seqno=seqno)
        for n, seqno in enumerate(seqnos, start=2)
    ]
    member.prepare_start(JOIN, *answers, primary("g9", phase="parked", view_seqno=99))
    assert member.history.oldest_to_record == oldest


def test_a_view_without_a_uuid_keeps_the_uuid(member: Member) -> None:
    notify(member, "g1")
    notify(member, "g1", status="connected", primary="no", uuid="00000000-0000-0000-0000-000000000000")
    assert member.state.notified == Notified(status="connected", is_primary=False, uuid=UUID_A)


def test_a_new_run_of_the_server_may_begin_behind_an_old_view(member: Member) -> None:
    """After a crash that lost a view's own seqno, the bootstrap takes that seqno again."""
    member.volume.write("view", f"{UUID_A} 20 g1,g2,g3")
    member.log(view("g1", 19))
    notify(member, "g1")
    assert recorded(member) == f"{UUID_A} 19 g1"


def test_only_notified_views_count_towards_a_run(member: Member) -> None:
    for names, seqno in (("g1,g2", 9), ("g1", 10)):
        member.log(view(names, seqno))
        notify(member, names)
    assert member.history.quiet_since(UUID_A, 10) == 9


@pytest.mark.parametrize(
    ("calls", "phase"),
    [
        ([("joined", "yes")], "joining"),
        ([("joined", "yes"), ("synced", "yes")], "primary"),
        ([("synced", "yes"), ("donor", "yes")], "primary"),
        ([("synced", "yes"), ("connected", "no")], "nonprimary"),
        ([("joined", "yes"), ("connected", "no")], "nonprimary"),
        ([("joiner", "yes"), ("connected", "no")], "joining"),
        ([("connected", "no")], "joining"),
        ([("synced", "yes"), ("disconnecting", "yes")], "nonprimary"),
        ([("synced", "yes"), ("connected", "no"), ("joiner", "yes")], "joining"),
        ([("synced", "yes"), ("connected", "no"), ("joiner", "yes"), ("synced", "yes")], "primary"),
    ],
)
def test_the_phase_others_see(member: Member, calls: list[tuple[str, str]], phase: str) -> None:
    for status, is_primary in calls:
        notify(member, "g1", status=status, primary=is_primary)
    assert member.state.phase() == phase


def test_where_the_quorum_was_lost(member: Member) -> None:
    member.log(view("g1,g2", 9))
    notify(member, "g1,g2", status="joiner")
    notify(member, status="synced")
    assert member.state.lost_after_view == -1
    notify(member, "g1", status="connected", primary="no")
    notify(member, status="connected")
    assert member.state.lost_after_view == 9
    member.log(view("g1,g3", 15))
    notify(member, "g1,g3", status="joiner")
    assert member.state.lost_after_view == 9


def test_a_status_without_a_view_keeps_the_view(member: Member) -> None:
    notify(member, "g1", status="joined")
    notify(member, status="synced")
    assert member.state.phase() == "primary"
    assert member.state.notified == Notified(status="synced", is_primary=True, uuid=UUID_A)
