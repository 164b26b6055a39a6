"""Tests what the comparisons find and read, and how much memory they need."""

import json
import time
import tracemalloc

from galera_swarm.services.checks.checks_agent.rows import RowCheck
from galera_swarm.services.checks.checks_agent.schemas import SchemaCheck
from tests.unit.services.checks.fakes import FakeMember, name


def peak_bytes(tables):
    members, schemas, rows = (
        {member: FakeMember(range(tables)) for member in "abc"},
        SchemaCheck(),
        RowCheck(None),
    )
    tracemalloc.start()
    try:
        for _ in range(2):
            touched = schemas.compare(members)
            assert rows.plan(schemas.tables, members, touched)
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def test_a_table_costs_less_than_a_kilobyte():
    assert peak_bytes(2500) - peak_bytes(500) < 2000 * 1000


def test_missing_further_and_altered_tables_are_named(monkeypatch):
    monkeypatch.setattr("time.sleep", lambda _: None)
    check = SchemaCheck()
    check.compare({"a": FakeMember([2, 3]), "b": FakeMember([1, 2, 3, 4]), "c": FakeMember([1, 2, 3], (2,))})
    assert check.result.differences == {
        f"table {name(n)}": [odd] for n, odd in {1: "a", 2: "c", 4: "b"}.items()
    }
    assert check.tables == [name(3)]


def test_only_tables_that_ddl_has_touched_are_read_again():
    check = SchemaCheck()
    assert not check.compare({member: FakeMember([1, 2, 3, 4]) for member in "ab"})
    rebuilt = {"a": (), "b": (3,), "new": (1,)}
    later = {member: FakeMember([0, 1, 2, 3], altered=(2,), rebuilt=ids) for member, ids in rebuilt.items()}
    assert check.compare(later) == [name(0), name(2), name(3)]
    assert not check.compare(later)


def test_a_stored_pass_continues_even_if_its_table_was_dropped():
    for numbers in ([1, 2, 3, 4], [1, 3, 4], [1]):
        members = {member: FakeMember(numbers) for member in "ab"}
        check = RowCheck(json.dumps({"begun": 5, "table": name(2), "members": ["a", "b"]}))
        check.plan([*map(name, numbers)], members, [])
        check.read(members, 600)
        assert (members["b"].read, check.result.whole) == (numbers[1:], 5)


def test_a_pass_that_a_wrong_clock_has_planned_is_due():
    for days, is_due in ((-1, True), (2, False), (365, True)):
        check = RowCheck(json.dumps({"due": time.time() + days * 86400}))
        assert check.plan([name(1)], "ab", []) == is_due


def test_a_member_that_returns_is_compared_in_the_tables_that_ddl_touched_meanwhile():
    check = SchemaCheck()
    for present, altered in (("abc", ()), ("ab", (2,)), ("ab", (2,)), ("abc", (2,))):
        touched = check.compare({member: FakeMember([1, 2], altered) for member in present})
    assert touched == [name(2)]
    assert not check.compare({member: FakeMember([1, 2], (2,)) for member in "abc"})


def test_rows_count_as_equal_only_once_they_were_read_after_the_last_ddl():
    members, tables = {member: FakeMember([1, 2]) for member in "ab"}, [name(1), name(2)]

    def is_outdated(check, digest, touched=()):
        check.follow({"a": digest, "b": digest})
        check.plan(tables, members, touched)
        stored, before = check.as_json(), check.result.is_outdated
        check.read(members, 600)
        assert not check.result.is_outdated
        return before, stored

    check = RowCheck(None)
    assert is_outdated(check, 1)[0]
    assert not is_outdated(RowCheck(check.as_json()), 1)[0]
    assert is_outdated(RowCheck(check.as_json()), 2)[0], "DDL ran while no agent did"
    was_outdated, stored = is_outdated(check, 2, [name(2)])
    assert was_outdated
    assert is_outdated(RowCheck(stored), 2)[0], "the agent ended before it had read the table"
