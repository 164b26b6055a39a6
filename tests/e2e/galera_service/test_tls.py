"""TLS: a client that verifies the members, and members that change over to TLS while clients write."""

import functools
import socket
import ssl
import time
from datetime import timedelta
from pathlib import Path
from typing import Any

import pymysql
import pytest

from components.galera.python_volume import PYTHON_VOLUME
from galera_swarm.cli.client.accounts import take_inventory
from galera_swarm.cli.operations.repair.accounts import repair_accounts
from providers.galera.accounts import password_hash
from providers.galera.sql import ACCESS_DENIED, NoSqlError, sql, values
from providers.members.root_client import ROOT_CLIENT
from providers.ssh import Completed, Session
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.fake_ssh import FakeServer
from tests.e2e.galera_service.members import Ledger, Members, eventually
from tests.e2e.packet_capture import WORD, capturing

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]


@pytest.fixture
def laid(members: Members, tmp_path: Path) -> Path:
    """Return where the members look for their certificates."""
    directory = tmp_path / "tls"
    directory.mkdir()
    members.mounts = [f"{directory}:/etc/galera-swarm/tls:ro"]
    return directory


def until(members: Members, n: int, authority: str) -> str:
    """Return the expiry of the certificate that a client sees if it trusts only this CA. Raises OSError."""
    with pymysql.connect(
        host=members.address(n),
        user="root",
        password=members.password.encode(),
        ssl=ssl.create_default_context(cadata=authority),
    ) as made:
        seen = made._sock.getpeercert()  # type: ignore[attr-defined]
        return str(seen["notAfter"])


@pytest.mark.parametrize("image", ["mariadb:10.11", pytest.param("mariadb:11.8", marks=pytest.mark.long)])
def test_clients_verify_a_member_and_see_its_new_certificate_without_a_restart(
    members: Members, laid: Path, tmp_path: Path, image: str
) -> None:
    members.image = image
    ours, another = Authority(laid), Authority(tmp_path)
    members.start(1, permit="permit-1", more=["GALERA_TLS_CLIENTS=optional"])
    eventually("it says what it waits for", lambda: "[v1 no-certificates]" in members.evidence(1))
    ours.lay("clients.pem", "127.0.0.1")
    members.synced(1)
    with pytest.raises(pymysql.OperationalError, match="IP address mismatch"):
        until(members, 1, ours.certificate)

    with members.connection(1, seconds=60) as kept, kept.cursor() as cursor:
        ours.lay("clients.pem", members.address(1), days=200, names=("localhost",))
        eventually("the new one is there", lambda: "Loaded the new certificates" in members.evidence(1))
        assert until(members, 1, ours.certificate).startswith(f"{ours.now + timedelta(days=200):%b}")
        with pytest.raises(pymysql.OperationalError, match="certificate verify failed"):
            until(members, 1, another.certificate)
        cursor.execute("SELECT 1")  # existing connections stay

    with sql(OnServer(members.address(1), ours.certificate), 3306, members.password) as connection:
        assert values(connection, "SHOW SESSION STATUS LIKE 'Ssl_cipher'")["Ssl_cipher"]
    with (
        pytest.raises(NoSqlError, match="certificate verify failed"),
        sql(OnServer(members.address(1), another.certificate), 3306, members.password),
    ):
        pytest.fail("the program has talked to a stranger")


class OnServer(Session):
    """The member's server, as far as the program's SQL needs it."""

    def __init__(self, address: str, authority: str = "") -> None:
        self.name, self.address, self.authority = "db-1", address, authority

    def run(self, command: str, **_how: Any) -> Completed:
        return Completed(exit_status=0, stdout=self.authority, stderr="")

    def open_channel(self, _host: str, port: int) -> Any:
        return socket.create_connection((self.address, port))


#: As commands log in over TCP.
AGENT = f"""{ROOT_CLIENT} --ssl --disable-ssl-verify-server-cert --host=127.0.0.1 --protocol=tcp \\
    -NBe "SHOW SESSION STATUS LIKE 'Ssl_cipher'"
"""
CIPHER = "SHOW SESSION STATUS LIKE 'Ssl_cipher'"


@pytest.mark.parametrize(
    ("image", "expected"),
    [("mariadb:10.11", "Access denied"), ("mariadb:11.8", "--require_secure_transport=ON")],
)
def test_clients_without_tls_are_refused_for_as_long_as_that_is_wanted(
    members: Members, laid: Path, image: str, expected: str
) -> None:
    members.image = image
    ours = Authority(laid)

    def refused() -> bool:
        """Return whether the server itself refuses a client without TLS."""
        try:
            pymysql.connect(host=members.address(1), user="app", password="word", ssl_disabled=True).close()
        except pymysql.OperationalError as exc:
            return expected in str(exc)
        return False

    def everybody_else() -> None:
        with sql(OnServer(members.address(1)), 3306, members.password) as connection:
            assert values(connection, "SHOW STATUS LIKE 'wsrep_ready'") == {"wsrep_ready": "ON"}
        assert members.inside(1, AGENT).startswith("Ssl_cipher")
        assert members.ask(1, "read", statement=CIPHER) == {"rows": [["Ssl_cipher", ""]]}, (
            "let in, and without a handshake"
        )
        assert "wsrep_ready" in members.root_client(1, "SHOW STATUS LIKE 'wsrep_ready'")

    members.start(1, permit="permit-1")
    members.synced(1)
    members.sql(1, "CREATE USER app IDENTIFIED BY 'word'")
    everybody_else()  # where nothing is offered, too
    members.stop(1)
    ours.put("clients", "optional\n")
    ours.lay("clients.pem", "127.0.0.1")
    ours.put("demanded", "")
    members.start(1, more=["GALERA_TLS_CLIENTS=optional"])
    members.synced(1)
    assert not refused()
    with members.connection(1, seconds=60) as kept, kept.cursor() as cursor:
        ours.put("clients", "required\n")
        eventually("they are refused", refused)
        everybody_else()
        cursor.execute("SELECT 1")  # existing connections stay
    members.stop(1)
    members.start(1, more=["GALERA_TLS_CLIENTS=optional"])
    members.synced(1)
    assert refused()
    ours.put("clients", "optional\n")
    eventually("they are served again", lambda: not refused())


OURS = ["root", "galera_swarm_agent", "swarm_monitoring"]
WITH_TLS = ["GALERA_TLS_CLIENTS=optional"]
#: What the supervisor does while root is locked. It prints whether that succeeded.
AS_AGENT = f"""cd /opt/galera-swarm && {PYTHON_VOLUME.target}/python -B -c '
from galera_swarm.services.supervisor import provider, settings, sql
root, agent, *_ = sql.logins(settings.first_line("/run/secrets/galera_root_password"), "")
session = sql.Session("/run/mysqld/mysqld.sock", [root, agent], 20)
print(provider.Provider(lambda: session, "").set(then=["DO 0"]))'"""


def served_in_plain_text(members: Members, n: int) -> list[str]:
    """Return the accounts that get in without TLS. All have root's password."""
    served = []
    for user in (*OURS, "app"):
        try:
            word = members.password.encode()
            pymysql.connect(host=members.address(n), user=user, password=word, ssl_disabled=True).close()
            served.append(user)
        except pymysql.OperationalError as exc:
            if exc.args[0] != ACCESS_DENIED:
                raise
    return served


@pytest.mark.parametrize("image", ["mariadb:11.8", "mariadb:10.11"])
def test_our_accounts_need_tls_on_each_member_that_has_it_wherever_its_data_came_from(
    members: Members, laid: Path, image: str
) -> None:
    build_image(image)
    members.image = image
    Authority(laid).lay("clients.pem")
    members.start(1, permit="permit-1")
    members.synced(1)
    for user in ("app", "swarm_monitoring"):
        login = f"IDENTIFIED BY PASSWORD '{password_hash(members.password)}' PASSWORD EXPIRE NEVER"
        members.sql(1, f"CREATE USER {user} {login}")

    members.start(2, more=WITH_TLS)  # by SST from a member without TLS
    members.synced(2, size=2)
    assert [served_in_plain_text(members, n) for n in (1, 2)] == [[*OURS, "app"], ["app"]]
    with sql(OnServer(members.address(2)), 3306, members.password) as connection:
        assert values(connection, "SHOW SESSION STATUS LIKE 'Ssl_cipher'")["Ssl_cipher"]

    members.sql(2, "ALTER USER root@localhost ACCOUNT LOCK")
    assert members.inside(2, AS_AGENT) == "True"
    members.sql(2, "ALTER USER root@localhost ACCOUNT UNLOCK")

    def repaired(n: int) -> list[str]:
        server = FakeServer(members, n)
        has = take_inventory(server, members.name(n))
        return list(repair_accounts(server, members.name(n), has, lambda: members.password))

    assert repaired(2) == []
    members.sql(2, "ALTER USER swarm_monitoring REQUIRE NONE")
    members.sql(2, "DROP USER root@'%'")
    assert repaired(2) == ["repaired the account root@%", "repaired the account swarm_monitoring@%"]
    assert repaired(1) == []
    assert [served_in_plain_text(members, n) for n in (1, 2)] == [[*OURS, "app"], ["app"]]

    members.stop(1)
    members.wipe(1)
    members.start(1)  # by SST from a member with TLS
    members.synced(1, size=2)
    assert served_in_plain_text(members, 1) == [*OURS, "app"]


def has_logged(members: Members, n: int, words: str) -> bool:
    return words in members.evidence(n)


def is_logged(members: Members) -> bool:
    """Return whether a row that is written through one member crosses the network in clear text."""
    captured = bytearray()
    with capturing(members.prefix, captured):
        members.root_client(1, f"INSERT INTO ledger.words VALUES (NULL, REPEAT('{WORD}', 9))")
        for n in (2, 3):
            members.root_client(n, "SET wsrep_sync_wait = 1; SELECT COUNT(*) FROM ledger.words")
    assert captured
    return WORD.encode() in captured


def comes_back(members: Members, n: int, transfer: str, more: list[str]) -> bytes:
    """Restarts a member, and returns the traffic until it has caught up.

    transfer: how it has to catch up, "SST" or "IST".
    """
    members.stop(n)
    if transfer == "SST":
        members.wipe(n)
    other = n % 3 + 1
    members.root_client(other, f"INSERT INTO ledger.words VALUES (NULL, REPEAT('{WORD}', 99))")
    captured = bytearray()
    with capturing(members.prefix, captured):
        members.start(n, more=more)
        members.synced(n, size=3)
    line = {"SST": "Proceeding with SST", "IST": "Receiving IST"}[transfer]
    eventually(f"the {transfer} is logged", lambda: line in members.log(n))
    return bytes(captured)


@pytest.mark.long
@pytest.mark.parametrize("image", ["mariadb:10.11", "mariadb:11.8"])
def test_replication_and_transfers_change_over_and_back_while_clients_write(
    members: Members, laid: Path, image: str
) -> None:
    """The plain-text rounds show that the capture would find the marker word."""
    members.image = image
    ours = Authority(laid)
    ours.lay("clients.pem")
    ours.lay("members.pem")
    ours.put("members-authority.pem", ours.certificate)
    members.bootstrap(1, 2, 3)
    with Ledger(members, (1, 2, 3)) as ledger:
        members.sql(1, "CREATE TABLE ledger.words (id INT AUTO_INCREMENT PRIMARY KEY, word TEXT)")
        assert is_logged(members)
        began = time.monotonic()
        for mode in ("optional", "required", "optional", "none"):
            more = [f"GALERA_TLS_{whose}={mode}" for whose in ("CLIENTS", "MEMBERS") if mode != "none"]
            for n, transfer in ((3, "IST"), (2, "SST"), (1, "IST")):
                captured = comes_back(members, n, transfer, more)
                if mode != "optional":  # then it depends on which side sent first
                    assert (WORD.encode() in captured) is (mode == "none"), f"{transfer} with TLS {mode}"
            if mode != "optional":
                assert is_logged(members) is (mode == "none")
            if mode == "required":  # later joiners use the new certificate
                ours.lay("members.pem", days=200)
                for n in (1, 2, 3):
                    taken_up = functools.partial(has_logged, members, n, "certificates: members.pem")
                    eventually("it is taken up", taken_up)
        print(f"{image}: {ledger.longest_gap(began):.1f} s without a write at most")
    ledger.verify(1, 2, 3)
