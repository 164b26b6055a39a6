"""The loop around the writer role, and what it reads from the user's options."""

import asyncio
import os
from pathlib import Path

import pytest

from galera_swarm.services.supervisor import __main__ as main
from galera_swarm.services.supervisor import health_port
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
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    member = FakeMember(tmp_path, is_enforced=True)

    async def ask(question: Question) -> int:
        if question[0] == "old":
            member.note(view_now=f"history {VIEW.partition(',')[2]}", notified=notified("synced yes"))
            await asyncio.Event().wait()
        return 202

    async def run() -> None:
        loop, claims = asyncio.get_running_loop(), asyncio.Event()
        member.server.on_catch_up = lambda: loop.call_soon_threadsafe(claims.set)
        role = asyncio.create_task(main._keep_role(member.role, member.state, main.Heartbeat()))
        await asyncio.wait_for(claims.wait(), 20)
        role.cancel()

    monkeypatch.setattr(health_port, "ask", ask)
    asyncio.run(run())
    assert member.role.is_writer


def test_the_heartbeat_ends_while_the_role_takes_no_turn(monkeypatch: pytest.MonkeyPatch) -> None:
    reading, writing = os.pipe()
    monkeypatch.setattr(main, "_TO_ENTRYPOINT", writing)

    async def run() -> None:
        heartbeat = main.Heartbeat()
        for _ in range(30):
            heartbeat.beat()
        heartbeat.since_turn = 0
        heartbeat.beat()

    asyncio.run(run())
    os.close(writing)
    with open(reading, "rb") as beats:
        assert beats.read() == b"\n" * 21
