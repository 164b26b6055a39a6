"""What the writer role's actions do on the server, and what they report when it fails."""

import sys
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.server import Server, connected_clients
from galera_swarm.services.supervisor.sql import DIRTY_READS, SqlError
from tests.unit.services.supervisor.fakes import DENIED, LOST, TIMED_OUT, FakeSession, Rows

LOCAL_READS = "SET GLOBAL wsrep_sync_wait = 0"


class Watched:
    """A server whose newest connection is 12. Sessions 7 and 8 meet every condition, but do not commit."""

    def __init__(self, *, keeps_sync_wait: bool = False) -> None:
        self.run = "first"
        self.closed: list[str] = []
        self.found: Rows = [(7, "192.0.2.1:1"), (8, "192.0.2.1:2")]
        self.committing: Rows = []
        self.session = FakeSession(
            {
                "COMMIT%.* time >=": [],
                "COMMIT%": lambda: self.committing,
                "@@wsrep_reject": [("NONE",)],
                "UNIX_TIMESTAMP": [(1000,)],
                "'Connections'": [("", "12")],
                "processlist": lambda: self.found,
            }
        )
        self.server = Server(
            self.session, lambda: self.run, self.closed.append, keeps_sync_wait=keeps_sync_wait
        )

    def become_writable(self) -> None:
        assert self.server.accept_writes()
        self.session.statements.clear()

    def claim(self, *, or_refused: bool = True) -> str:
        if not self.server.catch_up(or_refused=or_refused):
            return "waits"
        self.server.allow_local_reads()
        return "reads locally" if LOCAL_READS in self.session.statements else "writer"


@pytest.mark.parametrize(
    ("login", "read", "keeps_sync_wait", "outcome"),
    [
        ([], [], False, "reads locally"),
        ([], [], True, "writer"),
        ([], LOST, False, "waits"),
        ([LOST] * 9, [], False, "waits"),
        ([], TIMED_OUT, False, "waits"),
        ([DENIED] * 9, [], False, "writer"),
        ([DENIED], [], False, "writer"),
    ],
    ids=["current", "the user's value", "behind", "frozen", "no quorum", "login refused", "refused once"],
)
def test_only_a_member_that_has_caught_up_reads_without_waiting(
    login: list[SqlError], read: Rows | SqlError, outcome: str, *, keeps_sync_wait: bool
) -> None:
    it = Watched(keeps_sync_wait=keeps_sync_wait)
    it.session.login_errors, it.session.replies["^SELECT 1$"] = list(login), read
    assert it.claim() == outcome


def test_a_single_writer_must_catch_up_even_if_its_login_is_refused() -> None:
    it = Watched()
    it.session.login_errors = [DENIED]
    assert it.claim(or_refused=False) == "waits"


def test_only_the_read_that_catches_up_waits() -> None:
    it = Watched()
    it.session.replies["^SELECT 1$"] = TIMED_OUT
    it.claim()
    waits, read, usual = it.session.statements
    assert ("wsrep_sync_wait = 1" in waits, read, usual) == (True, "SELECT 1", f"SET SESSION {DIRTY_READS}")


@pytest.mark.parametrize("statement", ["wsrep_sync_wait = 1", "^SELECT 1$"])
def test_a_replaced_connection_has_not_waited(statement: str) -> None:
    it = Watched()

    def reconnect() -> Rows:
        it.session.connection = object()
        return []

    it.session.replies[statement] = reconnect
    assert it.claim() == "waits"


def test_a_server_is_read_only_from_its_start() -> None:
    it = Watched()
    it.session.replies["GLOBAL (read_only = ON|wsrep_reject)"] = LOST
    assert it.server.refuse_writes()
    assert it.server.accept_writes()
    assert not it.server.refuse_writes()
    for it.run in ("", "second"):
        assert it.server.refuse_writes()


def test_a_statement_that_timed_out_may_have_made_it_writable() -> None:
    it = Watched()
    it.session.replies["read_only = OFF"] = LOST
    assert not it.server.accept_writes()
    assert it.server.refuse_writes()
    assert it.session.matching("read_only = ON")


def test_read_only_is_switched_without_galera() -> None:
    it = Watched()
    it.server.stay_read_only()
    before, switch, method, after = it.session.statements
    assert "wsrep_on = OFF" in before
    assert "SET GLOBAL wsrep_OSU_method" in method
    assert (switch, after) == ("SET GLOBAL read_only = ON", "SET SESSION wsrep_on = ON")


@pytest.mark.parametrize(
    ("read_only", "rejects", "statements"),
    [
        ([], "NONE", "ON ON"),
        (TIMED_OUT, "NONE", "ON ALL 7 8 ON ON NONE"),
        (TIMED_OUT, "ALL", "ON 7 8 ON ON"),
    ],
    ids=["nothing runs", "a write holds its lock", "an operator's setting stays"],
)
def test_queries_are_rejected_only_until_it_is_read_only(
    read_only: Rows | SqlError, rejects: str, statements: str
) -> None:
    it = Watched()
    it.become_writable()
    it.session.replies |= {"read_only = ON": read_only, "@@wsrep_reject": [(rejects,)]}
    assert it.server.refuse_writes()
    it.session.replies["read_only = ON"] = []
    it.server.stay_read_only()
    assert [text.split()[-1] for text in it.session.matching("^(KILL|SET GLOBAL)")] == statements.split()


def test_a_commit_that_is_under_way_is_waited_for() -> None:
    it = Watched()
    it.become_writable()
    it.committing = [(7, "192.0.2.1:1")]
    assert not it.server.refuse_writes()
    it.committing = []
    assert it.server.refuse_writes()
    assert not it.session.matching("^KILL")


@pytest.mark.parametrize(
    ("read_only", "remaining", "statements", "is_closed"),
    [
        ([], [], "7 8 ON 7 8", True),
        (TIMED_OUT, [], "7 8 ON", False),
        ([], [(8,)], "7 8 ON 7 8", False),
        ([], LOST, "7 8 ON 7 8", False),
    ],
    ids=["all end", "a write holds its lock", "one runs DDL", "no answer"],
)
def test_a_standby_is_closed_only_once_no_earlier_session_remains(
    read_only: Rows | SqlError, remaining: Rows | SqlError, statements: str, *, is_closed: bool
) -> None:
    it = Watched()
    first = {"read_only = ON": read_only, r"^SELECT id FROM .* id IN \(7, 8\)": remaining}
    it.session.replies = first | it.session.replies
    assert it.server.close_to_clients() == is_closed
    assert [text.split()[-1] for text in it.session.matching("^(KILL|SET GLOBAL)")] == statements.split()


def test_a_lasting_refusal_is_logged_once(capfd: pytest.CaptureFixture[str]) -> None:
    it = Watched()
    it.session.replies["read_only"] = DENIED
    assert [it.server.accept_writes() for _ in range(3)] == [False] * 3
    assert capfd.readouterr().out.count("Cannot switch this member's read_only") == 1


@pytest.mark.parametrize(("found", "closed"), [([(7, "a:1"), (9, "b:1")], ["id IN (7, 9)"]), ([], [])])
def test_sessions_that_began_read_only_are_closed(found: Rows, closed: list[str]) -> None:
    it = Watched()
    it.found = found
    it.server.close_read_only_sessions([])
    assert it.closed == closed


def test_local_readers_are_the_sessions_from_before_the_handover() -> None:
    it = Watched()
    assert not it.server.has_local_readers()
    it.claim()
    assert it.server.has_local_readers()
    assert it.session.matching("GLOBAL")[-2:] == [
        "SET GLOBAL wsrep_sync_wait = 1",
        "SHOW GLOBAL STATUS LIKE 'Connections'",
    ]
    it.session.replies["'Connections'"] = [("", "99")]
    assert it.server.has_local_readers()
    it.server.close_writer_sessions(["10.0.0.5:%"])
    assert it.closed[0].startswith("(host LIKE '10.0.0.5:%') OR (id <= 12 AND ")
    it.server.kill_local_readers()
    assert it.session.matching(r"id <= 12 .* AND NOT id IN .*trx_started <= FROM_UNIXTIME\(1000\)")
    assert len(it.session.matching("KILL")) == 2
    it.found = []
    assert not it.server.has_local_readers()


def test_local_readers_are_looked_for_again_after_a_failure_but_end_with_the_server() -> None:
    it = Watched()
    it.claim()
    it.session.login_errors = [LOST]
    assert [it.server.has_local_readers() for _ in range(2)] == [False, True]
    it.run = "second"
    assert not it.server.has_local_readers()


def _table(*rows: tuple[int, str]) -> str:
    """Return the kernel's table with connections from these ports of 192.0.2.1, in these states."""
    host = f"{int.from_bytes(bytes([192, 0, 2, 1]), sys.byteorder):08X}"
    lines = (f"  0: 00000000:0CEA {host}:{port:04X} {state} 0" for port, state in rows)
    return "\n".join(["  sl  local_address rem_address   st tx_queue", *lines])


def test_only_established_connections_count() -> None:
    assert connected_clients(_table((40000, "01"), (2, "08"))) == {"192.0.2.1:40000"}


def test_a_busy_session_is_killed_once_its_connection_is_cut(monkeypatch: pytest.MonkeyPatch) -> None:
    it = Watched()
    monkeypatch.setattr(Path, "read_text", lambda *_: _table((1, "01"), (2, "08")))
    it.server.kill_cut_sessions(["192.0.2.1:%"])
    assert it.session.matching("KILL") == ["KILL CONNECTION 8"]
