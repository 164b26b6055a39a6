"""Every command that prints a table, in a terminal, checked against its `--json`.

To renew the manual's samples: GALERA_SWARM_RENEW_SAMPLES=1 pytest tests/unit/cli/commands/test_screens.py
"""

import json
import os
import re
import signal
from collections.abc import Callable, Iterator
from contextlib import redirect_stdout
from dataclasses import replace
from io import StringIO
from typing import Any

import pytest

from galera_swarm.cli.commands.main import main
from galera_swarm.cli.status import watch
from galera_swarm.cli.status.live import MemberNow
from galera_swarm.cli.status.schema_change import SchemaChange
from galera_swarm.cli.status.tables import TablesNow
from galera_swarm.sandbox.__main__ import main as sandbox_main
from galera_swarm.services.checks.checks_agent.report import Blockage
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError
from providers.galera.reports import Report as Reason
from tests.terminal import Terminal
from tests.unit.cli.commands import fake_operations
from tests.unit.cli.commands.fake_cluster import FakeCluster

SIZES = [(80, 24), (120, 40)]
#: Each stack, what its screen says about writes, its causes, and the next command.
STACKS = {
    "healthy": (FakeCluster(), "accepts writes.", [], "sql"),
    "dead server": (FakeCluster(dead=(3,)), "accepts writes.", ["-3 does not answer"], "doctor"),
    "no quorum": (FakeCluster(dead=(2, 3)), "does NOT accept writes", ["-3 do not answer"], "doctor"),
    "two faults": (
        FakeCluster(parked=(2,), backups="failed"),
        "accepts writes.",
        ["galera-2 is not Synced: parked", "the repository does not answer"],
        "logs galera-2",
    ),
}


def values(key: str, *fields: str) -> Callable[[Any], list[str]]:
    """Return the fields of each entry of a list in the JSON document, with times as a screen shows them."""
    return lambda document: [
        re.sub(r"(?<=\d)T(\d\d:\d\d:\d\d)\+00:00", r" \1", str(entry[name]))
        for entry in document[key]
        for name in fields
    ]


MEMBERS = values("members", "name", "server", "state")
#: Each command, the command whose JSON describes its output, and what must be whole on the screen.
COMMANDS = {
    "status": ("status", MEMBERS),
    "watch": ("status", MEMBERS),
    "status --all": ("status", lambda it: MEMBERS(it) + values("servers", "name", "privateIp")(it)),
    "up": ("status", MEMBERS),
    "promote": ("status", values("members", "name", "server")),
    "discard": ("status", values("members", "name", "server")),
    "force-bootstrap": ("status", values("members", "name", "server")),
    "preview": ("status", values("servers", "name")),
    "doctor": ("doctor", lambda it: it["servers"] + values("findings", "fix")(it)),
    "backups": (
        "backups",
        lambda it: (
            values("backups", "id", "time", "member", "gtid")(it) + values("uploads", "id", "time")(it)
        ),
    ),
    "backups --find DROP": ("backups --find DROP", values("statements", "time", "gtid", "restoreTo")),
    "top-queries": ("top-queries", values("queries", "database", "calls")),
    "drill --yes": ("drill --yes", values("steps", "name", "result")),
}
#: Their output fits the screen. That of the others may scroll.
FITTING = ("status", "watch", "backups", "top-queries")


@pytest.fixture(autouse=True)
def _ordinary_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("COLUMNS", "LINES", "NO_COLOR", "STACK"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("TERM", "xterm")

    def press_ctrl_c(_seconds: float) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(watch, "sleep", press_ctrl_c)


def typed(command: str, columns: int = 80, rows: int = 24) -> tuple[int, Terminal]:
    terminal = Terminal(columns, rows)
    with terminal.attached():
        status = main(command.split(), enter=False)
    return status, terminal


def piped(command: str) -> tuple[int, str]:
    with redirect_stdout(StringIO()) as output:
        return main(command.split(), enter=False), output.getvalue()


def causes_on(screen: str) -> list[str]:
    return [
        " ".join(text.split()) for text in re.findall(r"(?m)^Problem.*(?:\n(?!  |Problem|Next).*)*", screen)
    ]


@pytest.mark.parametrize(("columns", "rows"), SIZES)
@pytest.mark.parametrize("stack", STACKS)
@pytest.mark.parametrize("command", COMMANDS)
def test_a_screen_shows_what_the_json_says(
    command: str, stack: str, columns: int, rows: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_operations.install(STACKS[stack][0], monkeypatch)
    source, expected = COMMANDS[command]
    json_status, text = piped(f"{source} --json")
    status, terminal = typed(command, columns, rows)
    lines = terminal.lines

    assert [text for text in expected(json.loads(text)) if not any(text in line for line in lines)] == []
    assert "…" not in terminal.written
    assert "unexpected" not in terminal.written
    assert status == json_status or not command.startswith(source)
    assert len(lines) <= rows or command not in FITTING


@pytest.mark.parametrize(("columns", "rows"), SIZES)
@pytest.mark.parametrize("stack", STACKS)
@pytest.mark.parametrize(
    ("command", "last_line"),
    [("status", -1), ("status --all", -1), ("watch", -2), ("up", -1), ("doctor", -1)],
)
def test_a_screen_ends_with_the_verdict_its_causes_and_the_next_command(
    command: str, last_line: int, stack: str, columns: int, rows: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster, writes, causes, next_command = STACKS[stack]
    fake_operations.install(cluster, monkeypatch)
    _, terminal = typed(command, columns, rows)
    ending = terminal.screen[terminal.screen.rindex("stack dev: ") :]
    assert f"{len(cluster.synced)} of 3 members Synced" in ending
    assert f"The database {writes}" in ending
    shown = causes_on(ending)
    assert [cause in line for cause, line in zip(causes, shown, strict=True)] == [True] * len(causes)
    then = "status" if command == next_command else next_command
    last = ending.splitlines()[last_line]
    assert last.endswith(f"Next: galera-swarm {then} --stack dev")


@pytest.mark.parametrize(("columns", "rows"), SIZES)
def test_the_sandbox_shows_its_servers_whole(
    columns: int, rows: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = FakeCluster().servers.values()
    guests = [
        {"id": 100007, "hostname": name, "domain": "example.org", "powerState": "RUNNING"} for name in names
    ]
    report = {
        "api": {"answers": False, "failing": []},
        "registry": {"address": "", "state": ""},
        "guests": guests,
    }
    monkeypatch.setattr("galera_swarm.sandbox.cli.status.collect", lambda *_: report)
    terminal = Terminal(columns, rows)
    with terminal.attached():
        sandbox_main(["status"])
    assert [f"{name}.example.org" in terminal.screen for name in names] == [True] * 3


@pytest.mark.parametrize(("columns", "rows"), [*SIZES, (80, 200)])
def test_a_healthy_stack_has_one_line_for_each_service_within_24_lines(
    columns: int, rows: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    keyless = TablesNow(kind="key", count=9, first=tuple(f"shop.table_{number}" for number in range(5)))
    FakeCluster(member={"tables": (keyless,)}).install(monkeypatch)
    status, terminal = typed("status", columns, rows)
    assert (status, len(terminal.lines) <= 24) == (0, True)
    assert len([line for line in terminal.lines if "  ok  " in line]) == 12
    assert "Every row and 1 warning: galera-swarm status --all --stack dev" in terminal.lines
    assert "9 tables have no primary key" in typed("status --all")[1].written


@pytest.mark.parametrize("stack", STACKS)
def test_the_option_shows_every_line_that_a_pipe_gets(stack: str, monkeypatch: pytest.MonkeyPatch) -> None:
    STACKS[stack][0].install(monkeypatch)
    _, text = piped("status")
    lines = text.splitlines()
    first_cells = [line.split("  ")[0] for line in typed("status --all", 400, 24)[1].lines]
    assert first_cells[: len(lines)] == [line.split("  ")[0] for line in lines]
    assert not re.search("Next:|\033", text)


BLOCKED = Blockage(members=["galera-1"], seconds=40, cause="a lock is held")
ALTER = SchemaChange(member="galera-1", seconds=90, statement="ALTER TABLE t")
STALL = Reason(code="stalled", text="it stalled an hour ago")


@pytest.mark.parametrize(
    ("cluster", "writes", "causes"),
    [
        (FakeCluster(dead=(1, 2, 3)), "It is unknown whether", ["do not answer"]),
        (FakeCluster(dead=(1,)), "accepts writes.", ["does not answer"]),
        (FakeCluster(parked=(1, 2, 3)), "does NOT accept writes.", ["galera-1, galera-2, galera-3 are not"]),
        (FakeCluster(checked={"blockage": BLOCKED}), "NOT accept writes: they are blocked", ["for 40 s"]),
        (FakeCluster(member={"schema_change": ALTER}), "NOT accept writes: they are blocked", ["for 90 s"]),
        (FakeCluster(member={"is_read_only": True}), "NOT accept writes: it is read-only", []),
        (FakeCluster(member={"incident": STALL}), "accepts writes.", []),
        (FakeCluster(checked={"blind": "it cannot log in"}), "should accept writes", ["cannot log in"]),
        (FakeCluster(checked={"is_failing": True}), "accepts writes.", ["not being compared"]),
        (FakeCluster(stopped=("load-balancer-2",)), "accepts writes.", ["load-balancer-2 runs 0 of 1"]),
        (FakeCluster(stopped=("etcd-1",)), "accepts writes.", ["etcd-1 runs 0 of 1"]),
        (
            FakeCluster(stopped=("load-balancer-1", "load-balancer-2", "load-balancer-3")),
            "NO address",
            ["load-balancer-1", "load-balancer-2", "load-balancer-3"],
        ),
        (FakeCluster(dead=(3,), backups="late"), "accepts writes.", ["does not answer", "backup late"]),
        (FakeCluster(dead=(3,), checked={"blockage": BLOCKED}), "are blocked", ["not answer", "for 40 s"]),
        (FakeCluster(dead=(3,), checked={"blind": "no login"}), "should accept", ["not answer", "no login"]),
        (FakeCluster(parked=(2,), voted_out=(2,)), "accepts writes.", ["parked", "galera-2 was voted out"]),
    ],
)
def test_a_cause_stands_once_and_hides_no_other(
    cluster: FakeCluster, writes: str, causes: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster.install(monkeypatch)
    status, terminal = typed("status")
    assert (status, writes in terminal.screen) == (2 if causes else 0, True)
    assert [cause in line for cause, line in zip(causes, causes_on(terminal.screen), strict=True)].count(
        False
    ) == 0


def change_members(monkeypatch: pytest.MonkeyPatch, numbers: tuple[int, ...], **fields: Any) -> None:
    usual = FakeCluster._member

    def member(cluster: FakeCluster, server: str, number: int) -> MemberNow:
        return replace(usual(cluster, server, number), **(fields if number in numbers else {}))

    monkeypatch.setattr(FakeCluster, "_member", member)


@pytest.mark.parametrize(
    ("numbers", "state", "status"),
    [
        ((1,), "stalled", "Primary"),
        ((1,), "primary", ""),
        ((1, 2, 3), "primary", ""),
        ((1, 2, 3), "unknown", ""),
    ],
)
def test_writes_are_unknown_while_a_member_hangs_or_none_can_be_read(
    numbers: tuple[int, ...], state: str, status: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    change_members(monkeypatch, numbers, state=state, status=status)
    FakeCluster().install(monkeypatch)
    assert "It is unknown whether the database accepts writes" in typed("status")[1].screen


def test_a_stack_without_cluster_checks_does_not_confirm_writes(monkeypatch: pytest.MonkeyPatch) -> None:
    outputs = FakeCluster().outputs()
    del outputs["checks"]
    monkeypatch.setattr(FakeCluster, "outputs", lambda _: outputs)
    FakeCluster().install(monkeypatch)
    status, terminal = typed("status")
    assert (status, "no test write confirms it" in terminal.screen) == (0, True)


def test_a_lost_quorum_does_not_hide_the_full_disk_of_the_last_member(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    change_members(
        monkeypatch, (1,), state="parked", reason=Reason(code="disk-full", text="its disk is full")
    )
    FakeCluster(dead=(2, 3)).install(monkeypatch)
    assert "galera-1: its disk is full" in typed("status")[1].screen


@pytest.mark.parametrize("stack", ["healthy", "dead server"])
def test_a_failed_up_ends_with_the_state_of_the_database(stack: str, monkeypatch: pytest.MonkeyPatch) -> None:
    fake_operations.install(STACKS[stack][0], monkeypatch, failing="up")
    status, terminal = typed("up")
    assert status == 1
    assert re.search(r"(?s)galera-swarm up: .*accepts writes\.\nProblem: .*\nNext: [^\n]*$", terminal.screen)
    assert "sql" not in terminal.screen


@pytest.mark.parametrize("size", [3, 9])
@pytest.mark.parametrize(("columns", "rows"), [(80, 24), (60, 20), (80, 12), (40, 16)])
def test_watch_follows_a_resize_at_once_and_keeps_members_and_verdict(
    size: int, columns: int, rows: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    FakeCluster(dead=(3,), size=size).install(monkeypatch)
    terminal = Terminal(200, 60)

    def resize_and_press_ctrl_c(_seconds: float) -> None:
        terminal.resize(columns, rows)
        signal.raise_signal(signal.SIGWINCH)
        raise KeyboardInterrupt

    monkeypatch.setattr(watch, "sleep", resize_and_press_ctrl_c)
    with terminal.attached():
        assert main(["watch"], enter=False) == 0
    shown = " ".join(terminal.screen.split())
    assert len(terminal.lines) <= rows
    assert re.search("galera-3 .*unreachable.* members Synced.* accepts writes.* Next: ", shown)


def test_watch_keeps_the_members_among_many_problems(monkeypatch: pytest.MonkeyPatch) -> None:
    FakeCluster(stopped=("etcd-1", "etcd-2", "backup-1", "backup-2", "backup-3")).install(monkeypatch)
    _, terminal = typed("watch", 80, 10)
    assert re.search("(?s)galera-3 Synced.*Problem 1.* more: .*Next", terminal.screen)


def test_watch_fits_while_it_cannot_refresh(monkeypatch: pytest.MonkeyPatch) -> None:
    FakeCluster().install(monkeypatch)

    def fail(_stack: object) -> None:
        raise ToolError("the state is locked\n" * 30)

    def pauses() -> Iterator[None]:
        monkeypatch.setattr(watch, "collect", fail)
        yield
        raise KeyboardInterrupt

    steps = pauses()
    monkeypatch.setattr(watch, "sleep", lambda _: next(steps))
    _, terminal = typed("watch")
    assert len(terminal.lines) <= 24
    assert re.search("(?s)galera-3.*members Synced.*refreshing has failed", terminal.screen)
    assert "It is unknown whether the database accepts writes" in terminal.screen


@pytest.mark.parametrize("command", ["status", "up", "doctor", "watch"])
@pytest.mark.parametrize(
    ("variable", "value", "escape"), [("NO_COLOR", "1", r"\033\[\d+m"), ("TERM", "dumb", r"\033")]
)
def test_the_words_are_the_same_without_colour(
    command: str, variable: str, value: str, escape: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_operations.install(STACKS["two faults"][0], monkeypatch)
    _, coloured = typed(command)
    monkeypatch.setenv(variable, value)
    _, plain = typed(command)
    assert "\033[31m" in coloured.written
    assert not re.search(escape, plain.written)
    assert re.sub(r"\d", "", plain.screen) == re.sub(r"\d", "", coloured.screen)


@pytest.mark.parametrize(
    ("page", "stack"), [("README.md", "healthy"), ("docs/reference/terminal.md", "dead server")]
)
def test_the_manual_shows_this_output(page: str, stack: str, monkeypatch: pytest.MonkeyPatch) -> None:
    replace(STACKS[stack][0], prefix="shop").install(monkeypatch)
    sample = f"```text\n{typed('status --stack shop')[1].screen}\n```"
    renewed, count = re.subn(r"(?s)```text\nMEMBER.*?```", lambda _: sample, (ROOT / page).read_text("utf-8"))
    if os.environ.get("GALERA_SWARM_RENEW_SAMPLES"):
        (ROOT / page).write_text(renewed, "utf-8")
    assert (count, renewed) == (1, (ROOT / page).read_text("utf-8"))
