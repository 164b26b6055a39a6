"""Databases with the definitions and values that a copy most easily gets wrong."""

import random
import struct

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.replication.replication_agent.server import Server

ODD = "ödd `d%b"
DATABASES = ("shop", ODD)
ACCOUNTS = 20
_ODD = identifier(ODD)

_TABLES = (
    "CREATE DATABASE shop CHARACTER SET utf8mb4",
    f"CREATE DATABASE {_ODD} COLLATE latin1_german2_ci",
    "USE shop",
    "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', foreign_key_checks = 0",
    "CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT NOT NULL)",
    "CREATE TABLE transfers (id BIGINT AUTO_INCREMENT PRIMARY KEY, account INT, note VARCHAR(20),"
    " FOREIGN KEY (account) REFERENCES accounts (id))",
    "INSERT INTO accounts VALUES " + ",".join(f"({n}, 0)" for n in range(ACCOUNTS)),
    "INSERT INTO transfers VALUES (0, 999, 'an orphan')",
    "CREATE TABLE numbers (id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT, d DOUBLE, r FLOAT(9,3),"
    " n DECIMAL(65,30), u BIGINT UNSIGNED, z INT(6) ZEROFILL, b BIT(64), y YEAR)",
    f"INSERT INTO numbers VALUES (0, 3.4028234e38, -1.7976931348623157e308, 123456.789,"
    f" -{'9' * 35}.{'9' * 30},"
    " 18446744073709551615, 42, 0xFFFFFFFFFFFFFFFF, 0), (1, 1e-45, 5e-324, 0, 0, 0, 0, 0, 2155),"
    " (2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL), (3, 1e15, 7, 1, 1, 1, 1, 0x27, 2000)",
    "CREATE TABLE times (id INT AUTO_INCREMENT PRIMARY KEY, d DATE, t TIME(6), dt DATETIME(6),"
    " ts TIMESTAMP(3) NULL DEFAULT '2020-10-25 00:30:00') AUTO_INCREMENT = 5000",
    "INSERT INTO times VALUES (1, '0000-00-00', '-838:59:59', '2021-02-31 00:00:00.000001', 0),"
    " (2, '2020-00-00', '00:00:00.5', '9999-12-31 23:59:59.999999', '2038-01-19 03:14:07'),"
    " (3, NULL, 0, 0, NULL)",
    "CREATE TABLE texts (id INT PRIMARY KEY, u VARCHAR(20) DEFAULT 'é\\\\', l VARCHAR(20) CHARSET latin1,"
    " s VARCHAR(20) CHARSET sjis, w CHAR(9) CHARSET utf16, lw TEXT CHARSET utf32, ls TEXT CHARSET gbk,"
    " b BINARY(4) DEFAULT 0xFF00275C, e ENUM('2', '1', '', 'é'), m SET('a', 'b', '4'), FULLTEXT (u))",
    "INSERT INTO texts VALUES (1, '😀''\\\\\\0\\Z\\n %s ', X'81E9FF', X'955C',"
    " '😀''', 'é''', X'BF5C', X'00', 1, 7),"
    " (2, 'NULL', '', '', '', '', '', '', '', ''), (3, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL),"
    " (4, '', ' ', 'a', 'a', 'a', 'a', 'abcd', 'no label', '4')",
    "CREATE TABLE shapes (id INT PRIMARY KEY, p POINT NOT NULL, g GEOMETRY, SPATIAL KEY (p))",
    "INSERT INTO shapes VALUES (1, POINT(0.1, 1e-9), ST_GeomFromText('LINESTRING(0 0, 1 1)', 4326)),"
    " (2, POINT(1, 2), NULL)",
    "CREATE TABLE derived (id INT PRIMARY KEY, v INT AS (id * 2) VIRTUAL, s INT AS (id + 1) STORED,"
    " hidden INT INVISIBLE, CHECK (id > 0)) PARTITION BY HASH (id) PARTITIONS 3",
    "INSERT INTO derived (id, hidden) VALUES (1, 10), (2, 20), (3, NULL)",
    "CREATE TABLE blobs (id INT PRIMARY KEY, a LONGBLOB, b LONGTEXT, c BLOB)",
    "INSERT INTO blobs VALUES (1, REPEAT(X'005C27', 3000000), REPEAT('''é', 3000000), NULL),"
    " (2, REPEAT('x', 5000000), '', ''), (3, REPEAT(X'FF', 70000), NULL, 'c')",
    "CREATE TABLE many (id INT PRIMARY KEY, word CHAR(32), pad VARCHAR(300), UNIQUE (word))",
    "INSERT INTO many SELECT n, MD5(n), REPEAT('p', n % 300) FROM (SELECT a.id * 400 + b.id * 20 + c.id AS n"
    " FROM accounts a, accounts b, accounts c) numbered",
    "CREATE TABLE documents (FTS_DOC_ID BIGINT UNSIGNED NOT NULL PRIMARY KEY, t CHAR(32), FULLTEXT (t))",
    "INSERT INTO documents SELECT id + 1, word FROM many WHERE id < 5100 ORDER BY id",
    "CREATE TABLE vacant (id INT PRIMARY KEY, mood VARCHAR(9) NOT NULL DEFAULT '😀?')",
    f"CREATE TABLE {_ODD}.`a ``%s'.é` (`select` INT PRIMARY KEY, `b``%` TEXT)",
    f"INSERT INTO {_ODD}.`a ``%s'.é` VALUES (1, 'ß')",
)
_PROGRAMS = (
    "SET sql_mode = 'STRICT_ALL_TABLES'",
    "CREATE FUNCTION twice(n INT) RETURNS INT DETERMINISTIC RETURN n * 2",
    "CREATE VIEW z_inner AS SELECT twice(id) AS n, '😀' AS face FROM derived",
    "CREATE SQL SECURITY INVOKER VIEW a_outer AS SELECT SUM(n) AS total, MAX(face) AS face FROM z_inner",
    f"CREATE VIEW {_ODD}.elsewhere AS SELECT * FROM shop.a_outer",
    "CREATE USER IF NOT EXISTS not_copied",
    "GRANT ALL ON shop.* TO not_copied",
    "CREATE DEFINER = not_copied FUNCTION theirs() RETURNS INT DETERMINISTIC RETURN 1",
    "CREATE DEFINER = not_copied VIEW z_theirs AS SELECT theirs() AS n",
    "CREATE DEFINER = not_copied VIEW a_theirs AS SELECT n FROM z_theirs",
    "CREATE TRIGGER z_first BEFORE INSERT ON transfers FOR EACH ROW SET NEW.note = CONCAT(NEW.note, '1')",
    "CREATE TRIGGER a_second BEFORE INSERT ON transfers FOR EACH ROW SET NEW.note = CONCAT(NEW.note, '2')",
    "SET time_zone = '+05:30'",
    "CREATE EVENT ` ON COMPLETION PRESERVE ENABLE` ON SCHEDULE EVERY 1 DAY STARTS '2036-01-01 00:00:00'"
    " DO DELETE FROM vacant",
    "SET sql_mode = 'ANSI_QUOTES,PIPES_AS_CONCAT,NO_BACKSLASH_ESCAPES'",
    f"USE {_ODD}",
    "SET NAMES latin1",
    b"""CREATE PROCEDURE "greet"() BEGIN SELECT HEX('\xe9' || '\\'); END""",
    b"CREATE VIEW `\xe9` AS SELECT '\xe9' AS letter",
    "SET NAMES utf8mb4, sql_mode = '', time_zone = '+00:00'",
    f"ALTER DATABASE {_ODD} COLLATE latin1_bin",
    "USE shop",
)
_ONLY_MARIADB = (
    "CREATE SEQUENCE tickets START WITH 100 NOCACHE",
    "CREATE TABLE special (id INT PRIMARY KEY DEFAULT NEXTVAL(tickets), u UUID, i INET6, j JSON,"
    " c TEXT COMPRESSED, k VARCHAR(200) COMPRESSED)",
    "INSERT INTO special (u, i, j, c, k) VALUES (UUID(), '::ffff:1.2.3.4', '{\"a\":  1}', REPEAT('c', 999),"
    " REPEAT('k', 200)), (NULL, NULL, NULL, NULL, NULL)",
    "CREATE TABLE prices (id INT PRIMARY KEY, price INT) WITH SYSTEM VERSIONING",
    "CREATE TABLE rates (id INT PRIMARY KEY, rate INT, since TIMESTAMP(6) AS ROW START,"
    " until TIMESTAMP(6) AS ROW END, PERIOD FOR SYSTEM_TIME (since, until)) WITH SYSTEM VERSIONING",
    "INSERT INTO prices VALUES (1, 1), (2, 2)",
    "INSERT INTO rates (id, rate) VALUES (1, 1), (2, 2)",
    "UPDATE prices SET price = 3 WHERE id = 1",
    "DELETE FROM rates WHERE id = 2",
    "SET sql_mode = ORACLE",
    "CREATE PACKAGE tools AS FUNCTION one RETURN INT; END",
    "CREATE PACKAGE BODY tools AS FUNCTION one RETURN INT AS BEGIN RETURN 1; END; END",
    "SET sql_mode = ''",
)


def create(source: Server) -> None:
    """Create the databases as root, on a server that does not have them yet."""
    for statement in (*_TABLES, *_PROGRAMS, *(() if source.is_mysql else _ONLY_MARIADB)):
        source.rows(statement)
    draw = random.Random(1)  # noqa: S311 -- test data
    floats = [struct.unpack("<f", struct.pack("<I", draw.randrange(0x7F000000)))[0] for _ in range(500)]
    rows = (f"({value!r}, {-draw.random() * 10.0 ** draw.randrange(-300, 300)!r})" for value in floats)
    source.rows(f"INSERT INTO numbers (f, d) VALUES {','.join(rows)}")
    source.rows("INSERT INTO numbers (d) SELECT POW(10, CAST(id AS SIGNED) - 25) / 3 FROM many WHERE id < 50")
