"""Fake servers in place of SSH."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from galera_swarm.cli.status import live
from providers.ssh import Completed, Session, Target
from tests.unit.cli.status.fake_stack import FakeServer


@pytest.fixture
def servers(monkeypatch: pytest.MonkeyPatch) -> dict[str, Completed | Exception]:
    """Return each server's answer for its member, by address."""
    replies: dict[str, Completed | Exception] = {}

    @contextmanager
    def connect(target: Target, *, deadline_seconds: float) -> Iterator[Session]:
        reply = replies[target.host]
        if isinstance(reply, Exception):
            raise reply
        yield FakeServer(target.host, reply)

    monkeypatch.setattr(live, "connect", connect)
    return replies
