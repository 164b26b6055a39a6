"""The replication agent's checks, accounts, relay and failover position, against real sources and members."""

import random
import re
import threading
from collections.abc import Iterator, Sequence
from contextlib import ExitStack

import pytest

from galera_swarm.services.replication.replication_agent.accounts import Accounts, sync_accounts
from galera_swarm.services.replication.replication_agent.checks import collisions, examine
from galera_swarm.services.replication.replication_agent.errors import ReplicationError, SqlError
from galera_swarm.services.replication.replication_agent.mysql_position import (
    resume_position,
    unlimited_session,
)
from galera_swarm.services.replication.replication_agent.position import Position
from galera_swarm.services.replication.replication_agent.replica import Replica
from galera_swarm.services.replication.replication_agent.server import Login, Server
from galera_swarm.settings.model.backup import Backup
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import Members, eventually
from tests.e2e.galera_service.sources import KINDS, Source, source_server

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

IMAGE = "mariadb:11.8"
OPTIONS = "[mysqld]\nserver_id=1000\nwsrep_gtid_domain_id=1000\ngtid_domain_id=1001\nskip_slave_start\n"
OLD, NEW, MYSQL = KINDS
ODD = "`o'dd``@`@'10.%'"
ROLES = "SELECT User FROM mysql.user WHERE is_role = 'Y' AND User <> 'PUBLIC'"
Sources = dict[str, Source]


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(IMAGE)
    made = Members(scratch=tmp_path_factory.mktemp("replica"), image=IMAGE)
    (made.scratch / "user.cnf").write_text(OPTIONS + Backup(enabled=True).server_options(OPTIONS))
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        yield members


@pytest.fixture(scope="module")
def sources(pair: Members) -> Iterator[Sources]:
    with ExitStack() as stack:
        options = {MYSQL: ["--mysql-native-password=ON"]}
        yield {
            kind: stack.enter_context(source_server(kind, pair.prefix, *options.get(kind, ())))
            for kind in KINDS
        }


def session(pair: Members, n: int, user: str = "root", password: str = "") -> Server:
    made = Login(hosts=[pair.address(n)], user=user, password=password or pair.password).connect(120)
    made.rows("SET wsrep_sync_wait = 15")
    return made


def errors(source: Source, pair: Members, *wanted: str) -> str:
    with source.login.connect() as theirs, session(pair, 1) as ours:
        return "\n".join(finding.text for finding in examine(theirs, ours, wanted) if not finding.is_warning)


def sync(source: Source, pair: Members, ours: Sequence[str] = (), *wanted: str) -> Accounts:
    with source.login.connect() as theirs, session(pair, 1, "galera_swarm_agent") as member:
        return sync_accounts(theirs, member, wanted, ours=ours, declared=["declared@%"])


def last_write(pair: Members) -> str:
    with session(pair, 1) as member:
        return member.status("wsrep_last_committed")


@pytest.mark.parametrize(
    ("kind", "switch"), [(OLD, "read_only"), (NEW, "read_only"), (MYSQL, "super_read_only")], ids=KINDS
)
def test_the_documented_privileges_pass_the_check_and_allow_a_cutover(
    pair: Members, sources: Sources, kind: str, switch: str
) -> None:
    source = sources[kind]
    source.sql(
        "CREATE DATABASE fine",
        "CREATE TABLE fine.t (id INT PRIMARY KEY, u CHAR(36) DEFAULT (UUID()), p POINT, CHECK (ABS(id) > 0))",
        "CREATE TABLE fine.unique_key (id INT NOT NULL UNIQUE, text TEXT, FULLTEXT (text))",
        "CREATE VIEW fine.v AS SELECT COUNT(*), MAX(ST_X(p)), 'no_call(' FROM fine.t",
    )
    with source.login.connect() as theirs, session(pair, 1) as ours, source.root.connect() as client:
        texts = [finding.text for finding in examine(theirs, ours, ["fine"])]
        usual = ("Avoid schema", "The source accepts larger", "After a power cut", "Applications will notice")
        usual += ("The cutover will refuse these settings",) * source.kind.startswith("mysql")
        assert [text for text in texts if not text.startswith(usual)] == []
        for setting in (f"{switch} = ON", "event_scheduler = OFF", "read_only = OFF"):
            theirs.rows(f"SET GLOBAL {setting}")
        theirs.rows(f"KILL {client.value('SELECT CONNECTION_ID()')}")

        ours.rows("CREATE DATABASE fine")
        assert collisions(theirs, ours, []) == []
        ours.rows("CREATE PROCEDURE fine.p() DO 1")
        assert "overwrites nothing: fine." in collisions(theirs, ours, [])[0].text
        ours.rows("DROP DATABASE fine")


def test_all_problems_of_a_source_are_reported_at_once(pair: Members) -> None:
    options = "--server-id=1000 --gtid-domain-id=1001 --binlog-format=MIXED --binlog-ignore-db=bad"
    with source_server(OLD, pair.prefix, *options.split(), "--binlog-expire-logs-seconds=60") as source:
        source.sql(
            "CREATE DATABASE bad",
            "CREATE DATABASE other",
            "CREATE TABLE other.parent (id INT PRIMARY KEY)",
            "CREATE TABLE bad.child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES other.parent (id))",
            "CREATE TABLE bad.old (id INT PRIMARY KEY, b LONGBLOB) ENGINE=MyISAM",
            "INSERT INTO bad.old SELECT seq, REPEAT('x', 1 << 20) FROM bad.seq_1_to_33",
            "CREATE TABLE bad.keyless (id INT UNIQUE)",
            "CREATE TABLE bad.Keyless (id INT PRIMARY KEY)",
            "CREATE SEQUENCE bad.numbers",
            "CREATE TABLE bad.history (id INT PRIMARY KEY, s BIGINT UNSIGNED AS ROW START,"
            " e BIGINT UNSIGNED AS ROW END, PERIOD FOR SYSTEM_TIME (s, e)) WITH SYSTEM VERSIONING",
            "CREATE DEFINER = gone@localhost VIEW bad.view AS SELECT * FROM other.parent",
            "CREATE DEFINER = app@'%' TRIGGER bad.fires BEFORE INSERT ON bad.child FOR EACH ROW DO 1",
            "CREATE DEFINER = app@'%' EVENT bad.daily ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1",
            "CREATE DEFINER = root@'%' TRIGGER bad.roots AFTER INSERT ON bad.child FOR EACH ROW DO 1",
            "CHANGE MASTER TO MASTER_HOST = '127.0.0.1'",
            "REVOKE RELOAD, REPLICATION SLAVE, SUPER ON *.* FROM migrate",
            "CREATE USER site@localhost",
            "CREATE ROLE replicator, app",
            "CREATE DEFINER = app PROCEDURE bad.of_role() DO 1",
            "GRANT REPLICATION SLAVE ON *.* TO replicator",
            "GRANT replicator TO migrate",
            "SET DEFAULT ROLE replicator FOR migrate",
        )
        with source.login.connect() as theirs, session(pair, 1) as ours:
            ours.rows("CREATE USER app")
            ours.rows("GRANT INSERT, EVENT ON bad.* TO app")
            findings = examine(theirs, ours, ["bad", "typo"])
            ours.rows("DROP USER app")
    for part, is_warning in {
        "binlog_format is MIXED": False,
        "does not log changes to bad": False,
        "retention is 60 s": False,
        "log_slave_updates=ON": False,
        "another server_id": False,
        "another gtid_domain_id": False,
        "GRANT RELOAD ON *.* TO 'migrate'@'%';": False,
        "GRANT SUPER ON *.* TO 'migrate'@'%';": True,
        "no database typo": False,
        "MyISAM instead of InnoDB: bad.old.": False,
        "without a primary key: bad.keyless.": False,
        "Galera refuses: bad.numbers.": False,
        "another server: bad.history.": False,
        "other, which is not replicated: bad.child, bad.view.": False,
        "sync_binlog = 1": True,
        "certain hosts: site@localhost.": True,
        "definer gone@localhost": True,
        "lacks TRIGGER or EVENT": True,
        "fire them: bad.fires.": True,
        "instead of the role of that name: bad.of_role.": False,
        "SET ROLE fails on the cluster: app, replicator.": True,
    }.items():
        assert [finding.is_warning for finding in findings if part in finding.text] == [is_warning], (
            part,
            findings,
        )


#: A table that MariaDB cannot take from MySQL, the words that refuse it, and the suggested fix.
REFUSED = {
    "(id INT PRIMARY KEY, j JSON)": ("type JSON", "MODIFY j LONGTEXT"),
    "(id INT PRIMARY KEY, g GEOMETRYCOLLECTION)": ("type GEOMCOLLECTION", "MODIFY g GEOMETRY"),
    "(id INT PRIMARY KEY, KEY k ((id + 1)))": ("functional", "DROP INDEX k"),
    "(id INT PRIMARY KEY, t TEXT, FULLTEXT k (t) WITH PARSER ngram)": ("ngram", "DROP INDEX k"),
    "(id INT PRIMARY KEY) COMPRESSION='zlib'": ("page compression", "COMPRESSION=''"),
    "(id INT PRIMARY KEY, g INT AS (id) NOT NULL)": ("generated column that", "MODIFY g INT AS (id) NULL"),
    "(id INT PRIMARY KEY, i INT NOT NULL INVISIBLE)": ("invisible", "ALTER COLUMN i SET DEFAULT 0"),
    "(id INT PRIMARY KEY, p POINT SRID 4326)": ("SRID", "MODIFY p POINT"),
    "(id BINARY(16) DEFAULT (UUID_TO_BIN(UUID())) PRIMARY KEY)": ("UUID_TO_BIN", "MODIFY id BINARY(16)"),
    "(id CHAR(1) CHARSET gb18030 PRIMARY KEY)": ("gb18030_chinese_ci", "CONVERT TO CHARACTER SET utf8mb4"),
}


def test_what_mariadb_cannot_take_from_mysql_is_refused_by_name(pair: Members, sources: Sources) -> None:
    source = sources[MYSQL]
    source.sql("CREATE DATABASE odd", *(f"CREATE TABLE odd.t{n} {table}" for n, table in enumerate(REFUSED)))
    source.sql(
        "SET GLOBAL binlog_transaction_compression = ON, GLOBAL binlog_row_value_options = PARTIAL_JSON"
    )
    output = errors(source, pair, "odd")
    source.sql("SET GLOBAL binlog_transaction_compression = OFF, GLOBAL binlog_row_value_options = ''")
    assert "binlog_transaction_compression is ON" in output
    assert "binlog_row_value_options is PARTIAL_JSON" in output
    for n, (words, fix) in enumerate(REFUSED.values()):
        assert any(words in line and f"odd.t{n}" in line for line in output.splitlines()), (words, output)
        source.sql(f"ALTER TABLE odd.t{n} {fix}")
    assert errors(source, pair, "odd") == ""


def grants_of(pair: Members, account: str) -> str:
    with session(pair, 2) as member:
        lines = member.rows(f"SHOW GRANTS FOR {account}") + member.rows(f"SHOW CREATE USER {account}")
    return "\n".join(line for (line,) in lines)


MARIADB_ROLE_GRANTS = ("GRANT writer TO reader", "SET DEFAULT ROLE reader FOR app")


@pytest.mark.parametrize(
    ("kind", "by", "role_grants"),
    [
        (OLD, "BY", MARIADB_ROLE_GRANTS),
        (NEW, "BY", MARIADB_ROLE_GRANTS),
        (MYSQL, "WITH mysql_native_password BY", ("GRANT writer TO reader", "SET DEFAULT ROLE ALL TO app")),
    ],
    ids=KINDS,
)
def test_accounts_follow_the_source(
    pair: Members, sources: Sources, kind: str, by: str, role_grants: tuple[str, ...]
) -> None:
    source = sources[kind]
    schema = ("CREATE DATABASE shop", "CREATE TABLE shop.t (id INT PRIMARY KEY, `a, b` INT)")
    source.sql(
        *schema,
        "CREATE PROCEDURE shop.p() DO 1",
        "CREATE ROLE reader, writer",
        "GRANT SELECT ON shop.* TO reader",
        "GRANT INSERT ON shop.t TO writer",
        f"CREATE USER app IDENTIFIED {by} 'first' WITH MAX_USER_CONNECTIONS 9",
        f"CREATE USER {ODD} IDENTIFIED {by} 'x' REQUIRE SUBJECT '/CN=a' PASSWORD EXPIRE ACCOUNT LOCK",
        f"CREATE USER admin IDENTIFIED {by} 'x', declared IDENTIFIED {by} 'x', taken IDENTIFIED {by} 'x'",
        "GRANT ALL ON *.* TO admin WITH GRANT OPTION",
        f"GRANT ALL ON `sho_`.* TO {ODD}",
        "GRANT UPDATE, UPDATE (`a, b`) ON shop.t TO app",
        "GRANT EXECUTE ON PROCEDURE shop.p TO app",
        "GRANT SELECT ON unwanted.* TO app",
        "GRANT reader TO app",
        *role_grants,
    )
    for statement in (*schema, "CREATE USER taken IDENTIFIED BY 'ours'"):
        pair.sql(1, statement)

    first = sync(source, pair, (), "shop")
    assert {"app@%", "admin@%", "o'dd`@@10.%", "reader@%", "writer@%"} <= set(first.copied)
    assert pair.sql(1, ROLES) == ()
    with pytest.raises(SqlError, match=r"locked|denied"):
        Login(hosts=[pair.address(1)], user="reader", password="").connect(20)
    assert first.skipped.keys() - {"root@localhost"} == {"root@%", "migrate@%", "declared@%", "taken@%"}
    with session(pair, 2, "app", "first") as app:
        app.rows("INSERT INTO shop.t VALUES (1, 1)")
        assert app.rows("SELECT id FROM shop.t") == [(1,)]
    session(pair, 2, "taken", "ours").close()
    assert "unwanted" not in grants_of(pair, "app")
    assert "MAX_USER_CONNECTIONS 9" in grants_of(pair, "app")
    for part in ("ALL PRIVILEGES ON `sho_`.*", "SUBJECT '/CN=a'", "ACCOUNT LOCK", "PASSWORD EXPIRE"):
        assert part in grants_of(pair, ODD)
    before = last_write(pair)
    assert sync(source, pair, first.copied, "shop") == first
    assert sync(source, pair, (), "shop") == first, "a run whose result was lost is made up for"
    assert last_write(pair) == before

    pair.sql(1, "CREATE PROCEDURE shop.p() DO 1")
    source.sql(
        f"ALTER USER app IDENTIFIED {by} 'second'", "DROP USER admin", "REVOKE INSERT ON shop.t FROM writer"
    )
    source.sql("REVOKE UPDATE ON shop.t FROM app", "GRANT UPDATE (`a, b`) ON shop.t TO app")
    second = sync(source, pair, first.copied, "shop")
    assert (set(first.copied) - set(second.copied), second.skipped) == ({"admin@%"}, first.skipped)
    with session(pair, 2, "app", "second") as app:
        app.rows("CALL shop.p()")
        app.rows("UPDATE shop.t SET `a, b` = 2")
        for refused in ("UPDATE shop.t SET id = 2", "INSERT INTO shop.t VALUES (3, 3)"):
            with pytest.raises(SqlError, match="denied"):
                app.rows(refused)

    source.sql(f"DROP USER app, {ODD}, declared, taken", "DROP ROLE reader, writer", "DROP DATABASE shop")
    assert sync(source, pair, second.copied).copied == []
    for statement in ("DROP USER taken", "DROP DATABASE shop"):
        pair.sql(1, statement)


def test_roles_that_were_copied_earlier_are_dropped_once_nothing_needs_them(
    pair: Members, sources: Sources
) -> None:
    statements = (
        "CREATE ROLE staff",
        "GRANT SELECT ON books.* TO staff",
        "CREATE USER clerk",
        "GRANT staff TO clerk",
        "SET DEFAULT ROLE staff FOR clerk",
    )
    sources[OLD].sql(*statements)
    objects = [
        f"CREATE DEFINER = staff {rest}" for rest in ("VIEW books.v AS SELECT 1", "PROCEDURE books.p() DO 1")
    ]
    own = ("CREATE USER guest", "GRANT staff TO guest", "CREATE DATABASE books")
    for statement in (*statements, *own, *objects):
        pair.sql(1, statement)
    accounts = sync(sources[OLD], pair, ["clerk@%", "staff"])
    assert "for guest@%, view books.v, routine books.p;" in accounts.skipped["staff"]
    assert pair.sql(1, ROLES) == (("staff",),)

    for statement in ("DROP USER guest", "DROP DATABASE books"):
        pair.sql(1, statement)
    accounts = sync(sources[OLD], pair, accounts.copied)
    assert (accounts.copied, pair.sql(1, ROLES)) == (["clerk@%", "staff@%"], ())
    assert "GRANT SELECT ON `books`.* TO `clerk`" in grants_of(pair, "clerk")
    assert "staff" not in grants_of(pair, "clerk")
    sources[OLD].sql("DROP USER clerk", "DROP ROLE staff")
    assert sync(sources[OLD], pair, accounts.copied).copied == []


def test_a_privileged_account_is_demoted_while_the_cluster_is_read_only(
    pair: Members, sources: Sources
) -> None:
    source = sources[OLD]
    source.sql("CREATE USER early", "GRANT ALL ON *.* TO early")
    accounts = sync(source, pair)
    pair.sql(1, "CREATE TABLE mysql.galera_swarm_read_only (name VARCHAR(64) PRIMARY KEY, value TEXT)")
    switched = "SELECT COUNT(*) FROM mysql.galera_swarm_read_only"
    try:
        eventually("both members are read-only", lambda: pair.root_client(1, switched, check=False) == "2")
        source.sql("CREATE USER late", "GRANT READ_ONLY ADMIN ON *.* TO late")
        accounts = sync(source, pair, accounts.copied)
        for user in ("early", "late"):
            assert "galera-swarm-demoted" in grants_of(pair, user)
            assert not re.search("READ_ONLY ADMIN|ALL PRIVILEGES", grants_of(pair, user))
        source.sql("REVOKE READ_ONLY ADMIN ON *.* FROM early")
        assert sync(source, pair, accounts.copied) == accounts
        assert "galera-swarm-demoted" not in grants_of(pair, "early")
    finally:
        pair.root_client(1, "DROP TABLE mysql.galera_swarm_read_only")
        for n in (1, 2):
            eventually("writes are open", lambda n=n: "accepts writes again" in pair.evidence(n))  # type: ignore[misc]
    assert "READ_ONLY ADMIN" in grants_of(pair, "late")
    source.sql("DROP USER early, late")
    assert sync(source, pair, accounts.copied).copied == []


def test_a_plugin_is_installed_on_all_members_or_its_accounts_are_listed(
    pair: Members, sources: Sources
) -> None:
    source = sources[NEW]
    source.sql(
        "INSTALL SONAME 'auth_ed25519'",
        "CREATE USER modern IDENTIFIED VIA unix_socket OR ed25519 USING PASSWORD('word')",
        "CREATE USER local IDENTIFIED VIA unix_socket",
    )
    accounts = sync(source, pair)
    assert accounts.skipped["local@%"] == "the cluster cannot authenticate it with unix_socket"
    session(pair, 2, "modern", "word").close()
    source.sql("DROP USER modern, local")

    sources[MYSQL].sql("CREATE USER sha IDENTIFIED BY 'word'")
    accounts = sync(sources[MYSQL], pair, accounts.copied)
    if pair.sql(1, "SHOW PLUGINS SONAME 'auth_mysql_sha2.so'"):  # Debian's packages lack it
        session(pair, 2, "sha", "word").close()
    else:
        assert accounts.skipped["sha@%"] == "the cluster cannot authenticate it with caching_sha2_password"
    sources[MYSQL].sql("DROP USER sha")
    assert sync(sources[MYSQL], pair, accounts.copied).copied == []


def end_of(source: Source) -> Position:
    file, offset, *_ = source.sql("SHOW BINARY LOG STATUS" if source.kind == MYSQL else "SHOW MASTER STATUS")[
        0
    ]
    return Position(file=file, offset=offset)


def catch_up(member: Server, source: Source) -> None:
    end = end_of(source)
    waited = member.value("SELECT MASTER_POS_WAIT(%s, %s, 110)", end.file, end.offset)
    assert waited not in (None, -1), member.records("SHOW SLAVE STATUS")


@pytest.mark.parametrize(
    ("kind", "compression"),
    [(OLD, "SET GLOBAL log_bin_compress = 1, GLOBAL log_bin_compress_min_len = 10"), (MYSQL, "DO 0")],
    ids=[OLD, MYSQL],
)
def test_the_sources_account_statements_reach_no_member(
    pair: Members, sources: Sources, kind: str, compression: str
) -> None:
    source = sources[kind]
    accounts = "SELECT * FROM mysql.global_priv ORDER BY 1, 2"
    before = pair.sql(1, accounts)
    with session(pair, 1) as member:
        replica = Replica(member)
        replica.start(source.login.connect(), end_of(source), ["passed"])
        source.sql(
            compression,
            "CREATE DATABASE passed",
            "CREATE TABLE passed.t (id INT PRIMARY KEY)",
            "/* a comment */ CREATE USER stray IDENTIFIED BY 'x'",
            "GRANT ALL ON *.* TO stray",
            "ALTER USER root@localhost IDENTIFIED BY 'another'",
            "INSERT INTO passed.t VALUES (1)",
        )
        catch_up(member, source)
        beats = member.status("Slave_received_heartbeats")
        eventually("a heartbeat arrives", lambda: member.status("Slave_received_heartbeats") != beats, 60)
        assert member.records("SHOW SLAVE STATUS")[0]["Read_Master_Log_Pos"] == end_of(source).offset
        replica.reset()
    source.sql("DROP USER stray")
    with session(pair, 2) as other:
        assert other.rows("SELECT id FROM passed.t") == [(1,)]
        assert tuple(other.rows(accounts)) == before
        other.rows("DROP DATABASE passed")


def keep_writing(source: Source, stop: threading.Event) -> None:
    """Run writes whose result shows if any of them is applied twice or not at all."""
    chance = random.Random(33)  # noqa: S311
    with source.root.connect() as client:
        client.rows("USE unreplicated")
        for n in range(1, 1 << 30):
            insert = f"INSERT INTO live.t (id, v) VALUES ({n}, 0)"
            update = f"UPDATE live.t SET v = v + 1 WHERE id > {n - 500}"
            other = f"INSERT INTO t VALUES ({n}, 0)"
            ddl = (f"CREATE TABLE live.t{n} (id INT PRIMARY KEY)", f"CREATE VIEW live.v{n} AS SELECT 1")
            ddl += (f"CREATE TABLE t{n} (id INT PRIMARY KEY)", f"CREATE USER u{n}", f"DROP TABLE live.t{n}")
            kinds = [(insert,), (update,), (other,), ("BEGIN", other, insert, update, "COMMIT"), ddl]
            for statement in chance.choices(kinds, (10, 10, 5, 5, 1))[0]:
                client.rows(statement)
            if stop.wait(0.01):
                return


def checkpoint(member: Server) -> Position:
    member.rows("STOP SLAVE SQL_THREAD")
    (status,) = member.records("SHOW SLAVE STATUS")
    position = Position(file=status["Relay_Master_Log_File"], offset=status["Exec_Master_Log_Pos"])
    member.rows("REPLACE INTO mysql.galera_swarm_checkpoint (id, position) VALUES (1, %s)", str(position))
    member.rows("START SLAVE")
    return position


def test_another_member_resumes_mysql_exactly_after_the_replicating_one_is_killed(
    pair: Members, sources: Sources
) -> None:
    source, stop = sources[MYSQL], threading.Event()
    writer = threading.Thread(target=keep_writing, args=(source, stop))
    first, second = session(pair, 1), unlimited_session(lambda: session(pair, 2))
    second.rows("SET GLOBAL wsrep_provider_pc_weight = 2")  # it keeps the quorum alone
    second.rows("INSTALL PLUGIN IF NOT EXISTS ed25519 SONAME 'auth_ed25519'")
    first.rows("CREATE TABLE mysql.galera_swarm_checkpoint (id INT PRIMARY KEY, position TEXT) ENGINE=InnoDB")

    def resumed(start: Position) -> Position:
        with source.login.connect() as theirs:
            return resume_position(theirs, second, ["live"], start)

    def await_more_rows() -> None:
        count = "SELECT COUNT(*) FROM live.t"
        enough = second.value(count) + 60
        eventually("rows arrive", lambda: second.value(count) >= enough)

    try:
        Replica(first).start(source.login.connect(), end_of(source), ["live"])
        for name in ("live", "unreplicated"):
            source.sql(f"CREATE DATABASE {name}", f"CREATE TABLE {name}.t (id INT PRIMARY KEY, v INT)")
        catch_up(first, source)
        stale = checkpoint(first)
        writer.start()
        await_more_rows()
        last = checkpoint(first)
        await_more_rows()
        source.sql("FLUSH BINARY LOGS")
        for statement in ("FLUSH BINARY LOGS", "CREATE USER synced", "GRANT SELECT ON live.* TO synced"):
            second.rows(statement)
        await_more_rows()
        pair.kill(1)
        pair.synced(2)
        with pytest.raises(ReplicationError, match="not the cluster's last checkpoint"):
            resumed(stale)
        Replica(second).start(source.login.connect(), resumed(last), ["live"])
        await_more_rows()
        stop.set()
        writer.join()
        catch_up(second, source)
    finally:
        stop.set()
    for query in ("SELECT * FROM live.t", "SHOW TABLES FROM live"):
        assert sorted(second.rows(query)) == sorted(source.sql(query))

    pair.wipe(1)
    pair.start(1)
    pair.synced(1, 2)
    with source.login.connect() as theirs, pytest.raises(ReplicationError, match="no checkpoint"):
        resume_position(theirs, session(pair, 1), ["live"], last)
    assert ("ed25519", "ACTIVE") in [row[:2] for row in pair.sql(1, "SHOW PLUGINS")], "an SST keeps a plugin"
