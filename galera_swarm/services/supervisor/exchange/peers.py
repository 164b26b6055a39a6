"""Asks other members for their state and their votes."""

import asyncio
import socket
from collections.abc import Callable, Collection
from contextlib import closing, suppress
from dataclasses import dataclass

from galera_swarm.services.supervisor import network
from galera_swarm.services.supervisor.exchange.addresses import Addresses
from galera_swarm.services.supervisor.exchange.protocol import MAX_LINE, PORT, Exchange, Request
from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import ADDRESS

#: A remembered address often belongs to a dead container, and every round of queries waits for it.
_REMEMBERED_CONNECT_SECONDS = 0.3
#: Peers that have just answered are alive but may be slow, as may the disk that records their vote.
#: Restarting the election costs more than waiting this much longer.
_PATIENCE_SECONDS = 6


@dataclass(frozen=True)
class Peers:
    """Its methods read the volume, so they are not for the main thread.

    listed: returns the addresses of running members within the given seconds. seconds: for an answer.
    """

    state: State
    exchange: Exchange
    addresses: Addresses
    listed: Callable[[float], Collection[str]]
    seconds: float
    port: int = PORT

    def request(self, verb: str, seen_epoch: str = "-", attempt: str = "-") -> Request:
        return Request(verb, self.exchange.cluster, self.state.name, self.state.epoch, seen_epoch, attempt)

    def _limit(self, waited: float) -> float:
        """On an overloaded machine every peer is slow, and a fixed limit might never collect all answers."""
        return min(20, self.seconds + waited / 5)

    def ask_all(self, waited: float = 0) -> list[Answer]:
        """Return one answer for each other member that gave one. This writes nothing to the volume.

        waited: the seconds for which the caller has had no result.
        """
        answers = {each["member"]: each for each in asyncio.run(self._ask_everywhere(self._limit(waited)))}
        return [answer for name, answer in answers.items() if name != self.state.name]

    async def ask_each(self, waited: float, *, is_patient: bool = False) -> list[Answer]:
        """Return the answer of every other container, even if two have one name, and record its address."""
        answers = await self._ask_everywhere(self._limit(waited) + _PATIENCE_SECONDS * is_patient)
        for answer in answers:
            self.addresses.record(answer["member"], answer["address"])
        return answers

    async def request_vote(self, address: str, seen_epoch: str, attempt: str, waited: float) -> Answer:
        request = self.request("vote", seen_epoch, attempt)
        return await self._ask(request, address, self.seconds, self._limit(waited) + _PATIENCE_SECONDS)

    async def release_vote(self, address: str, attempt: str, waited: float) -> None:
        await self._ask(self.request("release", attempt=attempt), address, self.seconds, self._limit(waited))

    async def _ask_everywhere(self, seconds: float) -> list[Answer]:
        connect_seconds = dict.fromkeys(self.addresses.remembered(), _REMEMBERED_CONNECT_SECONDS)
        connect_seconds |= dict.fromkeys(filter(ADDRESS.fullmatch, self.listed(seconds + 1)), self.seconds)
        others = sorted(connect_seconds.keys() - set(network.own_addresses()))
        asked = (
            self._ask(self.request("ask"), address, connect_seconds[address], seconds) for address in others
        )
        answers = [answer for answer in await asyncio.gather(*asked) if answer]
        self.addresses.passed_on = [one for each in answers for one in each.get("peers", "").split(",")]
        return answers

    async def _ask(self, request: Request, address: str, connect_seconds: float, seconds: float) -> Answer:
        """Return the answer with its address, or nothing if no signed one arrives in time."""
        with suppress(OSError, ValueError):  # The latter, if a line is too long.
            async with asyncio.timeout(seconds):
                opening = asyncio.open_connection(address, self.port, limit=MAX_LINE)
                reader, writer = await asyncio.wait_for(opening, connect_seconds)
                with closing(writer):
                    writer.write(self.exchange.write_request(request))
                    answer = self.exchange.read_reply(
                        request, await reader.readline(), await reader.readline()
                    )
                    return answer and {**answer, "address": address}
        return {}

    def has_one_outside_view(self) -> bool:
        """Return whether a member runs that the last Primary view lacks."""
        inside = {peer.address for peer in self.state.view()}
        is_listed = any(map(ADDRESS.fullmatch, set(self.listed(self.seconds + 3)) - inside))
        return is_listed or any(map(self._listens, self.addresses.remembered() - inside))

    def _listens(self, address: str) -> bool:
        with suppress(OSError), socket.create_connection((address, self.port), _REMEMBERED_CONNECT_SECONDS):
            return True
        return False
