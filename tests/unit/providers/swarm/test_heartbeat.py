"""The swarm's heartbeat is raised, never lowered, and a refresh sees it."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import pytest

from providers.ssh import Session
from providers.swarm import SwarmHeartbeatProvider, heartbeat
from providers.swarm.errors import NoManagerError

PROPS: dict[str, Any] = {"swarm_id": "s1", "managers": [{}], "seconds": 15.0}


@dataclass
class FakeManager(Session):
    seconds: int = 5
    answers: bool = True

    def must(
        self, command: str, *, doing: str, stdin: str | None = None, timeout_seconds: float = 30.0
    ) -> str:
        if update := re.match(r"docker swarm update --dispatcher-heartbeat (\d+)s", command):
            self.seconds = int(update[1])
        return f"{self.seconds}000000000\n"


@pytest.fixture
def manager(monkeypatch: pytest.MonkeyPatch) -> FakeManager:
    fake = FakeManager()

    @contextmanager
    def any_manager(*_: object, **__: object) -> Iterator[tuple[FakeManager, None]]:
        if not fake.answers:
            message = "no manager answers"
            raise NoManagerError(message)
        yield fake, None

    monkeypatch.setattr(heartbeat, "any_manager", any_manager)
    return fake


@pytest.mark.parametrize(("before", "after"), [(5, 15), (15, 15), (60, 60)])
def test_a_longer_period_is_kept(manager: FakeManager, before: int, after: int) -> None:
    manager.seconds = before
    SwarmHeartbeatProvider().create(dict(PROPS))
    assert manager.seconds == after


@pytest.mark.parametrize(
    ("seconds", "answers", "changes"),
    [(5, True, True), (15, True, False), (60, True, False), (5, False, False)],
)
def test_only_a_shortened_period_is_drift(
    manager: FakeManager, seconds: int, *, answers: bool, changes: bool
) -> None:
    provider = SwarmHeartbeatProvider()
    manager.seconds, manager.answers = seconds, answers
    refreshed = provider.read("heartbeat", dict(PROPS)).outs or {}
    assert provider.diff("heartbeat", refreshed, dict(PROPS)).changes is changes
    if changes:
        provider.update("heartbeat", refreshed, dict(PROPS))
        assert manager.seconds == 15
