"""What a member tells `galera-swarm status`. The server is a fake."""

import json
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.services.agent_common.login import AGENT_USER
from galera_swarm.services.supervisor.control import status
from galera_swarm.services.supervisor.control.requests import RefusedError
from galera_swarm.services.supervisor.findings import BlockingDdl
from galera_swarm.services.supervisor.member import Drain
from galera_swarm.services.supervisor.sql import MONITOR_USER, Login, SqlError
from galera_swarm.services.supervisor.wiring.parts import Parts
from tests.unit.services.supervisor.lifecycle.members import (
    UUID_A,
    UUID_B,
    FakeClock,
    FakeSession,
    park,
    parts_in,
    run_fake_server,
)

DENIED, DOWN = SqlError(1045, "Access denied"), SqlError(2003, "Can't connect")


@dataclass
class FakeServer:
    """errors: by user. states: one for each query, of which the last stays."""

    errors: dict[str, SqlError] = field(default_factory=dict)
    states: list[str] = field(default_factory=lambda: ["Synced"])
    logins: list[Login] = field(default_factory=list)

    def connect(self, logins: Sequence[Login], _seconds: float) -> FakeSession:
        self.logins.append(logins[0])
        return FakeSession(self.reply)

    def reply(self, statement: str) -> list[tuple[Any, ...]]:
        if error := self.errors.get(self.logins[-1].user):
            raise error
        if "wsrep_local_state_comment" in statement:
            return [("wsrep_local_state_comment", self.states.pop(0) if self.states[1:] else self.states[0])]
        return [("engine", 1, "shop.log", "MyISAM")] * statement.startswith("SELECT 'engine'")


@pytest.fixture
def member(tmp_path: Path) -> Parts:
    parts = park(parts_in(tmp_path))
    run_fake_server(parts.state)
    return parts


def described(member: Parts, server: FakeServer, **request: bool) -> dict[str, Any]:
    """Return the reply as the command reads it."""
    asked = replace(
        member.status, connect=server.connect, blocking_ddl=lambda: BlockingDdl(9, "ALTER TABLE t")
    )
    return json.loads(json.dumps(asked.describe(**request)))


def test_the_members_state_comes_with_its_servers(member: Parts) -> None:
    member.state.is_writer, member.state.incident = True, "restarted"
    member.kept.record_event(f"{UUID_A}:7")
    reply = described(member, FakeServer())
    assert reply.keys() == {"answer", "facts", "incidents"}
    assert reply["answer"] == member.own.answer()
    assert (
        reply["facts"].items()
        >= {"writer": "yes", "incident": "restarted", "wsrep_local_state_comment": "Synced"}.items()
    )
    assert [incident["position"] for incident in reply["incidents"]] == [f"{UUID_A}:7"]


@pytest.mark.parametrize(
    ("errors", "users", "mute"),
    [
        ({}, [MONITOR_USER], None),
        ({MONITOR_USER: DENIED}, [MONITOR_USER, "root"], None),
        ({MONITOR_USER: DENIED, "root": DENIED}, [MONITOR_USER, "root", AGENT_USER], None),
        ({MONITOR_USER: DENIED, "root": DOWN}, [MONITOR_USER, "root"], "ERROR 1045: Access denied"),
        ({MONITOR_USER: DOWN}, [MONITOR_USER], "ERROR 2003: Can't connect"),
    ],
)
def test_another_account_is_tried_only_after_a_refusal(
    member: Parts, errors: dict[str, SqlError], users: list[str], mute: str | None
) -> None:
    reply = described(member, server := FakeServer(errors))
    assert ([login.user for login in server.logins], reply["facts"].get("mute")) == (users, mute)
    assert reply["answer"]["phase"] == "primary"


@pytest.mark.parametrize("is_crowded", [False, True])
def test_a_crowded_server_is_asked_on_its_extra_port(member: Parts, *, is_crowded: bool) -> None:
    member.state.is_crowded = is_crowded
    described(member, server := FakeServer())
    assert [login.on_socket for login in server.logins] == [not is_crowded]


@pytest.mark.parametrize(
    ("is_in_backup", "desynced_queries", "shown"),
    [(True, 3, "Synced"), (True, 100, "Donor/Desynced"), (False, 1, "Donor/Desynced")],
)
def test_only_the_short_desync_of_a_backup_is_waited_out(
    member: Parts, monkeypatch: pytest.MonkeyPatch, desynced_queries: int, shown: str, *, is_in_backup: bool
) -> None:
    clock = FakeClock()
    clock.monotonic = clock
    monkeypatch.setattr(status, "time", clock)
    if is_in_backup:
        (member.state.volume.keep / "backup/aside").mkdir(parents=True)
    server = FakeServer(states=[*["Donor/Desynced"] * desynced_queries, "Synced"])
    assert described(member, server)["facts"]["wsrep_local_state_comment"] == shown


@pytest.mark.parametrize(
    ("oldest", "youngest", "tables"),
    [("galera-1", "galera-2", [["engine", 1, "shop.log", "MyISAM"]]), ("galera-2", "galera-1", [])],
)
def test_only_the_oldest_member_reports_tables(
    member: Parts, oldest: str, youngest: str, tables: list[object]
) -> None:
    member.state.view_now = f"{UUID_A} {UUID_A}/{oldest}/127.0.1.1:0,{UUID_B}/{youngest}/127.0.1.2:0"
    reply = described(member, FakeServer(), with_tables=True)
    assert (reply["tables"], reply["ddl"]) == (tables, [9, "ALTER TABLE t"])


def test_the_state_needs_neither_the_volume_nor_the_server(member: Parts) -> None:
    state = member.state
    state.volume, state.drain, state.tables, state.lifelines = None, Drain.ALL, "behind", frozenset("ba")
    reply = json.loads(json.dumps(replace(member.status, connect=None, kept=None).in_memory()))
    assert reply.items() >= {"draining": "leaving", "tables": "behind", "lifelines": "a b"}.items()


def test_a_read_falls_back_on_another_account_or_is_refused(member: Parts) -> None:
    asked = replace(member.status, connect=(server := FakeServer({MONITOR_USER: DENIED})).connect)
    assert asked.read("SELECT 'engine'") == {"rows": [["engine", "1", "shop.log", "MyISAM"]]}
    server.errors["root"] = DOWN
    with pytest.raises(RefusedError, match="ERROR 1045"):
        asked.read("SELECT 'engine'")


def test_a_read_gives_no_account_a_chance_to_write(member: Parts) -> None:
    """A statement that the monitor may not run would be repeated as root."""
    sent: list[str] = []
    session = FakeSession(lambda statement: sent.append(statement) or [])
    asked = replace(member.status, connect=lambda *_: session)
    for statement in ("DROP DATABASE shop", "SET GLOBAL read_only = OFF", "SHUTDOWN"):
        with pytest.raises(RefusedError, match="only SELECT and SHOW"):
            asked.read(statement)
    asked.read("SELECT shop.next_ticket()")
    assert sent == ["SET SESSION TRANSACTION READ ONLY", "SELECT shop.next_ticket()"]
