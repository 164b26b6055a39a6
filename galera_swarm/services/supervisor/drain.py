"""Moves clients away without failing a write: before a stop, before a backup, or for a load balancer's stop.

Each step has a timeout, so that the member always goes on.
"""

import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, field

from galera_swarm.services.agent_common.login import AGENT_USER
from galera_swarm.services.agent_common.waiting import wait_for
from galera_swarm.services.supervisor import sessions
from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.events import hand_over_events
from galera_swarm.services.supervisor.health import READER, WRITER
from galera_swarm.services.supervisor.health_client import ask_health
from galera_swarm.services.supervisor.log import ErrorLog, say
from galera_swarm.services.supervisor.member import Drain
from galera_swarm.services.supervisor.role import WriterRole
from galera_swarm.services.supervisor.sessions import CLIENTS, close_between_transactions
from galera_swarm.services.supervisor.sql import Session, SqlError
from galera_swarm.services.supervisor.state import State

#: While a backup agent needs the member, it keeps writing the time to the first file.
_REQUEST, _ANSWER = "backup/wish", "backup/aside"
#: A backup agent that has not repeated its request for this long counts as dead.
_REQUEST_SECONDS = 60
_NOT_AGENTS = f"user <> '{AGENT_USER}'"
_LATE_CHECK = "A load balancer has not repeated its health check"


@dataclass(frozen=True, kw_only=True)
class Drains:
    """Each method blocks, and runs in a thread of its own. connect: returns a new session."""

    state: State
    role: WriterRole
    balancers: Balancers
    connect: Callable[[], Session]
    _stopping: threading.Lock = field(default_factory=threading.Lock)

    def close(self, condition: str) -> None:
        if self.role.is_taking_over:  # Otherwise its readers would reconnect to it.
            wait_for(lambda: self.balancers.are_paused(READER), 3, every=0.05)
        with closing(self.connect()) as session:
            close_between_transactions(session, condition, is_urgent=self.role.has_reserved)

    def close_balancer(self, address: str) -> None:
        """Close the sessions of a load balancer that stops, so that their clients reconnect through another.

        Later sessions stay, because it serves clients again while it waits for a transaction.
        """
        if hosts := self.balancers.host_patterns(only=address):
            self.close(f"{sessions.from_hosts(hosts)} AND id < CONNECTION_ID()")

    def drain_for_stop(self) -> None:
        """Move the events and the clients to other members. No failure may prevent the stop."""
        with self._stopping:
            try:
                hand_over_events(self.state)
                if self.balancers.seek_writer():
                    self._drain_for_stop()
            except Exception as exc:  # noqa: BLE001
                ErrorLog("drain clients").failed(exc)

    def _drain_for_stop(self) -> None:
        """Pause the reader port first, and then the writer port, which starts the handover."""
        say("Draining client connections")
        self.state.drain = Drain.READERS
        begun = time.monotonic()
        with closing(self.connect()) as session:
            with suppress(SqlError):  # A login can take seconds, which clients should not wait for.
                session.open()
            wait_for(lambda: self.balancers.have_checked_since(begun), 3)
            if self.role.is_writer:  # New clients wait during a handover, so long transactions go first.
                wait_for(lambda: not _has_long_transaction(session), 15)
            self.state.drain = Drain.ALL
            if not wait_for(lambda: self.balancers.are_paused(WRITER), 3, every=0.05):
                say(_LATE_CHECK)
            close_between_transactions(session, CLIENTS, is_urgent=self.role.has_reserved)
        # Once the server shuts down it cannot be made read-only, and the next writer would wait for its end.
        wait_for(lambda: not self.role.has_reserved, 2, every=0.05)

    def follow_backup_request(self) -> None:
        state, volume = self.state, self.state.volume
        requested, is_drained = volume.read(_REQUEST), volume.has(_ANSWER)
        if requested and state.phase() == "primary" and time.time() - int(requested) < _REQUEST_SECONDS:
            if not is_drained:
                self._drain_for_backup()
                (volume.keep / _ANSWER).touch()
        else:  # A full disk may have refused the answer.
            if state.drain is Drain.READERS and not self._stopping.locked():
                state.drain = Drain.NONE
                say("Accepting client connections again")
            volume.remove(_ANSWER)

    def _drain_for_backup(self) -> None:
        """A backup pauses and loads the member. It still becomes the writer if no other member is left."""
        member = self.state.observe()
        if self.role.is_writer or member.drain or not self.balancers.seek_writer():
            return
        if 200 in ask_health(member.view.others):
            say("Draining client connections before a backup")
            self.state.drain = Drain.READERS
            self.close_readers()

    def close_readers(self) -> None:
        """Close the clients' sessions, once the load balancers have been told to send no new ones."""
        if not wait_for(self.balancers.are_paused, 10):
            say(_LATE_CHECK)
        self.close(_NOT_AGENTS)


def _has_long_transaction(session: Session) -> bool:
    long = sessions.in_transaction(begun_by="NOW() - INTERVAL 2 SECOND")
    try:
        return bool(sessions.find(session, f"host LIKE '%:%' AND {_NOT_AGENTS} AND {long}"))
    except SqlError:
        return False
