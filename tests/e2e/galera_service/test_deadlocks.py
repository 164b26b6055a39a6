"""A writer whose DDL waits for a lock frees itself, and writes resume within the RTO."""

import os
import threading
import time
from collections.abc import Iterator
from contextlib import closing, suppress
from dataclasses import replace

import pymysql
import pytest

from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.lock_cycles import SWAP, TABLES, Cycle, lock_cycle
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, Members, eventually
from tests.e2e.ledger import Endpoint, Ledger, ask, connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

#: The RTO of docs/explanation/guarantees.md. Each test prints its pause, to compare on an idle machine.
RTO_SECONDS = 15
#: Far less than a deadlock lasts without the members' help, and enough for a busy machine.
LIMIT_SECONDS = 3 * RTO_SECONDS
SEEDS = range(1, 31 if os.environ.get("GALERA_SWARM_THOROUGH") else 5)
PRIVILEGES = "SELECT, INSERT, CREATE, ALTER, DROP, INDEX, LOCK TABLES, CREATE TEMPORARY TABLES"
WAITING = "SELECT 1 FROM information_schema.processlist WHERE state LIKE 'Waiting%'"
COLUMNS = (
    "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = 'app' ORDER BY 1, 2"
)


@pytest.fixture(scope="module")
def balancers(lasting: Members) -> Iterator[Balancers]:
    lasting.settings = DEFAULT_TIMEOUTS
    lasting.bootstrap(1, 2, 3)
    with closing(Balancers(lasting, lasting.scratch)) as made:
        made.start(1)
        made.await_first_writer()
        yield made


def start(session: pymysql.Connection[pymysql.cursors.Cursor], *statements: str) -> None:
    """Run the statements without awaiting them. They fail when the member frees itself."""

    def run() -> None:
        with suppress(pymysql.Error):
            for statement in statements:
                session.query(statement)

    threading.Thread(target=run, daemon=True).start()


def writes_resume(members: Members, n: int, endpoint: Endpoint, cycle: Cycle) -> Ledger:
    """Run the cycle on member `n` through the endpoint, and wait for writes. Returns their record."""
    members.sql(n, "CREATE OR REPLACE DATABASE app")
    members.sql(n, f"GRANT {PRIVILEGES} ON app.* TO app IDENTIFIED BY 'word'")
    for table in TABLES:
        members.sql(n, f"CREATE TABLE app.{table} (id INT PRIMARY KEY)")
    holder, migration, other = (connect(endpoint, "word", "app", user="app", seconds=200) for _ in range(3))
    waits = f"{WAITING} AND id = {migration.thread_id()}"
    with Ledger([endpoint], members.password) as ledger, holder:
        eventually("writes", lambda: bool(ledger.acknowledged))
        for statement in cycle.lock:
            holder.query(statement)
        since = time.monotonic()
        start(migration, cycle.ddl)
        eventually("the DDL waits", lambda: bool(members.sql(n, waits)))
        start(holder, *cycle.then)
        start(other, *cycle.beside)
        enough = len(ledger.acknowledged) + 5
        eventually(f"writes after {cycle}", lambda: len(ledger.acknowledged) > enough, LIMIT_SECONDS)
        print(f"no write for {time.monotonic() - since:.1f} s: {cycle}")
    return ledger


@pytest.mark.parametrize("cycle", [SWAP, *map(lock_cycle, SEEDS)], ids=["swap", *map(str, SEEDS)])
def test_writes_resume_and_the_members_agree(balancers: Balancers, cycle: Cycle) -> None:
    members = balancers.members
    writer = int(balancers.agreed().removeprefix("galera-"))
    ledger = writes_resume(members, writer, balancers.endpoints[0], cycle)
    members.synced(1, 2, 3)
    for n in (1, 2, 3):
        own_port = replace(balancers.endpoints[0], host=members.address(n), port=3306)
        rows = ask(
            own_port, members.password, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT n FROM ledger.entries"
        )
        assert {row for (row,) in rows} >= set(ledger.acknowledged)
    assert len({members.sql(n, COLUMNS) for n in (1, 2, 3)}) == 1
    # A new container, since a member delays its join after a second stall.
    members.stop(writer)
    members.start(writer)
    members.synced(1, 2, 3)


def test_a_sole_member_frees_itself(members: Members) -> None:
    members.settings = DEFAULT_TIMEOUTS
    members.bootstrap(1)
    writes_resume(members, 1, Endpoint("galera-1", members.address(1), 3306), SWAP)
