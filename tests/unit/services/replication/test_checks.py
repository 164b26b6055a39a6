"""Tests what the check of a source refuses, what it warns of, and the fix that it names."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.services.replication.replication_agent.catalog import Name
from galera_swarm.services.replication.replication_agent.checks_catalog import Schema, called
from galera_swarm.services.replication.replication_agent.checks_facts import Cluster, Source
from galera_swarm.services.replication.replication_agent.checks_privileges import missing, to_replicate
from galera_swarm.services.replication.replication_agent.checks_rules import server_findings, unfit_cluster
from galera_swarm.services.replication.replication_agent.checks_schema import FEATURES, schema_findings
from galera_swarm.services.replication.replication_agent.checks_settings import unequal_settings
from galera_swarm.services.replication.replication_agent.checks_statements import Shape
from galera_swarm.services.replication.replication_agent.grants import read_grants
from tests.source_grants import grant_statements

SHARED = {"lower_case_table_names": "0", "max_allowed_packet": "16777216"}
CLUSTER = Cluster(
    version=(11, 8, 9),
    variables={"server_id": "1000", "wsrep_gtid_domain_id": "1000", "gtid_domain_id": "1001", **SHARED},
)
GALERA = {"wsrep_provider": "libgalera_smm.so", "wsrep_on": "ON", "wsrep_gtid_mode": "ON"}
STACK = {**GALERA, "is_stack": True, "wsrep_gtid_domain_id": "1", "log_slave_updates": "ON"}
MYSQL = {"is_mysql": True, "version": (8, 4, 2)}
ERROR, WARNING = False, True


def source(**changes: Any) -> Source:
    """Return a source without problems. changes: fields, or else variables."""
    fields = {name: changes.pop(name) for name in list(changes) if name in Source.__annotations__}
    variables = {
        "log_bin": "ON",
        "binlog_format": "ROW",
        "binlog_row_image": "FULL",
        "binlog_expire_logs_seconds": "0",
        "log_slave_updates": "OFF",
        "server_id": "1",
        "gtid_domain_id": "0",
    }
    made = Source(
        version=(10, 11, 19),
        variables=variables | SHARED | changes,
        account="'m'@'%'",
        grants=read_grants(grant_statements("'m'@'%'", is_mysql=fields.get("is_mysql", False))),
        databases=["shop"],
    )
    return replace(made, **fields)


def findings(changes: dict[str, Any], cluster: Cluster = CLUSTER) -> list[tuple[str, bool]]:
    found = server_findings(source(**changes), cluster, ["shop"])
    return [
        (finding.text, finding.is_warning)
        for finding in found
        if not finding.text.startswith("Avoid schema changes")
    ]


@pytest.mark.parametrize(
    "changes",
    [
        {},
        MYSQL,
        STACK,
        {**STACK, "gtid_binlog_pos": "1-1-9,1000-1000-4"},
        {"version": (11, 8, 20)},
        {"binlog_expire_logs_seconds": "86400"},
        {**MYSQL, "binlog_expire_logs_seconds": "1", "binlog_expire_logs_auto_purge": "OFF"},
        {"rds_hours": 24, "binlog_expire_logs_seconds": "1"},
        {"wsrep_provider": "none", "wsrep_gtid_mode": "OFF", "wsrep_gtid_domain_id": "1000"},
        {**STACK, "gtid_domain_id": "1001", "gtid_binlog_state": "1-1-5,1000-7-9"},
        {"gtid_binlog_state": "0-1-5,1000-1000-9"},
    ],
)
def test_a_fit_source_has_no_findings(changes: dict[str, Any]) -> None:
    assert findings(changes) == []


@pytest.mark.parametrize(
    ("changes", "words", "is_warning"),
    [
        ({"log_bin": "OFF"}, "Add log_bin", ERROR),
        ({**STACK, "log_bin": "OFF", "wsrep_gtid_mode": "OFF"}, "backup.enabled", ERROR),
        ({"log_bin": "OFF", "rds_hours": 24}, "automated backups", ERROR),
        ({"binlog_format": "MIXED"}, "SET GLOBAL binlog_format = 'ROW';", ERROR),
        ({**MYSQL, "binlog_row_image": "MINIMAL"}, "SET PERSIST binlog_row_image = 'FULL';", ERROR),
        ({**STACK, "binlog_row_image": "NOBLOB"}, "source stack's database.myCnf", ERROR),
        ({"binlog_format": "MIXED", "rds_hours": 24}, "parameter group", ERROR),
        ({**MYSQL, "binlog_transaction_compression": "ON"}, "compression = 'OFF'", ERROR),
        ({**MYSQL, "binlog_row_value_options": "PARTIAL_JSON"}, "options = ''", ERROR),
        ({"binlog_expire_logs_seconds": "3599"}, "3599 s", ERROR),
        ({"binlog_expire_logs_seconds": "3600"}, "binlog_expire_logs_seconds = 604800", WARNING),
        ({"expire_logs_days": "0.5"}, "12 h", WARNING),
        ({"rds_hours": 0}, "rds_set_configuration", ERROR),
        ({"logged": ["other"]}, "does not log changes to shop", ERROR),
        ({"unlogged": ["shop"]}, "does not log changes to shop", ERROR),
        ({"logged": ["shop"], "unlogged": ["shop"]}, "omits DDL", WARNING),
        ({**STACK, "log_slave_updates": "OFF"}, "Galera node and does not log", ERROR),
        ({**STACK, "wsrep_gtid_mode": "OFF"}, "wsrep_gtid_mode=ON", ERROR),
        ({**STACK, "is_stack": False}, "writes from other servers", WARNING),
        ({"upstream_ids": ["7"], "log_slave_updates": "ON"}, "writes from other servers", WARNING),
        ({"has_used_xa": True}, "XA", WARNING),
        ({"has_used_xa": True, "has_prepared_xa": True}, "XA RECOVER", ERROR),
        ({"server_id": "1000"}, "another server_id in database.myCnf", ERROR),
        ({**STACK, "gtid_binlog_pos": "0-5-3,1-1000-9"}, "another server_id in database.myCnf", ERROR),
        ({"server_id": "0"}, "server_id = 1", ERROR),
        ({"gtid_domain_id": "1001"}, "another gtid_domain_id", ERROR),
        ({"gtid_binlog_state": "0-1-5, 1000-7-9"}, "another wsrep_gtid_domain_id", ERROR),
        ({**STACK, "wsrep_gtid_domain_id": "1001"}, "another gtid_domain_id", ERROR),
        ({"databases": []}, "no database shop", ERROR),
        ({"lower_case_table_names": "2"}, "lower_case_table_names=1 in", ERROR),
        ({"max_allowed_packet": "67108864"}, "max_allowed_packet=67108864", WARNING),
        ({"version": (12, 3, 1)}, "mariadb:12.3 or newer", ERROR),
        ({"version": (10, 6, 1)}, "untested", WARNING),
        ({**MYSQL, "version": (9, 1, 0)}, "untested", WARNING),
        ({**MYSQL, "gtids": "ab-cd:1-5:batch:1,\nef-01:3"}, "tagged GTIDs (batch)", WARNING),
    ],
)
def test_each_problem_is_one_finding_with_its_fix(
    changes: dict[str, Any], words: str, is_warning: bool
) -> None:
    assert [(words in text, level) for text, level in findings(changes)] == [(True, is_warning)]


def test_the_server_id_of_the_sources_primary_collides_too() -> None:
    assert "another server_id" in str(findings({"upstream_ids": ["1000"]}))


@pytest.mark.parametrize(
    ("version", "is_fit"),
    [
        ((10, 11, 19), False),
        ((11, 4, 4), False),
        ((11, 2, 9), False),
        ((11, 4, 5), True),
        ((12, 0, 1), True),
    ],
)
def test_mysql_8_needs_a_recent_cluster(version: tuple[int, ...], is_fit: bool) -> None:
    assert (findings(MYSQL, replace(CLUSTER, version=version)) == []) is is_fit


@pytest.mark.parametrize("changes", [{"version": (10, 6, 20)}, MYSQL])
def test_an_old_cluster_or_percona_cannot_replicate(changes: dict[str, Any]) -> None:
    assert "needs MariaDB 10.11" in str(unfit_cluster(replace(CLUSTER, **changes)))


SERVER = "GRANT RELOAD, PROCESS, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO `m`@`%`"
NARROW = [SERVER, r"GRANT ALL PRIVILEGES ON `my\_sh%`.* TO `m`@`%`", "GRANT SELECT ON `mysql`.* TO `role`"]
READ = ["SELECT", "SHOW VIEW", "TRIGGER", "EVENT"]


@pytest.mark.parametrize(
    ("lines", "wanted", "lacking"),
    [
        (["GRANT ALL PRIVILEGES ON *.* TO `m`@`%`"], [], []),
        (NARROW, ["my_shop"], []),
        (NARROW[:2], ["my_shop"], ["SELECT"]),
        (NARROW, ["my_shop", "my-shop"], READ),
        (NARROW, [], READ),
        ([*NARROW, "GRANT ALL PRIVILEGES ON `a`.`t` TO `m`@`%`"], ["a"], READ),
        (["GRANT ALL PRIVILEGES ON *.* TO `m`@`%`", "REVOKE SELECT ON `a`.* FROM `m`@`%`"], [], ["SELECT"]),
        (["GRANT ALL PRIVILEGES ON *.* TO `m`@`%`", "REVOKE SELECT ON `a`.* FROM `m`@`%`"], ["b"], []),
    ],
)
def test_missing_privileges(lines: list[str], wanted: list[str], lacking: list[str]) -> None:
    assert missing(to_replicate(is_mysql=True), read_grants(lines), wanted) == lacking


@pytest.mark.parametrize("is_mysql", [False, True])
def test_the_manual_has_the_privileges_that_are_checked(is_mysql: bool) -> None:
    page = (Path(__file__).parents[4] / "docs/reference/replication-sources.md").read_text()
    assert ";\n".join(grant_statements("'migrate'@'%'", is_mysql=is_mysql)) in page


@pytest.mark.parametrize("feature", FEATURES)
def test_a_long_list_of_tables_is_one_finding_that_names_them_all(feature: str) -> None:
    names = [f"t{n:05}\x1b" for n in range(1200)]
    (finding,) = schema_findings(with_tables(feature, *names))
    assert finding.text.count("shop.t") == len(names)
    assert "\x1b" not in finding.text
    assert not finding.is_warning


def with_tables(feature: str, *names: str, is_galera: bool = False) -> Schema:
    shapes = {f"shop.{name}": Shape(name=Name("shop", name)) for name in names}
    return Schema(features={feature: list(shapes)}, shapes=shapes, is_galera=is_galera)


def test_a_galera_source_is_not_advised_to_number_its_rows_on_each_node() -> None:
    (finding,) = schema_findings(with_tables("no primary key", "t", is_galera=True))
    assert "AUTO_INCREMENT" not in finding.text
    assert "#add-a-primary-key" in finding.text


@pytest.mark.parametrize(
    ("expression", "is_escaped", "functions"),
    [
        ("uuid_to_bin(uuid())", True, {"uuid_to_bin", "uuid"}),
        (r"regexp_like(`v`,_utf8mb4\'f(\\\'g(\')", True, {"regexp_like"}),
        (r"select `db`.`stored`(1),'it\'s f(' AS `g(`,st_x(point(1,2))", False, set()),
    ],
)
def test_functions_of_an_expression(expression: str, is_escaped: bool, functions: set[str]) -> None:
    assert called(expression, is_escaped=is_escaped) == functions


@pytest.mark.parametrize(
    ("theirs", "ours", "lines"),
    [
        ({"sql_mode": "ANSI_QUOTES"}, {"sql_mode": "NO_AUTO_CREATE_USER,ANSI_QUOTES"}, []),
        ({"sql_mode": "ONLY_FULL_GROUP_BY"}, {"sql_mode": ""}, []),
        ({"sql_mode": "ONLY_FULL_GROUP_BY,NO_ZERO_DATE"}, {"sql_mode": ""}, ["sql_mode='NO_ZERO_DATE'"]),
        ({"sql_mode": ""}, {"sql_mode": "STRICT_TRANS_TABLES"}, ["sql_mode=''"]),
        (
            {"tx_isolation": "READ-COMMITTED"},
            {"transaction_isolation": "SERIALIZABLE"},
            ["transaction_isolation='READ-COMMITTED'"],
        ),
        (
            {"collation_server": "latin1_bin"},
            {"collation_server": "utf8mb4_bin"},
            ["collation_server='latin1_bin'"],
        ),
    ],
)
def test_the_lines_that_match_the_sources_settings(
    theirs: dict[str, str], ours: dict[str, str], lines: list[str]
) -> None:
    assert [line for _, line in unequal_settings(theirs, ours)] == lines


@pytest.mark.parametrize("is_stack", [True, False])
def test_only_a_stack_may_have_a_table_without_a_primary_key(is_stack: bool) -> None:
    (finding,) = schema_findings(with_tables("no primary key", "t"), is_stack=is_stack)
    assert finding.is_warning == is_stack
