"""Clients that open a new connection through the load balancers all the time."""

import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace

import pymysql

from tests.e2e.ledger import Endpoint, ask

_PORT_CLOSED = 2003


def seen_as(endpoint: Endpoint, password: str) -> str:
    """Return the client address that the member sees."""
    return str(ask(endpoint, password, "SELECT SUBSTRING_INDEX(USER(), '@', -1)")[0][0])


@contextmanager
def reconnecting(writers: Sequence[Endpoint], password: str) -> Iterator[None]:
    """Assert that no login fails on a writer or reader port that is open, and some port of each kind always
    is.
    """
    stop, failures = threading.Event(), list[str]()

    def repeat(port: int) -> int:
        logins = 0
        while not stop.wait(0.05):
            before = logins
            for endpoint in list(writers):
                try:
                    seen_as(replace(endpoint, port=port), password)
                    logins += 1
                except pymysql.OperationalError as error:
                    if error.args[0] != _PORT_CLOSED:
                        failures.append(f"{endpoint.member}:{port}: {error}")
            if logins == before:
                failures.append(f"no port {port} is open")
        return logins

    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(repeat, port) for port in (6446, 6447)]
        try:
            yield
        finally:
            stop.set()
    print(f"{[client.result() for client in clients]} logins, {len(failures)} failures")
    assert not failures, failures
