"""Tests when a voter may restart: the decision for every quorum."""

from typing import Any

import pytest

from providers.restart_check import RECOVERY_SECONDS, RestartCheckProvider, Voters

WELL, ILL = True, False
CASES: list[tuple[str, dict[str, bool], tuple[str, ...], list[str]]] = [
    ("all are well", {"a": WELL, "b": WELL, "c": WELL}, (), []),
    ("one of three is away", {"a": WELL, "b": WELL, "c": ILL}, (), ["c"]),
    ("the one that restarts is away", {"a": ILL, "b": WELL, "c": WELL}, (), []),
    ("it is away, and another one too", {"a": ILL, "b": WELL, "c": ILL}, (), []),
    ("there is no quorum to cost", {"a": WELL, "b": ILL, "c": ILL}, (), []),
    ("it has no vote", {"b": WELL, "c": ILL}, (), []),
    ("one of five is away", {"a": WELL, "b": WELL, "c": WELL, "d": WELL, "e": ILL}, (), []),
    ("two of five are away", {"a": WELL, "b": WELL, "c": WELL, "d": ILL, "e": ILL}, (), ["d", "e"]),
    ("one of four is away", {"a": WELL, "b": WELL, "c": WELL, "d": ILL}, (), ["d"]),
    ("a single one", {"a": WELL}, (), []),
    ("two that are well", {"a": WELL, "b": WELL}, (), []),
    ("one was taken from the list", {"a": WELL, "b": WELL}, ("c",), ["c"]),
    ("two are still to come", {"a": WELL, "b": WELL, "c": WELL}, ("d", "e"), []),
]


@pytest.mark.parametrize(
    ("health", "missing", "blocking"), [case[1:] for case in CASES], ids=[case[0] for case in CASES]
)
def test_a_restart_must_not_cost_the_quorum(
    health: dict[str, bool], missing: tuple[str, ...], blocking: list[str]
) -> None:
    assert Voters(health=health, missing=missing).blocking("a") == blocking


class FakeCheck(RestartCheckProvider):
    """Reports the voters in `seen`, one entry for each poll."""

    INPUTS = ("member", "triggers")
    seen: list[Voters | None]
    wrong = ""

    def unfit(self, _props: Any) -> str:
        return self.wrong

    def voters(self, props: Any) -> Voters | None:
        return self.seen.pop(0) if len(self.seen) > 1 else self.seen[0]


def check_seeing(*seen: Voters | None) -> FakeCheck:
    check = FakeCheck()
    check.seen = list(seen)
    return check


def change(check: FakeCheck) -> dict[str, Any]:
    outs = check.update("a", {"member": "a", "triggers": ["1"]}, {"member": "a", "triggers": ["2"]}).outs
    return dict(outs or {})


LACKING = Voters(health={"a": WELL, "b": WELL, "c": ILL})
WHOLE = Voters(health={"a": WELL, "b": WELL, "c": WELL})


@pytest.fixture
def now(monkeypatch: pytest.MonkeyPatch) -> Any:
    from providers import patience
    from tests.unit.providers.galera.fake_server import FakeClock

    clock = FakeClock()
    monkeypatch.setattr(patience, "time", clock.module())
    return clock


def test_a_refusal_names_who_is_down_and_the_remedy(now: Any) -> None:
    with pytest.raises(
        Exception, match=r"a is not restarted .* c is already down.*GALERA_SWARM_RESTART=anyway"
    ):
        change(check_seeing(LACKING))
    assert now.now > RECOVERY_SECONDS


def test_a_voter_that_recovers_is_waited_for(now: Any) -> None:
    assert change(check_seeing(LACKING, LACKING, WHOLE))["triggers"] == ["2"]
    assert now.now < RECOVERY_SECONDS


def test_the_restart_proceeds_if_the_member_does_not_answer(now: Any) -> None:
    assert change(check_seeing(None))["triggers"] == ["2"]
    assert now.now < 1.0


def test_the_override_allows_the_restart(
    now: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("GALERA_SWARM_RESTART", "anyway")
    assert change(check_seeing(LACKING))["triggers"] == ["2"]
    assert "warning: a restarts while c is down" in capsys.readouterr().err


def test_a_member_that_the_others_would_reject_is_neither_started_nor_changed(now: Any) -> None:
    check = check_seeing(WHOLE)
    check.wrong = "its clock is wrong"
    with pytest.raises(Exception, match="its clock"):
        change(check)
    with pytest.raises(Exception, match="its clock"):
        check.create({"member": "a", "triggers": ["1"]})


def test_the_first_start_checks_no_voters() -> None:
    check = FakeCheck()
    assert check.create({"member": "a", "triggers": ["1"]}).id == "a"


@pytest.mark.parametrize(
    ("news", "changes"),
    [({"triggers": ["1"], "ssh": "other"}, False), ({"triggers": ["2"]}, True)],
)
def test_only_the_triggers_cause_a_check(news: dict[str, Any], changes: bool) -> None:
    assert FakeCheck().diff("a", {"triggers": ["1"], "ssh": "one"}, news).changes is changes
