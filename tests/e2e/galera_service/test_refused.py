"""What MariaDB refuses to an ordinary account has no effect on any member, with the known exceptions.

A failure means that a release has changed the exceptions. Correct forbidden.py, settings/grants.py and
docs/explanation/security.md.
"""

from collections.abc import Iterator, Sequence

import pymysql
import pytest

from galera_swarm.cli.status import checks, consistency
from galera_swarm.services.checks.checks_agent import checksums
from galera_swarm.services.checks.checks_agent.sql import Connection, rows
from galera_swarm.settings import grants
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.checks import checked
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.forbidden import NOT_SENT, ONLY_ON_10_11, RUN_BY_THE_OTHERS, SENT_IN_VAIN, SETUP
from tests.e2e.galera_service.members import Members, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

#: The errors for a missing privilege. A statement that fails for another reason would prove nothing.
DENIED = {1044, 1045, 1142, 1227, 1370, 1410, 1698, 1959}
EVERYTHING = ("ALL", "GRANT OPTION")


@pytest.fixture(
    scope="module", params=["mariadb:11.8", pytest.param("mariadb:10.11", marks=pytest.mark.long)]
)
def pair(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    """Yield the member that the client uses, and another."""
    build_image(request.param)
    made = Members(tmp_path_factory.mktemp("refused"), image=request.param, settings=["GALERA_GCACHE_MB=32"])
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        yield members


def set_up(root: Connection, privileges: Sequence[str]) -> None:
    granted = [f"GRANT {privilege} ON own.* TO app" for privilege in privileges]
    for statement in (*SETUP, "CREATE OR REPLACE USER app IDENTIFIED BY 'word'", *granted):
        rows(root, statement)


def assert_refused(pair: Members, statements: str) -> None:
    *preparing, last = statements.split(";;")
    address = pair.address(1)
    with pymysql.connect(host=address, user="app", password="word", database="own", ssl_disabled=True) as app:
        for statement in preparing:
            rows(app, statement)
        with pytest.raises(pymysql.MySQLError) as refusal:
            rows(app, last)
    assert refusal.value.args[0] in DENIED, last


def test_most_refused_statements_change_nothing_and_reach_no_other_member(pair: Members) -> None:
    sent = "SHOW GLOBAL STATUS LIKE 'wsrep_replicated'"
    with pair.connection(1, 120) as root:
        set_up(root, EVERYTHING)
        replicated, before = [], set(checksums.catalog(root))
        for statement in NOT_SENT:
            count = rows(root, sent)
            assert_refused(pair, statement)
            if rows(root, sent) != count:
                replicated.append(statement)
        assert replicated == []
        assert set(checksums.catalog(root)) == before


@pytest.mark.parametrize(
    ("privileges", "exceptions"),
    [
        (EVERYTHING, {"USAGE", "CREATE", "ALTER", "GRANT OPTION", *grants.ESCALATING}),
        (grants.OF_APPLICATION, {"USAGE", "CREATE", "ALTER"}),
        (("SELECT", "INSERT", "UPDATE", "DELETE"), {"USAGE"}),
    ],
    ids=["all", "application", "rows only"],
)
def test_the_exceptions_are_those_of_the_manual(
    pair: Members, privileges: Sequence[str], exceptions: set[str]
) -> None:
    effective = set()
    with pair.connection(1, 120) as first, pair.connection(2, 120) as second:
        rows(second, "SET wsrep_sync_wait = 1")
        set_up(first, privileges)
        before = set(checksums.catalog(second))
        for statement in (*SENT_IN_VAIN, *RUN_BY_THE_OTHERS, *ONLY_ON_10_11):
            assert_refused(pair, statement)
            assert set(checksums.catalog(first)) == before, statement
            if set(checksums.catalog(second)) != before:
                effective.add(statement)
                set_up(first, privileges)
                before = set(checksums.catalog(second))
    known = RUN_BY_THE_OTHERS | (ONLY_ON_10_11 if pair.image == "mariadb:10.11" else {})
    assert effective == {statement for statement, needs in known.items() if needs in exceptions}


def test_status_reports_what_they_leave_as_a_security_problem(pair: Members) -> None:
    with pair.connection(1, 120) as root, checked(pair) as agent:

        def suspects() -> set[str]:
            return set(consistency.suspects({"": checks.findings(agent.report())}))

        set_up(root, EVERYTHING)
        for statement, needs in RUN_BY_THE_OTHERS.items():
            if needs in (*grants.ESCALATING, "USAGE"):
                assert_refused(pair, statement)
        left = {"view `own`.`fresh`", "trigger `own`.`fresh`", "event `other`.`fresh`", "account `fresh`@`%`"}
        eventually("the report", lambda: suspects() >= left, 300)
        set_up(root, EVERYTHING)
        eventually("an empty report", lambda: not suspects(), 300)
        eventually("the roles", lambda: agent.report().roles == ["held", "spare"], 300)
        assert any("held, spare" in text for text in checks.paragraphs(agent.report()))
        rows(root, "DROP ROLE held, spare")
        eventually("no role", lambda: not agent.report().roles, 300)
