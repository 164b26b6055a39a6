"""Jobs of an ordinary account that need more memory than a member has."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pymysql

from tests.e2e.galera_service.members import Members, docker, eventually
from tests.e2e.ledger import Connection

ACCOUNT = "reports"


@dataclass(frozen=True)
class Job:
    """Statements that each of several sessions runs at the same time."""

    statements: Sequence[str]
    sessions: int = 1


def variables(megabytes: int) -> list[str]:
    return [f"SET @v{number} = REPEAT('x', 15000000)" for number in range(megabytes // 15)]


def sort(megabytes: int) -> list[str]:
    return [
        f"SET sort_buffer_size = {2 * megabytes} << 20, max_sort_length = 1024",
        f"SELECT seq FROM seq_1_to_{megabytes * 1000} ORDER BY CAST(REPEAT(MD5(seq), 30) AS BINARY) "
        f"LIMIT {megabytes * 1000 - 1}, 1",
    ]


def _in_memory(*statements: str) -> list[str]:
    return ["SET max_heap_table_size = 4 << 30, tmp_table_size = 4 << 30", *statements]


#: Each needs about 1.2 GB. The tables seq_… come from the Sequence engine.
JOBS = {
    "user variables": Job(variables(1200)),
    "a large sort": Job(sort(1200)),
    "a temporary table": Job(
        _in_memory(
            "CREATE TEMPORARY TABLE copy (seq INT, text BINARY(250)) ENGINE = MEMORY",
            "INSERT INTO copy SELECT seq, seq FROM seq_1_to_4800000",
        )
    ),
    "a grouping": Job(
        _in_memory(
            "SELECT COUNT(*) FROM (SELECT CAST(seq AS BINARY(250)) AS k FROM seq_1_to_4800000 GROUP BY k) g"
        )
    ),
    "many connections": Job(
        [*(f"SET @v{number} = REPEAT('x', 1000000)" for number in range(20)), "DO SLEEP(5)"], sessions=60
    ),
}
CREATE_ACCOUNT = (
    f"CREATE DATABASE IF NOT EXISTS {ACCOUNT}",
    f"GRANT ALL ON {ACCOUNT}.* TO {ACCOUNT} IDENTIFIED BY 'word'",
)
GUARD_SESSION = "SELECT 1 FROM information_schema.processlist WHERE user = 'mysql' AND time > 0"


def create_account(members: Members) -> None:
    for statement in CREATE_ACCOUNT:
        members.sql(1, statement)


def limit_memory(members: Members, n: int, megabytes: int) -> None:
    """Sets the limit that `database.memoryMb` sets."""
    docker("update", f"--memory={megabytes}m", f"--memory-swap={megabytes}m", members.name(n))


def await_guard(members: Members, n: int) -> None:
    """Wait until the member's memory guard is ready.

    A member notices a new limit within a second, and then opens the session that ends others.
    """
    eventually("the guard's session", lambda: bool(members.sql(n, GUARD_SESSION)))


def run(job: Job, host: str, port: int = 3306) -> list[pymysql.Error]:
    """Returns the errors of the job's sessions."""

    def run_session(_: int) -> pymysql.Error | None:
        try:
            session = Connection(
                host=host, port=port, user=ACCOUNT, password="word", database=ACCOUNT, read_timeout=120
            )
            with session, session.cursor() as cursor:
                for statement in job.statements:
                    cursor.execute(statement)
        except pymysql.Error as error:
            return error
        return None

    with ThreadPoolExecutor(job.sessions) as pool:
        return [error for error in pool.map(run_session, range(job.sessions)) if error]
