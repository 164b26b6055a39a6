"""Tests what a user sees of a Pulumi run: phases, warnings, and the cause of a failure last."""

import json
import re
import sys
import traceback

import pytest

from galera_swarm.cli.operations.deploy import display
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.events import RunEvents
from galera_swarm.cli.operations.deploy.status_check import StatusCheck
from galera_swarm.workstation.errors import ToolError
from providers.swarm.errors import SwarmError

STACK = "urn:pulumi:dev::db::pulumi:pulumi:Stack::db-dev"
GUEST = "galera-swarm:softlayer:Server$pulumi-python:dynamic/softlayer:VirtualGuest"
SYNCED = "galera-swarm:galera:Galera$pulumi-python:dynamic/galera:SyncedMember"


def failure_of(first, second):
    """Return the traceback that the SDK would report for an error raised while another was handled."""
    try:
        try:
            raise first
        except SwarmError:
            raise second from first
    except SwarmError, KeyError:
        return traceback.format_exc().strip()


def urn(kind, name):
    return f"urn:pulumi:dev::db::{kind}::{name}"


def step(event, op, kind, name):
    metadata = {"op": op, "urn": urn(kind, name), "type": kind.rpartition("$")[2], "new": {"custom": True}}
    return json.dumps({event: {"metadata": metadata}})


def diagnostic(severity, message, of=STACK):
    return json.dumps({"diagnosticEvent": {"severity": severity, "message": f"{message}\n", "urn": of}})


def shown(events, *lines):
    return [text for line in lines if (text := events.read(line))]


def test_a_run_is_a_line_for_each_phase_member_and_warning():
    events = RunEvents()
    assert shown(
        events,
        diagnostic("warning", "a disk is small"),
        diagnostic("warning", "a disk is small"),
        step("resourcePreEvent", "create", GUEST, "db-1"),
        step("resourcePreEvent", "create", GUEST, "db-2"),
        step("resOutputsEvent", "create", GUEST, "db-1"),
        step("resourcePreEvent", "same", SYNCED, "galera-2-synced"),
        step("resOutputsEvent", "same", SYNCED, "galera-2-synced"),
        step("resourcePreEvent", "update", SYNCED, "galera-1-synced"),
        step("resOutputsEvent", "update", SYNCED, "galera-1-synced"),
        diagnostic("info#err", "db-2: waiting for SSH (15 s)"),
        json.dumps({"summaryEvent": {"resourceChanges": {"same": 9, "create": 2, "read": 1}}}),
    ) == ["warning: a disk is small", "deploying: servers", "deploying: Galera cluster", "galera-1 is Synced"]
    assert (list(events.running.values()), events.activity) == (["db-2"], "db-2: waiting for SSH (15 s)")
    assert events.changes == {"create": 2}


@pytest.mark.parametrize(
    ("lines", "causes"),
    [
        (
            [
                diagnostic(
                    "error",
                    "a:b:Guard resource 'topology' has a problem: go in steps",
                    urn("a:b:G", "topology"),
                ),
                diagnostic("info#err", "progress"),
                diagnostic("error", "update failed"),
            ],
            ["topology: go in steps"],
        ),
        (
            [
                diagnostic("error", "Exception calling application: no quota", urn(GUEST, f"db-{n}"))
                for n in (1, 2)
            ],
            ["db-1, db-2: no quota"],
        ),
        (
            [
                diagnostic("error", "2 problems:\n  - a\n  - b"),
                diagnostic(
                    "error", "an unhandled error occurred: program exited with non-zero exit code: 32"
                ),
            ],
            ["2 problems:\n  - a\n  - b"],
        ),
        ([diagnostic("error", failure_of(SwarmError("a"), SwarmError("b: c\n  log")))], ["b: c\n  log"]),
        (
            [
                diagnostic("info#err", line)
                for line in (
                    "Traceback (most recent call last):",
                    '  File "a.py", line 1, in <module>',
                    '  File "b.py", line 2, in call',
                    "    raise RpcError",
                    "RpcError: the proxy returned 403",
                )
            ]
            + [diagnostic("error", "an unhandled error occurred: program exited with non-zero exit code: 1")],
            ["b.py:2: RpcError: the proxy returned 403"],
        ),
        (["error: the stack is currently locked"], ["the stack is currently locked"]),
    ],
)
def test_a_failure_ends_with_its_causes(monkeypatch, tmp_path, lines, causes):
    monkeypatch.setattr(display, "LOGS", tmp_path)
    events = RunEvents()
    assert shown(events, *lines) == []
    assert display.failure("up", "dev", events).endswith("\n\n" + "\n".join(causes))
    assert causes[0].rpartition(": ")[2] in (tmp_path / "up-dev.log").read_text()


def test_a_bug_is_named_with_its_place_and_only_the_log_has_its_traceback():
    events = RunEvents()
    events.read(diagnostic("error", bug := failure_of(SwarmError("a"), KeyError("b"))))
    (cause,) = events.causes()
    assert re.search(r"test_events.py:\d+: KeyError: 'b'$", cause)
    assert "Traceback" not in cause
    assert events.log == [f"error: {bug}"]


def test_a_failed_preview_shows_the_stderr_of_pulumi(monkeypatch, tmp_path):
    monkeypatch.setattr(display, "LOGS", tmp_path)
    (tmp_path / "pulumi").write_text("#!/bin/sh\necho '{\"steps\": []}'; echo 'panic: no memory' >&2; exit 2")
    (tmp_path / "pulumi").chmod(0o755)
    stack = EngineStack(name="dev", local=False, in_checkout=False, environment={"PATH": str(tmp_path)})
    with pytest.raises(ToolError, match=r"\n\npanic: no memory$"):
        stack.plan()


def test_a_log_gets_plain_lines_and_the_exit_status_is_kept(capsys):
    line = step("resourcePreEvent", "create", GUEST, "db-1")
    code = f"import sys; print({line!r}); print('noise', file=sys.stderr); sys.exit(255)"
    assert display.run_with_progress([sys.executable, "-c", code], {}, RunEvents()) == 255
    shown = capsys.readouterr()
    assert (shown.out.partition("] ")[2], shown.err) == ("deploying: servers\n", "")


@pytest.mark.parametrize(
    ("early", "is_outdated", "screen"),
    [
        ({}, False, "early"),
        ({}, True, "again"),
        ({"are_synced": False}, False, "again"),
        ({"missing": ["the members differ"]}, False, "again"),
    ],
)
def test_the_early_status_counts_only_if_it_is_healthy_and_nothing_changed(
    monkeypatch, capfd, early, is_outdated, screen
):
    def fake_status(text, verdict):
        output = json.dumps({"screen": f"{text}\n", "are_synced": True, **verdict})
        return [sys.executable, "-c", f"print({output!r})"]

    monkeypatch.setattr(
        "galera_swarm.cli.operations.deploy.status_check.python", lambda *_: fake_status("early", early)
    )
    with StatusCheck("dev", {}) as check:
        monkeypatch.setattr(check, "_command", fake_status("again", {}))
        assert check.show(is_outdated=is_outdated).are_synced
    assert capfd.readouterr().out == f"{screen}\n"


@pytest.mark.parametrize(("operation", "calls"), [("same", 0), ("update", 1)])
def test_only_a_real_change_starts_the_silence(operation: str, calls: int) -> None:
    begun: list[bool] = []
    step = {
        "op": operation,
        "urn": "urn:pulumi:dev::p::docker:index/service:Service::a",
        "new": {"custom": True},
    }
    RunEvents(on_change=lambda: begun.append(True)).read(json.dumps({"resourcePreEvent": {"metadata": step}}))
    assert len(begun) == calls
