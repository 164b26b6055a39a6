"""Watches this member as a donor. Each class has its own thread, since one may wait for a dead peer."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from signal import SIGTERM

from galera_swarm.services.supervisor import server_log
from galera_swarm.services.supervisor.exchange.peers import Peers
from galera_swarm.services.supervisor.polling.answers import STATEMENTS, parse_status
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.sql import Session, SqlError
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.transfers import rules, scripts
from galera_swarm.services.supervisor.transfers.rules import Transfer


@dataclass
class Transfers:
    """Applies rule 1, and tells the peers whom this member serves."""

    state: State
    clock: Callable[[], float]
    _transfers: dict[int, Transfer] = field(default_factory=dict)

    def turn(self) -> None:
        state = self.state
        server, notified = state.server_pid, state.notified
        may_donate = self._transfers or not (notified.status == "synced" and notified.is_primary)
        joiners = scripts.joiners(server) if server and may_donate else {}
        self._transfers = {script: self._follow(script, address) for script, address in joiners.items()}
        state.joiner = [*joiners.values(), ""][0]

    def _follow(self, script: int, address: str) -> Transfer:
        holder = rules.holder_of(address, self.state.recent_views)
        transfer, signal = rules.follow_transfer(
            self._transfers.get(script, Transfer()), holder, self.clock()
        )
        if signal is SIGTERM:
            Reports(self.state).say(
                f"The joiner at {address} has left the view; cancelling its state transfer"
            )
        if signal:
            scripts.abort(script, signal)
        return transfer


@dataclass
class DonorState:
    """Applies rule 2. ask_health: returns the statuses of the health checks at these addresses.

    restart: drains the clients, and restarts the server.
    """

    state: State
    session: Session
    peers: Peers
    ask_health: Callable[[Sequence[str]], Sequence[int]]
    clock: Callable[[], float]
    restart: Callable[[], None]
    _since: float | None = None

    def turn(self) -> None:
        if self._must_restart():
            Reports(self.state).say(
                "This member is still a donor although it has no joiner; restarting the server"
            )
            self.restart()

    def _must_restart(self) -> bool:
        if not self._is_without_joiner():
            self._since = None
            return False
        now, view = self.clock(), self.state.observe().view
        self._since = now if self._since is None else self._since
        if not rules.is_turn_to_restart(now - self._since, len(view.older)) or not self._is_stuck():
            return False
        may_leave = rules.may_donor_leave(
            self.peers.ask_all(),
            self.ask_health(view.others),
            serves=self.state.notified.status != "joined",
            has_peer_outside=self.peers.has_one_outside_view(),
        )
        return may_leave and self._is_without_joiner()  # The queries take time.

    def _is_without_joiner(self) -> bool:
        is_donor = self.state.notified.is_primary is True and self.state.notified.status in (
            "donor",
            "joined",
        )
        return is_donor and bool(self.state.running_server()) and not self.state.joiner

    def _is_stuck(self) -> bool:
        try:
            status = parse_status(
                dict(row for statement in STATEMENTS for row in self.session.rows(statement))
            )
        except SqlError:
            return False
        finally:
            self.session.close()
        return rules.is_stuck_donor(status, is_provider_paused=server_log.is_provider_paused(self.state.log))
