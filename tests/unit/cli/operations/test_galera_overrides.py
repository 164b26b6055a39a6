"""Overrides for parked members: when they are allowed, and what is sent."""

from typing import Any

import pytest

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.galera.evidence import Evidence
from galera_swarm.cli.operations.galera.overrides import Judge, apply_override, bootstrap, discard
from tests.unit.cli.operations.fake_galera import (
    OTHER,
    OUTPUTS,
    PARKED,
    SILENT,
    UUID,
    WAS,
    FakeServer,
    completed,
    member,
    replied,
)


def parked(number: int, seqno: int | None = 10, **more: Any) -> Evidence:
    return member(number, "parked", seqno, **{"data": "position", **more})


#: The override, the members' state, --member and --force; the value that the member receives.
ALLOWED: list[tuple[str, Judge, list[Evidence], tuple[str, str], str]] = [
    ("beside a Primary", discard, [member(1, "primary"), parked(3, 99)], ("galera-3", ""), UUID),
    (
        "has another cluster UUID",
        discard,
        [parked(1), parked(2, uuid=OTHER, seqno=99)],
        ("", "galera-2"),
        OTHER,
    ),
    (
        "never in a cluster",
        discard,
        [member(1, "primary"), parked(2, None, uuid="", data="foreign")],
        ("galera-2", ""),
        "foreign",
    ),
    ("the last copy, forced", discard, [parked(1), member(2, **SILENT)], ("", "galera-1"), UUID),
    ("the highest", bootstrap, [parked(1), parked(2, 12), member(3, **SILENT)], ("", ""), f"{UUID}:12"),
    ("a lower one, forced", bootstrap, [parked(1), parked(2, 12)], ("", "galera-1"), f"{UUID}:10"),
]
#: As above, with the expected refusal.
REFUSED: list[tuple[str, Judge, list[Evidence], tuple[str, str], str]] = [
    ("nobody is named", discard, [member(1, "primary"), parked(3)], ("", ""), "--member; parked: galera-3"),
    ("a stranger", discard, [parked(1)], ("galera-9", ""), "not a member of this stack, which has galera-1"),
    (
        "it is Primary",
        discard,
        [member(1, "primary")],
        ("", "galera-1"),
        ("is primary, and this command works only on a parked"),
    ),
    ("it is silent", discard, [member(1, **SILENT)], ("galera-1", ""), r"unreachable \(its server does not"),
    ("no data", discard, [parked(1, None, uuid="", data="none")], ("galera-1", ""), "has no data"),
    (
        "the last copy",
        discard,
        [parked(1), member(2, **SILENT)],
        ("galera-1", ""),
        "last copy.*--force galera-1",
    ),
    (
        "the last copy that is kept",
        discard,
        [parked(1, discard=UUID), parked(2), member(3, **SILENT)],
        ("galera-2", ""),
        "last copy.*--force galera-2",
    ),
    (
        "the last copy of its history",
        discard,
        [member(1, "primary"), parked(2, uuid=OTHER)],
        ("galera-2", ""),
        "last copy.*--force galera-2",
    ),
    ("the most", discard, [parked(1, 12), parked(2)], ("galera-1", ""), "ahead of the other.*12 and not 10"),
    ("a Primary", bootstrap, [member(1, "primary"), parked(2)], ("galera-2", ""), "galera-1 is Primary"),
    (
        "one runs",
        bootstrap,
        [member(1), parked(2)],
        ("galera-2", ""),
        ("galera-1 is running without.*`galera-swarm promote"),
    ),
    (
        "a lower one",
        bootstrap,
        [parked(1), parked(2, 12)],
        ("galera-1", ""),
        "more advanced.*--force galera-1",
    ),
    ("two histories", bootstrap, [parked(1), parked(2, uuid=OTHER)], ("", ""), "has another cluster UUID"),
    ("no position", bootstrap, [parked(1, None)], ("galera-1", ""), "does not know its position"),
    ("nobody has one", bootstrap, [parked(1, None, uuid="")], ("", ""), "no parked member knows"),
]


@pytest.mark.parametrize(
    ("judge", "seen", "names", "value"), [c[1:] for c in ALLOWED], ids=[c[0] for c in ALLOWED]
)
def test_the_value_that_the_member_receives(
    judge: Judge, seen: list[Evidence], names: tuple[str, str], value: str
) -> None:
    assert judge(seen, *names).value == value


@pytest.mark.parametrize(
    ("judge", "seen", "names", "words"), [c[1:] for c in REFUSED], ids=[c[0] for c in REFUSED]
)
def test_refuses(judge: Judge, seen: list[Evidence], names: tuple[str, str], words: str) -> None:
    with pytest.raises(OperationError, match=words):
        judge(seen, *names)


@pytest.mark.parametrize(("worse", "better"), [("no", "filled"), ("ddl", "no"), ("unfilled", "ddl")])
def test_a_tie_is_broken_as_in_an_election(worse: str, better: str) -> None:
    assert bootstrap([parked(1, flaw=worse), parked(2, flaw=better)], "", "").member.member == "galera-2"


def test_possible_losses_are_warned_about() -> None:
    forced = "\n".join(discard([parked(1), member(2, **SILENT)], "", "galera-1").warnings)
    assert "the last copy" in forced
    assert "no member is Primary" in forced
    assert "galera-2 is unreachable" in "\n".join(
        bootstrap([parked(1), member(2, **SILENT)], "", "").warnings
    )


ANSWER = PARKED + "mute=ERROR 2002 (HY000)\n"


def run_force_bootstrap(confirm: bool = True) -> None:
    apply_override(OUTPUTS, bootstrap, named="", forced="", confirm=lambda _: confirm)


def test_shows_confirms_sends_and_shows_again(reach: Any, capsys: pytest.CaptureFixture[str]) -> None:
    primary = completed(WAS + "wsrep_cluster_status=Primary")
    server = FakeServer(completed(ANSWER), completed(ANSWER), replied(outcome="is Primary"), primary)
    reach(server)
    run_force_bootstrap()
    assert server.requests[2] == {
        "request": "override",
        "name": "consent",
        "value": f"{UUID}:77",
        "acts_now": True,
    }
    shown = capsys.readouterr().out
    assert (
        shown.index("LAST PRIMARY VIEW")
        < shown.index("would bootstrap")
        < shown.index("galera-1 is Primary.")
    )


@pytest.mark.parametrize(
    ("second", "confirm", "words"),
    [
        (ANSWER, False, "nothing was changed"),
        (ANSWER.replace("seqno=77", "seqno=78"), True, "has changed in the meantime"),
    ],
    ids=["no yes", "it moves"],
)
def test_nothing_is_written(reach: Any, second: str, confirm: bool, words: str) -> None:
    server = FakeServer(completed(ANSWER), completed(second))
    reach(server)
    with pytest.raises(OperationError, match=words):
        run_force_bootstrap(confirm)
    assert {request["request"] for request in server.requests} == {"status"}


def test_an_override_without_effect_is_an_error(
    reach: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    reach(FakeServer(completed(ANSWER), completed(ANSWER), replied(error="the word was taken back")))
    monkeypatch.setattr(DeployedStack, "outputs", lambda _: OUTPUTS)
    assert main(["force-bootstrap", "--yes"], enter=False) == 1
    assert "force-bootstrap: galera-1 did not act on it: the word was taken back" in capsys.readouterr().err
    assert main(["force-bootstrap", "--member", "a", "--force", "b"], enter=False) == 1
    assert "name the same member" in capsys.readouterr().err
