"""Backups on the screen, and when they are a failure for scripts."""

from datetime import UTC, datetime, timedelta

import pytest

from galera_swarm.cli.status.backup import VIEW, AgentNow, Health, read_health, summary

HEALTH = "backup\t1798000000\tgood\t\nproof\t0\tnone\t\n"
LOG = "log\t1798000000\tgood\t\n"


def test_the_agents_reports_are_merged() -> None:
    rows = [
        AgentNow(server="db-1", fault="unreachable"),
        AgentNow(server="db-2", health=read_health(HEALTH)),
        AgentNow(server="db-3", health=read_health(HEALTH + LOG)),
        AgentNow(server="db-4", health=read_health("log\t0\tnone\t\n")),
        AgentNow(server="db-5", health=read_health("log\t1797999000\tlate\tit was its turn before\n")),
    ]
    assert [(report.what, report.state) for report in summary(rows)] == [
        ("backup", "good"),
        ("proof", "none"),
        ("log", "good"),
    ]
    assert not VIEW.fails(rows)
    assert len(VIEW.table({}, rows).rows) == 3


@pytest.mark.parametrize(
    ("rows", "trouble"),
    [
        ([AgentNow(server="db-1", fault="unreachable")], "db-1: unreachable"),
        ([AgentNow(server="db-1", health=read_health(HEALTH))], "no agent reports it"),
        ([AgentNow(server="db-1", health=read_health(HEALTH + "log\t5\tlate\tthe store is away\n"))], "away"),
        ([AgentNow(server="db-1", health=read_health("proof\t5\tlate\tdamaged\n" + LOG))], "damaged"),
    ],
)
def test_what_is_overdue_fails(rows: list[AgentNow], trouble: str) -> None:
    assert VIEW.fails(rows)
    assert trouble in " ".join(report.trouble for report in summary(rows))


@pytest.mark.parametrize(
    ("own", "fails"), [("", True), ("mirror\t5\tlate\t\n", True), ("mirror\t0\tnone\t\n", False)]
)
def test_only_the_mirrors_own_agent_vouches_for_it(own: str, fails: bool) -> None:
    texts = (HEALTH + own, HEALTH + LOG + "mirror\t0\tunknown\t\n")
    assert VIEW.fails([AgentNow(server="db", health=read_health(text)) for text in texts]) == fails


def test_a_reason_may_have_tabs_in_it() -> None:
    """A crashed program prints a stack trace, whose lines begin with a tab."""
    (log,) = read_health("log\t5\tlate\tthe store answered: main.main() \tmain.go:12\n")
    assert log.trouble == "the store answered: main.main() \tmain.go:12"


def test_a_server_whose_clock_is_ahead_has_nothing_from_tomorrow() -> None:
    ahead = datetime.now(UTC) + timedelta(minutes=5)
    health = (Health(what="log", at=ahead, state="good"),)
    table = VIEW.table({}, [AgentNow(server="db-1", health=health)])
    assert table.rows[-1][3] == "0:00:00"


def test_a_restore_test_that_failed_fails() -> None:
    message = "backup\t9\tgood\t\nproof\t5\t{}\t\nlog\t9\tgood\t\n"
    rows = [
        [AgentNow(server="db-1", health=read_health(message.format(state)))] for state in ("good", "failed")
    ]
    assert [VIEW.fails(row) for row in rows] == [False, True]
