"""`loadBalancer.clientAddress` with plain containers: only load balancers may name a client."""

import re
import socket
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from hashlib import sha256

import pymysql
import pytest

from galera_swarm.cli.operations.drill.ledger import is_alive
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.e2e.ledger import Endpoint, Ledger, ask, connect
from tests.e2e.visitors import reconnecting, seen_as

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

#: Arguments: a member, and a header for its health check. Prints the member's answer to a PROXY header.
CLAIM = r"""
exec 3<>"/dev/tcp/$1/9200" && printf 'GET /writer HTTP/1.1\r\nBalancer: %s\r\n\r\n' "$2" >&3 && cat <&3
exec 4<>"/dev/tcp/$1/3306" && printf 'PROXY TCP4 192.0.2.7 192.0.2.1 4000 3306\r\n' >&4
timeout 20 cat <&4 | tr -cd ' -~'
"""


@pytest.fixture(scope="module")
def balancers(
    tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Balancers]:
    """Yield two members, and two load balancers that begin without the setting."""
    build_image("mariadb:11.8")
    scratch = tmp_path_factory.mktemp("client-address")
    for members in closed_at_the_end(
        Members(scratch, "mariadb:11.8", settings=["GALERA_SEGMENT=1"]), request
    ):
        made = Balancers(members, scratch)
        try:
            members.bootstrap(1, 2)
            made.start(2)
            made.agreed()
            yield made
        finally:
            for number in range(1, len(made.endpoints) + 1):
                print(f"--- balancer {number}\n{docker('logs', made.name(number), check=False)[-3000:]}")
            made.close()


def own_address(endpoint: Endpoint) -> str:
    with socket.create_connection((endpoint.host, endpoint.port)) as connection:
        return str(connection.getsockname()[0])


def trusted(members: Members, n: int) -> set[str]:
    return set(re.findall(r"[\d.]+", str(members.sql(n, "SELECT @@proxy_protocol_networks")[0][0])))


def switch(balancers: Balancers, *, on: bool) -> None:
    """Switch the load balancers one after the other.

    The second has the configuration for several datacenters.
    """
    password = balancers.members.password
    with reconnecting(balancers.endpoints, password):
        for number in (1, 2):
            balancers.replace(number, 1 if number == 2 else None, client_address=on)
            eventually("its writer", lambda: "nobody" not in balancers.writers())


def test_switching_it_on_refuses_no_connection_and_shows_the_client(balancers: Balancers) -> None:
    members, endpoint = balancers.members, balancers.endpoints[0]
    assert seen_as(endpoint, members.password) == endpoint.host
    switch(balancers, on=True)
    for endpoint in balancers.endpoints:
        for port in (6446, 6447):
            assert seen_as(replace(endpoint, port=port), members.password) == own_address(endpoint)
    assert ",DOWN" not in balancers.statistics()
    members.sql(1, f"CREATE USER here@'{own_address(endpoint)}' IDENTIFIED BY 'word'")
    assert ask(endpoint, "word", "SELECT CURRENT_USER()", user="here") == [(f"here@{own_address(endpoint)}",)]


def test_another_container_cannot_claim_an_address_even_with_a_copied_digest(balancers: Balancers) -> None:
    members = balancers.members
    token = (members.scratch / "secrets" / "galera_exchange_token").read_text().strip()
    token = sha256(f"load-balancer/{token}".encode()).hexdigest()
    copied = "1 " + sha256(f"{balancers.endpoints[0].host}/{token}".encode()).hexdigest()
    place = ["--rm", f"--network={members.prefix}", "--entrypoint=bash", members.image]
    answer = docker("run", *place, "-c", CLAIM, "-", members.address(1), copied)
    assert "does not accept client addresses" in answer
    assert "Proxy header is not accepted" in answer
    assert trusted(members, 1) == {endpoint.host for endpoint in balancers.endpoints}


def test_a_client_can_forge_its_address_only_as_the_manual_warns(balancers: Balancers) -> None:
    """MDEV-40878, which 11.8.10 fixes."""
    endpoint, password = balancers.endpoints[0], balancers.members.password.encode()
    raw = socket.create_connection((endpoint.host, endpoint.port), timeout=30)
    raw.sendall(b"PROXY TCP4 192.0.2.7 192.0.2.1 4000 3306\r\n")
    session = pymysql.connect(user="root", password=password, defer_connect=True, ssl_disabled=True)
    ((version,),) = balancers.members.sql(1, "SELECT SUBSTRING_INDEX(VERSION(), '-', 1)")
    if tuple(map(int, str(version).split("."))) >= (11, 8, 10):
        with pytest.raises(pymysql.Error, match=r"Lost connection|sequence number wrong"):
            session.connect(raw)
        return
    session.connect(raw)
    with session, session.cursor() as cursor:
        cursor.execute("SELECT USER()")
        assert cursor.fetchall() == (("root@192.0.2.7",),)


def test_a_load_balancer_that_stops_closes_its_own_sessions_and_no_others(balancers: Balancers) -> None:
    members = balancers.members
    with (
        closing(connect(balancers.endpoints[1], members.password, seconds=30)) as other,
        Ledger(balancers.endpoints, members.password, pings=True, tries_next_endpoint=True) as ledger,
    ):
        eventually("writes", lambda: len(ledger.acknowledged) > 50)
        balancers.restart(1)
        assert "Cutting the sessions" not in docker("logs", balancers.name(1))
        assert is_alive(other)
    assert ledger.refusals == []
    balancers.agreed()


def test_sessions_follow_the_writes_back_to_an_older_member(balancers: Balancers) -> None:
    members = balancers.members
    members.sql(1, "SET GLOBAL wsrep_desync = ON")
    eventually("the other writer", lambda: balancers.writers() == {"galera-2"})
    session = connect(balancers.endpoints[0], members.password, seconds=30)
    members.sql(1, "SET GLOBAL wsrep_desync = OFF")
    eventually("the session's end", lambda: not is_alive(session))


def test_a_restarted_member_gets_clients_only_once_it_trusts_the_load_balancers(balancers: Balancers) -> None:
    members = balancers.members
    members.stop(2)
    eventually("its removal", lambda: len(balancers.servers("reader")) == 1)
    with reconnecting(balancers.endpoints, members.password):
        members.start(2)
        members.synced(1, 2)
        eventually("both readers", lambda: [*balancers.servers("reader").values()] == [True, True])
    eventually("trust", lambda: trusted(members, 2) == {endpoint.host for endpoint in balancers.endpoints})


def test_switching_it_off_refuses_no_connection_and_ends_the_trust(balancers: Balancers) -> None:
    members = balancers.members
    switch(balancers, on=False)
    assert seen_as(balancers.endpoints[0], members.password) == balancers.endpoints[0].host
    eventually("no trust", lambda: not trusted(members, 1) | trusted(members, 2))
