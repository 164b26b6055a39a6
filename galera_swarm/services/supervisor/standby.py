"""Keeps this member read-only while its cluster is a standby, as `standby_rules.py` decides."""

from collections.abc import Callable
from contextlib import closing
from dataclasses import replace

from galera_swarm.services.supervisor import demotion
from galera_swarm.services.supervisor import standby_rules as rules
from galera_swarm.services.supervisor.log import ErrorLog, say
from galera_swarm.services.supervisor.member import Mark
from galera_swarm.services.supervisor.role import WriterRole
from galera_swarm.services.supervisor.sql import Scripts, Session, SqlError
from galera_swarm.services.supervisor.standby_rules import Observation, Progress, Step
from galera_swarm.services.supervisor.state import State

_STOP_EVENTS = "IF @@global.event_scheduler = 'ON' THEN SET GLOBAL event_scheduler = OFF; END IF"
_IS_WRITABLE = "SELECT CONCAT(@@global.read_only) IN ('0', 'OFF')"
#: This row shows a cutover that the member has stopped writing.
_CONFIRM = "INSERT IGNORE INTO mysql.galera_swarm_read_only VALUES (CONCAT('member ', @@wsrep_node_name), '')"
_RETRY_SECONDS = 0.5


class Standby:
    """Has its own thread, since it reads the volume and waits for the cluster. The role switches read_only.

    root: logs in as root@localhost, which is never demoted. A full server keeps one connection for it.
    mysql: logs in as the account that always works.
    """

    def __init__(
        self, state: State, role: WriterRole, clock: Callable[[], float], *, root: Session, mysql: Session
    ) -> None:
        self._state, self._role, self._clock, self._root, self._mysql = state, role, clock, root, mysql
        self._scripts = Scripts(root, ["SET SESSION lock_wait_timeout = 3"])
        self._done = Progress()
        self._errors = ErrorLog("follow the cluster's read-only state")

    def turn(self) -> float | None:
        """Act once. After a failure, return the seconds until the next turn."""
        state = self._state
        seen = Observation(
            phase=state.phase(),
            run=state.running_server(),
            table=state.volume.read_only_table(),
            mark=state.mark,
        )
        if seen.phase != "nonprimary" and self._done.has_stopped_replica:
            self._done = replace(self._done, has_stopped_replica=False)
        try:
            with (
                closing(self._root),
                closing(self._mysql),
            ):  # The steps are rare, and connections are limited.
                is_done = self._take(rules.choose_step(seen, self._done, self._clock()), seen)
        except (SqlError, OSError) as exc:
            self._errors.failed(exc)
            is_done = False
        return None if is_done else _RETRY_SECONDS

    def _take(self, step: Step, seen: Observation) -> bool:
        match step:
            case Step.REFUSE_WRITES:
                return self._refuse_writes(seen)
            case Step.ACCEPT_WRITES:
                return self._accept_writes(seen)
            case Step.CHECK_DATA:
                self._done = replace(self._done, due=self._clock() + rules.REPEAT_SECONDS)
                if demotion.may_have_marks(self._state.volume.data):
                    self._restore_accounts()
                self._done = Progress(checked_run=seen.run)
            case Step.STOP_REPLICA:  # Only once, since one that hangs keeps its connection.
                self._done = replace(self._done, has_stopped_replica=True)
                self._mysql.rows("STOP SLAVE")
        return True

    def _refuse_writes(self, seen: Observation) -> bool:
        """The accounts come first, so that no client returns with its privilege."""
        if seen.mark in (None, Mark.NEW):
            self._state.mark = Mark.SWITCHING
            say("The cluster is now read-only; closing client sessions")
        ((is_writable,),) = self._scripts.run(_STOP_EVENTS, demotion.DEMOTE, _IS_WRITABLE)
        if rules.closes_sessions(seen.mark, is_writable=bool(is_writable)):
            self._state.mark = Mark.SWITCHING
            if not self._role.enter_standby():
                return False
        self._state.mark = Mark.CLOSED
        self._scripts.run(_CONFIRM, demotion.REPLACE_ROLE)
        self._done = Progress(confirmed_table=seen.table, due=self._clock() + rules.REPEAT_SECONDS)
        self._errors.succeeded()
        return True

    def _accept_writes(self, seen: Observation) -> bool:
        """The mark goes last, so whatever fails or is interrupted is repeated."""
        if seen.mark is Mark.CLOSED:  # If the table returns, sessions may have their privilege again.
            self._state.mark = Mark.SWITCHING
        if not self._role.open_if_all_write():
            return False
        self._restore_accounts()
        if not self._role.leave_standby():
            return False
        if seen.mark is not Mark.STARTED:
            say("The cluster accepts writes again")
        self._done = Progress(checked_run=seen.run)
        return True

    def _restore_accounts(self) -> None:
        self._scripts.run(demotion.REPLACE_ROLE, demotion.RESTORE)
        self._errors.succeeded()
