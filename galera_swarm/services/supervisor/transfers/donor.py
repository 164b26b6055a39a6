"""Watches this member as a donor. Each class has its own thread, since one may wait for a dead peer."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from signal import SIGTERM

from galera_swarm.services.supervisor import server_log
from galera_swarm.services.supervisor.peers import Peers
from galera_swarm.services.supervisor.polling.answers import STATEMENTS, parse_status
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.run_files import GIVES, RunFiles
from galera_swarm.services.supervisor.sql import Session, SqlError
from galera_swarm.services.supervisor.transfers import rules, scripts
from galera_swarm.services.supervisor.transfers.rules import Transfer

#: The scripts then drain the clients, and restart the server.
_RESTART_REQUEST = "restart-request"


@dataclass
class Transfers:
    """Applies rule 1, and tells the peers whom this member serves."""

    files: RunFiles
    clock: Callable[[], float]
    _transfers: dict[int, Transfer] = field(default_factory=dict)

    def turn(self) -> None:
        files = self.files
        server = files.running_server().rpartition("/")[2]
        may_donate = self._transfers or not files.read("status").startswith("synced yes ")
        joiners = scripts.joiners(int(server)) if server and may_donate else {}
        self._transfers = {script: self._follow(script, address) for script, address in joiners.items()}
        if (served := [*joiners.values(), ""][0]) != files.read(GIVES):
            files.try_write(GIVES, served)

    def _follow(self, script: int, address: str) -> Transfer:
        holder = rules.holder_of(address, self.files.lines("views"))
        transfer, signal = rules.follow_transfer(
            self._transfers.get(script, Transfer()), holder, self.clock()
        )
        if signal is SIGTERM:
            Reports(self.files).say(
                f"The joiner at {address} has left the view; cancelling its state transfer"
            )
        if signal:
            scripts.abort(script, signal)
        return transfer


@dataclass
class DonorState:
    """Applies rule 2. ask_health: returns the statuses of the health checks at these addresses."""

    files: RunFiles
    session: Session
    peers: Peers
    ask_health: Callable[[Sequence[str]], Sequence[int]]
    clock: Callable[[], float]
    _since: float | None = None

    def turn(self) -> None:
        """The scripts may be busy, so a request is withdrawn when its conditions no longer hold."""
        must_restart = self._must_restart()
        if must_restart and not self.files.has(_RESTART_REQUEST):
            Reports(self.files).say(
                "This member is still a donor although it has no joiner; restarting the server"
            )
        self.files.flag(_RESTART_REQUEST, is_set=must_restart)

    def _must_restart(self) -> bool:
        if not self._is_without_joiner():
            self._since = None
            return False
        now, view = self.clock(), self.files.observe().view
        self._since = now if self._since is None else self._since
        if not rules.is_turn_to_restart(now - self._since, len(view.older)) or not self._is_stuck():
            return False
        may_leave = rules.may_donor_leave(
            self.peers.ask_all(),
            self.ask_health(view.others),
            serves=not self.files.read("status").startswith("joined"),
            has_peer_outside=self.peers.has_one_outside_view(),
        )
        return may_leave and self._is_without_joiner()  # The queries take time.

    def _is_without_joiner(self) -> bool:
        is_donor = self.files.read("status").startswith(("donor yes ", "joined yes "))
        return is_donor and bool(self.files.running_server()) and not self.files.read(GIVES)

    def _is_stuck(self) -> bool:
        try:
            status = parse_status(
                dict(row for statement in STATEMENTS for row in self.session.rows(statement))
            )
        except SqlError:
            return False
        finally:
            self.session.close()
        return rules.is_stuck_donor(status, is_provider_paused=server_log.is_provider_paused(self.files.log))
