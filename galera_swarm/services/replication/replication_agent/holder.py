"""The work of the holder, the one replication agent whose member replicates: check, copy, follow.

The stored phase is "" (not begun), copying, following, cutover (the source may be read-only), opening (the
cutover is decided) or detached (the cluster takes the writes). A repair copies single tables again.
The relay is the agent's proxy between the replica and the source; it refuses unsafe statements (relay.py).
"""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace

from galera_swarm.services.agent_common.waiting import wait_for

from . import cutover
from .beginning import after_cutover, begin, databases_to_copy, is_done
from .catalog import Name
from .checks import examine
from .config import Config
from .continuity import newest_log
from .copying import Progress, copy_databases
from .errors import ReplicationError, StopError, recopy_command
from .exactness import Scope
from .relay import Relay
from .repair import repair
from .replica import DISCONNECTED, Replica
from .report import LagTrend, Report
from .server import Server
from .state import State, is_read_only, make_read_only
from .system import Timer, log_line
from .upkeep import begin_following, checkpoint, history_of, mirror_source, start_replica

#: Seconds for one answer of the source.
_SECONDS = 60
#: Doubled after each failure, since every attempt reads the whole source.
_COPY_RETRY_SECONDS = 30
#: After failing to replicate for this long, a holder lets another member try.
_GIVE_UP_SECONDS = 90
_NOT_INNODB = (
    "SELECT table_schema, table_name FROM information_schema.tables"
    " WHERE table_type NOT IN ('VIEW', 'SYSTEM VIEW', 'TEMPORARY') AND engine <> 'InnoDB'"
)


class Holder:
    """Created when this agent takes over. `publish` shows progress during a long step.

    `_has_started`: the replica that this holder started is running or still applying. `_unfit`: the errors of
    the source's last check. `_attempted`: the state's `asked`, the time of the last request for a copy, as
    last seen. The timers pace retries, checkpoints of the position, the copy of accounts (`_mirror`) and the
    checks.
    """

    def __init__(self, config: Config, publish: Callable[[Report], None]) -> None:
        self._config, self._publish = config, publish
        self._report = Report(state="checking")
        self._retry, self._copy_retry = Timer(5), Timer(_COPY_RETRY_SECONDS)
        self._checkpoint, self._mirror, self._examine = Timer(10), Timer(60), Timer(600)
        self._trend = LagTrend()
        self._has_started, self._last_worked = False, time.monotonic()
        self._mirror_failure, self._unfit = list[str](), list[str]()
        self._relay: Relay | None = None
        self._attempted: object = None
        self._has_checked_engines = False

    def step(self, member: Server, state: State) -> Report:
        """Run one pass, about every second."""
        try:
            if state.phase == "cutover":
                log_line("Undoing an interrupted cutover")
                cutover.undo(self._config, state)
            if state.phase == "opening":
                cutover.finish(self._config, member, state)
            if state.phase in ("", "detached"):
                self._consider(member, state)
            if state.is_copying and self._is_copy_due(state):
                (self._copy if state.phase == "copying" else self._repair)(member, state)
            if state.phase == "following" and not state.is_copying:
                self._follow(member, state)
        except ReplicationError as exc:
            member.rows("DO 0")  # if it was this session that failed, the daemon starts again
            if state.is_copying:
                self._copy_retry.back_off()
            elif isinstance(exc, StopError):
                Replica(member).reset()
                why, tables = str(exc), [".".join(table) for table in exc.tables]
                state.set(stopped=why, remedy={"of": why, "tables": tables, "is_limited": exc.is_limited})
            state_name = "refused" if state.phase in ("", "detached") else "error"
            self._update(state=state_name, problems=[str(exc)], lag=None, checked=time.time())
        if state.phase != "following" or self._has_started or state.is_copying or state.stopped:
            self._last_worked = time.monotonic()
        return self._report

    @property
    def gives_up(self) -> bool:
        """Return whether another agent should take over after repeated failures.

        The fault may be this server's network, or this member's binary log after an SST.
        """
        return time.monotonic() - self._last_worked > _GIVE_UP_SECONDS

    def _update(self, **changes: object) -> None:
        self._report = replace(self._report, **changes)  # type: ignore[arg-type]

    def _consider(self, member: Server, state: State) -> None:
        """Check the source and begin to replicate, unless the cutover from it is already done."""
        self._has_started = False
        if is_done(self._config, member, state):
            self._report = after_cutover(member, state)
        elif self._retry.is_due():
            with self._config.source.connect(_SECONDS) as source:
                self._report = begin(self._config, source, member, state)
            self._retry.restart()

    def _is_copy_due(self, state: State) -> bool:
        """Return whether to attempt the copy now; at once after each `galera-swarm recopy`."""
        if self._attempted != state.stored.get("asked"):
            self._attempted, self._copy_retry = state.stored.get("asked"), Timer(_COPY_RETRY_SECONDS)
        return self._copy_retry.is_due()

    def _copy(self, member: Server, state: State) -> None:
        """Make the cluster read-only, copy the source's databases, and enter the phase `following`."""
        config = self._config
        self._has_started, self._relay, self._unfit = False, None, []
        _require_same_databases(config, state)
        Replica(member).reset()
        make_read_only(member)
        if not wait_for(lambda: is_read_only(member), 30):
            message = "not all members have become read-only: see `galera-swarm logs`"
            raise ReplicationError(message)
        with config.source.connect(_SECONDS) as source:
            databases, history = databases_to_copy(config, source, member, state), history_of(source)
            log = newest_log(source)
            self._report = Report(state="copying", source=source.name, warnings=state.stored["warnings"])
        log_line(f"Copying {len(databases)} databases from {self._report.source}")
        with self._publishing():
            position = copy_databases(config.source.connect, config.member.connect, databases, self._show)
        begin_following(member, state, position, history, log)
        log_line(f"The copy is complete, at position {position}")

    def _repair(self, member: Server, state: State) -> None:
        self._has_started, self._relay, self._retry, self._examine = False, None, Timer(5), Timer(600)
        self._report = Report(state="copying", source=self._report.source, warnings=state.stored["warnings"])
        with self._publishing():
            repair(self._config, member, state, self._show)
        self._mirror, self._last_worked = Timer(60), time.monotonic()

    def _show(self, progress: Progress) -> None:
        self._update(table=progress.table, copied=progress.done_bytes, total=progress.total_bytes)

    @contextmanager
    def _publishing(self) -> Iterator[None]:
        """Publish the report every second during the block, so that it stays fresh in a long step."""
        done = threading.Event()

        def publish() -> None:
            self._publish(self._report)
            while not done.wait(1):
                self._publish(self._report)

        thread = threading.Thread(target=publish, daemon=True)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def _follow(self, member: Server, state: State) -> None:
        """Keep the replica running, store its position, copy the accounts, and update the report."""
        config, replica = self._config, Replica(member)
        _require_same_databases(config, state)
        make_read_only(member)
        if stopped := state.stopped:
            self._update(state="error", problems=[stopped], lag=None, position=str(state.position))
            self._update(contact=self._report.contact or state.stored.get("contact"))
            return
        if not self._has_started or not (replica.is_running or replica.has_backlog):
            if not self._retry.is_due() and not self._has_started:
                return
            self._restart(member, state, replica)
        if replica.is_running:
            self._update(contact=time.time())
            if self._checkpoint.is_due():
                checkpoint(member, state, replica)
            if self._mirror.is_due():
                self._mirror_source(member, state)
        stored = state.stored
        skipped = [f"account {name} was not copied: {why}" for name, why in stored.get("skipped", {}).items()]
        warnings = [*stored.get("warnings", []), *skipped, *self._mirror_failure]
        self._update(position=str(replica.applied), lag=replica.lag, warnings=warnings, problems=[])
        if problems := [self._explained(replica)] if replica.error else self._unfit:
            self._update(state="error", problems=problems)
        else:
            is_growing = self._trend.is_growing(time.monotonic(), replica.lag or 0)
            self._update(state="lagging" if is_growing else "following")

    def _restart(self, member: Server, state: State, replica: Replica) -> None:
        """Start the replica through a new relay. Raises StopError if the relay has refused a statement."""
        if self._has_started and replica.is_configured:
            checkpoint(member, state, replica)
            state.set(contact=self._report.contact)
        if self._has_started and replica.error == DISCONNECTED and not self._refusal:
            self._update(state="error", problems=[DISCONNECTED], lag=None)
            self._publish(self._report)  # the attempt may take a while to fail
        self._has_started = False
        self._retry.restart()
        self._update(position=str(state.position), contact=state.stored.get("contact"))
        self._stop_if_refused(member, state, replica)
        if not self._has_checked_engines:
            _require_innodb(member, state)
            self._has_checked_engines = True
        self._relay = start_replica(self._config, member, state)
        self._update(source=self._relay.source_name)
        # An error that stopped the threads comes again at once, and must not look as if it had gone.
        time.sleep(1)
        wait_for(lambda: replica.refresh().is_running or replica.error, 10)
        self._has_started = replica.is_running
        self._stop_if_refused(member, state, replica)

    @property
    def _refusal(self) -> StopError | None:
        return self._relay.refusal if self._relay else None

    def _stop_if_refused(self, member: Server, state: State, replica: Replica) -> None:
        """Stops at a refused statement, once the replica has applied all that precedes it without error."""
        if (refusal := self._refusal) and not replica.is_running and replica.is_idle:
            checkpoint(member, state, replica)
            self._relay = None
            raise refusal
        self._has_started = self._has_started or bool(refusal and replica.has_backlog)

    def _explained(self, replica: Replica) -> str:
        """Return the replica's error, with the command that repairs it if one is known."""
        if tables := replica.failed_tables:
            return f"{replica.error}. `{recopy_command(tables)}` copies what it failed on again"
        if replica.cannot_read_log:
            return f"{replica.error}. If the source no longer has that binary log, run `galera-swarm recopy`"
        return str(self._refusal) if self._refusal and replica.is_applying else replica.error

    def _mirror_source(self, member: Server, state: State) -> None:
        """Copy the source's accounts, and repeat its checks, since a new table may fail them."""
        try:
            with self._config.source.connect(_SECONDS) as source:
                if self._unfit or self._examine.is_due():
                    findings = examine(source, member, self._config.databases)
                    self._unfit = [finding.text for finding in findings if not finding.is_warning]
                    state.set(warnings=[finding.text for finding in findings if finding.is_warning])
                mirror_source(self._config, source, member, state)
            self._mirror_failure = []
        except StopError:
            raise
        except ReplicationError as exc:
            self._mirror_failure = [f"accounts could not be brought up to date: {exc}"]


def _require_innodb(member: Server, state: State) -> None:
    """Raise StopError for a replicated table that is not InnoDB.

    The relay lets no such table be created, but an older agent or an operator may have.
    """
    scope = Scope(state.stored["databases"])
    if scope.databases and (tables := scope.replicated([Name(*row) for row in member.rows(_NOT_INNODB)])):
        cause = f"Galera does not replicate the rows of {tables[0]}, which is not InnoDB in the cluster"
        raise StopError(cause, tables=tables, fix="Convert it on the source with ALTER TABLE … ENGINE=InnoDB")


def _require_same_databases(config: Config, state: State) -> None:
    if state.stored.get("wanted") != sorted(config.databases):
        message = (
            "database.replicateFrom.databases has changed since the copy: change it back, or run"
            " `galera-swarm recopy`"
        )
        raise ReplicationError(message)
