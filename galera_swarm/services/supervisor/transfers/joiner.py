"""Watches this member's server while it joins, and reports the progress of its SST."""

from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path
from signal import SIGKILL

from galera_swarm.services.supervisor import server_log
from galera_swarm.services.supervisor.exchange.peers import Peers
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.sql import Session, SqlError
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.transfers import rules
from galera_swarm.services.supervisor.transfers.failures import read_failures
from galera_swarm.services.supervisor.transfers.rules import Join, Joiner
from galera_swarm.services.supervisor.volume import disk_usage


@dataclass
class JoinWatch:
    """Has its own thread."""

    state: State
    peers: Peers
    session: Session
    clock: Callable[[], float]

    def __post_init__(self) -> None:
        self._run, self._join = "", Join()

    def _joining_server(self) -> str:
        return self.state.running_server() if self.state.phase() == "joining" else ""

    def turn(self) -> None:
        if (run := self._joining_server()) != self._run:
            self._run, self._join = run, Join()
        if not run:
            return
        self._join, retry = rules.follow_join(self._join, self._observe())
        if retry and self._joining_server() == run:  # The query takes time.
            Reports(self.state).say(retry.text)
            self.state.is_join_cancelled, self.state.steps_down = retry.is_cancelled, True
            self.state.signal_server(SIGKILL)

    def _observe(self) -> Joiner:
        state, answers = self.state, None
        if not (log := server_log.transitions(state.log)).is_in_primary:
            answers = self.peers.ask_all(waited=10 * self._join.checks_without_primary)
            log = server_log.transitions(state.log)
        return Joiner(
            now=self.clock(),
            log=log,
            has_reached_primary=state.was_primary or ("OPEN", "PRIMARY") in log.changes,
            answers=None if log.is_in_primary else answers,
            first_answers=state.first_answers,
            position=self._position() if log.place_in_exchange or rules.is_transfer_aborted(log) else "",
        )

    def _position(self) -> str:
        with suppress(SqlError), closing(self.session):
            return str(self.session.rows("SHOW GLOBAL STATUS LIKE 'wsrep_last_committed'"))
        return ""


def report_sst(state: State, transfer_dir: Path) -> None:
    """transfer_dir: where this flavor receives an SST. It is in the volume, whose disk may hang."""

    def is_receiving() -> bool:
        return state.phase() == "joining" and bool(state.running_server()) and transfer_dir.is_dir()

    kilobytes = disk_usage(transfer_dir) if is_receiving() else 0
    if is_receiving():  # A member that serves must have no reason.
        failures = read_failures(state.volume)[0]
        text = f"SST: {kilobytes} KiB received" + (f"; failed attempts: {failures}" if failures else "")
        Reports(state).set_reason("sst-progress", text)
