"""Answers the requests on the health port ("Health checks" in docs/reference/member.md)."""

import asyncio
import re
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.health import ANY, READER, WRITER, health_answer
from galera_swarm.services.supervisor.health_port import Request
from galera_swarm.services.supervisor.role import WriterRole
from galera_swarm.services.supervisor.rules import HAS_RESERVED, RESERVATION
from galera_swarm.services.supervisor.state import State

_FALLBACK = re.compile(r"/fallback/([0-9]{1,10})")


@dataclass(frozen=True, kw_only=True)
class Routes:
    """Health checks are answered from memory. Whatever reads the volume runs in another thread.

    metrics: returns the text for Prometheus. close_balancer: begins to close that address's sessions.
    make_read_only: as in `Fallback`.
    """

    state: State
    role: WriterRole
    balancers: Balancers
    metrics: Callable[[], str]
    close_balancer: Callable[[str], object]
    make_read_only: Callable[[int], Awaitable[bool]]

    async def answer(self, request: Request) -> tuple[int, str]:
        if request.path == RESERVATION:
            return (HAS_RESERVED, "reserved") if self.role.has_reserved else (202, "free")
        if session := _FALLBACK.fullmatch(request.path):
            is_balancer = self.balancers.is_authentic(request.address, request.headers.get("balancer", ""))
            is_done = is_balancer and await self.make_read_only(int(session[1]))
            return (200, "read-only") if is_done else (503, "cannot make that session read-only")
        match request.path:
            case "/leaving":
                self.close_balancer(request.address)
                return 202, "closing the sessions of this load balancer"
            case "/events":  # Members of 0.7.0 ask before they coordinate their events.
                return 202, "coordinates events with the other members"
            case "/metrics":
                return 200, await asyncio.to_thread(self.metrics)
            case "/peers":  # A load balancer may have lost their names.
                return 200, ",".join(await asyncio.to_thread(self.state.volume.peer_addresses))
        return await self._check(request, request.path if request.path in (WRITER, READER) else ANY)

    async def _check(self, request: Request, path: str) -> tuple[int, str]:
        credential = request.headers.get("balancer")
        is_admitted = credential is None or await self._admit(request.address, credential)
        member, role = self.state.observe(), self.role
        is_cut = role.cuts_readers if path == READER else role.is_cut
        status, reason = health_answer(path, member, is_writer=role.is_writer, is_cut=is_cut)
        if not is_admitted and status not in (410, 503):
            status, reason = 404, "does not accept client addresses from this load balancer"
        self.balancers.record(
            request.address, path, status, request.headers.get("x-haproxy-server-state", "")
        )
        return status, reason

    async def _admit(self, address: str, credential: str) -> bool:
        """Verify a load balancer that sends PROXY headers, and give the server a moment to trust it."""
        if not self.balancers.authenticate(address, credential):
            return False
        for _ in range(15):
            if address in self.balancers.trusted or self.state.observe().phase != "primary":
                break
            await asyncio.sleep(0.1)
        return address in self.balancers.trusted
