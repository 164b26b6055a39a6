"""Typical init scripts and dumps, given to one real member in successive bootstrap attempts."""

import base64
import gzip
import time

import pytest

from tests.e2e.galera_service.members import NOTES, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

DRAFT = f"{NOTES}/birth.draft"

# The script, its text, and the member's error. A failed attempt leaves nothing for the next.
REFUSED: list[tuple[str, str, str]] = [
    (
        "10 shop.sql",
        "-- a dump\n\nDROP TABLE IF EXISTS `customer`;\n",
        "the init script 10 shop.sql failed: ERROR 1046 (3D000) at line 3: No database selected",
    ),
    ("10.sh", "mysql -uroot -p <<<'CREATE DATABASE x'\n", "ERROR 1045 (28000): Access denied"),
    ("10.sh", "false\nmysql -e 'CREATE DATABASE x'\n", "the init script 10.sh failed: it printed nothing"),
    ("10.sh", "sleep 1000\n", "the init script 10.sh did nothing for 10 s and was killed"),
    (
        "10.sql",
        "-- MySQL dump 10.13\nUSE `mysql`;\nDROP TABLE IF EXISTS `user`;\n",
        "at line 2: accounts of another kind of server: dump with --databases",
    ),
    (
        "10.sql",
        "CREATE USER a IDENTIFIED BY 'geheim' IDENTIFIED BY 'geheim';\n",
        "near 'IDENTIFIED BY '***",
    ),
    (
        "10.sql",
        "SET enforce_storage_engine = NULL; CREATE DATABASE x;\n"
        "CREATE TABLE x.t (a INT, b INT AUTO_INCREMENT, KEY (a, b)) ENGINE = MyISAM;\n",
        "table `x`.`t` cannot be converted: ERROR 1075",
    ),
]

# A dump of another server: its own root, unwanted accounts, and objects whose definers are gone.
ELSEWHERE = """
here="--no-defaults --datadir=/tmp/old"
mariadb-install-db $here --user=mysql --skip-test-db --auth-root-authentication-method=normal >/dev/null
gosu mysql mariadbd $here --socket=/tmp/old.sock --skip-networking --log-bin &>/dev/null &
client="mariadb --no-defaults --socket=/tmp/old.sock -uroot"
until $client -e 'DO 0' 2>/dev/null; do sleep 0.2; done
set -e
$client <<'SQL'
CREATE DATABASE blog; CREATE TABLE blog.entry (id INT PRIMARY KEY); INSERT INTO blog.entry VALUES (1), (2);
CREATE TABLE blog.child (id INT, FOREIGN KEY (id) REFERENCES blog.entry (id));
CREATE DEFINER=gone@'%' PROCEDURE blog.p() SELECT 1;
CREATE DEFINER=gone@'%' TRIGGER blog.t BEFORE INSERT ON blog.entry FOR EACH ROW SET NEW.id = NEW.id;
CREATE USER reader@'%' IDENTIFIED BY 'r'; GRANT SELECT ON blog.* TO reader@'%';
CREATE USER shop@'%' IDENTIFIED BY 'old' ACCOUNT LOCK;
DROP USER IF EXISTS ''@localhost;
CREATE USER ''@localhost; CREATE USER root@'10.%' IDENTIFIED BY 'old'; GRANT PROXY ON ''@'%' TO root@'10.%';
INSTALL SONAME 'simple_password_check';
CREATE USER galera_swarm_monitor@localhost IDENTIFIED BY 'Of-another-cluster-1';
ALTER USER root@localhost IDENTIFIED BY 'Of-another-server-1';
SQL
mariadb-dump --no-defaults --socket=/tmp/old.sock -uroot -pOf-another-server-1 --all-databases \
    --flush-privileges --add-drop-database --routines --events --triggers --master-data >$1
kill %1 && wait
"""

GIVEN: dict[str, bytes] = {
    # follows a full dump, whose accounts are already in effect
    "20-shop.sql": b"/*!40014 SET FOREIGN_KEY_CHECKS=0 */;\nCREATE TABLE `customer` (`name` VARCHAR(20));\n",
    "21 Größe.SQL": "\ufeffINSERT INTO customer\r\nVALUES ('Björn 😀');\r\n".encode(),
    "22-packed.sql": gzip.compress(b"DELIMITER //\r\nCREATE PROCEDURE q()\r\nBEGIN SELECT 1; END//\r\n"),
    "30-stock.sh": b"""\xef\xbb\xbf#!/bin/bash\r
if [ "$MYSQL_DATABASE" = shop ]; then\r
    mysql -uroot -p"$MYSQL_ROOT_PASSWORD" <<SQL\r
CREATE DATABASE IF NOT EXISTS shop_test;\r
SQL\r
fi\r
docker_process_sql <<<"CREATE TABLE by_function (seen VARCHAR(200))"\r
env | grep -qF "$MYSQL_ROOT_PASSWORD" && mysql_error "the password is in the environment"\r
mysql shop <<<"INSERT INTO by_function VALUES ('$(tty)')"\r
""",
    "31-client.sql": b"CREATE TABLE chosen SELECT @chosen AS how;\n",
    "32-engines.sql": """SET enforce_storage_engine = NULL, sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
CREATE TABLE `my ``ß'\\` (id INT AUTO_INCREMENT PRIMARY KEY) ENGINE = MyISAM ROW_FORMAT = FIXED SELECT 0 id;
CREATE TABLE aria ENGINE = Aria TRANSACTIONAL = 1 SELECT 1 id;
CREATE TABLE memory ENGINE = MEMORY SELECT 2 id;
""".encode(),
    "40-large.sql": b"CREATE TABLE large (b LONGBLOB);\nINSERT INTO large VALUES ('"
    + b"x" * (20 << 20)
    + b"');\n",
}

SEEN: list[tuple[str, tuple[tuple[object, ...], ...]]] = [
    ("SELECT name FROM shop.customer", (("Björn 😀",),)),
    ("SELECT how FROM shop.chosen", (("by my.cnf",),)),
    ("SELECT LENGTH(b) FROM shop.large", ((20 << 20,),)),
    ("SELECT * FROM shop.`my ``ß'\\`, shop.aria, shop.memory", ((0, 1, 2),)),
    ("SELECT DISTINCT engine FROM information_schema.tables WHERE table_schema = 'shop'", (("InnoDB",),)),
    ("SELECT COUNT(*) FROM blog.entry", ((2,),)),
    ("SELECT seen FROM shop.by_function", (("not a tty",),)),
    (
        "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME LIKE 'shop%' ORDER BY 1",
        (("shop",), ("shop_test",)),
    ),
    (
        "SELECT DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = 'shop'",
        (("utf8mb4_bin",),),
    ),
    (
        "SELECT name FROM mysql.proc WHERE db IN ('blog', 'shop') ORDER BY name",
        (("p",), ("q",)),
    ),
    (
        "SELECT User, Host FROM mysql.user ORDER BY User, Host",
        (
            ("galera_swarm_agent", "%"),
            ("galera_swarm_monitor", "127.0.0.1"),
            ("galera_swarm_monitor", "localhost"),
            ("mariadb.sys", "localhost"),
            ("mysql", "localhost"),
            ("reader", "%"),
            ("root", "%"),
            ("root", "localhost"),
        ),
    ),
    ("SELECT User, Host FROM mysql.proxies_priv", (("root", "localhost"),)),
    ("SELECT COUNT(*) FROM mysql.plugin", ((0,),)),
    ("SELECT CONVERT_TZ('2024-01-15 12:00:00', 'UTC', 'Europe/Berlin') = '2024-01-15 13:00:00'", ((1,),)),
    ("SELECT @@global.time_zone", (("Europe/Berlin",),)),
]


def offer(members: Members, files: dict[str, bytes], notes: dict[str, str] | None = None) -> None:
    """Writes what `ClusterBirth` would into the volume, in addition to what the draft already has."""
    for name, text in files.items():
        to = f"'{DRAFT}/initdb.d/{name}'"
        docker(
            "exec",
            "-i",
            members.name(1),
            "bash",
            "-c",
            f"base64 -d >{to}",
            stdin=base64.b64encode(text).decode(),
        )
    for name, line in (notes or {}).items():
        members.inside(1, f"echo '{line}' >{DRAFT}/{name}")
    stamp = time.monotonic_ns()
    members.inside(
        1,
        f"printf 'permit-1\\n{stamp}\\n' >{DRAFT}/permit && chmod -R a+rX {DRAFT} &&"
        f" rm -rf {NOTES}/birth {NOTES}/refused && mv {DRAFT} {NOTES}/birth && mkdir -p {DRAFT}/initdb.d",
    )


def test_each_permit_is_tried_once_and_the_last_one_creates_the_cluster(members: Members) -> None:
    (members.scratch / "user.cnf").write_text(
        "[mysqld]\ndefault_time_zone = 'Europe/Berlin'\nenforce_storage_engine = InnoDB\n"
        "[mysql]\ninit-command = SET @chosen = 'by my.cnf'\n"
    )
    members.start(1, more=["script_idle_timeout=10"])
    members.parked(1, "[v1 no-data]")
    members.inside(1, f"mkdir -p {DRAFT}/initdb.d")
    for name, text, words in REFUSED:
        offer(members, {name: text.encode()})
        reason = f"cat {NOTES}/refused/reason"
        eventually(words, lambda: bool(members.inside(1, reason, check=False)))  # noqa: B023
        assert words in members.inside(1, reason)
        members.parked(1, "[v1 no-data]")
    assert members.log(1).count("creating the data directory") == len(REFUSED), (
        "a refused script was run again"
    )

    members.inside(1, f"set -- {DRAFT}/initdb.d/10-all.sql\n{ELSEWHERE}")
    declared = {"database": "shop utf8mb4 utf8mb4_bin", "accounts": "shop %"}
    offer(members, GIVEN, declared)
    members.synced(1)
    assert [(question, members.sql(1, question)) for question, _ in SEEN] == SEEN
    assert members.running(1)
    assert "geheim" not in members.log(1)
    assert members.password not in members.log(1)
