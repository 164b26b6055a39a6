"""Clusters of three and five keep a single writer under faults, and a fault in any rule would be noticed."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any
from unittest import mock

import pytest

from galera_swarm.services.supervisor import role, rules
from galera_swarm.services.supervisor.member import Member
from galera_swarm.services.supervisor.role import WriterRole
from galera_swarm.services.supervisor.rules import Step
from galera_swarm.services.supervisor.server import Server
from tests.unit.services.supervisor.fake_galera import FakeNode, FakeState, ViolationError
from tests.unit.services.supervisor.simulation import History

HISTORIES = 1000


@pytest.fixture(autouse=True)
def _quiet(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(role, "say", lambda _: None)


def run_all(first: int = 0) -> None:
    for seed in (*range(first, HISTORIES), *range(first)):
        History(seed).run()


def test_there_is_one_writer_which_has_every_acknowledged_write() -> None:
    run_all()


def _silence_is_consent(original: Callable[..., Step], *arguments: Any) -> Step:
    return original(*arguments[:-1], replace(arguments[-1], is_enforced=False))


def _never_waits(original: Callable[..., Step], *arguments: Any) -> Step:
    return Step.CLAIM if (step := original(*arguments)) is Step.WAIT else step


def _observes_once(original: Callable[..., None], self: WriterRole, member: Member) -> None:
    with mock.patch.object(FakeState, "observe", return_value=member):
        original(self, member)


def _succeeds(*_: object, **__: object) -> bool:
    return True


#: The function to replace, its replacement, which gets the original first, and the expected violation.
_PLANTED: dict[str, tuple[object, str, Callable[..., object], str]] = {
    "silence counts as consent": (rules, "choose_step", _silence_is_consent, "two writers"),
    "a younger member's reservation is ignored": (rules, "choose_step", _never_waits, "two writers"),
    "no catch-up": (Server, "catch_up", _succeeds, "a missed write"),
    "no second observation of the view": (WriterRole, "_claim", _observes_once, "two writers"),
    "no fence": (FakeNode, "passes_fence", _succeeds, "two writers"),
    "a former writer stays writable": (Server, "refuse_writes", _succeeds, "two writers"),
    "a restart goes unnoticed": (FakeNode, "tell_of_restart", _succeeds, "no writer"),
    "the writer stays read-only": (Server, "accept_writes", _succeeds, "no writer"),
}
#: By function: where a long search last ended. It begins there, and still goes through all seeds.
_FOUND_AT = {"catch_up": 41, "_claim": 318, "tell_of_restart": 832}


@pytest.mark.parametrize(("owner", "name", "faulty", "violation"), _PLANTED.values(), ids=_PLANTED)
def test_a_planted_fault_is_found(
    monkeypatch: pytest.MonkeyPatch, owner: object, name: str, faulty: Callable[..., object], violation: str
) -> None:
    original = getattr(owner, name)
    monkeypatch.setattr(owner, name, lambda *args, **kwargs: faulty(original, *args, **kwargs))
    with pytest.raises(ViolationError, match=violation):
        run_all(_FOUND_AT.get(name, 0))
