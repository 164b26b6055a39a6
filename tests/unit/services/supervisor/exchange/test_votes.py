"""Votes between members, and when a member without quorum stops its server to take part in an election."""

import asyncio
import errno
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import settings

from galera_swarm.services.supervisor.election.rounds import Election, Round
from galera_swarm.services.supervisor.election.running import should_step_down
from galera_swarm.services.supervisor.election.standing import Data, LastView, Standing
from galera_swarm.services.supervisor.election.table import Verdict, table_of
from galera_swarm.services.supervisor.lifecycle.component_watch import ComponentWatch
from galera_swarm.services.supervisor.member import Answer, Phase
from tests.unit.services.supervisor.exchange.fake_network import FakeNetwork, Host
from tests.unit.services.supervisor.lifecycle.members import (
    UUID_A,
    VIEW,
    make_unwritable,
    park,
    run_fake_server,
)


async def _no_pause(_seconds: float) -> None:
    """The next round follows at once."""


def election_of(host: Host) -> Election:
    parts = host.parts
    return Election(
        state=parts.state,
        own=parts.own,
        ballot=parts.own.ballot,
        network=parts.peers,
        claims=parts.discovery,
        obstacle=lambda _: None,
        sleep=_no_pause,
    )


def refusal(candidate: Host, answers: list[Answer] | None = None) -> str:
    """Collect the votes of all that answer, regardless of the winner. Return why that has failed."""
    answers = answers or candidate.answers()
    held = Round(Verdict("bootstrap", "", "", voters=tuple(each["member"] for each in answers)), answers)
    return candidate.run(election_of(candidate)._collect_votes(held, "attempt", 0))


def candidates(*hosts: Host) -> list[str]:
    """Return for whom each has voted."""
    return [host.volume.read("vote").partition("/")[0] for host in hosts]


def after_a_round(host: Host) -> str:
    host.run(election_of(host).hold_round(0))
    return candidates(host)[0]


def test_votes_of_all_are_won_and_shown(network: FakeNetwork) -> None:
    first, second, third = network.three()
    assert refusal(first) == ""
    assert candidates(first, second, third) == ["galera-1"] * 3
    assert {answer["vote"] for answer in first.answers()} == {f"galera-1/{first.state.epoch}/attempt"}


def test_a_promised_vote_is_not_given_twice(network: FakeNetwork) -> None:
    first, second, third = network.three()
    assert refusal(first) == ""
    assert "its own vote is promised to galera-1/" in refusal(second)
    assert candidates(second, third) == ["galera-1"] * 2


def test_a_candidate_that_loses_one_vote_releases_all(network: FakeNetwork) -> None:
    first, second, third = network.three()
    third.volume.write("vote", "galera-9/aa/bb")
    assert refusal(first) == "galera-3 refused its vote: it is promised to another member"
    assert candidates(first, second, third) == ["", "", "galera-9"]


@pytest.mark.parametrize("phase", ["recovering", "joining", "bootstrapping", "stopping"])
def test_a_member_that_is_not_parked_gives_no_vote(network: FakeNetwork, phase: Phase) -> None:
    first, second, _ = network.three()
    second.state.activity = phase
    assert refusal(first) == "galera-2 refused its vote: it is no longer parked"


def test_a_vote_that_cannot_be_recorded_is_refused(network: FakeNetwork) -> None:
    first, second, _ = network.three()
    make_unwritable(second.state)
    assert refusal(first) == "galera-2 refused its vote: it cannot write to its volume"


def test_a_vote_is_bound_to_the_voters_epoch(network: FakeNetwork) -> None:
    first, second, _ = network.three()
    answers = first.answers()
    second.state.epoch = "f" * 16
    assert refusal(first, answers) == "galera-2 refused its vote: it is no longer parked"
    assert candidates(second) == [""]


def test_candidates_at_the_same_moment_never_both_win(network: FakeNetwork) -> None:
    hosts, together = network.three(), threading.Barrier(3)

    def wins(host: Host) -> bool:
        answers = host.answers()
        together.wait(20)
        return not refusal(host, answers)

    with ThreadPoolExecutor(3) as pool:
        for _ in range(settings().max_examples // 4):
            assert sum(pool.map(wins, hosts)) <= 1
            for host in hosts:
                host.volume.remove("vote")


def test_a_promise_lasts_as_long_as_the_candidacy(network: FakeNetwork) -> None:
    first, second, third = network.three()
    assert refusal(first) == ""
    assert after_a_round(second) == "galera-1"
    network.cut(first)
    assert after_a_round(second) == "galera-1", "silence ends no promise"
    second.parts.own.settings = replace(second.parts.settings, absent="galera-1")
    assert after_a_round(second) == ""
    assert after_a_round(third) == "galera-1"


ENDS = {
    "new epoch": lambda host: setattr(host.state, "epoch", "0" * 16),
    "given up": lambda host: host.volume.remove("vote"),
    "Primary": lambda host: run_fake_server(host.state),
}


@pytest.mark.parametrize("end", ENDS)
def test_a_promise_ends_with_the_candidacy(network: FakeNetwork, end: str) -> None:
    first, second, _ = network.three()
    assert refusal(first) == ""
    ENDS[end](first)
    assert after_a_round(second) == ""


def after_a_turn_of_the_watch(host: Host) -> str:
    peers = SimpleNamespace(ask_each=lambda waited: asyncio.to_thread(host.answers, waited))
    ComponentWatch(own=host.parts.own, peers=peers, process=None, bootstrap=None, clock=float).turn()
    return candidates(host)[0]


def test_a_member_that_cannot_recover_votes_for_the_winner_of_each_crash(network: FakeNetwork) -> None:
    """It holds no rounds, and the others have continued without it."""
    first, second, failed = network.three()
    for host in (first, second):
        host.volume.write("view", f"{UUID_A} 20 galera-1,galera-2")
    failed.state.activity = "failed"
    assert first.run(election_of(first).hold_round(0)).verdict.action == "bootstrap"
    assert after_a_turn_of_the_watch(failed) == "galera-1"

    first.state.epoch = "0" * 16
    for host, seqno in ((first, 60), (second, 61)):
        host.volume.remove("vote")
        park(host.parts, seqno).state.volume.write("view", f"{UUID_A} 55 galera-1,galera-2")
    after_a_turn_of_the_watch(failed)
    verdict = second.run(election_of(second).hold_round(0)).verdict
    assert verdict.action == "bootstrap", verdict.reason


def test_a_promise_given_again_in_the_meantime_stays(network: FakeNetwork) -> None:
    first, second, _ = network.three()
    assert refusal(first) == ""
    first.volume.remove("vote")

    def answer_and_ask_again(_voted: str) -> Answer:
        second.volume.write("vote", "galera-1/e/newer")
        return first.parts.own.answer()

    first.listener = replace(first.listener, answer=answer_and_ask_again)
    after_a_round(second)
    assert second.volume.read("vote") == "galera-1/e/newer"


# ---- a member without quorum ----


def standing(number: int, phase: Phase, view: LastView | None = None, seqno: int = 5) -> Standing:
    has_position = phase in ("parked", "joining", "bootstrapping")
    data = Data(kind="position", uuid=UUID_A, seqno=seqno) if has_position else Data(uuid=UUID_A)
    return Standing(member=f"galera-{number}", epoch=f"{number:08}", phase=phase, data=data, view=view)


def steps_down(others: list[Standing], alone: int, absent: tuple[str, ...] = ()) -> bool:
    """Return what galera-1 does after that many seconds without quorum."""
    own = standing(1, "nonprimary", LastView(UUID_A, 10, tuple(VIEW.split(","))))
    return should_step_down(table_of("galera-1", [own, *others], absent=absent), alone)[0]


@pytest.mark.parametrize(
    ("others", "alone", "stops"),
    [
        ((), 100, False),
        (("parked",), 100, False),
        (("parked", "parked"), 3, True),
        (("parked", "nonprimary"), 3, True),
        (("nonprimary", "nonprimary"), 3, False),
        (("nonprimary", "nonprimary"), 60, True),
        (("primary", "primary"), 3, False),
        (("primary", "primary"), 60, True),
        (("parked", "recovering"), 100, False),
        (("parked", "failed"), 100, False),
        (("bootstrapping", "parked"), 100, False),
        (("joining", "parked"), 100, False),
    ],
)
def test_when_a_member_without_quorum_stops_its_server(
    others: tuple[Phase, ...], alone: int, *, stops: bool
) -> None:
    assert steps_down([standing(n, phase) for n, phase in enumerate(others, 2)], alone) == stops


def test_an_absent_member_is_not_waited_for() -> None:
    assert not steps_down([standing(2, "parked")], 3)
    assert steps_down([standing(2, "parked")], 3, absent=("galera-3",))


def test_a_newer_view_decides_whom_a_member_without_quorum_waits_for() -> None:
    """The others continued without it and without the third member; then they stopped."""
    assert steps_down([standing(2, "parked", LastView(UUID_A, 80, ("galera-2",)), seqno=90)], 3)


@pytest.mark.parametrize("view", ["galera-1,galera-2", VIEW])
@pytest.mark.parametrize("error", [errno.EROFS, errno.EIO])
def test_an_absent_member_with_a_broken_disk_holds_up_no_election(
    network: FakeNetwork, monkeypatch: pytest.MonkeyPatch, view: str, error: int
) -> None:
    first, second, broken = network.three()
    for host in (first, second):
        host.volume.write("view", f"{UUID_A} 20 {view}")
        host.parts.own.settings = replace(host.parts.settings, absent="galera-3")
    broken.state.activity, real_open = "failed", os.open

    def fake_open(path, flags, *more):
        if Path(path).is_relative_to(broken.volume.data) and flags & os.O_WRONLY:
            raise OSError(error, os.strerror(error))
        return real_open(path, flags, *more)

    make_unwritable(broken.state)
    monkeypatch.setattr(os, "open", fake_open)
    verdict = first.run(election_of(first).hold_round(0)).verdict
    assert verdict.action == "bootstrap", verdict.reason
