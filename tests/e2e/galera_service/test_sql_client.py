"""`galera-swarm sql` takes what people type into `mariadb`, with files on the workstation."""

import gzip
import io
import lzma
import os
import pty
import select
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import redirect_stderr
from pathlib import Path

import pytest

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.shell import sql
from tests.e2e.galera_service.fake_ssh import FAKE_HOST, fake_stack
from tests.e2e.galera_service.members import Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

Run = Callable[..., tuple[int, str]]


@pytest.fixture
def run(lasting: Members, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd) -> Iterator[Run]:
    """Runs a statement as -e does, or bytes from stdin, in an empty database and directory."""
    lasting.bootstrap(1)
    lasting.sql(1, "CREATE OR REPLACE DATABASE d")
    lasting.sql(1, "CREATE TABLE d.doc (id INT PRIMARY KEY, body BLOB)")
    monkeypatch.setattr(sql, "connect", None, raising=False)
    outputs = fake_stack(lasting, monkeypatch, sql)
    monkeypatch.setattr(sql, "hosts", lambda _: {"db-1": FAKE_HOST})
    monkeypatch.chdir(tmp_path)

    def run(script: str | bytes | None) -> tuple[int, str]:
        if isinstance(script, bytes):
            (tmp_path / "stdin").write_bytes(script)
            monkeypatch.setattr(sys, "stdin", (tmp_path / "stdin").open())
        statement = script if isinstance(script, str) else None
        return sql.run_sql(
            outputs, statement=statement, member="galera-1", database="d"
        ), capfd.readouterr().out

    yield run
    assert lasting.inside(1, "ls -d /tmp/sql-*", check=False) == ""


@pytest.mark.parametrize("body", [b"a\r\nb\r\r\n", b"\xff\xfe\0\x80", b"x;\nsource y\n\x1a"])
@pytest.mark.parametrize("end", [b";", b"\\G"])
@pytest.mark.parametrize("mode", [b"", b"NO_BACKSLASH_ESCAPES"])
def test_binary_data_loads_byte_for_byte(run: Run, body: bytes, end: bytes, mode: bytes) -> None:
    insert = b"SET sql_mode = '%s';\r\nINSERT INTO doc VALUES (1, _binary'%s');\r\n" % (mode, body)
    status, printed = run(insert + b"SELECT HEX(body) FROM doc" + end)
    assert (status, printed.split()[-1]) == (0, body.hex().upper())


MYSQL_DUMP = b"""-- MySQL dump 10.13  Distrib 8.4.2, for Linux (x86_64)
/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;
SET @@SESSION.SQL_LOG_BIN= 0;
SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ '3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5';
INSERT INTO `doc` VALUES (1,'\\'utf8mb4_0900_bin\\',');
CREATE TABLE `t` (
  `n` varchar(9) COLLATE utf8mb4_0900_bin
) ENGINE=MyISAM COLLATE=utf8mb4_0900_ai_ci;
INSERT INTO `t` VALUES (@@sql_log_bin);
-- Dump completed
"""


@pytest.mark.parametrize("pack", [bytes, gzip.compress, lzma.compress])
def test_a_dump_of_mysql_loads_and_is_logged(run: Run, pack: Callable[[bytes], bytes]) -> None:
    assert run(pack(MYSQL_DUMP)) == (0, "")
    assert run("SELECT body, n + 0 AS n FROM doc, t") == (0, "body\tn\n'utf8mb4_0900_bin',\t1\n")
    assert run(pack(MYSQL_DUMP))[0] == 1


def test_a_compressed_dump_that_is_cut_short_is_no_success(run: Run) -> None:
    with pytest.raises(OperationError, match="gzip could not decompress"):
        run(gzip.compress(MYSQL_DUMP)[:-4])


def test_a_dump_of_all_databases_loads_without_its_accounts(run: Run, lasting: Members) -> None:
    lasting.sql(1, "CREATE USER dumped")
    with lasting.unrestricted(1):
        lasting.sql(1, "CREATE TABLE d.old (n INT PRIMARY KEY) ENGINE = Aria TRANSACTIONAL = 1 SELECT 7 AS n")
        login = 'MYSQL_PWD="$(cat /run/secrets/galera_root_password)"'
        dump = lasting.inside(1, f"{login} mariadb-dump -uroot --all-databases --add-drop-database")
        lasting.sql(1, "DROP DATABASE d")
    lasting.sql(1, "CREATE DATABASE d")
    lasting.sql(1, "DROP USER dumped")
    with redirect_stderr(io.StringIO()) as notes:
        assert run(dump.encode()) == (0, "")
    assert ["InnoDB" in notes.getvalue(), "`mysql` is left out" in notes.getvalue()] == [True, True]
    assert run("INSERT INTO old VALUES (8); SELECT n FROM old") == (0, "n\n7\n8\n")
    assert lasting.sql(1, "SELECT 1 FROM mysql.global_priv WHERE User = 'dumped'") == ()


def test_vertical_output(run: Run) -> None:
    assert run("SELECT 1 AS a\\G SELECT 2 AS b") == (0, f"{'*' * 27} 1. row {'*' * 27}\na: 1\nb\n2\n")


def test_source_reads_files_of_the_workstation(run: Run) -> None:
    Path("inner one.sql").write_bytes(b"\xef\xbb\xbfINSERT INTO doc VALUES (2, 'no semicolon')")
    Path("part.sql").write_bytes(
        b"DELIMITER ;;\r\nCREATE PROCEDURE p() BEGIN INSERT doc VALUES (1, ''); END ;;\r\nDELIMITER ;\r\n"
        b"CALL p(); -- it's done\r\n\\. inner one.sql\r\n"
    )
    assert run(b"use d\nsource part.sql\nSELECT COUNT(*) AS n FROM doc;") == (0, "n\n2\n")
    with pytest.raises(OperationError, match=r"cannot read missing\.sql on this machine"):
        run("DELETE FROM doc WHERE id = 1; source missing.sql; DELETE FROM doc")
    assert run("SELECT id FROM doc") == (0, "id\n2\n")


def test_load_data_local_reads_a_file_of_the_workstation(run: Run) -> None:
    Path("it's.csv").write_bytes(b"6,six\n7,\xff\n")
    load = "load data\n local infile 'it''s.csv' INTO TABLE doc CHARACTER SET binary FIELDS TERMINATED BY ','"
    assert run(f"{load}; SELECT HEX(body) AS b FROM doc") == (0, "b\n736978\nFF\n")
    assert run(f"{load.replace('doc', 'missing')}; SELECT 1") == (1, "")


def test_the_interactive_shell_reads_them_through_a_local_client(
    run: Run, lasting: Members, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """The member's client takes the place of an installed one."""
    docker("cp", "--follow-link", f"{lasting.name(1)}:/usr/bin/mariadb", str(tmp_path / "mariadb"))
    if subprocess.run([tmp_path / "mariadb", "--version"], capture_output=True, check=False).returncode:
        pytest.skip("this machine lacks the libraries of the image's client")
    Path("part.sql").write_text("INSERT INTO doc VALUES (5, 'from a part');\n")
    terminal, users_end = pty.openpty()
    popen = subprocess.Popen

    def on_terminal(words: list[str], **how: object) -> subprocess.Popen[bytes]:
        if words[0] == str(tmp_path / "mariadb"):
            how |= dict.fromkeys(("stdin", "stdout", "stderr"), users_end)
        return popen(words, **how)

    monkeypatch.setattr(subprocess, "Popen", on_terminal)
    monkeypatch.setattr(sql, "is_interactive", lambda: True)
    monkeypatch.setattr(sql, "local_client", lambda: str(tmp_path / "mariadb"))
    os.write(terminal, b"source part.sql\nSELECT body, CURRENT_USER() FROM doc\\G\nexit\n")
    assert run(None)[0] == 0
    eventually("the output", lambda: bool(select.select([terminal], [], [], 0)[0]))
    shown = os.read(terminal, 65536).decode()
    assert [
        text for text in ("galera-1 [d]>", "body: from a part", "root@localhost") if text not in shown
    ] == []


def test_set_global_is_named_with_its_option_until_it_is_set_back(run: Run) -> None:
    with redirect_stderr(io.StringIO()) as warned:
        assert run("SET GLOBAL time_zone = '+09:00', GLOBAL key_buffer_size = 1 << 20")[0] == 0
    assert "\n  default_time_zone = +09:00\n" in warned.getvalue()
    assert "\n  key_buffer_size = 1048576\n" in warned.getvalue()
    with redirect_stderr(io.StringIO()) as warned:
        assert run("SET @@global.time_zone = SYSTEM, @@global.key_buffer_size = 8 << 20")[0] == 0
    assert warned.getvalue() == ""
