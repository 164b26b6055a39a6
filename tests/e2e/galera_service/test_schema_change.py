"""A DDL statement that blocks writes is named, and the manual's ways around it work as they are written."""

import re
import shutil
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pymysql
import pytest

from bench.database import sysbench
from galera_swarm.cli.client.members import query
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from tests.e2e.alarms import Diary
from tests.e2e.cloud import ROOT, build_image
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.backups import Agents, Here
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.e2e.galera_service.random_sql import rows
from tests.e2e.galera_service.toolkit_image import TOOLKIT
from tests.e2e.galera_service.watching import Watching

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

MANUAL = (ROOT / "docs/how-to/schema-changes.md").read_text()
ROWS = 200_000
SUMS = "SELECT COUNT(*), SUM(amount), SUM(CRC32(CONCAT_WS(',', id, customer, amount))) FROM shop.orders"


def in_manual(start: str) -> str:
    """Return the block of code that begins so."""
    return next(code for code in re.findall(r"(?ms)^```\w+\n(.*?)^```", MANUAL) if code.startswith(start))


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(image := Database().effective_image)
    scratch = tmp_path_factory.mktemp("ddl")
    made = Members(scratch, image=image, password="a-plain-one")
    (made.scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
    authority = Authority(tmp_path_factory.mktemp("tls"))
    authority.lay("clients.pem")
    (scratch / "ca.pem").write_text(authority.certificate)
    made.mounts = [f"{authority.directory}:/etc/galera-swarm/tls:ro"]
    made.settings = ["GALERA_TLS_CLIENTS=optional"]
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        authority.lay("clients.pem", members.address(1))
        eventually("the certificate", lambda: "Loaded the new certificates" in made.evidence(1))
        members.sql(1, "CREATE DATABASE shop")
        yield members


class Shopper(threading.Thread):
    """Inserts, updates and deletes orders, and knows what the table has to contain."""

    def __init__(self, pair: Members) -> None:
        super().__init__()
        self._pair, self.stop = pair, threading.Event()
        self.rounds, self.longest_pause = 0, 0.0
        self.failure: Exception | None = None

    def run(self) -> None:
        try:
            with self._pair.connection(1, 300) as connection:
                while not self.stop.wait(0.05):
                    begun = time.monotonic()
                    self.rounds += 1
                    spread = self.rounds * 7919 % (ROWS // 2) * 2
                    for statement in (
                        f"INSERT INTO shop.orders (id, customer, amount) VALUES ({ROWS + self.rounds}, 0, 1)",
                        f"UPDATE shop.orders SET amount = amount + 5 WHERE id = {spread + 1}",
                        f"DELETE FROM shop.orders WHERE id = {spread + 2}",
                    ):
                        self._until_accepted(connection, statement)
                    self.longest_pause = max(self.longest_pause, time.monotonic() - begun)
        except pymysql.Error as exc:
            self.failure = exc

    @staticmethod
    def _until_accepted(connection: object, statement: str) -> None:
        while True:
            try:
                rows(connection, statement)
            except pymysql.OperationalError as exc:
                if exc.args[0] != 1213:
                    raise
            else:
                return


def change_online(pair: Members, directory: Path) -> None:
    login = in_manual("[client]").replace("10.0.0.11", pair.address(1)).replace("…", pair.password)
    (directory / "login.cnf").write_text(login)
    shutil.copy(pair.scratch / "ca.pem", directory)
    name = f"{pair.prefix}-toolkit"
    try:
        output = docker(
            *("run", f"--name={name}", f"--network={pair.prefix}", f"--volume={directory}:/login:ro"),
            *("--workdir=/login", TOOLKIT, "sh", "-c", in_manual("pt-online-schema-change")),
            timeout=1500,
        )
    finally:
        docker("rm", "-f", name)
    assert "Successfully altered `shop`.`orders`" in output


def test_a_table_is_altered_under_a_client_and_restored_across_that(pair: Members, tmp_path: Path) -> None:
    sysbench.build(TOOLKIT, Path(__file__).with_name("toolkit"))
    pair.sql(1, "CREATE TABLE shop.orders (id INT PRIMARY KEY, customer INT NOT NULL, amount INT NOT NULL)")
    pair.sql(1, f"INSERT INTO shop.orders SELECT seq, seq DIV 10, 1 FROM shop.seq_1_to_{ROWS}", 300)
    agents = Agents(pair)
    try:
        agents.start(1, 2)
        agents.until("the first backup", lambda: "proof" in agents.noted(), 600)
        shopper, begun = Shopper(pair), time.monotonic()
        shopper.start()
        try:
            pair.sql(1, in_manual("ALTER TABLE"))
            with pytest.raises(pymysql.Error, match=r"^\(184[56],"):
                pair.sql(1, "ALTER TABLE shop.orders MODIFY amount BIGINT NOT NULL, ALGORITHM=INSTANT")
            change_online(pair, tmp_path)
        finally:
            shopper.stop.set()
            shopper.join()
        print(f"{time.monotonic() - begun:.0f} s, longest write pause {shopper.longest_pause:.2f} s")
        assert (shopper.failure, shopper.rounds > 10) == (None, True)
        sums, gtid = pair.sql(1, SUMS, 300), agents.archived()
        assert sums[0][:2] == (ROWS, ROWS + 5 * shopper.rounds), "every acknowledged write, once"
        assert pair.sql(2, SUMS, 300) == sums
        definition = pair.sql(2, "SHOW CREATE TABLE shop.orders")
        assert [word for word in ("bigint", "by_customer", "`note`") if word not in str(definition)] == []

        pair.sql(1, "DROP TABLE shop.orders")
        with agents.fetched(gtid, agents.backups(1)[-1].id) as restored:
            assert tuple(rows(restored, SUMS)) == sums
            assert tuple(rows(restored, "SHOW CREATE TABLE shop.orders")) == definition
            assert rows(restored, "SHOW TRIGGERS FROM shop") == []
    finally:
        agents.close()


def seen_by_status(pair: Members, n: int) -> str:
    answer = query(Here(pair), pair.name(n), with_tables=True)
    return answer.ddl[1] if answer.ddl else ""


@pytest.mark.parametrize(
    "event",
    [
        "AT NOW() DO BEGIN DECLARE waited INT DEFAULT SLEEP(600); END",
        "AT NOW() + INTERVAL 1 + SLEEP(600) DAY DO DO 0",
    ],
    ids=["body", "schedule"],
)
def test_a_slow_event_blocks_nothing_and_is_not_named(pair: Members, event: str) -> None:
    slow = "SELECT id FROM information_schema.processlist WHERE info LIKE 'CREATE %slow%'"
    pair.sql(1, "SET GLOBAL event_scheduler = ON")
    with ThreadPoolExecutor() as pool:
        pool.submit(pair.sql, 1, f"CREATE OR REPLACE EVENT shop.slow ON SCHEDULE {event}", 900)
        try:
            eventually("six seconds of it", lambda: bool(pair.sql(1, f"{slow} AND time >= 6")))
            pair.sql(1, "CREATE OR REPLACE TABLE shop.meanwhile (id INT PRIMARY KEY)")
            assert seen_by_status(pair, 1) == ""
        finally:
            for (session,) in pair.sql(1, slow):
                pair.sql(1, f"KILL {session}")


def test_status_and_an_alert_name_a_statement_that_blocks_writes(pair: Members, tmp_path: Path) -> None:
    """The statement would take hours on any machine, so this test is the last: it ends with the members."""
    named = "ALTER TABLE shop.`größe` ADD digest CHAR(128) AS (SHA2(REPEAT(id, 2000000), 512)) STORED COMMENT"
    statement = "/* migration 7 */ " + named.replace(" ADD ", "\n\tADD ") + " 'hush'"
    pair.sql(1, "CREATE TABLE shop.other (id INT PRIMARY KEY)")
    pair.sql(
        1, "CREATE TABLE shop.`größe` (id INT PRIMARY KEY) SELECT seq AS id FROM shop.seq_1_to_200000", 300
    )
    watching = Watching(pair, tmp_path)
    with ThreadPoolExecutor() as pool:
        try:
            watching.start(1, 2)
            eventually("everybody up", lambda: watching.up() == {1.0}, 300)
            assert seen_by_status(pair, 1) == ""
            diary = Diary(watching.alarms)
            diary.caused("a slow DDL statement", "SchemaChangeBlocksWrites")
            pool.submit(pair.sql, 1, statement, 900)
            eventually("its own member names it", lambda: seen_by_status(pair, 1) == f"{named} ...")
            write = pool.submit(pair.sql, 1, "INSERT INTO shop.other VALUES (1)", 900)
            eventually("the other one names it", lambda: seen_by_status(pair, 2) == f"{named} ...")
            diary.await_came("SchemaChangeBlocksWrites", seconds=300)
            assert not write.done(), "it does block"
        finally:
            pair.kill(1, 2)
            watching.close()
