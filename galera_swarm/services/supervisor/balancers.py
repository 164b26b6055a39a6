"""What the load balancers' health checks tell a member. They do not coordinate in any other way.

With `loadBalancer.clientAddress`, the server must accept a PROXY header from them and from nobody else. Any
container can join the overlay network, so a check authenticates its sender with `Balancer: NUMBER DIGEST`, a
digest of its address and a token (components/load_balancer/credential.py). So does a request that makes a
session read-only.
"""

import hashlib
import hmac
import re
from collections.abc import Callable
from dataclasses import dataclass

from galera_swarm.services.supervisor.health import SERVING, WRITER

#: A live load balancer checks again within this time.
RECENT_SECONDS = 5
#: Trust ends this long after the last check, since another container may then get the address.
TRUST_SECONDS = 10
#: HAProxy's `http-check send-state` for a member that is down or draining, and has no session.
_UNUSED = re.compile(r"(DOWN|NOLB).* scur=0/")
_CREDENTIAL = re.compile(r"([0-9]{1,3}) ([0-9a-f]{64})")


@dataclass(frozen=True)
class _Check:
    time: float
    status: int
    is_used: bool


class Balancers:
    """The latest checks. Other threads read them while the listener adds to them, hence the copies."""

    def __init__(self, exchange_token: str, clock: Callable[[], float]) -> None:
        self._token, self._clock = _digest(f"load-balancer/{exchange_token}"), clock
        self._checks: dict[tuple[str, str], _Check] = {}
        self._numbers: dict[str, tuple[float, str]] = {}
        #: The addresses from which the server accepts a PROXY header.
        self.trusted: frozenset[str] = frozenset()

    def record(self, address: str, path: str, status: int, state: str) -> None:
        """Only a load balancer can tell the sessions of its two ports apart, so it sends its `state`.

        Its statistics page asks without one.
        """
        last = self._checks.get((address, path))
        is_used = not _UNUSED.match(state) if state else bool(last and last.is_used)
        self._checks[address, path] = _Check(self._clock(), status, is_used)

    def _recent(self, only: str | None = None) -> list[_Check]:
        since = self._clock() - RECENT_SECONDS
        checks = self._checks.copy().items()
        return [check for (_, path), check in checks if check.time >= since and only in (None, path)]

    def seek_writer(self) -> bool:
        return bool(self._recent(WRITER))

    def have_checked_since(self, time: float) -> bool:
        return all(check.time > time for check in self._recent())

    def are_paused(self, only: str | None = None) -> bool:
        """Return whether all were told to keep their sessions, but to send no new ones."""
        return all(check.status == 404 for check in self._recent(only))

    def use_writer_port(self) -> bool:
        """Return whether one has sessions of the writer port here, or may still send some."""
        return any(check.is_used or check.status in SERVING for check in self._recent(WRITER))

    def host_patterns(self, only: str | None = None) -> list[str]:
        """Return LIKE patterns for their sessions, including those of one that no longer checks.

        With a PROXY header the process list shows the client's address, so the port is the sender's number.
        """
        numbers = self._numbers.copy()
        return [
            f"%:{numbers[address][1]}" if address in self.trusted else f"{address}:%"
            for address, path in self._checks.copy()
            if path == WRITER and only in (None, address)
        ]

    def is_authentic(self, address: str, credential: str) -> bool:
        found = _CREDENTIAL.fullmatch(credential)
        return bool(found and hmac.compare_digest(found[2], _digest(f"{address}/{self._token}")))

    def authenticate(self, address: str, credential: str) -> bool:
        """Verify a load balancer that sends PROXY headers, and note its number."""
        if not self.is_authentic(address, credential):
            return False
        self._numbers[address] = (self._clock(), credential.split()[0])
        return True

    def authenticated(self) -> frozenset[str]:
        """Return the addresses that the server should trust."""
        since = self._clock() - TRUST_SECONDS
        return frozenset(address for address, (time, _) in self._numbers.copy().items() if time >= since)


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()
