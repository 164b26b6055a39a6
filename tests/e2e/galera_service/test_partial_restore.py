"""Tables and databases come back beside production, exactly, and nothing in the copy reaches outside it."""

import re
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pymysql
import pytest

from galera_swarm.cli.operations.backup.extract import extract, read_request
from galera_swarm.cli.operations.backup.search import search
from galera_swarm.cli.operations.errors import OperationError
from tests.e2e.galera_service.backups import Agents, backed_up_pair, last_gtid
from tests.e2e.galera_service.members import NOTES, Ledger, Members, docker, eventually
from tests.e2e.galera_service.random_sql import Dice, everything, quoted, rows

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]

OPTIONS = "[mysqld]\nevent_scheduler = ON\ndefault_time_zone = +02:00\n"
UNFINISHED = "galera-swarm: unfinished restore"


@pytest.fixture(scope="module")
def agents(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Agents]:
    with backed_up_pair(tmp_path_factory.mktemp("partial"), request, OPTIONS) as made:
        with made.members.unrestricted(1, 2), made.members.connection(1, 120) as connection:
            for name in ("shop.sql", "odd_tables.sql"):
                for statement in Path(__file__).with_name(name).read_text().splitlines():
                    rows(connection, statement)
        yield made


@pytest.fixture
def pair(agents: Agents) -> Members:
    return agents.members


def restore(agents: Agents, into: str, to: str, *, database: str = "", tables: Sequence[str] = ()) -> None:
    request = read_request(tables, [database] if database else [], into)
    extract(agents.named(1, 2), request, to=to, backup="")


def content(pair: Members, n: int, database: str) -> dict[str, object]:
    """Return the content of the tables of shop.sql."""
    columns = {
        "orders": "*, hidden FROM {}",
        "kinds": "*, f + 0e0, e + 0 FROM {}",
        "large": "id, MD5(a), MD5(b) FROM {}",
        "prices": "* FROM {} FOR SYSTEM_TIME ALL",
        "numbers": "next_not_cached_value FROM {}",
        **dict.fromkeys(("customers", "items", "shop", "totals", "above"), "* FROM {}"),
    }
    with pair.connection(n, 120) as connection:
        rows(connection, "SET wsrep_sync_wait = 1")
        return {
            name: sorted(map(repr, rows(connection, "SELECT " + what.format(f"{quoted(database)}.{name}"))))
            for name, what in columns.items()
        }


def left_out(pair: Members, database: str) -> dict[object, object]:
    found = pair.sql(1, f"SELECT object, definition FROM {quoted(database)}.galera_swarm_left_out")
    return {row[0]: row[1] for row in found}


def comment(pair: Members, database: str) -> object:
    found = pair.sql(1, "SELECT schema_name, schema_comment FROM information_schema.schemata")
    return next((row[1] for row in found if row[0] == database), None)


def test_a_database_comes_back_and_using_the_copy_leaves_production_alone(
    pair: Members, agents: Agents
) -> None:
    then, gtid, name = content(pair, 1, "shop"), last_gtid(pair), "shop's `copy`.é"
    pair.sql(1, "INSERT INTO shop.orders (customer, net) VALUES (7, 30)")
    production = content(pair, 1, "shop")

    restore(agents, quoted(name), gtid, database="shop")

    assert content(pair, 1, name) == content(pair, 2, name) == then
    assert set(left_out(pair, name)) == {
        *("table `shop`.`cache`", "foreign key of `shop`.`customers`", "view `shop`.`logged`"),
        *("trigger `shop`.`audited`", "procedure `shop`.`dynamic_wipe`"),
    }
    copy = quoted(name)
    for n in (1, 2):
        assert [row[10] for row in pair.sql(n, f"SHOW EVENTS FROM {copy}")] == ["DISABLED"]
    pair.sql(1, f"INSERT INTO {copy}.orders (customer, net) VALUES (7, 1), (7, 2)")
    assert pair.sql(1, f"SELECT sold, (SELECT MAX(id) FROM {copy}.orders) FROM {copy}.totals") == ((2, 103),)
    pair.sql(1, f"DELETE FROM {copy}.customers WHERE id = 7")
    assert pair.sql(1, f"SELECT id FROM {copy}.orders") == ((100,),), "its own foreign key cascades"
    pair.sql(1, f"CALL {copy}.wipe()")
    assert pair.sql(1, f"SELECT id FROM {copy}.orders") == ()
    assert content(pair, 1, "shop") == production
    assert pair.sql(1, "SELECT COUNT(*) FROM audit.log") == ((1,),)


def test_dropped_tables_are_found_restored_and_moved_back(pair: Members, agents: Agents) -> None:
    then = content(pair, 2, "shop")
    pair.sql(1, "CREATE USER finder IDENTIFIED BY 'hush-hush'")
    with pair.connection(1, 60) as connection:
        rows(connection, "DROP TABLE shop.items, shop.orders")
        ((dropped,),) = rows(connection, "SELECT @@last_gtid")
    agents.archived()

    (found,) = search(agents.named(1, 2), "drop table shop.orders")
    assert (found.gtid, abs(found.time.timestamp() - time.time()) < 600) == (dropped, True)
    listed = [match.statement for match in search(agents.named(1, 2), "", "1 hour ago")]
    assert listed[:2] == [found.statement, "CREATE USER finder IDENTIFIED BY ***"]

    tables = ["shop.orders", "shop.items", "audit.countries"]
    restore(agents, "back", str(found.before), tables=tables)
    restore(agents, "back", str(found.before), tables=tables)  # finds it done
    with pytest.raises(OperationError, match="`back` exists, with a finished restore"):
        restore(agents, "back", dropped, tables=tables)
    with pytest.raises(OperationError, match="`audit` exists; nothing was changed"):
        restore(agents, "audit", str(found.before), tables=tables)
    with pytest.raises(OperationError, match=r"there was no table `shop`\.`items` at that moment"):
        restore(agents, "late", dropped, tables=tables)
    assert comment(pair, "late") is None

    missing = left_out(pair, "back")
    assert set(missing) == {
        *("foreign key of `shop`.`orders`", "trigger `shop`.`counted`", "trigger `shop`.`audited`")
    }
    with pair.connection(1, 120) as connection:
        rows(connection, "USE shop")
        rows(connection, "RENAME TABLE back.orders TO shop.orders, back.items TO shop.items")
        rows(connection, "ALTER TABLE shop.orders ALTER id SET DEFAULT NEXTVAL(shop.numbers)")
        rows(connection, "SET check_constraint_checks = 0")
        for definition in missing.values():
            rows(connection, str(definition))
        rows(connection, "DROP DATABASE back")
    assert content(pair, 2, "shop") == then


def test_tables_that_show_create_table_misstates_come_back_exactly(
    pair: Members, agents: Agents, capsys: pytest.CaptureFixture[str]
) -> None:
    names = ("article", "defaults", "labels", "days")
    restore(agents, "even", last_gtid(pair), tables=[f"odd.{name}" for name in names])
    assert "OTHER VALUES" not in capsys.readouterr().err
    assert pair.sql(1, "SELECT * FROM even.days") == pair.sql(1, "SELECT * FROM odd.days")
    for n in (1, 2):
        found = []
        for database in ("odd", "even"):
            for name in ("defaults", "labels"):
                pair.sql(n, f"INSERT INTO {database}.{name} (id) VALUES ({10 + n})")
            selects = (
                "SELECT id, FTS_DOC_ID FROM {}.article WHERE MATCH (body) AGAINST ('orchard')",
                "SELECT *, f + 0e0, hidden FROM {}.defaults",
                "SELECT * FROM {}.labels",
            )
            found.append([pair.sql(n, statement.format(database)) for statement in selects])
        assert found[0] == found[1]


def test_damaged_tables_are_put_back_as_the_manual_prints_it(pair: Members, agents: Agents) -> None:
    manual = (Path(__file__).parents[3] / "docs/how-to/restore-table.md").read_text()
    swap, select = re.findall(
        r"(?s)```sql\n(SET foreign_key_checks.*?)```.*?-e \"(SELECT script.*?)\"", manual
    )[0]
    for old, name in {"shop": "odd", "orders": "author", "order_items": "book"}.items():
        swap, select = swap.replace(old, name), select.replace(old, name)
    gtid, tables = last_gtid(pair), ["odd.author", "odd.book"]
    pair.sql(1, "DELETE FROM odd.author WHERE id > 1")
    restore(agents, "odd_restored", gtid, tables=tables)

    def client(statements: str, *options: str) -> str:
        login = ("--defaults-file=/dev/shm/galera-swarm/root.cnf", f"--host={pair.name(1)}")
        return docker("exec", "-i", agents.name(1), "mariadb", *login, *options, stdin=statements)

    client(swap)
    client(client(select, "-N", "-r"))

    pair.synced(1, 2)
    pair.sql(2, "SET STATEMENT wsrep_sync_wait = 1 FOR INSERT INTO odd.prize VALUES (2, 2)")
    pair.sql(2, "INSERT INTO odd.author VALUES (3, ' Cedar ')")
    assert pair.sql(2, "SELECT name FROM odd.author WHERE id = 3") == (("Cedar\\",),)
    for orphan in ("prize VALUES (9, 9)", "book VALUES (9, 9, NULL)", "book VALUES (9, 1, 9)"):
        with pytest.raises(pymysql.IntegrityError):
            pair.sql(2, f"INSERT INTO odd.{orphan}")
    restore(agents, "odd_restored", gtid, tables=tables)  # its tables are gone, so it is not done
    assert pair.sql(1, "SELECT COUNT(*) FROM odd_restored.book") == ((2,),)


def test_a_dropped_database_of_random_objects_comes_back_under_its_name(
    pair: Members, agents: Agents
) -> None:
    with pair.connection(1, 120) as connection:
        dice = Dice(connection, 32)
        for _ in range(120):
            dice.roll()
        then, gtid = everything(connection), last_gtid(pair)
    with pair.connection(2, 120) as connection:
        rows(connection, "SET wsrep_sync_wait = 15")
        assert everything(connection) == then, "the earlier restores have changed how an applier runs DDL"
    pair.sql(1, "DROP DATABASE dice")
    restore(agents, "dice", gtid, database="dice")
    for n in (1, 2):
        with pair.connection(n, 120) as connection:
            assert everything(connection) == then


def test_a_restore_whose_agent_is_killed_is_run_again_under_a_writing_client(
    pair: Members, agents: Agents
) -> None:
    pair.sql(1, "CREATE TABLE audit.many (id INT PRIMARY KEY, hash CHAR(32), INDEX (hash))")
    pair.sql(1, "INSERT INTO audit.many SELECT seq, MD5(seq) FROM audit.seq_1_to_150000", 300)
    gtid = last_gtid(pair)
    agents.archived()  # a restore waits only 20 s for that
    with ThreadPoolExecutor() as pool:
        killed = pool.submit(restore, agents, "again", gtid, tables=["audit.many"])
        eventually("the copy is begun", lambda: killed.done() or comment(pair, "again") == UNFINISHED, 600)
        assert not killed.done(), killed.exception()
        docker("kill", agents.name(2))
        with pytest.raises(OperationError):
            killed.result()
    assert comment(pair, "again") == UNFINISHED
    agents.start(2)

    with Ledger(pair, (1,)) as ledger:
        begun = time.monotonic()
        restore(agents, "again", gtid, tables=["audit.many"])
    print(f"{time.monotonic() - begun:.0f} s, longest write pause {ledger.longest_gap(begun):.2f} s")

    ledger.verify(1, 2)
    copied, original = pair.sql(2, "CHECKSUM TABLE again.many, audit.many")
    assert copied[1] == original[1]
    eventually("no scratch data", lambda: not pair.inside(2, f"find {NOTES}/backup -name ibdata1"))
