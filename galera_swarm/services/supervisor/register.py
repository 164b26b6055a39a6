"""The register: a small replicated table through which the members coordinate events (`event_rules.py`).

    db  name      status              altered                  ran
    ''  'runner'  its name, or -      when it was switched     the switch: 1 on, 0 off
    ''  'wanted'  an older member that wants to take over
    an event      the status that     when the user last       when it last started
                  the user set        changed it

The member that receives a statement records the event's status, because the others get every event as
SLAVESIDE_DISABLED, whatever the user specified. They then correct their copies from the register.

In the SQL, e is an event on this server, s is its row in the register, and n its row in `_SEEN`. r and w are
the rows 'runner' and 'wanted'.
"""

from functools import cached_property

from pymysql.converters import escape_string

from galera_swarm.services.supervisor.event_rules import NOBODY, Reading, Scheduler
from galera_swarm.services.supervisor.schedule import REGISTER, Change, Schedule, schedule_of
from galera_swarm.services.supervisor.sql import Scripts, Session

#: The session's own table of each event's status at the last turn. It reveals a change within one second.
_SEEN = "mysql.galera_swarm_seen"
_KEY = (
    "db VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_bin NOT NULL,"
    " name VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_general_ci NOT NULL"
)
_RUNNER = "db = '' AND name = 'runner'"
#: With fragments, a write would replicate in the middle of its statement (see `record`). Without quorum, the
#: register may be outdated, so reading it must fail.
_SETUP = (
    "SET SESSION time_zone = '+00:00', lock_wait_timeout = 5",
    "SET SESSION wsrep_trx_fragment_size = 0, wsrep_dirty_reads = OFF",
    "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
    f"CREATE TEMPORARY TABLE {_SEEN} ({_KEY}, status VARCHAR(64), PRIMARY KEY (db, name))",
)


class Register:
    """The register, and this server's scheduler and events. Every method raises SqlError."""

    def __init__(self, session: Session) -> None:
        self._session, self._scripts = session, Scripts(session, _SETUP)

    @cached_property
    def _schedule(self) -> Schedule:
        return schedule_of(self._session, self._scripts)

    def log_in(self) -> None:
        self._session.open()

    # ---- this server ----

    def scheduler(self) -> Scheduler:
        return Scheduler(self._session.rows("SELECT @@global.event_scheduler")[0][0])

    def stop_scheduler(self) -> None:
        """This works without quorum. Events that are running still finish."""
        self._session.rows("SET GLOBAL event_scheduler = OFF")

    def start_scheduler(self) -> list[str]:
        """Start it with no event enabled, and return the errors of single events.

        `apply_statuses` then enables them, which starts those that fell due. The previous runner's clock may
        be ahead, so this waits for a due time that it has served, but that is still in our future.
        """
        errors = self._schedule.alter(Change.ASIDE)
        ahead = f"SELECT MAX(ran) - UNIX_TIMESTAMP(NOW(6)) FROM {REGISTER} WHERE db <> ''"
        self._scripts.run(
            self._see_events(),
            f"DO SLEEP(GREATEST(0, LEAST(5, COALESCE(({ahead}), 0))))",
            "SET GLOBAL event_scheduler = ON",
        )
        return errors

    def apply_statuses(self) -> list[str]:
        """Give this server's events their registered status, and return the errors of single events."""
        errors = self._schedule.alter(Change.AS_REGISTERED)
        self._scripts.run(f"REPLACE INTO {_SEEN} SELECT db, name, status FROM {REGISTER} WHERE db <> ''")
        return errors

    def _see_events(self) -> str:
        return f"REPLACE INTO {_SEEN} SELECT db, name, status FROM ({self._schedule.events}) e"

    # ---- the table ----

    def create(self) -> None:
        """A new register is switched on, since only a member that wants events creates it."""
        self._scripts.run(
            f"CREATE TABLE IF NOT EXISTS {REGISTER} ({_KEY}, status VARCHAR(64) NOT NULL,"
            " altered BIGINT NOT NULL, ran BIGINT NOT NULL, PRIMARY KEY (db, name)) ENGINE = InnoDB"
            " COMMENT = 'galera-swarm: which member runs events, and how far it is'",
            f"INSERT IGNORE INTO {REGISTER} VALUES ('', 'runner', '{NOBODY}', UNIX_TIMESTAMP(), 1)",
        )

    def read(self) -> Reading | None:
        """Return None if the table lacks the row 'runner'."""
        rows = self._scripts.run(
            f"SELECT @@global.event_scheduler, r.status, COALESCE(w.status, '{NOBODY}'), r.ran,"
            f" (SELECT COUNT(*) FROM {self._events_and_rows()} WHERE e.status <> COALESCE(s.status, '')"
            " AND (s.altered >= e.altered OR e.status = 'SLAVESIDE_DISABLED'))"
            f" FROM {REGISTER} r LEFT JOIN {REGISTER} w ON w.db = '' AND w.name = 'wanted'"
            " WHERE r.db = '' AND r.name = 'runner'"
        )
        if not rows:
            return None
        scheduler, runner, wanted, switch, unapplied = rows[0]
        return Reading(
            scheduler=Scheduler(scheduler),
            runner=runner,
            wanted=wanted,
            is_on=switch == 1,
            has_unapplied=unapplied > 0,
        )

    def _events_and_rows(self) -> str:
        return f"({self._schedule.events}) e LEFT JOIN {REGISTER} s ON s.db = e.db AND s.name = e.name"

    def record(self, *, starts: bool) -> None:
        """Record the events that users have changed on this member; SLAVESIDE_DISABLED means elsewhere.

        starts: also record those that this server has started, and remove dropped ones.

        COMMIT is a statement of its own. With autocommit, a write would hold the table lock on mysql.event
        while it waits for its turn to commit. An earlier DROP DATABASE or ALTER EVENT needs that lock, and
        Galera does not resolve this deadlock.
        """
        events = self._schedule.events
        statuses = (
            f"INSERT INTO {REGISTER} SELECT e.* FROM {self._events_and_rows()}"
            f" LEFT JOIN {_SEEN} n ON n.db = e.db AND n.name = e.name"
            " WHERE e.status <> 'SLAVESIDE_DISABLED' AND (s.name IS NULL OR e.altered > s.altered"
            " OR (e.altered = s.altered AND n.status <> e.status))"
            " ON DUPLICATE KEY UPDATE status = VALUES(status), altered = VALUES(altered),"
            f" ran = GREATEST({REGISTER}.ran, VALUES(ran))"
        )
        self._scripts.run("BEGIN", statuses, f"DELETE FROM {_SEEN}", self._see_events(), "COMMIT")
        if starts:
            self._scripts.run(
                "BEGIN",
                f"UPDATE {REGISTER} s JOIN ({events}) e ON s.db = e.db AND s.name = e.name"
                " SET s.ran = e.ran WHERE e.ran > s.ran",
                f"DELETE FROM {REGISTER} WHERE db <> ''"
                f" AND (db, name) NOT IN (SELECT e.db, e.name FROM ({events}) e)",
                "COMMIT",
            )

    def switch(self, *, is_on: bool) -> None:
        self._scripts.run(
            f"UPDATE {REGISTER} SET altered = IF(ran = {is_on:d}, altered, UNIX_TIMESTAMP()), ran = {is_on:d}"
            f" WHERE {_RUNNER}"
        )

    def want(self, member: str) -> None:
        self._scripts.run(
            f"REPLACE INTO {REGISTER} VALUES ('', 'wanted', '{escape_string(member)}', UNIX_TIMESTAMP(), 0)"
        )

    def replace_runner(self, former: str, member: str) -> None:
        """Of two concurrent changes, Galera commits only one, and a later one finds another runner."""
        self._scripts.run(
            f"UPDATE {REGISTER} SET status = '{escape_string(member)}'"
            f" WHERE {_RUNNER} AND status = '{escape_string(former)}'"
        )

    def forget_wanted(self) -> None:
        self._scripts.run(f"DELETE FROM {REGISTER} WHERE db = '' AND name = 'wanted'")
