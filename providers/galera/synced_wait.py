"""Waits for one member to become Synced, and reports its progress meanwhile.

The resource `SyncedMember` runs this wait during `up`: for the swarm task, then SQL, then the cluster's size.
With a `node_id`, the member is one task of a service that all members share, and that the swarm updates one
task at a time (the `roll`). `Patience` times out only after a period in which no tracked value has changed.
"""

import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from typing import Any, NoReturn

from providers.galera.errors import GaleraError
from providers.galera.evidence import evidence, last_words
from providers.galera.member_view import (
    SqlView,
    awaits_upgrade,
    data_kilobytes,
    expected_size,
    own_tables,
    resume_roll,
    sql_view,
)
from providers.galera.rolled_member import RolledMember
from providers.galera.sql import NoSqlError, SqlDeniedError, current_port, sql
from providers.galera.work import recent_work
from providers.patience import NotYet, Patience, size_text
from providers.ssh import Session, SshError, Target, connect
from providers.stateless import whole
from providers.swarm.docker_view import local_swarm
from providers.swarm.errors import NoServiceError, SwarmError
from providers.swarm.manager_link import any_manager
from providers.swarm.task_view import MOST_RESTARTS, TaskView, spec_digest, task_view

#: Seconds for a server to answer again after its session broke.
RECONNECT_SECONDS = 30.0
#: How often to inspect the task of a member that does not answer, which takes three docker commands.
RECHECK_SECONDS = 3.0
#: The phase in which mariadb-upgrade checks every table, and may rebuild large ones.
UPGRADES = "Synced, upgrading its system tables"
#: Consecutive password refusals to tolerate: a member that is being set up may refuse it briefly.
MOST_REFUSALS = 15


class SyncedWait:
    """Polls the member's server and a swarm manager. props: the inputs of a `SyncedMember`."""

    def __init__(self, props: Mapping[str, Any], stack: ExitStack) -> None:
        self._props, self._stack = props, stack
        self._member, self._service = str(props["member"]), str(props["service"])
        self._patience = Patience.of(props)
        self._tasks: set[str] = set()
        self._refusals = 0
        self._server: Session | None = None
        self._manager: Session | None = None
        self._task: TaskView | None = None
        self._is_current, self._task_read_at = False, 0.0  # whether the task has the current spec
        self._phase = "not seen yet"
        self._failed_tries = ""
        self._rolled = RolledMember()
        self._work: set[tuple[str, str, str]] = set()
        self._node_id = str(props.get("node_id") or "")

    def is_there(self) -> bool:
        """Return whether the swarm wants the member to run at all."""

        def poll() -> bool:
            try:
                return bool(task_view(self._sessions()[1], self._service, self._node_id).task)
            except NoServiceError:
                return False

        return self._until(poll, "no manager reports it")

    def until_synced(self) -> SqlView:
        return self._until(self._poll, "not Synced")

    def _until[Found](self, poll: Callable[[], Found | NotYet], problem: str) -> Found:
        def fail(reason: str) -> NoReturn:
            self._phase = reason
            message = f"{problem}, and there was no progress for {self._patience.seconds:.0f} s"
            raise GaleraError(self._failure(message))

        return self._patience.until(
            poll,
            who=self._member,
            gives_up=fail,
            passing=(SshError, SwarmError),
            let_go=self._disconnect,
            describe=self._progress_text,
        )

    def _poll(self) -> SqlView | NotYet:
        try:
            found = self._check(*self._sessions())
        except NoServiceError as exc:
            raise GaleraError(self._failure(str(exc))) from exc
        return NotYet(self._phase) if found is None else found

    def spec(self) -> str:
        """Return the digest of the member's service spec. Empty if several members share the service."""
        if self._node_id or self._manager is None:
            return ""
        try:
            return spec_digest(self._manager, self._service)
        except SshError:
            return ""

    def _check(self, server: Session, manager: Session) -> SqlView | None:
        """Return the member's wsrep status if it is ready, otherwise None."""
        if not self._is_current:
            task = task_view(manager, self._service, self._node_id)
            self._track_task(task)
            if task.roll == "paused":
                self._resume_roll(server, manager)
            if not self._is_current:
                return None
        try:
            seen = self._over_sql(server)
        except NoSqlError:
            self._is_current = time.monotonic() - self._task_read_at < RECHECK_SECONDS
            self._phase = "SQL does not answer yet"
            return None
        except SqlDeniedError as exc:
            self._refusals += 1
            self._phase = "SQL refuses the password"
            if self._refusals > MOST_REFUSALS:
                raise GaleraError(self._failure(str(exc))) from exc
            return None
        self._refusals = 0
        return seen if self._is_ready(manager, seen) else None

    def _over_sql(self, server: Session) -> SqlView:
        port = whole(self._props, "port")
        if self._props.get("if_there") or not self._is_current:  # the member may not have this port yet
            port = current_port(server, port)
        with sql(server, port, str(self._props["password"])) as connection:
            return sql_view(connection)

    def _expected_size(self, manager: Session) -> int:
        return expected_size(manager, str(self._props["cluster_name"]), self._props.get("absent") or ())

    def _resume_roll(self, server: Session, manager: Session) -> None:
        """Resume an update that the swarm paused after a task exited early, once all members are back."""
        try:
            seen = self._over_sql(server)
        except NoSqlError, SqlDeniedError:
            return
        if not seen.is_synced or seen.size < self._expected_size(manager):
            return
        if resume_roll(manager, self._service, str(self._props["cluster_name"]), seen.size):
            self._patience.report(self._member, "all members are up, and the swarm is updating the next one")

    def _is_ready(self, manager: Session, seen: SqlView) -> bool:
        self._patience.track("state", (seen.state, seen.component, seen.size))
        self._phase = f"{seen.state or 'starting'}, {seen.component or 'no component'}"
        if not seen.is_synced:
            self._patience.track("committed", seen.committed)
            return False
        wanted = str(self._props.get("cluster_uuid") or "")
        if wanted and seen.uuid != wanted:
            message = f"in the wrong cluster, {seen.uuid}: this stack's cluster UUID is {wanted}"
            raise GaleraError(self._failure(message))
        size = self._expected_size(manager)
        if seen.size < size and not self._is_ahead(manager):
            self._phase = f"Synced, but the cluster has {seen.size} of {size} members"
            return False
        return self._has_current_system_tables()

    def _is_ahead(self, manager: Session) -> bool:
        """Return whether the only missing members are waiting for their turn to get this member's image."""
        if self._node_id or self._server is None or self._task is None:
            return False
        cluster = str(self._props["cluster_name"])
        later = awaits_upgrade(manager, self._server, self._task.container, cluster, self._service)
        if later:
            self._patience.report(self._member, f"continuing without {', '.join(later)}, to be upgraded next")
        return bool(later)

    def _has_current_system_tables(self) -> bool:
        if self._server is None or self._task is None:
            return True
        tables = own_tables(self._server, self._task.container)
        if tables is None:
            self._is_current, self._phase = False, "Synced, but its supervisor does not answer"
            return False
        state, _, failure = tables.partition(" ")
        self._phase = UPGRADES
        if state != "failed":
            return state in ("", "fit")
        tries, _, reason = failure.partition(" ")
        self._phase += f" retrying after: {reason}"
        # The member retries indefinitely, so the first failure seen may be stale. Only a new one counts.
        self._failed_tries = self._failed_tries or tries
        if tries != self._failed_tries:
            message = f"mariadb-upgrade fails, and no further member is touched: {reason}"
            raise GaleraError(self._failure(message))
        return False

    def _track_task(self, task: TaskView) -> None:
        self._task, self._is_current, self._task_read_at = task, task.is_current, time.monotonic()
        if not task.is_current:
            self._phase = task.phase
        self._patience.track("task", (task.task, task.phase))
        self._tasks.add(task.task)
        if len(self._tasks) > MOST_RESTARTS:
            raise GaleraError(self._failure(f"started {len(self._tasks)} times, and exited each time"))

    def _track_work(self, manager: Session) -> None:
        """Record the members' logged work as progress.

        Any member's work counts, since this one may wait for it, unless that member keeps restarting.
        """
        for text, member, start in recent_work(manager, str(self._props["cluster_name"])):
            if len({step[2] for step in self._work if step[1] == member}) <= MOST_RESTARTS:
                self._work.add((text, member, start))
        self._patience.track("work", len(self._work))

    def _progress_text(self, reason: str) -> str:
        text = reason
        if self._manager is not None and self._patience.elapsed > self._patience.seconds / 2:
            self._track_work(self._manager)
        if self._server is not None and self._task is not None and self._task.container:
            kilobytes = data_kilobytes(self._server, self._task.container)
            if reason.startswith(UPGRADES) or not reason.startswith("Synced"):
                self._patience.track("kilobytes", kilobytes)
            text += f", {size_text(kilobytes)} of data"
        if self._manager is not None and self._task is not None and self._task.roll:
            self._patience.track("rolled", self._rolled.listen(self._manager, self._service))
            return f"{text}; {self._rolled.words}" if self._rolled.words else text
        if self._server is not None:
            lines = last_words(self._server, self._service)
            text += f"; {lines[0]}" if lines else ""
        return text

    def _failure(self, reason: str) -> str:
        seen = f"{self._phase}; {self._rolled.words}" if self._rolled.words else self._phase
        message = f"{self._member}: {reason} (last seen: {seen})"
        return message + (evidence(self._server, self._service) if self._server is not None else "")

    def _sessions(self) -> tuple[Session, Session]:
        """Return sessions to the member's server and to a manager, which may be the same."""
        if self._server is None:
            target = Target.from_inputs(self._props["ssh"])
            self._server = self._stack.enter_context(connect(target, deadline_seconds=RECONNECT_SECONDS))
        if self._manager is None:
            managers = self._props["manager_ssh"]
            local = local_swarm(self._server)
            if local is not None and local.is_manager:
                self._manager = self._server
            else:
                link = any_manager(managers, patience_seconds=RECONNECT_SECONDS)
                self._manager = self._stack.enter_context(link)[0]
        return self._server, self._manager

    def _disconnect(self) -> None:
        self._stack.close()
        self._server = self._manager = None
        self._is_current = False
