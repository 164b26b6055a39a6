"""Which servers `up` restarts Docker on when the swarm has no leader."""

from contextlib import nullcontext
from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest

from operations.repair import managers

REJOINS = "manager stopped: can't initialize raft node: failed to rejoin cluster"
LOCKED = "manager stopped: can't initialize raft node: failed to open WAL: fileutil: file already locked"
DAMAGED = "manager stopped: can't initialize raft node: irreparable WAL error: unexpected EOF"


@dataclass
class FakeServer:
    error: str = ""
    serves: bool = True
    obstacle: str = ""
    restarts: int = 0
    name: str = "db"
    members: dict = field(default_factory=lambda: {"galera": "galera"})

    def target(self):
        return self

    def must(self, command, *, stdin="", **_):
        if "restart_manager" in stdin:
            self.error, self.serves, self.restarts = "", True, self.restarts + 1
        return self.obstacle


@pytest.mark.parametrize(
    ("servers", "restarts"),
    [
        ([FakeServer(), FakeServer(REJOINS), FakeServer(LOCKED)], [0, 1, 0]),
        ([FakeServer(), FakeServer(REJOINS), FakeServer(LOCKED, serves=False)], [0, 0, 1]),
        ([FakeServer(), FakeServer(REJOINS, obstacle="free some space"), FakeServer(LOCKED)], [0, 0, 1]),
        ([FakeServer(REJOINS), FakeServer(REJOINS), FakeServer(REJOINS)], [1, 1, 0]),
        ([FakeServer(REJOINS), *[FakeServer(REJOINS, obstacle="free some space")] * 2], [0, 0, 0]),
        ([FakeServer(), FakeServer(DAMAGED), FakeServer(DAMAGED)], [0, 0, 0]),
    ],
)
def test_only_as_many_restart_as_a_leader_needs(monkeypatch, servers, restarts) -> None:
    def view(server):
        has_leader = sum(not one.error for one in servers) >= 2
        return SimpleNamespace(
            error=server.error, is_manager=has_leader, is_leaderless=not server.error, managers={}
        )

    monkeypatch.setattr(managers, "connect", lambda server, **_: nullcontext(server))
    monkeypatch.setattr(managers, "query", lambda server, _: server)
    monkeypatch.setattr(managers, "local_swarm", view)
    list(managers.revive_managers(servers))
    assert [one.restarts for one in servers] == restarts
