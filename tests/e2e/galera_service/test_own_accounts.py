"""Our own accounts under hardening, and the advice when rows differ."""

import pytest

from galera_swarm.cli.client.accounts import Inventory, take_inventory
from galera_swarm.cli.operations.consistency import check
from galera_swarm.cli.operations.repair.accounts import repair_accounts
from providers.galera import GaleraError
from providers.galera.accounts import password_hash, set_password
from tests.e2e.galera_service.checks import checked
from tests.e2e.galera_service.fake_ssh import FakeServer, fake_stack
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.unit.settings.config import WAN_ENVIRONMENT

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

MONITOR = "galera_swarm_monitor@localhost"
#: What the CIS benchmark and dev-sec ask of the server.
HARDENED = """[mysqld]
plugin_load_add=simple_password_check
plugin_load_add=password_reuse_check
strict_password_validation=OFF
default_password_lifetime=90
disconnect_on_expired_password=ON
max_password_errors=5
local_infile=0
skip_symbolic_links
skip_show_database
safe_user_create=1
secure_file_priv=/tmp
sql_mode=STRICT_ALL_TABLES,NO_AUTO_CREATE_USER
"""


@pytest.fixture(scope="module")
def cluster(lasting: Members) -> Members:
    (lasting.scratch / "user.cnf").write_text(HARDENED)
    lasting.password = "für 100€"  # mariadb-secure-installation cannot pass on a backslash
    (lasting.scratch / "secrets" / "galera_root_password").write_text(lasting.password)
    lasting.settings = [f"{name}={value}" for name, value in WAN_ENVIRONMENT.items()]
    lasting.bootstrap(1, 2, 3)
    lasting.sql(1, "CREATE USER swarm_monitoring IDENTIFIED BY 'M0nitoring-word' PASSWORD EXPIRE NEVER")
    return lasting


def inventory(cluster: Members) -> Inventory:
    return take_inventory(FakeServer(cluster, 1), cluster.name(1), ["galera_swarm_agent@%"])


def faults(cluster: Members) -> str:
    has = inventory(cluster)
    return has.failure + "\n".join(f"{account.name} {wrong}" for account, wrong in has.faults())


def repair(cluster: Members) -> list[str]:
    server = FakeServer(cluster, 1)
    return list(repair_accounts(server, cluster.name(1), inventory(cluster), lambda: cluster.password))


def locally(cluster: Members, *statements: str) -> None:
    with cluster.connection(1, 30) as session:
        for statement in ("SET wsrep_on = OFF, sql_log_bin = OFF", *statements, "FLUSH LOCAL PRIVILEGES"):
            session.query(statement)


def test_old_passwords_do_not_expire(cluster: Members) -> None:
    locally(cluster, "UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, '$.password_last_changed', 1)")
    assert (faults(cluster), repair(cluster)) == ("", [])


@pytest.mark.parametrize(
    ("damage", "words"),
    [
        (f"ALTER USER {MONITOR} PASSWORD EXPIRE DEFAULT", "has an expired password (ERROR 18"),
        (f"ALTER USER {MONITOR} PASSWORD EXPIRE INTERVAL 9 DAY", "has a password that expires"),
        (f"ALTER USER {MONITOR} PASSWORD EXPIRE", "has an expired password"),
        (f"ALTER USER {MONITOR} IDENTIFIED BY 'An0ther-word'", "cannot log in (ERROR 1045"),
        ("ALTER USER root@localhost ACCOUNT LOCK", "root@localhost is locked (ERROR 4151"),
        ("REVOKE RELOAD ON *.* FROM mysql@localhost", "mysql@localhost lacks RELOAD on *.*"),
        ("REVOKE SUPER ON *.* FROM root@'%'", "root@% lacks ALL PRIVILEGES"),
        ("REVOKE SUPER ON *.* FROM root@localhost", "root@localhost lacks ALL PRIVILEGES"),
        ("ALTER USER swarm_monitoring PASSWORD EXPIRE", "swarm_monitoring@% has an expired password"),
        ("DROP USER galera_swarm_agent", "galera_swarm_agent@% is missing"),
        ("DROP USER mysql@localhost", "mysql@localhost is missing"),
    ],
)
def test_damage_is_named_and_repaired(cluster: Members, damage: str, words: str) -> None:
    locally(cluster, damage)
    found, repaired = faults(cluster), repair(cluster)
    assert words in found
    assert repaired == [f"repaired the account {found.split()[0]}"]
    assert faults(cluster) == ""


def test_all_administrators_have_expired(cluster: Members) -> None:
    locally(cluster, "ALTER USER root@localhost, root@'%', galera_swarm_agent PASSWORD EXPIRE")
    assert "ERROR 1820" in faults(cluster)
    assert [line.split()[0] for line in repair(cluster)] == ["repaired"] * 3
    assert faults(cluster) == ""


def test_a_recreated_account_reaches_every_member(cluster: Members) -> None:
    cluster.root_client(1, "DROP USER root@'%'")
    assert repair(cluster) == ["repaired the account root@%"]
    eventually("root on galera-3", lambda: bool(cluster.status(3)))


def test_a_password_that_both_roots_were_given_is_kept(cluster: Members) -> None:
    both = "ALTER USER root@localhost IDENTIFIED BY PASSWORD '{0}', root@'%' IDENTIFIED BY PASSWORD '{0}'"
    with cluster.connection(1, 30) as session:
        session.query(both.format(password_hash("An0ther-word")))
        repair(cluster)
        found = faults(cluster)
        session.query(both.format(password_hash(cluster.password)))
    assert found.count("cannot log in") == 2


def test_secure_installation(cluster: Members, monkeypatch: pytest.MonkeyPatch) -> None:
    """Yes to every question, including socket authentication and a new password for root."""
    answers = cluster.password + "\ny\ny\nN3w-password\nN3w-password\ny\ny\ny\ny\n"
    output = docker("exec", "-i", "-w", "/tmp", cluster.name(1), "mariadb-secure-installation", stdin=answers)
    assert "All done!" in output
    assert "root@% is missing" in faults(cluster)
    with checked(cluster) as checks:
        assert checks.report().schemas.members == ["galera-1", "galera-2", "galera-3"]
    assert "repaired the account root@%" in repair(cluster)
    assert faults(cluster) == ""
    assert check.check_consistency(fake_stack(cluster, monkeypatch, check), cluster.password, "t") == 0


def test_a_block_after_failed_logins_is_lifted(cluster: Members) -> None:
    cluster.inside(
        1, "for _ in {1..6}; do mariadb -uroot -pmistyped -h127.0.0.1 -e 'DO 0'; done", check=False
    )
    assert "root@% cannot log in (ERROR 4150" in faults(cluster)
    assert repair(cluster) == ["repaired the account root@%"]


def test_a_policy_that_refuses_hashes_is_named(cluster: Members) -> None:
    assert inventory(cluster).policies == ()
    cluster.sql(1, "SET GLOBAL strict_password_validation = ON")
    assert "simple_password_check" in inventory(cluster).policies
    with cluster.connection(1, 30) as session, pytest.raises(GaleraError, match="refuses the hashes"):
        set_password(session, "app", "%", "An0ther-word")


def test_a_read_only_cluster_needs_no_repair(cluster: Members) -> None:
    cluster.sql(1, "CREATE TABLE mysql.galera_swarm_read_only (name VARCHAR(99) PRIMARY KEY, value TEXT)")
    confirmed = "SELECT COUNT(*) FROM mysql.galera_swarm_read_only"
    eventually("read-only", lambda: cluster.root_client(1, confirmed, check=False) == "3")
    found = faults(cluster)
    cluster.root_client(1, "REVOKE RELOAD ON *.* FROM galera_swarm_agent")
    repaired = repair(cluster)
    cluster.root_client(1, "DROP TABLE mysql.galera_swarm_read_only")
    eventually("writable", lambda: all("accepts writes again" in cluster.evidence(n) for n in (1, 2, 3)))
    assert (found, repaired) == ("", ["repaired the account galera_swarm_agent@%"])


def test_rows_numbered_differently_are_shown_with_the_writer(
    cluster: Members, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.sql(1, "CREATE DATABASE app")
    cluster.sql(1, "CREATE TABLE app.log (who TEXT)")
    cluster.sql(1, "CREATE TABLE app.odd (a BINARY(1), b CHAR(9) CHARSET latin1, PRIMARY KEY (a, b))")
    with cluster.connection(1, 30) as slow:
        slow.begin()
        slow.query("INSERT INTO app.log VALUES ('slow')")
        cluster.sql(1, "INSERT INTO app.log VALUES ('quick')")
        slow.commit()
    cluster.sql(1, "ALTER TABLE app.log ADD id INT AUTO_INCREMENT PRIMARY KEY")
    cluster.sql(1, "INSERT INTO app.odd VALUES (1, 'equal')")
    locally(cluster, "INSERT INTO app.odd VALUES (0xFF, 'für')")
    assert check.check_consistency(fake_stack(cluster, monkeypatch, check), cluster.password, "t") == 2
    output = capsys.readouterr().out
    for words in (
        "(`id`) = ('1')",
        "(`a`, `b`) = (0xFF, 'für')",
        "galera-1 is the writer",
        "2 --donor galera-1",
    ):
        assert words in output
    assert "'equal'" not in output
