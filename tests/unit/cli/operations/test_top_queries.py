"""Tests how the members' statement counts are summed."""

from galera_swarm.cli.operations.monitoring.top_queries import ranked, table
from tests.printed import piped

SECOND = 10**12
READ, WRITE, CHECK = ("shop", "a", "SELECT ?"), ("shop", "b", "UPDATE `\x1b[2J`"), (None, "c", "SHOW STATUS")


def test_the_sum_over_the_members_decides() -> None:
    members = [
        ({}, {READ: (2 * SECOND, 10, 100), WRITE: (3 * SECOND, 1, 1)}),
        ({}, {READ: (2 * SECOND, 30, 300)}),
    ]
    first, second = ranked(members, everything=False)
    assert (first.text, first.seconds, first.calls, first.rows_examined) == ("SELECT ?", 4, 40, 400)
    shown = "\n".join(piped(table([first, second], 10)))
    assert shown.splitlines()[1].split() == [
        "4.0",
        "s",
        "57.1%",
        "40",
        "100.00",
        "ms",
        "10",
        "shop",
        "SELECT",
        "?",
    ]
    assert "\x1b" not in shown


def test_an_interval_counts_what_was_added_also_across_a_restart() -> None:
    steady = (
        {READ: (SECOND, 5, 0), WRITE: (SECOND, 1, 0)},
        {READ: (3 * SECOND, 7, 0), WRITE: (SECOND, 1, 0)},
    )
    restarted = ({READ: (9 * SECOND, 90, 0)}, {READ: (SECOND, 1, 0)})
    assert [(query.seconds, query.calls) for query in ranked([steady, restarted], everything=False)] == [
        (3, 3)
    ]


def test_health_checks_are_shown_on_request_and_an_overflow_always() -> None:
    members = [({}, {CHECK: (2 * SECOND, 1, 0), (None, None, "others"): (SECOND, 1, 0)})]
    assert [query.text for query in ranked(members, everything=False)] == ["others"]
    assert [query.text for query in ranked(members, everything=True)] == ["SHOW STATUS", "others"]
