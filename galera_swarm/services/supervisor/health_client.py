"""Asks other members on their health ports."""

import os
import select
import socket
import threading
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass

from galera_swarm.services.supervisor.health import ANY, PORT
from galera_swarm.services.supervisor.rules import RESERVATION, SILENT, UNREACHABLE, Question

#: A peer in another datacenter gets this much more time.
EXTRA_SECONDS = int(os.environ.get("GALERA_EXTRA_ANSWER_SECONDS", "0"))
_WAIT_MILLISECONDS = 20


@dataclass
class _Call:
    """One question. status: the result, were the call to end now."""

    question: Question
    connection: socket.socket
    deadline: float
    status: int = UNREACHABLE
    received: bytes = b""

    def advance(self) -> bool:
        """Send the request, or read the response. Return whether the call has ended."""
        path = self.question[1]
        try:
            if self.status == UNREACHABLE:
                self.connection.sendall(f"GET {path} HTTP/1.1\r\nHost: member\r\n\r\n".encode())
                # No member becomes the writer without every answer about reservations, so those get longer.
                self.deadline = time.monotonic() + (3 if path == RESERVATION else 1) + EXTRA_SECONDS
                self.status = SILENT
                return False
            self.received += (more := self.connection.recv(4096))
        except OSError:
            self.status = UNREACHABLE
            return True
        if more and b"\n" not in self.received:
            return False
        with suppress(ValueError):
            self.status = int(self.received.partition(b" ")[2][:3])
        return True


def ask(
    questions: Sequence[Question], unless: threading.Event | None = None, port: int = PORT
) -> dict[Question, int]:
    """Ask all at once, without a thread. Return each one's status, UNREACHABLE or SILENT.

    unless: once this is set, the answers are of no use, and the missing ones are not waited for.
    """
    statuses, calls, ready = dict.fromkeys(questions, UNREACHABLE), {}, select.poll()
    with ExitStack() as stack:
        for question in questions:
            with suppress(OSError):
                socket.inet_aton(question[0])  # A name would block, and an empty address is our own.
                connection = stack.enter_context(socket.socket())
                connection.setblocking(False)
                connection.connect_ex((question[0], port))  # The request then fails with its error.
                calls[connection.fileno()] = _Call(
                    question, connection, time.monotonic() + 0.5 + EXTRA_SECONDS
                )
                ready.register(connection, select.POLLOUT)
        while calls and not (unless and unless.is_set()):
            # The time is from before the poll, so an answer counts even if this process was kept waiting.
            now, events = time.monotonic(), dict(ready.poll(_WAIT_MILLISECONDS))
            for descriptor, call in list(calls.items()):
                if call.advance() if descriptor in events else now >= call.deadline:
                    statuses[call.question] = calls.pop(descriptor).status
                    ready.unregister(descriptor)
                elif descriptor in events:
                    ready.modify(descriptor, select.POLLIN)
    return statuses


def ask_health(addresses: Sequence[str]) -> list[int]:
    """Return the statuses of these members' health checks."""
    statuses = ask([(address, ANY) for address in addresses])
    return [statuses[address, ANY] for address in addresses]
