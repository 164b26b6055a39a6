"""Reads and changes this server's scheduled events, without replicating the changes.

In the SQL, e is an event on this server, s is its row in the register (`register.py`), and r is the row
'runner', whose `altered` is when the cluster's scheduler was last switched. Times are in Unix seconds.
"""

from enum import Enum, auto
from pathlib import Path
from typing import Protocol

from galera_swarm.services.supervisor.sql import Scripts, Session, SqlError, is_mariadb, is_refusal

REGISTER = "mysql.galera_swarm_events"
#: A due time that was missed by more seconds is skipped, as after any downtime.
_MAX_CATCH_UP = 600
#: The member that received a statement has this many seconds to record the event's status.
_RECORD_SECONDS = 3
_LOCAL = "SET SESSION wsrep_on = OFF, sql_log_bin = OFF"
_AS_USUAL = ("SET NAMES utf8mb4", "SET timestamp = DEFAULT", "SET SESSION wsrep_on = ON, sql_log_bin = ON")
_ALTER_EVENTS = Path(__file__).with_name("alter_events.sql").read_text("utf-8")


class Change(Enum):
    ASIDE = auto()  # Disable all enabled events.
    AS_REGISTERED = auto()


class Schedule(Protocol):
    #: A query for db, name, status, `altered` (the last change by a user) and `ran` (the last start).
    events: str

    def alter(self, change: Change) -> list[str]:
        """Change the status of events, and return the errors of single events.

        Only ALTER EVENT updates the scheduler's queue. It computes the next due time from the session's
        timestamp, so setting that to the event's last start makes a missed due time fire at once. The
        character set and the definer, which it would overwrite, belong to the user and are preserved.
        """


def _selection(change: Change, *, altered: str, is_disabled: str) -> tuple[str, str]:
    """Return the SQL for the events to change, and for their new status.

    An event follows a record that is not older than its last change. One that another member's statement has
    left disabled for `_RECORD_SECONDS` follows in any case, and is enabled if it has no record.
    """
    if change is Change.ASIDE:
        return "e.status = 'ENABLED'", "'DISABLE ON SLAVE'"
    which = (
        f"(e.status <> COALESCE(s.status, 'ENABLED') AND s.altered >= {altered})"
        f" OR (e.status LIKE '%SIDE_DISABLED' AND {altered} < UNIX_TIMESTAMP() - {_RECORD_SECONDS})"
    )
    return which, f"IF({is_disabled}, 'DISABLE', 'ENABLE')"


class MariaDb:
    events = (
        "SELECT db, name, status, UNIX_TIMESTAMP(modified) AS altered,"
        " COALESCE(TIMESTAMPDIFF(SECOND, '1970-01-01', last_executed), 0) AS ran FROM mysql.event"
    )

    def __init__(self, scripts: Scripts) -> None:
        self._scripts = scripts

    def alter(self, change: Change) -> list[str]:
        """A one-time event that has run is disabled."""
        which, wanted = _selection(
            change,
            altered="UNIX_TIMESTAMP(e.modified)",
            is_disabled="s.status = 'DISABLED' OR s.ran >= UNIX_TIMESTAMP(e.execute_at)",
        )
        block = _ALTER_EVENTS.format(
            register=REGISTER, which=which, wanted=wanted, max_catch_up=_MAX_CATCH_UP
        )
        return [error for (error,) in self._scripts.run(_LOCAL, block, *_AS_USUAL)]


class Percona:
    """Its events are in the data dictionary, which only statements change; ALTER EVENT cannot be prepared."""

    #: From 8.4 on, the status SLAVESIDE_DISABLED is called REPLICA_SIDE_DISABLED.
    events = (
        "SELECT event_schema AS db, event_name AS name,"
        " REPLACE(status, 'REPLICA_SIDE_', 'SLAVESIDE_') AS status, UNIX_TIMESTAMP(last_altered) AS altered,"
        " COALESCE(UNIX_TIMESTAMP(CONVERT_TZ(last_executed, time_zone, '+00:00')), 0) AS ran"
        " FROM information_schema.events"
    )
    #: The time from which to catch up. A start at the first due time counts as one second later, or that due
    #: time would fire again.
    _SINCE = (
        "GREATEST(UNIX_TIMESTAMP(e.last_altered), COALESCE(r.altered, 0),"
        f" UNIX_TIMESTAMP() - {_MAX_CATCH_UP},"
        " COALESCE(s.ran + (s.ran = UNIX_TIMESTAMP(CONVERT_TZ(e.starts, e.time_zone, '+00:00'))), s.ran, 0))"
    )

    def __init__(self, scripts: Scripts) -> None:
        self._scripts = scripts

    def alter(self, change: Change) -> list[str]:
        """A statement is in the event's character set if that is latin1 or UTF-8. Others agree on ASCII."""
        altered = "UNIX_TIMESTAMP(e.last_altered)"
        which, wanted = _selection(change, altered=altered, is_disabled="s.status = 'DISABLED'")
        # The timestamp becomes the event's last change. A later one would make its record look outdated.
        timestamp = altered if change is Change.ASIDE else self._SINCE
        errors = []
        for db, name, definer, status, charset, collation, since in self._scripts.run(
            f"SELECT e.event_schema, e.event_name, e.definer, {wanted}, e.character_set_client,"
            f" e.collation_connection, {timestamp} FROM information_schema.events e"
            f" LEFT JOIN {REGISTER} s ON s.db = e.event_schema AND s.name = e.event_name"
            f" LEFT JOIN {REGISTER} r ON r.db = '' AND r.name = 'runner' WHERE {which}"
        ):
            user, _, host = definer.rpartition("@")
            statement = (
                f"ALTER DEFINER = {_quoted(user)}@{_quoted(host)}"
                f" EVENT {_quoted(db)}.{_quoted(name)} {status}"
            )
            try:
                self._scripts.run(
                    _LOCAL,
                    f"SET character_set_client = {charset}, collation_connection = {collation},"
                    f" timestamp = {since}",
                    statement.encode("cp1252" if charset == "latin1" else "utf-8", "replace"),
                    *_AS_USUAL,
                )
            except SqlError as exc:
                if not is_refusal(exc):
                    raise
                errors.append(f"{db}.{name}: {exc.args[1]}")
        return errors


def _quoted(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def schedule_of(session: Session, scripts: Scripts) -> Schedule:
    return MariaDb(scripts) if is_mariadb(session) else Percona(scripts)
