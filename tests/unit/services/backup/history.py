"""Writes transactions of several GTID domains into the logs of a fake cluster."""

from pathlib import Path

from galera_swarm.services.agent_common.gtid import Gtid, without
from galera_swarm.services.backup.backup_agent import archive, binlog, timeline
from galera_swarm.services.backup.backup_agent.catalogue import foreign_tags
from galera_swarm.services.backup.backup_agent.plan import PlanError, Target, plan
from galera_swarm.services.backup.backup_agent.schedule import Note
from galera_swarm.services.backup.backup_agent.selection import Selection
from tests.unit.services.backup import made
from tests.unit.services.backup.fakes import FakeClock, World

LOCAL = 2


class History:
    """A cluster's transactions.

    order: what all members have committed. The first member keeps its log unless a test drops it.
    """

    def __init__(self, root: Path, clock: FakeClock) -> None:
        self.world, self.clock, self.order = World(root), clock, list[Gtid]()
        self.world.notes["line"] = Note("galera-1", clock.now, "first")
        self.archivers = [archive.Archiver(self.world.agent(n)) for n in (3, 2, 1)]
        self.backups: dict[str, int] = {}
        self._numbers, self._server = {(0, 70): 500, (0, 71): 20, (7, 70): 0, (7, 71): 0}, 70

    def step(self, what: str) -> None:
        world, youngest = self.world, max(self.world.members, key=lambda member: member.joined)
        number = youngest.number
        if what == "own":
            world.commit()
        elif what == "local":
            youngest.log(Gtid(LOCAL, 1, len(self.order) + 1))
        elif what.isdecimal():  # with gaps, and out of order after a failover of the source
            self._numbers[int(what), self._server] += 3
            self.order.append(Gtid(int(what), self._server, self._numbers[int(what), self._server]))
            for member in world.members:
                member.log(self.order[-1])
        elif what == "failover":
            self._server = 141 - self._server
        elif what == "archive":
            self.clock.now += 20
            for archiver in self.archivers:
                archiver.poll()
        elif what == "backup":
            self._back_up()
        elif what == "rotate":
            youngest.rotate()
        elif what == "turn":
            min(world.members[1:], key=lambda member: member.joined).joined = youngest.joined + 1
        else:
            for member in world.members if what == "all sst" else [youngest]:
                member.receive_data()
        self.order += [Gtid(1, 1, seqno) for seqno in range(number + 1, youngest.number + 1)]

    def _back_up(self) -> None:
        self.clock.now += 1
        member, line = self.world.members[0], timeline.present(self.world.agent(1), self.world.notes)
        foreign = foreign_tags(without(member.logged.values(), 1, LOCAL))
        tags = ("full", f"line={line.name}", f"at={self.clock.now}", f"gtid=1-1-{member.number}", *foreign)
        self.backups[self.world.repository.add(*tags)] = len(self.order)
        self.world.notes["full"] = Note("galera-1", self.clock.now)

    def restored(self, target: Target, wanted: str = "-") -> list[Gtid]:
        route = plan(self.world.repository.catalogue(), wanted, target)
        selection = Selection(route.backup.gtid, route.backup.foreign)
        selection.aim(target)
        replayed = b"".join(
            data[start:end]
            for log in route.logs
            for data in self.world.repository.files[log.id]
            for start, end in selection.select(data, log.local)
        )
        if target.gtid and not selection.is_done:
            raise PlanError(str(target.gtid))
        later = [transaction.gtid for transaction in binlog.transactions(made.DESCRIPTION + replayed)]
        return self.order[: self.backups[route.backup.id]] + later
