"""How the changes of events reach the server: unreplicated, and with any name."""

from contextlib import nullcontext
from typing import Any

import pytest

from galera_swarm.services.supervisor.schedule import Change, MariaDb, Percona
from galera_swarm.services.supervisor.sql import Scripts, Session, SqlError
from tests.unit.services.supervisor.fakes import LOST, Rows

LOCAL = "SET SESSION wsrep_on = OFF, sql_log_bin = OFF"


class FakeConnection:
    """It is its own cursor. A SELECT returns `found`, and a statement that has `failing` raises the error."""

    def __init__(self, found: Rows, failing: str, error: SqlError) -> None:
        self._found, self._failing, self._error = found, failing, error
        self.statements: list[Any] = []

    def cursor(self) -> object:
        return nullcontext(self)

    def execute(self, statement: str | bytes) -> None:
        self.statements.append(statement)
        if self._failing and self._failing in str(statement):
            raise self._error

    def fetchall(self) -> Rows:
        return self._found if str(self.statements[-1]).startswith("SELECT") else []

    def nextset(self) -> None:
        pass


class FakeConnections(Session):
    def __init__(self, found: Rows = (), failing: str = "", error: SqlError = LOST) -> None:
        self._arguments = found, failing, error
        self.made: list[FakeConnection] = []
        self.is_open = False

    def open(self) -> Any:
        if not self.is_open:
            self.made.append(FakeConnection(*self._arguments))
        self.is_open = True
        return self.made[-1]

    def close(self) -> None:
        self.is_open = False


def event(name: str, charset: str = "utf8mb4") -> tuple[object, ...]:
    return "d", name, "a@b@%", "ENABLE", charset, f"{charset}_bin", 1700000000


@pytest.mark.parametrize(("charset", "letter"), [("utf8mb4", b"\xc3\xa4"), ("latin1", b"\xe4")])
def test_perconas_statements_hold_any_name(charset: str, letter: bytes) -> None:
    session = FakeConnections([event("x`\\n\n%s$(id) ä", charset)])
    assert Percona(Scripts(session, ())).alter(Change.AS_REGISTERED) == []
    assert session.made[0].statements[1:4] == [
        LOCAL,
        f"SET character_set_client = {charset}, collation_connection = {charset}_bin, timestamp = 1700000000",
        b"ALTER DEFINER = `a@b`@`%` EVENT `d`.`x``\\n\n%s$(id) " + letter + b"` ENABLE",
    ]


def test_an_event_that_percona_refuses_leaves_the_next_one_unreplicated() -> None:
    session = FakeConnections([event("first"), event("second")], "first", SqlError(1227, "Denied"))
    assert Percona(Scripts(session, ())).alter(Change.ASIDE) == ["d.first: Denied"]
    assert session.made[1].statements[0] == LOCAL
    assert b"second" in session.made[1].statements[2]


def test_a_session_that_may_not_replicate_is_replaced_and_set_up_again() -> None:
    session = FakeConnections(failing="BEGIN NOT ATOMIC", error=SqlError(1317, "Interrupted"))
    scripts = Scripts(session, ["setup"])
    with pytest.raises(SqlError):
        MariaDb(scripts).alter(Change.ASIDE)
    scripts.run("write")
    scripts.run("another")
    assert session.made[1].statements == ["setup", "write", "another"]
