"""Asks other members for their state, in the protocol of services/galera/peers/exchange.sh."""

import asyncio
import hashlib
import hmac
import os
import socket
from collections.abc import Mapping
from contextlib import closing, suppress
from dataclasses import dataclass

from galera_swarm.services.supervisor.addresses import Addresses
from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.run_files import RunFiles

PORT = 4569
MAX_LINE = 8192
#: A remembered address often belongs to a dead container, and every round of queries waits for it.
_REMEMBERED_CONNECT_SECONDS = 0.3


def parse_answer(line: str) -> Answer:
    return {key: value for key, _, value in (word.partition("=") for word in line.split()[1:])}


@dataclass(frozen=True)
class Request:
    line: bytes
    nonce: str


class Exchange:
    """Signs requests, and checks the replies."""

    def __init__(self, files: RunFiles, cluster: str) -> None:
        self._files, self._cluster = files, cluster

    def request(self, verb: str) -> Request:
        nonce = os.urandom(16).hex()
        text = f"{verb} {self._cluster} {self._files.name} {self._files.read('epoch')} - - {nonce}"
        return Request(f"{text} {self._sign(f'request {text}')}\n".encode(), nonce)

    def answer(self, request: Request, line: bytes, signature: bytes) -> Answer:
        """Return the fields of a reply, or none if it is not the signed reply to this request."""
        text = line.decode("latin-1").removesuffix("\n")
        is_signed = hmac.compare_digest(
            self._sign(f"reply {request.nonce} {text}").encode(), signature.strip()
        )
        return parse_answer(text) if is_signed else {}

    def _sign(self, text: str) -> str:
        token = self._files.read("exchange_token")
        return hashlib.sha256(f"{token}\n{text}\n{token}".encode()).hexdigest()


@dataclass(frozen=True)
class Peers:
    """Its methods block, and read the volume. seconds: the usual limit for an answer."""

    files: RunFiles
    exchange: Exchange
    addresses: Addresses
    seconds: float
    port: int = PORT

    def ask_all(self, waited: float = 0) -> list[Answer]:
        """Return one answer for each other member that gave one.

        On an overloaded machine every peer is slow, so the limit grows with the seconds that the caller has
        waited for a result.
        """
        seconds = min(20, self.seconds + waited / 5)
        limits = dict.fromkeys(self.addresses.remembered(), _REMEMBERED_CONNECT_SECONDS)
        limits |= dict.fromkeys(self.addresses.listed(seconds + 1), self.seconds)
        for own in (peer for peer in self.files.view() if peer.name == self.files.name):
            limits.pop(own.address, None)
        answers = {each["member"]: each for each in asyncio.run(self._ask_each(limits, seconds)) if each}
        answers.pop(self.files.name, None)
        self.addresses.passed_on = [
            one for each in answers.values() for one in each.get("peers", "").split(",")
        ]
        return list(answers.values())

    async def _ask_each(self, connect_seconds: Mapping[str, float], seconds: float) -> list[Answer]:
        return await asyncio.gather(*(self._ask(*entry, seconds) for entry in connect_seconds.items()))

    async def _ask(self, address: str, connect_seconds: float, seconds: float) -> Answer:
        request = self.exchange.request("ask")
        with suppress(OSError, ValueError):  # The latter, if a line is too long.
            async with asyncio.timeout(seconds):
                opening = asyncio.open_connection(address, self.port, limit=MAX_LINE)
                reader, writer = await asyncio.wait_for(opening, connect_seconds)
                with closing(writer):
                    writer.write(request.line)
                    return self.exchange.answer(request, await reader.readline(), await reader.readline())
        return {}

    def has_one_outside_view(self) -> bool:
        """Return whether a member runs that the last Primary view lacks."""
        inside = {peer.address for peer in self.files.view()}
        is_listed = bool(self.addresses.listed(self.seconds + 3) - inside)
        return is_listed or any(map(self._listens, self.addresses.remembered() - inside))

    def _listens(self, address: str) -> bool:
        with suppress(OSError), socket.create_connection((address, self.port), _REMEMBERED_CONNECT_SECONDS):
            return True
        return False

    def report_outsiders(self) -> None:
        """The scripts search for a second Primary component only then (supervision/split.sh)."""
        self.files.flag(
            "peer-outside", is_set=self.files.phase() == "primary" and self.has_one_outside_view()
        )
