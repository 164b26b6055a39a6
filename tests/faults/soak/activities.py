"""The activities during which a fault strikes. Each function starts one, and returns a way to see it run."""

import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any

from tests.e2e.balancer_clients import writers
from tests.e2e.cluster import Member
from tests.e2e.stack import await_condition
from tests.faults.soak import absence
from tests.faults.soak.bookings import Bookings
from tests.faults.soak.clients import Clients
from tests.faults.soak.site import MEMBER, PATIENCE_SECONDS, Server, Site, processes

#: The servers on which the activity is running now. It has to answer while they are frozen.
Sign = Callable[[], list[Server]]
INTERRUPTED_COPY = "soak_interrupted"
_SCRATCH_SERVER = r"^(mbstream -x -C|mariadb-backup --prepare|mariadbd --defaults-file=\S+/restored/)"


@dataclass
class Scene:
    """The state of an activity.

    held: what the activity holds until the fault is over. needs_up: the configuration has changed.

    absent: a member that stays away until the others have recovered, and their archive has been checked.
    """

    site: Site
    clients: Clients
    bookings: Bookings
    pool: ThreadPoolExecutor
    held: ExitStack = field(default_factory=ExitStack)
    work: Future[Any] | None = None
    needs_up: bool = False
    absent: Member | None = None

    def command(self, *words: str) -> None:
        self.work = self.pool.submit(self.site.command, *words, seconds=PATIENCE_SECONDS)

    def running(self, pattern: str) -> Sign:
        servers = self.site.servers()
        return lambda: list(processes(servers, pattern).values())

    def reader(self) -> Member:
        taken = writers(self.site.outputs)
        return next(member for member in reversed(self.site.cluster.members) if member.name not in taken)

    def change(self, key: str, values: tuple[object, object], pattern: str) -> Sign:
        """Start `up` with the key's other value.

        It counts as running once it has started or ended such a process.
        """
        site, (section, name) = self.site, key.split(".")
        before = processes(site.servers(), pattern).items()
        site.stack.set(key, values[site.stack.config[section].get(name) == values[0]])
        work = self.work = self.pool.submit(site.up)
        self.needs_up = True
        return lambda: [
            server for _, server in before ^ processes(site.servers(), pattern).items() if not work.done()
        ]


def writing(scene: Scene) -> Sign:
    """Only the clients work. The fault strikes the writer first."""
    site = scene.site
    taken = writers(site.outputs)
    hosts = {member.hostname for member in site.cluster.members if member.name in taken}
    servers = [server for server in site.servers() if server.name in hosts]
    return lambda: servers


def ddl(scene: Scene, behind: Member | None = None) -> Sign:
    cluster = scene.site.cluster
    members = [member for member in cluster.members if member != behind]
    servers = [
        server for server in scene.site.servers() if server.name in {member.hostname for member in members}
    ]
    work = scene.pool.submit(scene.clients.alter_slowly)
    # A current read would wait for the very statement that it looks for.
    query = """SET STATEMENT wsrep_sync_wait = 0 FOR
        SELECT 1 FROM information_schema.processlist WHERE info LIKE 'ALTER TABLE soak_slow%' AND stage > 0"""
    await_condition(
        "the DDL", lambda: work.done() or all(cluster.ask(member, query) for member in members), 180
    )
    return lambda: [] if work.done() else servers


def ddl_and_dump(scene: Scene) -> Sign:
    """Start DDL and a dump.

    The member with the dump lacks acknowledged writes, and is the only one that is not running DDL.
    """
    behind = scene.reader()
    scene.held.enter_context(scene.clients.dumping(behind.endpoint, 120))
    locked = time.time()
    await_condition("writes beside the dump", lambda: scene.clients.record.acknowledged(locked) >= 10, 120)
    return ddl(scene, behind)


def backup(scene: Scene) -> Sign:
    scene.command("backup")
    return scene.running(r"^mariadb-backup .*--backup")


def restore_test(scene: Scene) -> Sign:
    scene.command("verify-backup")
    return scene.running(_SCRATCH_SERVER)


def prune(scene: Scene) -> Sign:
    scene.command("backup")
    return scene.running(r"^\S*restic .*\bprune\b")


def partial_restore(scene: Scene) -> Sign:
    cluster = scene.site.cluster
    cluster.ask(cluster.members[0], f"DROP DATABASE IF EXISTS {INTERRUPTED_COPY}")
    scene.command("restore", "--database", "soak", "--into", INTERRUPTED_COPY)
    return scene.running(_SCRATCH_SERVER)


def sst(scene: Scene) -> Sign:
    scene.command("resync", "--member", scene.reader().name, "--yes")
    return scene.running(r"^\S*(mariadb-backup|mariabackup) .*--(backup|prepare)")


def ist(scene: Scene) -> Sign:
    scene.site.cluster.kill(scene.reader())
    return scene.running(r"wsrep_sst_\w+ --role '?joiner")


def rolling_up(scene: Scene) -> Sign:
    options = "[mariadb]\nlong_query_time = {}\n".format
    return scene.change("database.myCnf", (options(8), options(9)), MEMBER)


def scaling(scene: Scene) -> Sign:
    return scene.change("servers.count", (3, 4), MEMBER)


def feature(scene: Scene) -> Sign:
    return scene.change("monitoring.enabled", (True, False), r"^\S*haproxy ")


def member_down(scene: Scene) -> Sign:
    scene.absent = scene.reader()
    scene.site.cluster.stop(scene.absent)
    return scene.running(MEMBER)


def member_parked(scene: Scene) -> Sign:
    scene.absent = scene.reader()
    absence.park(scene.site.cluster, scene.absent)
    return scene.running(MEMBER)


_ALL = (
    writing,
    ddl,
    ddl_and_dump,
    backup,
    restore_test,
    prune,
    partial_restore,
    sst,
    ist,
    rolling_up,
    scaling,
    feature,
    member_down,
    member_parked,
)
ACTIVITIES: dict[str, Callable[[Scene], Sign]] = {
    activity.__name__.replace("_", "-"): activity for activity in _ALL
}
