"""Asks other members for their state, in the protocol of services/galera/peers/exchange.sh."""

import asyncio
import hashlib
import hmac
import os
import re
import socket
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass

from galera_swarm.services.supervisor.member import Answer
from galera_swarm.services.supervisor.run_files import RunFiles, first_line

PORT = 4569
MAX_LINE = 8192
#: A remembered address often belongs to a dead container, and every round of queries waits for it.
_REMEMBERED_CONNECT_SECONDS = 0.3
ADDRESS = re.compile(r"[0-9]+(?:\.[0-9]+){3}")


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
        if not hmac.compare_digest(self._sign(f"reply {request.nonce} {text}").encode(), signature.strip()):
            return {}
        return {key: value for key, _, value in (word.partition("=") for word in text.split()[1:])}

    def _sign(self, text: str) -> str:
        token = self._files.read("exchange_token")
        return hashlib.sha256(f"{token}\n{text}\n{token}".encode()).hexdigest()


class Peers:
    """Finds and queries the other members. This reads the volume.

    name: the DNS name that all members share. seconds: the limit for each answer.
    """

    def __init__(
        self, files: RunFiles, exchange: Exchange, name: str, seconds: float, port: int = PORT
    ) -> None:
        self._files, self._exchange, self._name, self._seconds, self._port = (
            files,
            exchange,
            name,
            seconds,
            port,
        )
        self._resolver = ThreadPoolExecutor(1)
        self._passed_on: list[str] = []

    def ask_all(self) -> list[Answer]:
        """Return one answer for each other member that gave one."""
        remembered = [first_line(path) for path in self._files.keep_dir.glob("peers/*")] + self._passed_on
        limits = dict.fromkeys(filter(ADDRESS.fullmatch, remembered), _REMEMBERED_CONNECT_SECONDS)
        limits |= dict.fromkeys(self._resolve(), self._seconds)
        for peer in self._files.view():
            if peer.name == self._files.name:
                limits.pop(peer.address, None)
        answers = {answer["member"]: answer for answer in asyncio.run(self._ask_each(limits)) if answer}
        answers.pop(self._files.name, None)
        self._passed_on = [
            address for answer in answers.values() for address in answer.get("peers", "").split(",")
        ]
        return list(answers.values())

    def _resolve(self) -> Iterable[str]:
        """The lookup has no timeout of its own, and Docker's DNS may hang."""
        with suppress(OSError, RuntimeError):  # The latter, if no thread can start.
            lookup = self._resolver.submit(socket.gethostbyname_ex, self._name)
            try:
                return lookup.result(self._seconds + 1)[2]
            finally:
                lookup.cancel()
        return ()

    async def _ask_each(self, connect_seconds: Mapping[str, float]) -> list[Answer]:
        return await asyncio.gather(*(self._ask(*entry) for entry in connect_seconds.items()))

    async def _ask(self, address: str, connect_seconds: float) -> Answer:
        request = self._exchange.request("ask")
        with suppress(OSError, ValueError):  # The latter, if a line is too long.
            async with asyncio.timeout(self._seconds):
                opening = asyncio.open_connection(address, self._port, limit=MAX_LINE)
                reader, writer = await asyncio.wait_for(opening, connect_seconds)
                with closing(writer):
                    writer.write(request.line)
                    return self._exchange.answer(request, await reader.readline(), await reader.readline())
        return {}
