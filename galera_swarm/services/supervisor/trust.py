"""Tells the server which load balancers may send a PROXY header (see `balancers.py`)."""

from collections.abc import Callable
from contextlib import closing

from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.sql import Session
from galera_swarm.services.supervisor.state import State


class ProxyTrust:
    """It leaves the server's setting alone until a load balancer asks for trust."""

    def __init__(self, state: State, balancers: Balancers, connect: Callable[[], Session]) -> None:
        self._state, self._balancers, self._connect = state, balancers, connect
        self._run = ""

    def update(self) -> float | None:
        """Return a longer pause while no load balancer asks for trust. Raises SqlError."""
        balancers, wanted = self._balancers, self._balancers.authenticated()
        if not wanted and not balancers.trusted:
            return 1
        if (run := self._state.running_server()) != self._run:
            self._run, balancers.trusted = run, frozenset()
        if wanted != balancers.trusted and run and self._state.was_primary:
            with closing(self._connect()) as session:
                session.rows(f"SET GLOBAL proxy_protocol_networks = '{','.join(sorted(wanted))}'")
            balancers.trusted = wanted
        return None
