"""Polls the agents' schedulers. A module that imports the fixture `tested` gets a fake backup stream."""

from collections.abc import Callable, Sequence

import pytest

from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.backup.backup_agent import daemon, prover, stream, tables, take, timeline
from galera_swarm.services.backup.backup_agent.agent import Agent
from galera_swarm.services.backup.backup_agent.schedule import Note
from tests.unit.services.backup.fakes import FakeClock, World


@pytest.fixture(autouse=True)
def tested(world: World, clock: FakeClock, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Fake backups that were just switched on. Return the members beside which a restore test was started."""
    world.notes.update(born=Note("galera-1", clock.now), line=Note("galera-1", clock.now, "first"))
    started: list[str] = []

    def save(agent: Agent, tags: Sequence[str], *_: Callable[..., object]) -> stream.Taken:
        assert (agent.config.backup_dir / "wish").exists(), "its clients are asked to leave first"
        world.repository.add(*tags)
        file = max(agent.config.data_dir.glob("log.*"))
        return stream.Taken(
            at=clock.now - 1, file=file.name, offset=file.stat().st_size, version="11.8.9-MariaDB", size=77
        )

    for module in (daemon, take, timeline):
        monkeypatch.setattr(module, "server_version", lambda: "11.8.9")
    monkeypatch.setattr(stream, "save", save)
    monkeypatch.setattr(tables, "record", lambda *_: {1: Gtid(1, 1, 101)})
    monkeypatch.setattr(prover, "request", lambda agent, _: started.append(agent.config.member))
    return started


def poll(world: World) -> list[str]:
    """Polls every agent once. Returns the members that have been backed up."""
    for n in (1, 2, 3):
        daemon.Scheduler(world.agent(n)).poll()
    return [entry.member for entry in world.repository.catalogue().backups]
