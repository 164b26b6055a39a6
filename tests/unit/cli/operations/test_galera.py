"""`promote`: which member may become Primary, the warnings before it, and its failures."""

import io
from collections.abc import Sequence
from typing import Any

import pytest

from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.commands.main import main
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.galera import dialogue, promote
from galera_swarm.cli.operations.galera.evidence import Evidence, parse_evidence
from galera_swarm.cli.operations.galera.verdict import judge
from providers.ssh import Completed
from tests.unit.cli.operations.fake_galera import (
    ALL,
    MEMBER,
    NOT_PRIMARY,
    OTHER,
    OUTPUTS,
    PARKED,
    RUNS,
    SILENT,
    UUID,
    WAS,
    FakeServer,
    answer_of,
    completed,
    member,
    replied,
)

#: The members' state, the options, and the promoted member.
PROMOTED: list[tuple[str, list[Evidence], dict[str, str], str]] = [
    ("the only one that runs", [member(1, **SILENT), member(2), member(3, **SILENT)], {}, "galera-2"),
    ("the most advanced", [member(1), member(2, seqno=12), member(3, **SILENT)], {}, "galera-2"),
    ("the first of equals", [member(1, **SILENT), member(2), member(3)], {}, "galera-2"),
    ("of the newest view", [member(1), member(2, seqno=50, view_seqno=50)], {}, "galera-2"),
    ("one that is named", [member(1), member(2), member(3, **SILENT)], {"named": "galera-2"}, "galera-2"),
    ("forced", [member(1), member(2, seqno=12)], {"forced": "galera-1"}, "galera-1"),
    ("forced and named", [member(1)], {"forced": "galera-1", "named": "galera-1"}, "galera-1"),
    (
        "beside one that waits with less",
        [member(1), member(2, "parked", 9), member(3, **SILENT)],
        {},
        "galera-1",
    ),
]
#: The members' state, the options, and the expected refusal.
REFUSED: list[tuple[str, list[Evidence], dict[str, str], str]] = [
    ("a Primary", [member(1), member(2, "primary")], {}, "galera-2 is Primary"),
    ("a Primary, forced", [member(1), member(2, "primary")], {"forced": "galera-1"}, "galera-2 is Primary"),
    (
        "one on the way",
        [member(1), member(2, "bootstrapping")],
        {},
        r"galera-2 \(bootstrapping\) is starting",
    ),
    ("nobody runs", [member(1, "parked"), member(2, **SILENT)], {}, r"database\.absent"),
    ("a stranger", [member(1)], {"named": "galera-9"}, "not a member of this stack, which has galera-1"),
    (
        "unreachable",
        [member(1), member(2, **SILENT)],
        {"named": "galera-2"},
        "it is unreachable .its server does not",
    ),
    ("parked", [member(1), member(2, "parked")], {"forced": "galera-2"}, "it is parked"),
    (
        "less advanced",
        [member(1), member(2, seqno=12)],
        {"named": "galera-1"},
        "galera-2 is more advanced, at 12 and not 10.*--force galera-1",
    ),
    ("one waits with more", [member(1), member(2, "parked", 11)], {}, "galera-2 is more advanced"),
    (
        "an older view",
        [member(1, seqno=90), member(2, view_seqno=50)],
        {"named": "galera-1"},
        "galera-2 was in a newer Primary view, 50",
    ),
    (
        "silent, of a newer view",
        [member(1), member(2, **SILENT, view_seqno=9, uuid=UUID)],
        {},
        "galera-2 was in a newer Primary view",
    ),
    ("a branch", [member(1, seqno=90), member(2, view_seqno=50)], {}, "galera-1 is more advanced, at 90"),
    ("two histories", [member(1), member(2, uuid=OTHER)], {}, "has another cluster UUID"),
    ("no position", [member(1, seqno=None)], {}, "its own position is not known"),
    (
        "two names",
        [member(1), member(2)],
        {"named": "galera-1", "forced": "galera-2"},
        "name the same member",
    ),
]


@pytest.mark.parametrize(("seen", "asked", "name"), [c[1:] for c in PROMOTED], ids=[c[0] for c in PROMOTED])
def test_promotes(seen: list[Evidence], asked: dict[str, str], name: str) -> None:
    assert judge(seen, **asked).member.member == name


@pytest.mark.parametrize(("seen", "asked", "words"), [c[1:] for c in REFUSED], ids=[c[0] for c in REFUSED])
def test_refuses(seen: list[Evidence], asked: dict[str, str], words: str) -> None:
    with pytest.raises(OperationError, match=words):
        judge(seen, **asked)


def test_uncertainties_are_warned_about() -> None:
    warnings = "\n".join(judge([member(1), member(2, **SILENT), member(3, "failed", None)]).warnings)
    assert "galera-2 is unreachable (its server does not answer)" in warnings
    assert "there will be two clusters until" in warnings
    assert "galera-3 cannot report its position" in warnings
    assert "will merge" in "\n".join(judge([member(1), member(2), member(3)]).warnings)
    assert "galera-3 is not in this stack" in "\n".join(judge([member(1), member(2)]).warnings)
    forced = judge([member(1), member(2, seqno=12)], forced="galera-1")
    assert "galera-2 is more advanced" in forced.warnings[0]


#: What a member reports; phase, seqno and reason that follow.
ANSWERS = [
    ("without quorum", RUNS + NOT_PRIMARY, "nonprimary", 12, ""),
    ("its server knows better than its notes", WAS + NOT_PRIMARY, "nonprimary", 12, ""),
    ("Primary", WAS + "wsrep_cluster_status=Primary\nwsrep_last_committed=12\n", "primary", 12, ""),
    ("parked", PARKED + "mute=ERROR 2002 (HY000)\n", "parked", 77, ""),
    ("frozen", WAS + "mute=\n", "unreachable", None, "database server does not answer"),
    ("gone", WAS + "mute=ERROR 2002 (HY000)\n", "unreachable", None, "database server does not answer"),
    ("full of clients", WAS + "mute=ERROR 1040 (08004): Too many\n", "primary", None, ""),
]


@pytest.mark.parametrize(
    ("text", "phase", "seqno", "why"), [c[1:] for c in ANSWERS], ids=[c[0] for c in ANSWERS]
)
def test_reads(text: str, phase: str, seqno: int | None, why: str) -> None:
    seen = parse_evidence(MEMBER, answer_of(text))
    assert (seen.phase, seen.seqno) == (phase, seqno)
    assert why in seen.why
    assert bool(why) == bool(seen.why)
    assert (seen.uuid, seen.view_seqno, seen.view) == (UUID, 4, ALL)


@pytest.mark.parametrize("text", [RUNS.replace("galera-1 ", "galera-9 "), ""], ids=["foreign", "empty"])
def test_an_answer_that_is_not_the_members_cannot_be_read(text: str) -> None:
    seen = parse_evidence(MEMBER, answer_of(text))
    assert (seen.phase, seen.seqno) == ("unreachable", None)
    assert "cannot be read" in seen.why


LONELY = RUNS + NOT_PRIMARY


def run(confirm: bool = True, **words: str) -> None:
    promote.promote(
        OUTPUTS,
        named=words.get("named", ""),
        forced=words.get("forced", ""),
        confirm=lambda _: confirm,
        password=lambda _: words.get("password", ""),
    )


def test_shows_asks_promotes_and_shows(reach: Any, capsys: pytest.CaptureFixture[str]) -> None:
    server = FakeServer(
        completed(LONELY),
        completed(LONELY),
        replied(),
        completed(WAS + "wsrep_cluster_status=Primary"),
    )
    reach(server)
    run()
    assert server.promotions == 1
    shown = capsys.readouterr().out
    assert shown.index(f"{UUID}:12") < shown.index("would become Primary") < shown.index("is Primary.")
    assert "primary" in shown.split("would become")[1]


DENIED = replied(error="its server does not answer root: ERROR 1045 (28000): Access denied")


def test_prompts_for_the_password_if_the_containers_is_refused(reach: Any) -> None:
    primary = completed(WAS + "wsrep_cluster_status=Primary")
    server = FakeServer(completed(LONELY), completed(LONELY), DENIED, replied(), primary)
    reach(server)
    run(password="it's new")
    assert server.requests[2:4] == [
        {"request": "promote", "root_password": each} for each in ("", "it's new")
    ]
    assert not any("new" in command for command in server.commands)


def test_a_wrong_password_aborts_the_promotion(reach: Any) -> None:
    server = FakeServer(completed(LONELY), completed(LONELY), DENIED)
    reach(server)
    with pytest.raises(OperationError, match="was not promoted: its server does not answer root"):
        run(password="wrong")
    assert server.promotions == 2


def test_without_a_terminal_the_remedy_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.StringIO())
    with pytest.raises(OperationError, match=r"galera-1 was not promoted.*on a terminal.*--member"):
        promote.typed_password("galera-1")


@pytest.mark.parametrize(
    ("answers", "words"),
    [
        (
            [completed(LONELY), completed(LONELY), completed("", 1, "it did not become Primary")],
            "it did not become Primary",
        ),
        ([completed(LONELY), completed(LONELY.replace("=12", "=13"))], "state has changed in the meantime"),
        ([completed(LONELY), completed(WAS + "wsrep_cluster_status=Primary")], "galera-1 is Primary"),
        ([completed("", 3, "its container is paused")], "no member is running without quorum"),
    ],
    ids=["fails", "moves", "is back by itself", "frozen"],
)
def test_a_failed_promotion_reports_its_reason(reach: Any, answers: Sequence[Completed], words: str) -> None:
    server = FakeServer(*answers)
    reach(server)
    with pytest.raises(OperationError, match=words):
        run()
    assert server.promotions == (len(answers) == 3)


def test_without_a_yes_nothing_is_changed(reach: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    server = FakeServer(completed(LONELY))
    reach(server)
    with pytest.raises(OperationError, match="nothing was changed"):
        run(confirm=False)
    monkeypatch.setattr("sys.stdin.isatty", lambda: False, raising=False)
    monkeypatch.setattr(DeployedStack, "outputs", lambda _: OUTPUTS)
    assert main(["promote"], enter=False) == 1
    assert server.promotions == 0


def test_a_member_on_an_unreachable_server_is_shown_as_unreachable(
    reach: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    reach(None)
    monkeypatch.setattr(DeployedStack, "outputs", lambda _: OUTPUTS)
    assert main(["promote", "--yes"], enter=False) == 1
    shown = capsys.readouterr()
    assert "galera-1: its server does not answer: no SSH session" in shown.out
    assert shown.err.startswith("galera-swarm promote: no member is running without quorum")


def test_a_position_stays_in_one_piece_on_a_narrow_terminal(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr(dialogue, "ask_all", lambda _: [member(3, "parked", 1207)])
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    dialogue.show([MEMBER])
    assert f"{UUID}:1207" in capsys.readouterr().out
