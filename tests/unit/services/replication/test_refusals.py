"""Tests what `recopy`, the cutover and the copy refuse, with fake servers."""

import json
from contextlib import nullcontext
from typing import Any
from unittest.mock import MagicMock

import pytest

from galera_swarm.services.replication.replication_agent import (
    commands,
    copying_schema,
    cutover,
    last_copy,
    outcome,
)
from galera_swarm.services.replication.replication_agent.catalog import Item, Name
from galera_swarm.services.replication.replication_agent.errors import ReplicationError
from galera_swarm.services.replication.replication_agent.fence import plan_fence
from galera_swarm.services.replication.replication_agent.state import READ_ONLY, STATE
from galera_swarm.services.replication.replication_agent.zones import Zones


def fake_server(
    *, read_only: str = "OFF", is_replica: bool = False, node: str = "", size: str = "", stack: Any = None
) -> MagicMock:
    """Return a fake server. `stack` has the tables of a galera-swarm cluster, by name."""
    server = MagicMock(is_mysql=False, version=(10, 11, 14), tables=stack or {})
    notify = "" if stack is None else "/opt/galera-swarm/notify"
    server.variables = {"read_only": read_only, "wsrep_notify_cmd": notify}
    server.records.return_value = [{"Slave_IO_Running": "No"}] * is_replica
    server.status.side_effect = {"wsrep_gcomm_uuid": node, "wsrep_cluster_size": size}.get
    server.rows.return_value = [("GRANT ALL PRIVILEGES ON *.* TO `migrate`@`%`",)]
    server.__enter__.return_value = server
    return server


def taken_over(token: str, *, left_open: bool = False) -> MagicMock:
    """Return a fake stack after its own cutover."""
    handover = json.dumps({"token": token, "left_open": left_open})
    return fake_server(stack={STATE: {"phase": "detached", "handover": handover}})


ORDERLY, FORCED = {"last": "0-1-9"}, {"last": "0-1-9", "left_open": True}


@pytest.mark.parametrize(
    ("source", "phase", "handover", "is_refused"),
    [
        pytest.param(fake_server(), "detached", ORDERLY, True, id="old source opened again"),
        pytest.param(fake_server(read_only="ON"), "detached", ORDERLY, True, id="old source fenced"),
        pytest.param(fake_server(read_only="ON"), "", {}, True, id="read-only source"),
        pytest.param(fake_server(is_replica=True), "", {}, True, id="writable replica"),
        pytest.param(fake_server(), "detached", FORCED | {"last": "0-1-10"}, True, id="lost source, idle"),
        pytest.param(fake_server(stack={}), "detached", FORCED, True, id="lost primary is back"),
        pytest.param(taken_over("ab"), "detached", FORCED, True, id="lost primary, once a standby"),
        pytest.param(taken_over(""), "detached", ORDERLY, True, id="both migrated from plain servers"),
        pytest.param(fake_server(stack={READ_ONLY: {}}), "", {}, True, id="standby"),
        pytest.param(fake_server(), "", {}, False, id="first copy"),
        pytest.param(fake_server(), "detached", FORCED, False, id="lost source took writes"),
        pytest.param(taken_over("", left_open=True), "detached", ORDERLY, False, id="standby was forced"),
        pytest.param(fake_server(read_only="ON"), "following", {}, False, id="this cluster follows"),
    ],
)
def test_recopy_spares_a_primary(
    monkeypatch: pytest.MonkeyPatch, source: MagicMock, phase: str, handover: object, *, is_refused: bool
) -> None:
    monkeypatch.setattr(last_copy, "read_pairs", lambda server, table: server.tables.get(table))
    monkeypatch.setattr(last_copy, "user_databases", lambda *_: ["shop"])
    monkeypatch.setattr(last_copy, "_has_rows", lambda *_: True)
    monkeypatch.setattr(last_copy, "current_position", lambda _: "0-1-10")
    member = fake_server(stack={READ_ONLY: {}} if phase == "following" else {})
    state = MagicMock(phase=phase, stored={"handover": handover})
    assert ("only current copy of shop" in str(last_copy.objections(source, member, state, []))) == is_refused


@pytest.mark.parametrize(
    ("servers", "refusal"),
    [
        ([fake_server(size="0")], ""),
        ([fake_server(node="a", size="2"), fake_server(node="b", size="2")], ""),
        ([fake_server(read_only="ON", is_replica=True)], "RESET SLAVE ALL"),
        ([fake_server(node="a", size="3")], "3 nodes, of which only 1"),
        ([fake_server(node="a", size="2"), fake_server(node="a", size="2")], "2 nodes, of which only 1"),
    ],
)
def test_a_cutover_must_reach_every_server_that_takes_writes(servers: list[MagicMock], refusal: str) -> None:
    hosts = {f"host-{n}": server for n, server in enumerate(servers)}
    login = MagicMock(hosts=list(hosts), connect_to=lambda host, _: hosts[host])
    with pytest.raises(ReplicationError, match=refusal) if refusal else nullcontext():
        assert list(plan_fence(servers[0], login)["before"]) == list(hosts)
    assert list(plan_fence(servers[0], login, is_forced=True)["before"]) == list(hosts)


def test_a_cutover_needs_the_privilege_to_lock_accounts() -> None:
    server = fake_server()
    server.rows.return_value = [("GRANT SUPER, CONNECTION ADMIN, READ_ONLY ADMIN ON *.* TO `migrate`@`%`",)]
    login = MagicMock(hosts=["host"], connect_to=lambda *_: server)
    with pytest.raises(ReplicationError, match="CREATE USER ON"):
        plan_fence(server, login)
    assert not plan_fence(server, login, is_forced=True)["is_managed"]


def test_a_repeated_cutover_asks_the_members(monkeypatch: pytest.MonkeyPatch) -> None:
    member = MagicMock(value=lambda _: "ON")
    member.name = "galera-2"
    monkeypatch.setattr(commands, "read_pairs", lambda *_: None)
    monkeypatch.setattr(outcome, "replace", lambda config, **_: config)
    monkeypatch.setattr(outcome, "member_sessions", lambda *_: nullcontext([member]))
    monkeypatch.setattr(outcome, "_OPEN_SECONDS", 0)
    with pytest.raises(ReplicationError, match="galera-2 is still read-only"):
        commands._cutover(MagicMock(state=MagicMock(phase="detached")))


@pytest.mark.parametrize(
    ("has_one_writer", "read_only", "is_open"),
    [
        (True, ["ON", "OFF"], True),
        (True, ["ON", "ON"], False),
        (False, ["ON", "OFF"], False),
        (False, [0, 0], True),
    ],
)
def test_the_writer_or_else_every_member_must_open(
    monkeypatch: pytest.MonkeyPatch, has_one_writer: bool, read_only: list[object], is_open: bool
) -> None:
    members = [MagicMock(value=MagicMock(return_value=value)) for value in read_only]
    for member in members:
        member.name = "a member"
    monkeypatch.setattr(outcome, "replace", lambda config, **_: config)
    monkeypatch.setattr(outcome, "member_sessions", lambda *_: nullcontext(members))
    monkeypatch.setattr(outcome, "_OPEN_SECONDS", 0)
    with nullcontext() if is_open else pytest.raises(ReplicationError, match="still read-only"):
        outcome.report_writable(MagicMock(has_one_writer=has_one_writer))


def test_a_member_that_is_not_the_writer_completes_the_cutover() -> None:
    member, state = fake_server(), MagicMock(stored={})
    member.value.return_value = "ON"
    cutover.finish(MagicMock(has_one_writer=True), member, state)
    state.set.assert_called_once_with(phase="detached")


def test_an_event_is_copied_only_in_its_own_time_zone(monkeypatch: pytest.MonkeyPatch) -> None:
    def read(_: object, item: Item) -> copying_schema.Definition:
        return copying_schema.Definition(item=item, text=b"", settings={"time_zone": "SYSTEM"})

    monkeypatch.setattr(copying_schema, "_read", read)
    catalog = MagicMock(databases=[], items=[Item("EVENT", Name("shop", "nightly"))])
    (event,) = copying_schema.read_definitions(MagicMock(), catalog, Zones("Europe/Rome"))
    assert event.settings == {"time_zone": "Europe/Rome"}
    with pytest.raises(ReplicationError, match=r"nightly.*default_time_zone"):
        copying_schema.read_definitions(MagicMock(), catalog, Zones(""))
