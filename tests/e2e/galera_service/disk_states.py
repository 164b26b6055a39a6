"""A table on plain members, and the steps that leave their data directories in a given state."""

import contextlib
import threading

import pymysql
import pytest

from galera_swarm.cli.operations.galera import overrides
from tests.e2e.galera_service.fake_ssh import fake_stack
from tests.e2e.galera_service.members import Members, eventually

DATA = "/var/lib/mysql"
#: A small gcache starts sooner, and slow DDL on all members must not cost the quorum.
SETTINGS = (
    "GALERA_GCACHE_MB=16",
    "GALERA_PROVIDER_OPTIONS=evs.suspect_timeout=PT5S;evs.inactive_timeout=PT15S;"
    "evs.install_timeout=PT10S;gmcast.peer_timeout=PT6S;",
)


def with_table(members: Members, *numbers: int, more: tuple[str, ...] = ()) -> None:
    members.settings = (*SETTINGS, *more)
    members.bootstrap(*numbers)
    members.sql(1, "CREATE OR REPLACE DATABASE d")
    members.sql(1, "CREATE TABLE d.t (id INT PRIMARY KEY)")
    members.sql(1, "INSERT INTO d.t SELECT seq FROM d.seq_1_to_1000")
    assert_rows(members, 1000)


def assert_rows(members: Members, count: int) -> str:
    """Assert that every member has that many rows and the same definition, which is returned."""
    numbers = sorted(members.started)
    counts = [members.sql(n, "SET STATEMENT wsrep_sync_wait=1 FOR SELECT COUNT(*) FROM d.t") for n in numbers]
    assert counts == [((count,),)] * len(numbers)
    (definition,) = {members.sql(n, "SHOW CREATE TABLE d.t")[0][1] for n in numbers}
    return str(definition)


def add_five_rows(members: Members, n: int) -> None:
    for row in range(5):
        members.sql(n, f"INSERT INTO d.t (id) VALUES ({-row})")


def begin_alter(members: Members, *numbers: int, work: int = 1_000_000) -> None:
    """Returns once the statement runs on these members."""

    def alter() -> None:
        with contextlib.suppress(pymysql.Error):
            members.sql(numbers[0], f"ALTER TABLE d.t ADD c TEXT AS (SHA2(REPEAT(id, {work}), 512)) STORED")

    threading.Thread(target=alter, daemon=True).start()
    for n in numbers:
        eventually(
            "the table is copied", lambda n=n: "copy to tmp" in str(members.sql(n, "SHOW PROCESSLIST"))
        )


def override(members: Members, judge: overrides.Judge, named: str = "", forced: str = "") -> None:
    with pytest.MonkeyPatch.context() as patch:
        outputs = fake_stack(members, patch, overrides)
        overrides.apply_override(outputs, judge, named=named, forced=forced, confirm=lambda _: True)
