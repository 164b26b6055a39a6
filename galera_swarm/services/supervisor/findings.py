"""Asks the server for what `status` and the metrics warn of. Nothing here may block it for long."""

from typing import NamedTuple

from galera_swarm.services.supervisor.sql import Session, SqlError, is_refusal

#: Only MariaDB runs /*M! */, and only MySQL runs /*!80000 */. Engines come from the tables' definition files
#: and keys from InnoDB's dictionary, so no table is opened.
_OTHER_ENGINES = """SELECT 'engine', COUNT(*) OVER (), CONCAT(table_schema, '.', table_name), engine
    FROM information_schema.tables WHERE engine <> 'InnoDB' AND table_type <> 'TEMPORARY'
    AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
    /*M! AND NOT FIND_IN_SET(CONCAT('REPLICATE_', engine), @@global.wsrep_mode) */ LIMIT 5"""
_WITHOUT_KEY = """SELECT 'key', COUNT(*) OVER (), /*!80000 REPLACE(t.name, '/', '.') *//*M! CONCAT(
        CONVERT(CONVERT(CAST(SUBSTRING_INDEX(t.name, '/', 1) AS BINARY) USING filename) USING utf8mb4), '.',
        CONVERT(CONVERT(CAST(SUBSTRING_INDEX(t.name, '/', -1) AS BINARY) USING filename) USING utf8mb4))
        */, '-'
    FROM information_schema./*M! innodb_sys_indexes *//*!80000 innodb_indexes */ i
    JOIN information_schema./*M! innodb_sys_tables *//*!80000 innodb_tables */ t ON t.table_id = i.table_id
    WHERE i.name = 'GEN_CLUST_INDEX' AND t.name NOT LIKE 'mysql/%' AND t.name NOT LIKE 'sys/%' AND NOT EXISTS
        (SELECT 1 FROM information_schema./*M! innodb_sys_columns *//*!80000 innodb_columns */ c
            WHERE c.table_id = t.table_id AND c.name = 'next_not_cached_value') LIMIT 5"""
_TIMED_OUT = (1969, 3024)
#: This leaves out a statement that waits for its turn or for a lock, one on a temporary table, and CREATE
#: TABLE ... SELECT (a transaction). It also leaves out the definition of an event, whose schedule is
#: evaluated before its turn, or of a procedure, which is how a running event appears. The text is cut before
#: its first string or comment.
_RUNNING_DDL = r"""SELECT user = 'system user', time,
    LEFT(REGEXP_REPLACE(text, ' ?([''"]| /[*]).*', ' ...'), 200) FROM (
        SELECT user, time, TRIM(REGEXP_REPLACE(REGEXP_REPLACE(LEFT(info, 4000),
            '(?s)^([[:space:]]|/[*][^!M].*?[*]/|(--|#)[^\n]*)*(SET STATEMENT .*? FOR )?', ''),
            '[[:space:][:cntrl:]]+', ' ')) AS text
        FROM information_schema.processlist
        WHERE time >= 5 AND COALESCE(state, '') NOT REGEXP 'isolation|^Waiting for .*lock') running
    WHERE text REGEXP '^(ALTER|CREATE|DROP|RENAME|TRUNCATE|OPTIMIZE|REPAIR|ANALYZE TABLE) '
        AND text NOT REGEXP '^(CREATE|DROP) (OR REPLACE )?TEMPORARY '
        AND text NOT REGEXP '^CREATE (OR REPLACE )?TABLE .*[ ()]SELECT '
        AND (user = 'system user'
            OR text NOT REGEXP '^(CREATE|ALTER) (OR REPLACE )?(DEFINER ?= ?[^ ]+ )?(EVENT|PROCEDURE) ')
    ORDER BY time DESC"""


class Tables(NamedTuple):
    """kind: `engine` (Galera replicates its DDL, but not its rows), `key` (it has no primary key), or `late`
    (a search timed out). total: of that kind. engine: "-" for the other kinds.
    """

    kind: str
    total: int
    table: str
    engine: str


class BlockingDdl(NamedTuple):
    seconds: int
    statement: str


def tables_that_may_differ(session: Session, seconds: float = 5) -> list[Tables]:
    """Return the first few of each kind. Raises SqlError."""
    session.rows(
        f"SET /*M! max_statement_time = {seconds:f} *//*!80000 max_execution_time = {seconds * 1000:.0f} */"
    )
    found = []
    for query in (_OTHER_ENGINES, _WITHOUT_KEY):
        try:
            found += [Tables(*row) for row in session.rows(query)]
        except SqlError as exc:
            if not is_refusal(exc):
                raise
            found += [Tables("late", 0, "-", "-")] * (exc.args[0] in _TIMED_OUT)
    return found


def blocking_ddl(session: Session) -> BlockingDdl | None:
    """Return the statement that has blocked the cluster's writes for five seconds, if this member runs it.

    A client's on a desynced member is a rolling schema upgrade. The session's texts are bytes.
    """
    try:
        is_synced = session.rows("SHOW GLOBAL STATUS LIKE 'wsrep_local_state'")[0][1] == b"4"
        running = [row[1:] for row in session.rows(_RUNNING_DDL) if row[0] or is_synced]
    except SqlError:
        return None
    finally:
        session.close()
    return next((BlockingDdl(seconds, text.decode(errors="ignore")) for seconds, text in running), None)
