"""Drives the archivers of a fake cluster, and reads how far the archive reaches."""

from galera_swarm.services.backup.backup_agent import health, timeline
from galera_swarm.services.backup.backup_agent.archive import Archiver
from galera_swarm.services.backup.backup_agent.plan import walk
from galera_swarm.services.backup.backup_agent.schedule import Note
from galera_swarm.services.backup.backup_agent.sql import SqlError
from tests.unit.services.backup.fakes import FakeClock, World


def back_up(world: World, clock: FakeClock) -> None:
    line = timeline.present(world.agent(1), world.notes).name
    world.repository.add("full", f"line={line}", f"at={clock.now}", f"gtid=1-1-{world.members[0].number}")
    world.notes["full"] = Note("galera-1", clock.now)


def reach(world: World) -> int:
    found = world.repository.catalogue()
    return walk(found, found.backups[0]).reached.number


def rounds(
    world: World, clock: FakeClock, count: int, archivers: list[Archiver] | None = None
) -> list[Archiver]:
    archivers = archivers or [Archiver(world.agent(n)) for n in (3, 2, 1)]
    for _ in range(count):
        clock.now += 20
        for archiver in archivers:
            archiver.poll()
    return archivers


def skip(world: World, *numbers: int) -> None:
    """Commit a transaction that these members do not log."""
    for n, member in enumerate(world.members, start=1):
        member.commit(member.number + 1, logs=n not in numbers)


def state(world: World, clock: FakeClock) -> str:
    return health.of_archive(world.notes, clock.now, clock.now, "").state


def blocked(*_: object) -> None:
    message = "no answer"
    raise SqlError(message)
