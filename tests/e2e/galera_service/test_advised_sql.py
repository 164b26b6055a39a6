"""The SQL that a refused migration and `status` advise, run as printed on the tables that it names."""

import secrets
from collections.abc import Iterator
from dataclasses import replace

import pytest

from galera_swarm.cli.status.tables import table_warnings, tables_now
from galera_swarm.services.replication.replication_agent.checks_catalog import read_schema
from galera_swarm.services.replication.replication_agent.checks_facts import read_cluster
from galera_swarm.services.replication.replication_agent.checks_schema import schema_findings
from tests.e2e.galera_service.members import docker
from tests.e2e.galera_service.sources import KINDS, Source, source_server

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

BY_TRANSACTION = (
    "s BIGINT UNSIGNED AS ROW START, e BIGINT UNSIGNED AS ROW END, PERIOD FOR SYSTEM_TIME (s, e))"
    " WITH SYSTEM VERSIONING"
)
#: Tables that are refused. Each has the column `n`.
UNFIT = {
    "plain": "(n INT)",
    "has_id": "(n INT, id INT)",
    "has_row_id": "(n INT, ROW_ID INT, row_id_2 INT INVISIBLE)",
    "has_counter": "(n INT, id INT AUTO_INCREMENT, KEY (id))",
    "`o'dd ``name.{}`": "(n INT)",
    "partitioned": "(n INT, `the day` DATE DEFAULT '2026-01-01') PARTITION BY RANGE (YEAR(`the day`))"
    " SUBPARTITION BY KEY (N) SUBPARTITIONS 2 (PARTITION p VALUES LESS THAN MAXVALUE)",
    "myisam": "(n INT) ENGINE=MyISAM ROW_FORMAT=FIXED",
    "aria": "(n INT PRIMARY KEY) ENGINE=Aria ROW_FORMAT=PAGE TRANSACTIONAL=1",
    "memory": "(n INT PRIMARY KEY) ENGINE=MEMORY",
    "csv": "(n INT NOT NULL) ENGINE=CSV",
    "history": f"(n INT PRIMARY KEY, {BY_TRANSACTION}",
    "encrypted": "(n INT PRIMARY KEY) ENCRYPTED=YES",
    "polish": "(n INT PRIMARY KEY, t TEXT) COLLATE utf8mb4_polish_ci",
    "polish_history": "(n INT PRIMARY KEY, t TEXT COLLATE utf8mb4_polish_ci) WITH SYSTEM VERSIONING",
    **{f"many_{number}": "(n INT)" for number in range(8)},
}


@pytest.fixture(scope="module", params=KINDS[:2])
def source(request: pytest.FixtureRequest) -> Iterator[Source]:
    network = f"advice-{secrets.token_hex(4)}"
    docker("network", "create", "--internal", network)
    try:
        with source_server(request.param, network) as server:
            docker("exec", "-i", server.name, "sh", "-c", "cat >/tmp/keys", stdin=f"1;{'ab' * 32}\n")
            server.stop()
            server.start("--plugin-load-add=file_key_management", "--file-key-management-filename=/tmp/keys")
            yield server
    finally:
        docker("network", "rm", network)


def findings(source: Source, database: str) -> list[str]:
    """Return the findings for a cluster like the source, but without encryption keys and without one
    collation.
    """
    with source.root.connect() as session:
        cluster = read_cluster(session)
        cluster = replace(cluster, can_encrypt=False, collations=cluster.collations - {"utf8mb4_polish_ci"})
        schema = read_schema(session, session, [database], cluster)
    return [finding.text for finding in schema_findings(schema) if not finding.is_warning]


def statements(texts: list[str]) -> list[str]:
    return [line for text in texts for line in text.splitlines()[1:] if line.endswith(";")]


def test_the_statements_of_a_refusal_make_the_source_fit_and_keep_its_rows(source: Source) -> None:
    source.sql(
        "CREATE DATABASE shop COLLATE utf8mb4_polish_ci", "CREATE SEQUENCE shop.numbers CHARSET latin1"
    )
    for name, definition in UNFIT.items():
        source.sql(f"CREATE TABLE shop.{name} {definition}", f"INSERT INTO shop.{name} (n) VALUES (1), (2)")
    visible = {name: source.sql(f"SELECT * FROM shop.{name} ORDER BY n") for name in UNFIT}
    source.sql(*statements(findings(source, "shop")))
    assert findings(source, "shop") == []
    visible["history"] = [(1,), (2,)]
    assert {name: source.sql(f"SELECT * FROM shop.{name} ORDER BY n") for name in UNFIT} == visible


def test_no_statement_is_advised_that_a_versioned_table_would_refuse(source: Source) -> None:
    source.sql("CREATE DATABASE old", "CREATE TABLE old.t (n INT) ENGINE=MyISAM WITH SYSTEM VERSIONING")
    texts = findings(source, "old")
    assert ["system-versioned ones" in text for text in texts] == [True, True]
    assert statements(texts) == []


@pytest.mark.parametrize(
    ("kind", "expected"), [("engine", {"myisam"}), ("key", {"keyless", "nullable", "partitioned"})]
)
def test_the_query_below_a_shortened_list_of_tables_lists_them_all(
    source: Source, kind: str, expected: set[str]
) -> None:
    source.sql(
        f"CREATE DATABASE `{kind}`",
        f"USE `{kind}`",
        "CREATE TABLE myisam (n INT) ENGINE=MyISAM",
        "CREATE TABLE keyless (n INT)",
        "CREATE TABLE Keyless (n INT PRIMARY KEY)",
        "CREATE TABLE nullable (n INT UNIQUE)",
        "CREATE TABLE partitioned (n INT) PARTITION BY HASH (n)",
        "CREATE TABLE unique_key (n INT NOT NULL UNIQUE)",
        "CREATE SEQUENCE numbers",
        "CREATE VIEW a_view AS SELECT 1",
    )
    (query,) = statements(list(table_warnings(tables_now([(kind, 9, "a.b", "-")]))))
    assert {row[1] for row in source.sql(query) if row[0] == kind} == expected
