"""Init scripts as people save them: what is taken, and what is refused before a server is ordered."""

import gzip
import io
import json
import lzma
import time
from functools import partial
from pathlib import Path

import pytest

from galera_swarm.settings.checks import init_scripts
from galera_swarm.settings.validation import validate
from tests.unit.settings.config import MISSING, problems_of, severity_of, spoil

TABLE = b"CREATE TABLE shop.t (a INT);\n"
DUMP = """\
-- MariaDB dump 10.19  Distrib 10.11.14-MariaDB, for debian-linux-gnu (x86_64)
--
-- Host: localhost    Database: shop
-- ------------------------------------------------------
-- Server version\t10.11.14-MariaDB-0+deb12u2

/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
{use}
--
-- Table structure for table `customer`
--

DROP TABLE IF EXISTS `customer`;
CREATE TABLE `customer` (`id` int(11) NOT NULL) ENGINE=InnoDB;
-- Dump completed on 2025-10-01 12:00:00
"""
MYSQL = DUMP.replace("MariaDB dump 10.19  Distrib 10.11.14-MariaDB", "MySQL dump 10.13  Distrib 8.0.36")


def of_all(dump: str) -> bytes:
    return dump.replace("Database: shop", "Database: ").format(use="USE `mysql`;").encode()


# A test id, the file's name and content, and a part of its problem; empty if it is accepted.
FILES: list[tuple[str, str, bytes, str]] = [
    ("SQL", "10-schema.sql", TABLE, ""),
    ("capitals", "10-SCHEMA.SQL", TABLE, ""),
    ("blanks and letters", "10 größere Tabellen (neu).sql", TABLE, ""),
    ("a UTF-8 mark and Windows line ends", "10.sql", b"\xef\xbb\xbf" + TABLE.replace(b"\n", b"\r\n"), ""),
    ("shell", "20.sh", b"#!/bin/sh\n", ""),
    ("packed by gzip", "30.sql.gz", gzip.compress(TABLE), ""),
    ("packed by xz", "30.sql.xz", lzma.compress(TABLE), ""),
    ("packed by zstd", "30.sql.zst", b"\x28\xb5\x2f\xfd\x00", ""),
    ("packed, and not named so", "30.sql", gzip.compress(TABLE), ""),
    ("named as packed, and plain", "30.sql.gz", TABLE, ""),
    ("hidden", ".gitkeep", b"", ""),
    ("cut short while packed", "30.sql.gz", gzip.compress(TABLE)[:-9], "cannot be read"),
    ("damaged while packed", "30.sql.gz", b"\x1f\x8b\x08\x00" + b"?" * 40, "cannot be read"),
    ("no script", "README.md", b"", "not an init script"),
    ("a left-over of an editor", "10.sql~", TABLE, "not an init script"),
    ("a control character", "10\a.sql", TABLE, "control character"),
    ("UTF-16 by PowerShell", "10.sql", TABLE.decode().encode("utf-16"), "--result-file"),
    ("UTF-16 without a mark", "10.sh", "echo".encode("utf-16-le"), "UTF-8"),
    ("a zip archive", "10.sql", b"PK\x03\x04...", "zip"),
    ("messages of the dump", "10.sql", b"mysqldump: [Warning] Using a password\n" + TABLE, "2>&1"),
    ("a dump of MySQL's accounts", "10.sql", of_all(MYSQL), "--databases"),
    ("a dump of MariaDB's accounts", "10.sql", of_all(DUMP), ""),
]


def reported(root: Path, name: str, text: bytes, **changes: object) -> list[str]:
    """Return the severity and text of each problem of one script."""
    (root / "init").mkdir(exist_ok=True)
    (root / "init" / name).write_bytes(text)
    found = problems_of(
        spoil({"database.initScripts": "init", **{key.replace("__", "."): v for key, v in changes.items()}}),
        root,
    )
    assert all(problem.key == "database.initScripts" for problem in found)
    return [f"{severity_of(problem)}: {problem}" for problem in found]


@pytest.mark.parametrize(
    ("name", "text", "words"), [file[1:] for file in FILES], ids=[file[0] for file in FILES]
)
def test_each_file_is_taken_or_refused_by_name(tmp_path: Path, name: str, text: bytes, words: str) -> None:
    found = reported(tmp_path, name, text)
    assert [problem.startswith("error: ") and words in problem for problem in found] == (
        [True] if words else []
    ), found


def test_a_directory_among_them_is_refused(tmp_path: Path) -> None:
    (tmp_path / "init" / "more.sql").mkdir(parents=True)
    (problem,) = reported(tmp_path, "10.sql", TABLE)
    assert "more.sql" in problem
    assert "is not a file" in problem


WHOLE = DUMP.format(use="USE `shop`;\n" + "".join(f"DO {row};\n" for row in range(200_000))).encode()
PACKERS = [bytes, gzip.compress, partial(lzma.compress, preset=0)]


@pytest.mark.parametrize("pack", PACKERS)
@pytest.mark.parametrize(
    ("text", "words"),
    [
        (b"", "is empty"),
        (b"\xef\xbb\xbf\n", "is empty"),
        (WHOLE[:-70], "truncated"),
        (WHOLE[:150], "truncated"),
    ],
    ids=["empty", "blank", "without its end", "only the header"],
)
def test_an_incomplete_dump_is_refused(tmp_path, pack, text, words) -> None:
    (problem,) = reported(tmp_path, "10.sql", pack(text))
    assert problem.startswith("error: ")
    assert words in problem


@pytest.mark.parametrize("pack", PACKERS)
def test_a_complete_dump_may_have_further_statements(tmp_path, pack) -> None:
    assert reported(tmp_path, "10.sql", pack(WHOLE + TABLE * 100)) == []


@pytest.mark.parametrize("pack", PACKERS[1:])
def test_an_interrupted_copy_of_a_long_compressed_script_is_refused(tmp_path, pack) -> None:
    (problem,) = reported(tmp_path, "10.sql.gz", pack(WHOLE.partition(b"\n")[2])[:-100])
    assert problem.startswith("error: ")
    assert "cannot be read" in problem


@pytest.mark.parametrize(
    "text", [b"", WHOLE[:-70], b"CREATE TABLE t (a INT);"], ids=["empty", "cut", "no USE"]
)
@pytest.mark.parametrize(("kind", "status"), [("galera:ClusterBirth", 0), ("swarm:PinnedImage", 1)])
def test_scripts_that_no_longer_run_block_nothing(tmp_path, text, kind, status) -> None:
    (tmp_path / "init").mkdir()
    (tmp_path / "init" / "10.sql").write_bytes(text)
    config = spoil({"database.initScripts": "init", "database.databases": [{"name": "a"}, {"name": "b"}]})
    config["cloud"]["apiKey"] = {"secure": "v1:a:b"}
    (tmp_path / "Pulumi.dev.yaml").write_text(json.dumps({"config": config}))
    state = {"deployment": {"resources": [{"urn": "urn::a", "type": f"pulumi-python:dynamic/{kind}"}]}}
    assert validate("dev", tmp_path, io.StringIO(json.dumps(state))) == status


def test_too_much_is_refused_at_once(tmp_path: Path) -> None:
    (tmp_path / "init").mkdir()
    for name in ("1.sql", "2.sql"):
        with (tmp_path / "init" / name).open("wb") as dump:
            dump.truncate(init_scripts.MOST_BYTES // 2 + 1)
    begun = time.thread_time()
    (problem,) = reported(tmp_path, "3.sql", TABLE)
    assert "the maximum is 1024" in problem
    assert time.thread_time() - begun < 1


# The beginning of a script, and whether its tables need a database from elsewhere.
HOMELESS: list[tuple[str, bool]] = [
    (DUMP.format(use=""), True),
    (DUMP.format(use="USE `shop`;"), False),
    ("create table t (a int)", True),
    ("CREATE TABLE IF NOT EXISTS `t` (a int);", True),
    ("CREATE TABLE IF NOT EXISTS `a``b`.`t` (a int);", False),
    ("CREATE TABLE shop . t (a int);", False),
    ("CREATE OR REPLACE TABLE t (a int);", True),
    ("CREATE TEMPORARY TABLE t (a int);", True),
    ("INSERT INTO t VALUES (1);", True),
    ("INSERT IGNORE INTO t (a) VALUES (1);", True),
    ("INSERT INTO shop.t VALUES ('USE x; ');", False),
    ("LOCK TABLES `t` WRITE;", True),
    ("-- USE shop;\n# USE shop;\n/* USE shop; */ INSERT INTO t VALUES (1);", True),
    (
        "/*!40000 DROP DATABASE IF EXISTS `shop`*/;\nCREATE DATABASE shop; use shop; CREATE TABLE t (a int);",
        False,
    ),
    ("CREATE DATABASE app; CREATE TABLE app.t (a int);", False),
    ("SET @a = 'CREATE TABLE t'; SET @b = \"USE x\"; CREATE TABLE t (a int);", True),
    ("CREATE USER table@'%' IDENTIFIED BY 'create table t';", False),
    ("\\u shop\nCREATE TABLE t (a int);", False),
    ("source other.sql\nCREATE TABLE t (a int);", False),
    ("DELIMITER $$\nCREATE PROCEDURE shop.p() BEGIN INSERT INTO t VALUES (1); END $$", False),
    ("CREATE TABLE t (a int", True),
    ("'", False),
]


@pytest.mark.parametrize(("text", "is_homeless"), HOMELESS)
def test_tables_without_a_database_need_one_declared(tmp_path: Path, text: str, is_homeless: bool) -> None:
    one_database = {"database.databases": [{"name": "shop"}], "database.users": MISSING}
    assert reported(tmp_path, "10.sql", text.encode(), **one_database) == []
    for changes, remedy in (({}, "USE shop;"), ({"database.databases": []}, "database.databases")):
        found = reported(tmp_path, "10.sql", text.encode(), **changes)
        assert len(found) == int(is_homeless), found
        assert all(
            problem.startswith("error: ") and "names no database" in problem and remedy in problem
            for problem in found
        )


def test_the_clients_own_database_counts(tmp_path: Path) -> None:
    chosen = {"database.myCnf": "[mysql]\ndatabase=shop\n"}
    assert reported(tmp_path, "10.sql", b"CREATE TABLE t (a int);", **chosen) == []


# How a script makes the database shop, declared with utf8mb4's default, and what in it disagrees.
CREATED: list[tuple[str, str]] = [
    ("CREATE DATABASE shop;", ""),
    ("CREATE DATABASE /*!32312 IF NOT EXISTS*/ `shop` /*!40100 DEFAULT CHARACTER SET utf8mb4 */;", ""),
    ("create schema shop charset utf8mb4 collate utf8mb4_general_ci;", ""),
    ("CREATE DATABASE `other` DEFAULT CHARACTER SET latin1;", ""),
    ("CREATE DATABASE IF NOT EXISTS `shop` /*!40100 DEFAULT CHARACTER SET latin1 */;", "latin1"),
    ("CREATE DATABASE Shop CHARACTER SET = utf8;", "utf8mb3"),
    ("CREATE DATABASE shop CHARSET 'latin1';", "latin1"),
    ("CREATE DATABASE shop /* was CHARSET latin1 */ COMMENT 'not CHARSET latin2';", ""),
    (
        "CREATE DATABASE `shop` /*!40100 DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci */"
        " /*!80016 DEFAULT ENCRYPTION='N' */;",
        "utf8mb4_uca1400_nopad_ai_ci",
    ),
]


@pytest.mark.parametrize("packed", [False, True])
@pytest.mark.parametrize(("statement", "other"), CREATED)
def test_another_character_set_than_the_declared_one_is_reported(
    tmp_path: Path, statement: str, other: str, packed: bool
) -> None:
    text = b"SET @a = '%s';\n" % (b"1" * 1000) * 2200 + statement.encode() + b"\n"
    found = reported(tmp_path, "10.sql", gzip.compress(text, 1) if packed else text)
    assert len(found) == int(bool(other)), found
    assert all(
        problem.startswith("warning: ") and other in problem and "utf8mb4_general_ci" in problem
        for problem in found
    )
