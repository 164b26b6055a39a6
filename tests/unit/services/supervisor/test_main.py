"""The loop around the writer role, and what it reads from the user's options."""

import os
import threading
from pathlib import Path

import pytest

from galera_swarm.services.supervisor import __main__ as main
from galera_swarm.services.supervisor.rules import Question
from galera_swarm.services.supervisor.wiring import routing
from tests.unit.services.supervisor.fakes import (
    VIEW,
    FakeMember,
    notified,
)


@pytest.mark.parametrize(
    ("line", "is_set"), [("wsrep-sync-wait = 7", True), ("# wsrep_sync_wait = 7", False), ("", False)]
)
def test_the_users_value_of_sync_wait_is_found(line: str, *, is_set: bool) -> None:
    assert bool(routing._SETS_SYNC_WAIT.search(f"[mysqld]\n{line}\n".encode())) == is_set


def test_a_dead_writer_is_not_waited_for_once_it_has_left_the_view(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    member = FakeMember(tmp_path, is_enforced=True)

    def ask(questions: list[Question], unless: threading.Event) -> dict[Question, int]:
        if member.role.is_writer:
            raise KeyboardInterrupt
        if any(address == "old" for address, _ in questions):
            member.note(view_now=f"history {VIEW.partition(',')[2]}", notified=notified("synced yes"))
            assert unless.is_set()
            return {}
        return dict.fromkeys(questions, 202)

    monkeypatch.setattr(main, "ask", ask)
    with pytest.raises(KeyboardInterrupt):
        main._keep_role(member.role, member.state, main.Heartbeat())
    assert "Cannot choose the writer" not in capfd.readouterr().out


def test_the_heartbeat_ends_while_the_role_takes_no_turn(monkeypatch: pytest.MonkeyPatch) -> None:
    reading, writing = os.pipe()
    monkeypatch.setattr(main, "_TO_ENTRYPOINT", writing)
    heartbeat = main.Heartbeat()
    for _ in range(30):
        heartbeat.beat()
    heartbeat.since_turn = 0
    heartbeat.beat()
    os.close(writing)
    with open(reading, "rb") as beats:
        assert beats.read() == b"\n" * 21
