"""Tests that a session for one member never ends up on another."""

from contextlib import nullcontext
from typing import Any, cast
from unittest.mock import MagicMock

import pytest

from galera_swarm.cli.client import member_sql
from galera_swarm.cli.client.outputs import Outputs
from providers.galera.errors import GaleraError

MOVED = {3306: "galera-1", 13306: "galera-2"}


def reached(
    monkeypatch: pytest.MonkeyPatch, ports: dict[int, str], stored: dict[str, float], listed: str = ""
) -> Any:
    """Ask for galera-2 on a server whose `ports` lead to these members. `listed` is Docker's answer."""
    server = MagicMock(run=lambda *_, **__: MagicMock(stdout=listed))
    monkeypatch.setattr(member_sql, "sql", lambda _server, port, *_, **__: nullcontext(ports[port]))
    monkeypatch.setattr(member_sql, "rows", lambda connection, _: [(connection,)])
    outputs = cast("Outputs", {"database": {"endpoints": [{"member": "galera-2", "port": 3306.0, **stored}]}})
    with member_sql.member_sql(server, outputs, "galera-2", "") as connection:
        return connection


@pytest.mark.parametrize(
    ("ports", "stored"),
    [(MOVED, {"memberPort": 13306.0}), ({3306: "galera-2"}, {})],
    ids=["one writer", "an earlier release"],
)
def test_the_members_own_port_is_used(monkeypatch, ports, stored) -> None:
    assert reached(monkeypatch, ports, stored) == "galera-2"


def test_a_member_that_has_moved_since_the_outputs_is_found(monkeypatch) -> None:
    listed = "0.0.0.0:3306->6500/tcp\n0.0.0.0:13306->3306/tcp\n"
    assert reached(monkeypatch, MOVED, {}, listed) == "galera-2"


def test_a_load_balancer_on_the_port_of_stale_outputs_is_noticed(monkeypatch) -> None:
    with pytest.raises(GaleraError, match=r"leads to galera-1 instead of galera-2.*`galera-swarm up`"):
        reached(monkeypatch, MOVED, {})
