"""Makes the dumps of other servers loadable, for init scripts and for `galera-swarm sql`.

No line is deleted, since errors cite line numbers. Lines that begin with INSERT hold rows and stay unchanged.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import chain, islice

#: How a dump's header and its last line begin. A dump without comments has neither.
HEADERS, LAST_LINE = (b"-- MySQL dump ", b"-- MariaDB dump "), b"-- Dump completed"
#: The program that decompresses each format, by the format's first two bytes.
DECOMPRESSORS = {b"\x1f\x8b": "gzip", b"\xfd7": "xz", b"(\xb5": "zstd"}
_USE_MYSQL = b"USE `mysql`;"
#: This replaces that statement where a dump's system tables are incompatible with ours.
_FOREIGN_ACCOUNTS = (
    b"SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'accounts of another kind of server: dump with --databases';"
)
_DROP_USER_TABLE = b"DROP TABLE IF EXISTS `user`;"
#: The languages in MySQL's collation names, and the same in MariaDB's.
LANGUAGES_OF_MYSQL = {
    **{"cs": "czech", "da": "danish", "de_pb": "german2", "eo": "esperanto", "es": "spanish"},
    **{"es_trad": "spanish2", "et": "estonian", "hr": "croatian", "hu": "hungarian", "is": "icelandic"},
    **{"la": "roman", "lt": "lithuanian", "lv": "latvian", "pl": "polish", "ro": "romanian", "sk": "slovak"},
    **{"sl": "slovenian", "sv": "swedish", "tr": "turkish", "vi": "vietnamese"},
}
_COLLATION = re.compile(f"utf8mb4_(?:0900_bin|(?:({'|'.join(LANGUAGES_OF_MYSQL)})_)?0900_)".encode())


def for_mariadb(dump: Iterable[bytes]) -> Iterator[bytes]:
    """The dump is given by its lines, each with its end."""
    lines = iter(dump)
    header = list(islice(lines, 9))
    if any(line.startswith(b"-- MySQL dump ") for line in header):
        return map(_in_mariadbs_terms, _without_source(chain(header, lines)))
    return _with_user_view(chain(header, lines))


def for_percona(dump: Iterable[bytes]) -> Iterator[bytes]:
    """Its client cannot parse the first line of a MariaDB dump."""
    lines = iter(dump)
    first = [re.sub(rb"^/\*M!999999\\- .*", b"", line) for line in islice(lines, 1)]
    return _without_source(chain(first, lines))


def _without_source(lines: Iterable[bytes]) -> Iterator[bytes]:
    """Refuse the source's system tables, and remove its GTIDs.

    The line that would keep an import out of the binary log, and so out of the backups' archive, goes too.
    """
    in_gtids = False
    for line in lines:
        if line.startswith(b"INSERT "):
            yield line
            continue
        text = line.removesuffix(b"\n")
        in_gtids = in_gtids or text.startswith(b"SET @@GLOBAL.GTID_PURGED=")
        if in_gtids or text == b"SET @@SESSION.SQL_LOG_BIN= 0;":
            in_gtids = in_gtids and not text.endswith(b";")
            yield line[len(text) :]
        else:
            yield line.replace(text, _FOREIGN_ACCOUNTS) if text == _USE_MYSQL else line


def _in_mariadbs_terms(line: bytes) -> bytes:
    """Collations get the names of MariaDB 11.4.5."""
    if line.startswith(b"CHANGE REPLICATION SOURCE TO "):
        return line.replace(b"REPLICATION SOURCE", b"MASTER", 1).replace(b"SOURCE_", b"MASTER_")
    return line if line.startswith(b"INSERT ") else _COLLATION.sub(_renamed, line)


def _renamed(collation: re.Match[bytes]) -> bytes:
    if collation[0].endswith(b"bin"):
        return b"utf8mb4_nopad_bin"
    language = f"{LANGUAGES_OF_MYSQL[collation[1].decode()]}_" if collation[1] else ""
    return f"utf8mb4_uca1400_{language}nopad_".encode()


def _with_user_view(lines: Iterable[bytes]) -> Iterator[bytes]:
    """In a dump of an older MariaDB, mysql.user is a table, where it is now a view."""
    in_mysql = False
    for line in lines:
        if line.startswith(b"USE "):
            in_mysql = line.removesuffix(b"\n") == _USE_MYSQL
        is_drop = in_mysql and line.removesuffix(b"\n") == _DROP_USER_TABLE
        yield b"DROP VIEW IF EXISTS `user`; " + line if is_drop else line
