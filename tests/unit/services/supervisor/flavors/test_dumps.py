"""Tests how the dumps of other servers are made loadable for MariaDB."""

import re

from galera_swarm.services.agent_common import dumps
from galera_swarm.settings import collations

HEADER = "-- MySQL dump 10.13  Distrib 8.0.36, for Linux (x86_64)"
MYSQL = """SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ '3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5,
4e11fa47-71ca-11e1-9e33-c80aa9429562:1-7';
CHANGE REPLICATION SOURCE TO SOURCE_LOG_FILE='binlog.000002', SOURCE_LOG_POS=157;
CREATE TABLE `t` (`n` varchar(9) COLLATE utf8mb4_0900_as_cs) COLLATE=utf8mb4_0900_ai_ci;
ALTER TABLE `t` ADD `b` char(1) COLLATE utf8mb4_0900_bin, ADD `d` char(1) COLLATE utf8mb4_de_pb_0900_ai_ci;
INSERT INTO `t` VALUES ('utf8mb4_0900_ai_ci');
"""


def adapted(dump: str) -> list[str]:
    """Return the lines that follow the header of a MySQL dump."""
    lines = f"{HEADER}\n{dump}".encode().splitlines(keepends=True)
    header, *others = b"".join(dumps.for_mariadb(lines)).decode().splitlines()
    assert header == HEADER
    return others


def test_a_dump_of_mysql_is_adapted_line_by_line() -> None:
    assert adapted(MYSQL) == [
        "",
        "",
        "CHANGE MASTER TO MASTER_LOG_FILE='binlog.000002', MASTER_LOG_POS=157;",
        "CREATE TABLE `t` (`n` varchar(9) COLLATE utf8mb4_uca1400_nopad_as_cs)"
        " COLLATE=utf8mb4_uca1400_nopad_ai_ci;",
        "ALTER TABLE `t` ADD `b` char(1) COLLATE utf8mb4_nopad_bin,"
        " ADD `d` char(1) COLLATE utf8mb4_uca1400_german2_nopad_ai_ci;",
        "INSERT INTO `t` VALUES ('utf8mb4_0900_ai_ci');",
    ]


def test_gtids_on_one_line_do_not_take_the_next_statement_with_them() -> None:
    dump = "DO 1;\nSET @@GLOBAL.GTID_PURGED='3e11fa47:1-5';\nCREATE DATABASE `shop`;\n"
    assert adapted(dump) == ["DO 1;", "", "CREATE DATABASE `shop`;"]


def test_collations_have_the_names_that_the_check_offers() -> None:
    shared = set(collations.of_mysql("utf8mb4")).intersection(collations.of_mariadb("utf8mb4"))
    theirs = sorted(name for name in shared if re.search("_0900_a[is]_c[is]$", name))
    assert theirs
    assert adapted("\n".join(theirs)) == [collations.counterpart(name, collations.NEWEST) for name in theirs]
