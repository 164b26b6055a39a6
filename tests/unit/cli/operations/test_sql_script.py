"""Tests what `galera-swarm sql` finds in a script, and that it changes nothing else."""

import io
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.shell.script import Command, LocalLoad, Script


def pieces(script: bytes):
    return list(Script().pieces(io.BytesIO(script)))


def shown(script: bytes) -> bytes:
    def encode(piece) -> bytes:
        if isinstance(piece, LocalLoad):
            return b"%s<%s>%s" % (piece.before, bytes(piece.path), piece.after)
        return b"<%s>" % piece.text if isinstance(piece, Command) else piece

    return b"".join(map(encode, pieces(script)))


FRAGMENTS = [
    b";",
    b"\n",
    b"\r\n",
    b"source part\n",
    b"\\G",
    b"LOAD DATA LOCAL INFILE ",
    b"--",
    b"#",
    b"\0\xff",
]
TEXT = st.lists(st.sampled_from(FRAGMENTS)).map(b"".join)


@given(st.lists(st.tuples(st.sampled_from([b"'%s'", b'"\\"%s"', b"`%s `", b"/* %s */", b"'a''%s'"]), TEXT)))
def test_strings_names_and_comments_pass_unchanged(parts):
    script = b"".join(b"SELECT %s;\n" % (form % text) for form, text in parts)
    assert shown(script) == script


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (b"source part", b"DO 1\n;\n\n"),
        (b"-- it's\n/* a */ SOURCE part; DO 2;\n", b"-- it's\n/* a */ DO 1\n;\n DO 2;\n"),
        (b"SELECT a,\nsource FROM t;\n", b"SELECT a,\nsource FROM t;\n"),
        (b"DELIMITER //\r\nDO 1;\nsource x//\n", b"DELIMITER //\nDO 1;\nsource x//\n"),
        (b"use shop\nSELECT \\N\\G\n", b"use shop\n;\nSELECT \\N<\\G>\n"),
        (b"LOAD DATA LOCAL INFILE 'a\\'b' INTO TABLE t;\n", b"LOAD DATA LOCAL INFILE <a'b> INTO TABLE t;\n"),
        (b"CALL p('C:\\','D:\\Games');\n", b"CALL p('C:\\','D:\\Games');\n"),
        (b"DO '\\\"a\\\",', '\\\\'; source part\n", b"DO '\\\"a\\\",', '\\\\'; DO 1\n;\n\n"),
        (b"use shop -- why\n", b"use shop -- why\n;\n"),
        (b"LOAD DATA INFILE 'a' INTO TABLE t\n", b"LOAD DATA INFILE 'a' INTO TABLE t\n"),
    ],
)
def test_what_is_found(script, expected, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("part").write_bytes(b"DO 1")
    assert shown(script) == expected


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (b"source part\n", "include each other"),
        (b"/*M!999999\\- enable the sandbox mode */;\nsource other\n", "a dump may not read"),
        (b"DO 'a", "ends inside a string"),
    ],
)
def test_what_is_refused(content, problem, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("part").write_bytes(content)
    with pytest.raises(OperationError, match=problem):
        pieces(b"source part\n")


def test_files_are_found_where_the_command_was_typed(tmp_path, monkeypatch):
    (tmp_path / "part").write_bytes(b"DO 1")
    monkeypatch.setenv("GALERA_SWARM_STARTED_IN", str(tmp_path))
    assert shown(b"source part").startswith(b"DO 1")


DUMP = b"/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;\n"
QUOTES = b"INSERT INTO t VALUES ('a \\'b\\', c');\n"


@pytest.mark.parametrize(
    "script",
    [
        b"CREATE TABLE t (\n a INT -- it's\n) ENGINE=%s;\n",
        b"DO 1; /* a */ create or replace table t (a INT) engine '%s' COMMENT 'ENGINE=MyISAM';\n",
        b"CREATE TABLE engineheap (a INT) COMMENT '\xe4' ENGINE /* old */ = `%s`;\n",
        b"CREATE TABLE shop.select (a INT) ENGINE=%s;\n",
        b"/*!50001 CREATE TABLE `v` (\n `a` tinyint\n) ENGINE=%s */;\n",
        b"CREATE TABLE t (a INT) ENGINE=%s\n/*!50100 PARTITION BY KEY (a) (PARTITION p ENGINE = %s) */;\n",
        b"CREATE TABLE t (engine TEXT CHECK (engine = 'Aria')) ENGINE=%s SELECT 1 WHERE engine = 'Aria';\n",
        DUMP + QUOTES + b"INSERT INTO t VALUES ('NO_BACKSLASH_ESCAPES\\'');\nCREATE TABLE u ENGINE=%s;\n",
    ],
)
@pytest.mark.parametrize("engine", [b"MyISAM", b"aria", b"MEMORY"])
def test_new_tables_get_innodb(script, engine):
    assert shown(script.replace(b"%s", engine)) == script.replace(b"%s", b"InnoDB")


@pytest.mark.parametrize(
    "script",
    [
        b"CREATE TEMPORARY TABLE t (a INT) ENGINE=MEMORY;\n",
        b"CREATE TABLE t (a INT) ENGINE=InnoDB ROW_FORMAT=FIXED /* ENGINE=Aria */;\n",
        b"INSERT INTO t VALUES ('\nCREATE TABLE t (a INT) ENGINE=MyISAM;\n');\n",
        b"CREATE TABLE t (\na CHAR(3) DEFAULT 'C:\\', b TEXT DEFAULT ') ENGINE=MyISAM');\n",
        b"SET NAMES sjis;\n" + DUMP + b"DO '\x95\\', ';\nCREATE TABLE t ENGINE=MyISAM';\n",
        b"-- Current Database: `mysql`\nDO 1;\n",
    ],
)
def test_what_only_looks_like_a_table_or_a_dump_stays(script):
    assert shown(script) == script


def test_a_cancelled_statement_comes_before_its_command():
    assert shown(b"CREATE TABLE t \\c DO 1;\n") == b"CREATE TABLE t <\\c> DO 1;\n"


@pytest.mark.parametrize("end", [b"-- Current Database: `shop`\n", b"-- Dump completed on\n"])
def test_the_system_database_of_a_dump_is_left_out_and_its_lines_still_count(end):
    system = b"-- Current Database: `mysql`\nDROP DATABASE mysql;\n"
    assert shown(DUMP + system + end + b"DO 1;\n") == DUMP + b"\n\n" + end + b"DO 1;\n"
