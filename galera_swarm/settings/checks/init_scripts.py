"""Checks of the init scripts: whether the members can run them, and which databases they are for.

The scripts run only at the initial bootstrap, so their content is no longer checked after it.
"""

import re
import zlib
from codecs import BOM_UTF8
from collections.abc import Iterator
from contextlib import suppress
from lzma import LZMAError
from pathlib import Path

from galera_swarm.services.agent_common.dumps import LAST_LINE
from galera_swarm.settings import collations, my_cnf
from galera_swarm.settings.checks import images
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.model.database import Database
from galera_swarm.settings.problems import Problem, show
from galera_swarm.settings.sql_script import (
    CreatedDatabase,
    created_databases,
    head,
    is_zstandard,
    names_no_database,
    tail,
)

#: The file types that the official image runs; matched case-insensitively here.
SUFFIXES = (".sql", ".sql.gz", ".sql.xz", ".sql.zst", ".sh")
#: Limit for all scripts together. They are copied to the first member's server over SSH, and imported while
#: `up` waits.
MOST_BYTES = 1024 * 1024 * 1024

_KEY = "database.initScripts"
_UTF16 = (b"\xff\xfe", b"\xfe\xff")
_ARCHIVE = b"PK\x03\x04"
_DUMP_WARNING = re.compile(rb"(?:mysqldump|mariadb-dump): ")
_HEADER = re.compile(r"-- (?P<kind>MySQL|MariaDB) dump ")
_OF_ALL = re.compile(r"^-- Host: .*\bDatabase:\s*(?:\(all\))?\s*$", re.MULTILINE)
_UNREADABLE = (OSError, EOFError, LZMAError, zlib.error)


def scripts(context: Context) -> Iterator[Problem]:
    """Require a directory that holds only runnable, complete scripts."""
    given = context.config.database.init_scripts
    if given is None:
        return
    directory, value = context.root / given, show(given)
    if not given.strip() or not directory.is_dir():
        yield Problem(key=_KEY, value=value, text="must be a directory, relative to the project")
        return
    try:
        files = _files(directory)
    except OSError as error:
        yield Problem(key=_KEY, value=value, text=f"cannot be read: {error.strerror}")
        return
    if context.is_bootstrapped:
        return
    size = sum(path.stat().st_size for path in files if path.is_file())
    if size > MOST_BYTES:
        text = (
            f"contains {size >> 20} MB of scripts, and the maximum is {MOST_BYTES >> 20}: compress them with"
            " gzip, or import the largest once the cluster is up"
        )
        yield Problem(key=_KEY, value=value, text=text)
        return
    for path in files:
        if fault := _fault(path) or _fault_of_ending(path):
            yield Problem(key=_KEY, value=show(path.name), text=fault)


def dumps(context: Context) -> Iterator[Problem]:
    """Check that each SQL script has a target database, and fits the declared databases."""
    database = context.config.database
    if database.init_scripts is None or context.is_bootstrapped:
        return
    if not (context.root / database.init_scripts).is_dir():
        return
    for path in _files(context.root / database.init_scripts):
        if path.name.lower().endswith(".sh") or _fault(path) is not None:
            continue
        beginning = head(path)
        if not is_zstandard(beginning):
            yield from _dump(path, beginning.decode(errors="replace"), database)


def _files(directory: Path) -> list[Path]:
    return sorted(path for path in directory.iterdir() if not path.name.startswith("."))


def _fault(path: Path) -> str | None:
    fault = _fault_of_file(path)
    if fault is not None:
        return fault
    try:
        return _fault_of_text(head(path))
    except _UNREADABLE as error:
        return _unreadable(error)


def _fault_of_ending(path: Path) -> str | None:
    """Find an SQL script that is empty or truncated. A dump without comments lacks the header too."""
    beginning = head(path)
    if path.name.lower().endswith(".sh") or is_zstandard(beginning):
        return None
    if not beginning.removeprefix(BOM_UTF8).strip():
        return "is empty, which usually means that the dump failed: repeat the dump, or remove the file"
    try:
        ending = tail(path)
    except _UNREADABLE as error:
        return _unreadable(error)
    if _HEADER.search(beginning[:1000].decode(errors="replace")) and LAST_LINE not in ending:
        return (
            'is a truncated dump, without the last line "-- Dump completed": repeat the dump; if you have'
            " edited it and it is complete, end it with that line"
        )
    return None


def _unreadable(error: Exception) -> str:
    return f"cannot be read: {getattr(error, 'strerror', None) or error}"


def _fault_of_file(path: Path) -> str | None:
    if not path.is_file():
        return "is not a file; the directory may hold only .sql, .sql.gz, .sql.xz, .sql.zst and .sh files"
    if not path.name.lower().endswith(SUFFIXES):
        return (
            "is not an init script; the directory may hold only .sql, .sql.gz, .sql.xz, .sql.zst and .sh"
            " files"
        )
    if not path.name.isprintable():
        return "has a control character in its name"
    return None


def _fault_of_text(beginning: bytes) -> str | None:
    if beginning.startswith(_UTF16) or b"\0" in beginning[:4]:
        return (
            "is in UTF-16, as written by PowerShell's >, which may have corrupted its text: repeat the dump"
            " with --result-file=FILE instead of >, or save the script as UTF-8"
        )
    if beginning.startswith(_ARCHIVE):
        return "is a zip archive: unpack it, or compress it with gzip"
    if _DUMP_WARNING.match(beginning):
        return (
            "begins with a message of the program that made the dump, which 2>&1 put there: remove that line"
        )
    return None


def _dump(path: Path, text: str, database: Database) -> Iterator[Problem]:
    value = show(path.name)
    dump = _HEADER.search(text[:1000])
    is_own_kind = dump is not None and dump["kind"] == "MariaDB" and database.flavor == "mariadb"
    if dump is not None and not is_own_kind and _OF_ALL.search(text[:1000]):
        fault = (
            f"is a dump of all databases of a {dump['kind']} server, whose system tables and accounts do not"
            f" fit a {database.of_flavor.title} cluster: dump your databases by name, with --databases"
        )
        yield Problem(key=_KEY, value=value, text=fault)
    if names_no_database(text) and not _client_chooses(database.my_cnf):
        yield from _without_database(value, [entry.name for entry in database.databases])
    if database.databases:
        with suppress(*_UNREADABLE):  # `scripts` reports that
            for created in created_databases(path):
                yield from _charset_mismatch(value, created, database)


def _without_database(value: str, declared: list[str]) -> Iterator[Problem]:
    """Refuse a script whose tables name no database, unless exactly one database is declared."""
    if len(declared) == 1:
        return
    if declared:
        text = (
            f"names no database for its tables, and {len(declared)} are declared: begin it with the right"
            f" one, as in USE {declared[0]};"
        )
    else:
        text = (
            "names no database for its tables: declare the one that it is for in database.databases, or begin"
            " it with a line such as USE shop;"
        )
    yield Problem(key=_KEY, value=value, text=text)


def _client_chooses(text: str) -> bool:
    """Return whether the option file sets the client's default database, which init scripts use too."""
    options = my_cnf.read(text)
    return any(option.name == "database" and option.group in {"client", "mysql"} for option in options)


def _charset_mismatch(value: str, created: CreatedDatabase, database: Database) -> Iterator[Problem]:
    """Warn if a dump's character set differs from the declared one, since joins of the two can fail."""
    charset = "utf8mb3" if created.charset == "utf8" else created.charset
    collation = _in_cluster(re.sub(r"^utf8_", "utf8mb3_", created.collation), database)
    for index, declared in enumerate(database.databases):
        ours = declared.effective_collation(database.flavor)
        if declared.name.lower() != created.name.lower():
            continue
        if charset in ("", declared.charset) and collation in ("", _in_cluster(ours, database)):
            continue
        text = (
            f"creates the database {declared.name} with {collation or charset}, but"
            f" database.databases[{index}] declares {ours}, which new tables will get: declare the same"
            " there if they should match"
        )
        yield Problem(key=_KEY, value=value, text=text, is_warning=True)


def _in_cluster(collation: str, database: Database) -> str:
    """Return a collation's name in the cluster (services/agent_common/dumps.py)."""
    if database.flavor != "mariadb":
        return collation
    version = images.version(database.effective_image, database.of_flavor.repository)
    return collations.counterpart(collation, version or collations.NEWEST) or collation


_READ = (_KEY, "database.databases", "database.flavor", "database.image", "database.myCnf")

CHECKS = (Check(reads=(_KEY,), find=scripts), Check(reads=_READ, find=dumps))
