"""Tests what surrounds a changing command, with the real lock on fake servers."""

import signal
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from galera_swarm.cli.operations.lifecycle import exclusive
from galera_swarm.workstation.errors import ToolError
from providers.lock import server_lock
from tests.unit.cli.operations.deploy.fake_lock_servers import FakeServers
from tests.unit.cli.operations.local_states import state, stored

STACK: Any = SimpleNamespace(name="prod", environment={}, recover=lambda: None, has_existing_servers=True)


@pytest.fixture
def rig(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SimpleNamespace]:
    """Yield a local state, whose version is on the only server."""
    backend, servers = f"file://{tmp_path}/alice", FakeServers(tmp_path)
    made = SimpleNamespace(backend=backend, state=state(backend, 1), servers=servers, copier=[], signals=[])
    made.version, made.file = stored(made.state), tmp_path / "db-1" / "version"
    made.file.parent.mkdir()
    made.file.write_text(made.version.text)
    monkeypatch.setattr(server_lock, "ssh_command", servers)
    monkeypatch.setattr(exclusive, "local_state", lambda _stack: made.state)
    monkeypatch.setattr(exclusive, "other_keys", lambda _name: [])
    monkeypatch.setattr(
        "galera_swarm.cli.operations.state_copy.store.store", lambda _, **how: made.copier.append(how)
    )
    before = signal.signal(signal.SIGTERM, lambda number, _: made.signals.append(number))
    yield made
    signal.signal(signal.SIGTERM, before)


@pytest.mark.parametrize(
    ("purpose", "day", "fails", "is_kept"),
    [
        ("up", 1, False, False),
        ("up", 2, True, False),
        ("up", 1, True, True),
        ("refresh", 2, False, True),
        ("down", 2, True, True),
    ],
)
def test_only_a_deployed_stack_file_is_copied(rig, purpose, day, fails, is_kept):
    with suppress(ToolError), exclusive.changing(STACK, purpose) as announce:
        announce()
        rig.state = state(rig.backend, day)
        if fails:
            raise ToolError(purpose)
    assert [call["keep_stack_file"] for call in rig.copier] == [is_kept]


@pytest.mark.parametrize("is_outdated", [False, True])
def test_a_run_that_gets_the_lock_late_stops_if_its_state_is_outdated(rig, capsys, is_outdated):
    if is_outdated:
        rig.file.write_text(stored(state(f"{rig.backend}/../bob", 2), rig.version).text)
    rig.servers.failing = {"db-1": "Connection timed out"}
    with exclusive.locked(STACK, "down") as held:
        rig.servers.failing = {}
        held.lock._retake()
        assert held.lock.held
        assert (held.lock.is_lost, bool(rig.signals)) == (is_outdated, is_outdated)
    assert ("stopping: this state of stack prod is outdated" in capsys.readouterr().err) == is_outdated
