"""Which donors a joiner asks for."""

import pytest

from galera_swarm.services.supervisor.exchange.protocol import parse_answer
from galera_swarm.services.supervisor.flavors.base import series_of
from galera_swarm.services.supervisor.member import Notified
from galera_swarm.services.supervisor.transfers.donor_choice import donor_list
from tests.unit.services.supervisor.election.member import Member


def chosen(answers: list[str], series: int | None = None, segment: str = "") -> str:
    return donor_list([parse_answer(line) for line in answers], series, segment)


def peer_answer(member: int, gives: str = "-", phase: str = "primary", line: str = "") -> str:
    """Return a peer's answer. One without `gives` or `line` runs an older release."""
    word = (f"gives={gives} " if gives else "") + (f"line={line} " if line else "")
    return f"answer member=galera-{member} epoch=00 phase={phase} {word}address=10.0.0.{member}"


@pytest.mark.parametrize(
    ("answers", "donors"),
    [
        ([peer_answer(1)], "galera-1,"),
        ([peer_answer(1), peer_answer(2)], "galera-2,,galera-2"),
        ([peer_answer(2), peer_answer(1)], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2, "- writer=yes")], "galera-1,,galera-1"),
        ([peer_answer(1), peer_answer(2, "10.0.0.4 writer=yes")], "galera-2,,galera-2"),
        ([peer_answer(1, ""), peer_answer(2, "")], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2), peer_answer(3)], "galera-2,galera-3,,galera-2"),
        ([peer_answer(1, "10.0.0.4"), peer_answer(2)], "galera-1,,galera-1"),
        ([peer_answer(1), peer_answer(2, "10.0.0.4")], "galera-2,,galera-2"),
        ([peer_answer(1, "10.0.0.4"), peer_answer(2), peer_answer(3)], "galera-3,galera-1,,galera-3"),
        ([peer_answer(1), peer_answer(2, "nothing")], "galera-1,galera-2,"),
        ([peer_answer(1), peer_answer(2, "nothing"), peer_answer(3)], "galera-3,,galera-3"),
        ([peer_answer(1, "10.0.0.4"), peer_answer(2, "10.0.0.5")], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2, phase="joining")], "galera-1,"),
    ],
)
def test_one_free_member_is_kept_as_a_spare(answers: list[str], donors: str) -> None:
    assert chosen(answers) == donors


@pytest.mark.parametrize(
    ("status", "gives", "expected"),
    [
        ("synced", "", "-"),
        ("synced", "10.0.0.3", "-"),
        ("donor", "10.0.0.3", "10.0.0.3"),
        ("donor", "", "nothing"),
    ],
)
def test_a_member_reports_the_transfer_that_it_gives(
    member: Member, status: str, gives: str, expected: str
) -> None:
    member.start_server()
    member.state.notified, member.state.joiner = Notified(status=status, is_primary=True), gives
    assert member.own.answer()["gives"] == expected


def at(segment: int, answer: str) -> str:
    return answer.replace(" address=", f" segment={segment} address=")


@pytest.mark.parametrize(
    ("answers", "donors"),
    [
        ([at(8, peer_answer(1)), at(77, peer_answer(2)), at(7, peer_answer(3))], "galera-3,,galera-3"),
        ([at(7, peer_answer(1)), at(8, peer_answer(2))], "galera-1,,galera-1"),
        (
            [at(7, peer_answer(1)), at(8, peer_answer(2)), at(7, peer_answer(3))],
            "galera-1,galera-3,,galera-1",
        ),
        ([at(7, peer_answer(1, "- writer=yes")), at(7, peer_answer(2))], "galera-2,,galera-2"),
        ([at(7, peer_answer(1, "- writer=yes")), at(7, peer_answer(11))], "galera-11,,galera-11"),
        ([at(7, peer_answer(1, "- writer=yes")), at(8, peer_answer(2))], "galera-1,,galera-1"),
        # No free member nearby: as in one datacenter.
        ([at(8, peer_answer(1)), at(9, peer_answer(2))], "galera-2,,galera-2"),
        ([peer_answer(1), peer_answer(2)], "galera-2,,galera-2"),
        (
            [at(8, peer_answer(1)), at(9, peer_answer(2)), at(7, peer_answer(3, "nothing"))],
            "galera-2,,galera-2",
        ),
        (
            [at(8, peer_answer(1)), at(9, peer_answer(2)), at(7, peer_answer(3, "10.0.0.9"))],
            "galera-2,galera-3,,galera-2",
        ),
        # Two joiners could occupy both members.
        (
            [at(7, peer_answer(1)), at(8, peer_answer(2)), at(8, peer_answer(3, phase="parked"))],
            "galera-2,,galera-2",
        ),
        (
            [at(8, peer_answer(1)), at(7, peer_answer(2)), at(8, peer_answer(3, phase="parked"))],
            "galera-2,,galera-2",
        ),
    ],
)
def test_free_members_of_the_same_segment_are_asked(answers: list[str], donors: str) -> None:
    assert chosen(answers, segment="7") == donors


def test_a_nearby_member_with_a_newer_server_is_not_asked() -> None:
    answers = [at(7, peer_answer(1, line="1108")), at(8, peer_answer(2, line="1011"))]
    assert chosen(answers, 1011, "7") == "galera-2"


OLD, NEW = "1011", "1108"


@pytest.mark.parametrize(
    ("own", "answers", "donors"),
    [
        # The older member is the spare: the newer one matches the joiner, and may need no upgrade.
        ("11.8.6", [peer_answer(1, line=OLD), peer_answer(2, line=NEW)], "galera-2,,galera-2"),
        (
            "11.8.6",
            [peer_answer(1, line=NEW), peer_answer(2, line=OLD), peer_answer(3, line=OLD)],
            "galera-1,galera-3,,galera-1",
        ),
        ("11.8.6", [peer_answer(1, line=OLD), peer_answer(2, line=OLD)], "galera-2,,galera-2"),
        # A newer server is never a donor, even if all others are gone.
        ("10.11.14", [peer_answer(1, line=NEW), peer_answer(2, line=OLD)], "galera-2"),
        (
            "10.11.14",
            [peer_answer(1, line=NEW), peer_answer(2, line=OLD), peer_answer(3, line=OLD)],
            "galera-3",
        ),
        ("10.11.14", [peer_answer(1, "10.0.0.4", line=OLD), peer_answer(2, line=NEW)], "galera-1"),
    ],
)
def test_during_an_upgrade_donors_of_the_same_series_are_preferred(
    own: str, answers: list[str], donors: str
) -> None:
    assert chosen(answers, series_of(own)) == donors
