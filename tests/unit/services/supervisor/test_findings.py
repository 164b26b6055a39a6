"""Tests which member reports the tables that may differ to `status`."""

import re
from pathlib import Path

import pytest

from galera_swarm.services.supervisor import sql
from galera_swarm.services.supervisor.control.status import Status
from galera_swarm.services.supervisor.findings import Tables, tables_that_may_differ
from galera_swarm.services.supervisor.member import Notified
from tests.unit.services.supervisor.data.volumes import UUID_A, IdleMember
from tests.unit.services.supervisor.fakes import FakeSession

ARIA = Tables("engine", 1, "a.b", "Aria")
# Version 1 UUIDs like Galera's: the first is older, although its first characters sort higher.
OLDER, YOUNGER = "fffffff0-e5b0-11f1-8e0a-3f2f5b1c7d10", "0000000a-e5b1-11f1-8e0a-3f2f5b1c7d11"


@pytest.mark.parametrize(
    ("own", "other", "is_primary", "is_reported"),
    [(OLDER, YOUNGER, True, True), (YOUNGER, OLDER, True, False), (OLDER, YOUNGER, False, False)],
    ids=["oldest", "younger", "without quorum"],
)
def test_the_oldest_member_of_a_primary_component_reports(
    tmp_path: Path, own: str, other: str, is_primary: bool, is_reported: bool
) -> None:
    member = IdleMember(tmp_path)
    state = member.state
    state.activity, state.was_primary = "joining", True
    state.notified = Notified(status="synced", is_primary=is_primary, uuid=UUID_A)
    state.view_now = f"{UUID_A} {other}/galera-2/10.0.0.2:3306,{own}/galera-1/10.0.0.1:3306"
    status = Status(
        own=member.own,
        kept=member.kept,
        connect=lambda *_: FakeSession({"^SELECT 'engine'": [ARIA]}),
        logins=sql.logins("root's", "monitor's"),
        blocking_ddl=lambda: None,
    )
    assert status.describe(with_tables=True)["tables"] == [ARIA] * is_reported


@pytest.mark.parametrize(("code", "is_late"), [(1969, True), (3024, True), (1109, False)])
def test_a_search_that_fails_does_not_hide_the_other(code: int, is_late: bool) -> None:
    keyless = Tables("key", 1, "a.c", "-")
    session = FakeSession({"^SELECT 'engine'": sql.SqlError(code, "failed"), "^SELECT 'key'": [keyless]})
    assert tables_that_may_differ(session) == [*[Tables("late", 0, "-", "-")] * is_late, keyless]


def test_mysql_is_not_asked_for_the_character_set_of_file_names() -> None:
    """It would refuse the search for tables without a key, with error 1115."""
    tables_that_may_differ(session := FakeSession())
    (search,) = session.matching("^SELECT 'key'")
    assert "USING filename" not in re.sub(r"(?s)/\*M!.*?\*/", "", search)
