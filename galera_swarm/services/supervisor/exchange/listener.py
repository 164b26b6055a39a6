"""Answers the peers' requests, and holds the lifelines by which they learn of this server's exit at once."""

import socket
from collections.abc import Callable
from dataclasses import dataclass

from galera_swarm.services.supervisor.election.ballot import Ballot
from galera_swarm.services.supervisor.exchange.addresses import Addresses
from galera_swarm.services.supervisor.exchange.protocol import KILLED, MAX_REQUEST, Exchange
from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.state import State

_REQUEST_SECONDS, _HEARTBEAT_SECONDS = 10, 2


@dataclass(frozen=True, kw_only=True)
class Listener:
    """answer: returns the member's, with its reply to a request for its vote."""

    state: State
    exchange: Exchange
    addresses: Addresses
    ballot: Ballot
    answer: Callable[[str], Answer]

    def serve(self, connection: socket.socket) -> None:
        """A request without a valid signature gets no reply. Raises OSError."""
        connection.settimeout(_REQUEST_SECONDS)
        with connection.makefile("rb") as stream:
            request = self.exchange.read_request(stream.readline(MAX_REQUEST))
        if not request or request.verb not in ("ask", "vote", "release", "watch"):
            return
        # Elections wait for the vote of every member that answers, even of one that is declared absent.
        if not self.state.server_pid and self.state.volume.is_broken():
            return
        self.addresses.record(request.member, connection.getpeername()[0])
        if request.verb == "release":
            self.ballot.release(request.vote)
        voted = self.ballot.grant(request.vote, request.seen_epoch) if request.verb == "vote" else ""
        has_exited = self.state.has_exited
        connection.sendall(self.exchange.write_reply(request, self.answer(voted)))
        while request.verb == "watch" and not has_exited.is_set():
            connection.sendall(f"{self.state.phase()}\n".encode())
            has_exited.wait(_HEARTBEAT_SECONDS)
        if request.verb == "watch" and self.state.server_pid and self.state.has_exited is has_exited:
            connection.sendall(KILLED + b"\n")
