"""Measures the sandbox's API under load: 200 servers in memory, and 20 clients that list them all at once.

It needs neither Docker nor a stack. The API runs in its own process.
"""

import http.client
import statistics
import subprocess
import sys
import time
import xmlrpc.client
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any
from urllib.parse import urlsplit

from bench.memory_cloud import LOGIN
from bench.stage import Stage
from providers.softlayer.guest_wire import GUEST_MASK

SERVERS = 200
CLIENTS = 20
PAGE = 50
#: How often each client lists all servers.
ROUNDS = 5
_LOGIN = {"username": LOGIN, "apiKey": LOGIN}
_BY_ID = {"id": {"operation": "orderBy", "options": [{"name": "sort", "value": ["ASC"]}]}}


def crowd(stage: Stage) -> None:
    """Measure how long a client waits for a page while all others ask too."""
    with _api() as url:
        _order(url)
        begun = time.monotonic()
        with ThreadPoolExecutor(CLIENTS) as pool:
            seconds = [wait for waits in pool.map(_list_all, [url] * CLIENTS) for wait in waits]
        took = time.monotonic() - begun
    note = f"half of them {statistics.median(seconds):.2f} s; {len(seconds) / took:.0f} pages a second"
    what = f"{PAGE} of {SERVERS} servers for each of {CLIENTS} clients: 99 % of the answers"
    stage.note("load", what, statistics.quantiles(seconds, n=100)[98], target=2.0, note=note)


@contextmanager
def _api() -> Iterator[str]:
    command = [sys.executable, "-m", "bench.memory_cloud", str(SERVERS)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        try:
            yield process.stdout.readline().strip()
        finally:
            process.stdin.close()


def _order(url: str) -> None:
    connection = _connect(url)
    for number in range(SERVERS):
        wanted = {
            "hostname": f"db-{number}",
            "domain": "example.com",
            "datacenter": {"name": "tor01"},
            "hourlyBillingFlag": True,
            "operatingSystemReferenceCode": "DEBIAN_12_64",
            "supplementalCreateObjectOptions": {"flavorKeyName": "B1_2X8X25"},
        }
        _request(connection, "SoftLayer_Virtual_Guest", "createObject", {}, wanted)


def _list_all(url: str) -> list[float]:
    """Lists all servers page by page, as the program does; returns the seconds of each request."""
    connection, waits = _connect(url), []
    for _ in range(ROUNDS):
        for offset in range(0, SERVERS, PAGE):
            headers = {
                "SoftLayer_ObjectMask": {"mask": f"mask[{GUEST_MASK}]"},
                "SoftLayer_AccountObjectFilter": _BY_ID,
                "resultLimit": {"limit": PAGE, "offset": offset},
            }
            begun = time.monotonic()
            answer = _request(connection, "SoftLayer_Account", "getVirtualGuests", headers)
            waits.append(time.monotonic() - begun)
            assert answer.count(b"<name>hostname</name>") == PAGE, "a page is not whole"
    return waits


def _connect(url: str) -> http.client.HTTPConnection:
    return http.client.HTTPConnection(urlsplit(url).netloc, timeout=60)


def _request(
    connection: http.client.HTTPConnection, service: str, method: str, headers: dict[str, Any], *args: Any
) -> bytes:
    """Return the raw response, since parsing it would cost the clients more than the request costs
    the API.
    """
    first = {"headers": {"authenticate": _LOGIN, **headers}}
    body = xmlrpc.client.dumps((first, *args), method, allow_none=True).encode()
    connection.request("POST", f"/xmlrpc/v3.1/{service}", body, {"Content-Type": "application/xml"})
    answer = connection.getresponse().read()
    assert b"<fault>" not in answer, answer.decode()
    return answer
