"""One round: clients, an activity, a fault while it runs, the recovery, and the checks."""

import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import replace

import pymysql

from tests.e2e.balancer_clients import balancer_ports, writer_ports
from tests.e2e.cluster import Member
from tests.e2e.pools import LEADER, Pools, create_account, double_holders
from tests.e2e.stack import ROOT, await_condition
from tests.faults.soak import absence, checks, sickness
from tests.faults.soak.activities import ACTIVITIES, Scene, Sign
from tests.faults.soak.bookings import Bookings
from tests.faults.soak.clients import TIMEOUT_SECONDS, Clients
from tests.faults.soak.faults import DATABASE_SERVER, FAULTS, SHORTAGES, undo
from tests.faults.soak.journal import EXTENTS, Journal, Plan, Result
from tests.faults.soak.record import Record
from tests.faults.soak.site import MEMBER, PATIENCE_SECONDS, Server, Site, print_progress, processes

#: An activity may begin after the command that causes it.
_AFTER_COMMAND_SECONDS = 90
#: Otherwise every restore would replay more rounds, and each long DDL among them.
_ROUNDS_PER_BACKUP = 6
#: Until a sick member is Synced again: from the start of a shortage, or from the end of its disk's hang.
_PROMISED_SECONDS = 120


def prepare(site: Site, journal: Journal) -> list[str]:
    """Deploy or resume the stack. Returns the damage to its data that no round has checked for."""
    undo(site.servers())
    site.deploy()
    if not site.cluster.synced():
        absence.end(site.cluster)
    await_condition("all members Synced", site.cluster.synced, PATIENCE_SECONDS, every=2)
    record = Record(site.directory / "writes.jsonl")
    if not record.writes:
        await_condition("the first backup", lambda: bool(checks.offered(site)), PATIENCE_SECONDS, every=5)
        return []
    if damage := list(checks.members(site, record)):
        journal.add(
            Result("the check before resuming", "the stack as it was left", findings={"data": damage})
        )
    return damage


def _late(what: str, condition: Callable[[], bool], since: float) -> Iterator[str]:
    while not condition():
        if time.time() - since > _PROMISED_SECONDS:
            yield f"not within {_PROMISED_SECONDS} s: {what}"
            return
        time.sleep(0.5)
    print_progress(f"  {what} after {time.time() - since:.0f} s")


class Round:
    def __init__(self, site: Site, journal: Journal, plan: Plan) -> None:
        self.site, self.journal, self.plan = site, journal, plan
        self.number, self.record = len(journal.results) + 1, Record(site.directory / "writes.jsonl")
        head = subprocess.check_output(
            ["git", "describe", "--always", "--dirty"], cwd=ROOT, text=True
        ).strip()
        self.result = Result(plan.name, site.commit or head)
        self._green: list[Future[tuple[float, float] | None]] = []

    def run(self) -> Result:
        print_progress(f"round {self.number}: {self.plan.name}")
        started, clients = time.time(), Clients(self.site.outputs, self.record, self.number)
        create_account(self.site.cluster.endpoints[0], self.site.cluster.password)
        writers, readers = (balancer_ports(self.site.outputs, port) for port in ("writer", "reader"))
        pools = Pools(writers)
        bookings = Bookings(writer_ports(self.site.outputs), readers, self.site.cluster.password)
        with ThreadPoolExecutor() as pool:
            with clients.running(), pools.running(), bookings.running():
                pools.await_commits(pools.locks, PATIENCE_SECONDS)
                begun, scene = self._await_writes(), Scene(self.site, clients, bookings, pool)
                with scene.held:
                    sign = ACTIVITIES[self.plan.activity](scene)
                    if scene.absent:
                        self._find("archive", checks.archives(self.site, self._await_writes()))
                    self._disturb(scene, sign)
                healed = self._heal(scene)
                if healed:
                    self._await_leader(pools)
            self._find("locks", double_holders(pools.tenures))
            self._check_bookings(bookings)
            if healed:
                cluster = self.site.cluster
                self._find("locks", pools.orphans(cluster.endpoints, cluster.password, PATIENCE_SECONDS // 2))
                if self.plan.fault == "full-disk":
                    self._find("status", checks.resync_after_failed_ddl(self.site, self.record, started))
                self._find("data", checks.members(self.site, self.record))
                status = pool.submit(self._check_status)
                self._find(
                    "archive",
                    checks.restore(self.site, self.record, self.plan.chance("moment"), begun, healed),
                )
                status.result()
                self._check_backups(scene)
        result = self.result
        result.seconds, result.writes = int(time.time() - started), self.record.acknowledged(started)
        self.journal.add(result)
        print_progress(f"round {self.number}: {result.verdict}, {result.writes} writes, {result.seconds} s")
        if result.findings:
            print_progress(f"  the logs are in {self.site.save_logs(self.number, started)}")
        return result

    def _await_leader(self, pools: Pools) -> None:
        try:
            pools.await_commits([LEADER], PATIENCE_SECONDS // 2)
        except AssertionError as error:
            self._find("locks", [str(error)])
        print_progress(
            f"  the leader was on {', '.join(held.member for held in pools.tenures if held.lock == LEADER)}"
        )

    def _check_bookings(self, bookings: Bookings) -> None:
        for member, has_backlog in bookings.changes:
            print_progress(f"  {member} became the writer {'with' if has_backlog else 'WITHOUT'} a backlog")
        self._find("reads", list(bookings.findings.values()) if bookings.sellers else ["no seat was sold"])

    def _check_backups(self, scene: Scene) -> None:
        activity, has_failed = self.plan.activity, scene.work and scene.work.result().returncode
        if activity == "restore-test" and has_failed:
            self._find("archive", checks.succeeds(self.site, "verify-backup"))
        is_due = activity.startswith(("ddl", "prune")) or self.number % _ROUNDS_PER_BACKUP == 0
        if is_due or (activity == "backup" and has_failed):
            self._find("archive", checks.succeeds(self.site, "backup"))

    def _find(self, area: str, findings: Iterable[str]) -> None:
        try:
            for text in findings:
                print_progress(f"  {area.upper()}: {text}")
                self.result.findings.setdefault(area, []).append(text)
        except pymysql.Error as error:
            self._find(area, [f"could not be checked: {error}"])

    def _await_writes(self) -> float:
        since = time.time()
        await_condition("20 writes", lambda: self.record.acknowledged(since) >= 20, PATIENCE_SECONDS)
        return since

    def _disturb(self, scene: Scene, sign: Sign) -> None:
        plan, servers, work, busy = self.plan, self.site.servers(), scene.work, []

        def is_seen() -> bool:
            busy.extend(sign())
            return bool(busy)

        with suppress(AssertionError):  # the round then counts as missed
            await_condition(
                "the activity", lambda: is_seen() or not work or work.done(), PATIENCE_SECONDS, 0.2
            )
            await_condition("the activity", is_seen, _AFTER_COMMAND_SECONDS, 0.2)
        if scene.needs_up:
            servers = self.site.servers()
        plan.chance("victims").shuffle(servers)
        servers.sort(key=lambda server: server not in busy)
        victims = servers[: EXTENTS[plan.extent]]
        if (plan.activity, plan.extent) == ("writing", "one") and plan.fault in (*SHORTAGES, "hung-disk"):
            with self._backlog(scene, victims):
                self._find("delay", self._keep_sick(scene, victims))
            return
        self.result.hit = self._inject(scene, victims, sign)
        if plan.chance("again").random() < 0.25:
            victims = [server for server in self.site.servers() if server in victims]
            with suppress(AssertionError):
                await_condition("the recovery", lambda: bool(processes(victims, DATABASE_SERVER)), 120)
            time.sleep(plan.chance("delay").uniform(0, 8))
            self._inject(scene, victims, list)

    def _backlog(self, scene: Scene, victims: list[Server]) -> AbstractContextManager[None]:
        """If the writer is among the victims, the next one has to meet a backlog."""
        hosts = {victim.name for victim in victims}
        struck = {member.name for member in self.site.cluster.members if member.hostname in hosts}
        return scene.bookings.failing_writer() if scene.bookings.writer in struck else nullcontext()

    def _inject(self, scene: Scene, victims: list[Server], sign: Sign) -> bool:
        """Returns whether the activity was running on a victim when the fault struck."""
        busy: list[Server] = []
        try:
            with self._backlog(scene, victims):
                FAULTS[self.plan.fault](victims, lambda: busy.extend(sign()))
                print_progress(f"  {self.plan.fault} on {', '.join(victim.name for victim in victims)}")
                self._green.append(scene.pool.submit(self._green_status))
                is_brief = self.plan.fault in ("kill", "power-cut")
                time.sleep(self.plan.chance("length").uniform(*((1, 8) if is_brief else (4, 30))))
        finally:
            undo([server for server in self.site.servers() if server in victims])
        return bool(set(busy) & set(victims))

    def _keep_sick(self, scene: Scene, writer: list[Server]) -> Iterator[str]:
        """A shortage lasts until the product has ended the server, and a hang until another member writes."""
        (pid,), fault = processes(writer, MEMBER), self.plan.fault
        struck = since = time.time()
        try:
            FAULTS[fault](writer, lambda: None)
            self.result.hit = True
            print_progress(f"  {fault} on {writer[0].name}")
            self._green.append(scene.pool.submit(self._green_status))
            if fault in SHORTAGES:
                yield from _late("the server's end", lambda: not sickness.is_running(pid), since)
            else:
                yield from _late("the server's end", lambda: sickness.is_killed(pid), since)
                hung = time.time()
                yield from _late("writes beside it", lambda: self.record.acknowledged(hung) >= 20, since)
                since = time.time()
        finally:
            undo(writer)
        yield from _late("all Synced", self.site.cluster.synced, since)
        self._await_writes()
        print_progress(f"  the longest write pause was {self.record.longest_pause(struck):.1f} s")

    def _green_status(self) -> tuple[float, float] | None:
        """Return when `status` started and ended, if it found the database healthy."""
        begun = time.time()
        problems = checks.database_problems(checks.status_of(self.site))
        if "no answer" in problems:
            self._find("status", ["`status` gave no answer"])
        return None if problems else (begun, time.time())

    def _heal(self, scene: Scene) -> float | None:
        """Wait for the recovery, and return its time."""
        begun, site = time.time(), self.site
        if self._green[-1].done():
            self._green.append(scene.pool.submit(self._green_status))
        try:
            if scene.absent:
                self._check_without(scene.absent)
                absence.end(site.cluster)
            has_failed = scene.work and scene.work.result().returncode
            if (scene.needs_up and has_failed) or (
                self.plan.fault == "full-disk" and site.has_stopped_manager()
            ):
                site.repeat_up(may_postpone=True)
            elif scene.needs_up:
                site.note_deployed()
            if self.plan.fault == "full-disk" and site.has_lost_task():
                site.repeat_up(may_postpone=True)
            await_condition(
                "all members Synced",
                lambda: site.cluster.synced() or site.has_refused_port(),
                PATIENCE_SECONDS,
                2,
            )
            # `up` restarts a working member's Docker only while all are Synced, and says so.
            if site.has_refused_port() or (self.plan.fault == "full-disk" and site.has_lost_task()):
                site.repeat_up()
            await_condition("all members Synced", site.cluster.synced, PATIENCE_SECONDS, every=2)
            site.cluster.await_recovered(PATIENCE_SECONDS)
            self._await_writes()
            await_condition("all members to apply", lambda: checks.all_apply(site), PATIENCE_SECONDS, every=2)
            print_progress(f"  healed after {time.time() - begun:.0f} s")
            return self._await_writes()
        except AssertionError as error:
            self._find("healing", [str(error)])
            return None

    def _check_without(self, absent: Member) -> None:
        """Check that the other members recover and keep archiving, and that the archive has every write of
        the round.
        """
        site, cluster = self.site, self.site.cluster
        others = replace(cluster, members=[member for member in cluster.members if member != absent])
        await_condition("the other members Synced", others.synced, PATIENCE_SECONDS, every=2)
        others.await_recovered(PATIENCE_SECONDS)
        # After a bootstrap, the present may need a new backup.
        self._find("archive", checks.archives(site, self._await_writes(), PATIENCE_SECONDS))
        moment = self._await_writes()
        self._find("archive", checks.archives(site, moment))
        self._find("archive", checks.restores_exactly(site, self.record, int(moment)))
        assert not cluster.status(absent), f"{absent.name} did not stay away"

    def _check_status(self) -> None:
        for begun, ended in filter(None, (future.result() for future in self._green)):
            if not self.record.acknowledged(begun, ended + TIMEOUT_SECONDS):
                self._find(
                    "status", ["no client could write, and `status` reported no problem of the database"]
                )
        is_damaged, was_full = "data" in self.result.findings, self.plan.fault == "full-disk"
        self._find("status", checks.status_afterwards(self.site, is_damaged=is_damaged, was_full=was_full))
