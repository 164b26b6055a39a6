"""Fixtures: etcd members with the NOSPACE alarm and a log of their commands, and a fake Galera server."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from galera_swarm.cli.client import members as member_client
from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.operations.consistency import repair
from galera_swarm.cli.operations.etcd.cluster import Member
from galera_swarm.cli.operations.galera import overrides, promote
from providers.ssh import Session, Target, UnreachableError
from tests.unit.cli.operations.fake_galera import MEMBER, FakeServer
from tests.unit.cli.operations.fake_member import FakeMember


@pytest.fixture
def commands() -> list[tuple[str, str]]:
    return []


@pytest.fixture
def members(commands: list[tuple[str, str]]) -> list[Member]:
    alarms = {"NOSPACE"}
    servers = [FakeMember(number, commands) for number in (1, 2, 3)]
    for server in servers:
        server.alarms = alarms
    return [Member(name=server.name, session=server) for server in servers]


@pytest.fixture
def reach(monkeypatch: pytest.MonkeyPatch) -> Any:
    """Routes every SSH connection to one fake server."""

    def place(server: FakeServer | None) -> None:
        @contextmanager
        def connect(target: Target, *, deadline_seconds: float) -> Iterator[Session]:
            if server is None:
                message = "no SSH session"
                raise UnreachableError(message)
            yield server

        for module in (member_client, overrides, promote, repair):
            monkeypatch.setattr(module, "connect", connect)
        monkeypatch.setattr(Host, "target", lambda _: MEMBER.target)

    return place
