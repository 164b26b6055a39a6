"""Starts the supervisor. services/galera/entrypoint runs this, and kills the member if it dies or hangs.

The main thread answers the health port, and sends the heartbeat. Whatever can block has its own thread.
"""

import asyncio
import os
import signal
import socket
import threading
import traceback
from collections.abc import Callable
from functools import partial
from typing import NoReturn

from galera_swarm.services.supervisor.health import PORT
from galera_swarm.services.supervisor.health_client import ask
from galera_swarm.services.supervisor.health_port import HealthPort
from galera_swarm.services.supervisor.log import ErrorLog, say
from galera_swarm.services.supervisor.role import SOON, WriterRole
from galera_swarm.services.supervisor.settings import Paths, SettingsError, read_settings, require_member
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.wiring import container, life, routing, watch
from galera_swarm.services.supervisor.wiring.parts import Parts

#: The entrypoint reads this descriptor: an empty line as a heartbeat, and at the end the exit status.
_TO_ENTRYPOINT, _HEARTBEAT_SECONDS = 3, 5
_BEATS_WITHOUT_TURN = 20


def _leave(status: int) -> NoReturn:
    os.write(_TO_ENTRYPOINT, b"%d\n" % status)
    os._exit(status)


def _in_thread(task: Callable[[], int | None], parts: Parts) -> None:
    """A status ends the container. After an unexpected error nothing is known, so the member restarts."""

    def run() -> None:
        try:
            if (status := task()) is not None:
                parts.discovery.end()
                _leave(status)
        except BaseException:  # noqa: BLE001
            traceback.print_exc()
            os._exit(1)

    threading.Thread(target=run, daemon=True).start()


async def supervise(parts: Parts) -> None:
    loop, state, is_asked_to_stop = asyncio.get_running_loop(), parts.state, threading.Event()
    # Swarm repeats the signal when a stopping task is updated (swarmkit, agent/task.go), so a second one must
    # not speed up the stop.
    loop.add_signal_handler(signal.SIGTERM, is_asked_to_stop.set)
    router = routing.start(parts)
    member = life.start(parts, drain=router.drains.drain_for_stop, stop=is_asked_to_stop.set)
    routing.follow_orders(parts, router, resync=member.operator.repair)
    watch.start(parts, restart=member.process.restart_donor)

    def await_stop() -> int | None:
        is_asked_to_stop.wait()
        return None if member.process.stop_for_good() else 0

    def live() -> int:
        parts.discovery.start()
        return member.lifecycle.run()

    headers = {"Member": state.name, "Segment": parts.settings.segment}
    listener = socket.create_server(("", PORT))
    HealthPort(listener, router.routes.answer, {name: text for name, text in headers.items() if text})
    (heartbeat := Heartbeat()).beat()
    _in_thread(await_stop, parts)
    _in_thread(live, parts)
    _in_thread(partial(_keep_role, router.role, state, heartbeat), parts)
    while True:
        await asyncio.sleep(_HEARTBEAT_SECONDS)
        heartbeat.beat()


class Heartbeat:
    """It ends if the writer role takes no turn. Beats are counted, so that a frozen machine uses up none."""

    def __init__(self) -> None:
        self.since_turn = 0

    def beat(self) -> None:
        self.since_turn += 1
        if self.since_turn <= _BEATS_WITHOUT_TURN:
            os.write(_TO_ENTRYPOINT, b"\n")


def _keep_role(role: WriterRole, state: State, heartbeat: Heartbeat) -> NoReturn:
    """News ends a turn early, so a dead member is not waited for once it has left the view."""
    news, errors = threading.Event(), ErrorLog("choose the writer")
    state.wake_role = news.set
    while True:
        heartbeat.since_turn = 0
        news.clear()
        pause = SOON
        try:
            member = state.observe()
            questions = role.questions(member)
            statuses = ask(questions, unless=news) if questions is not None else None
            if not news.is_set():
                pause = role.act(member, statuses)
        except Exception as exc:  # noqa: BLE001 -- the next turn tries again
            errors.failed(exc)
        news.wait(pause)


def main() -> None:
    os.set_inheritable(_TO_ENTRYPOINT, False)
    paths = Paths()
    try:
        require_member(settings := read_settings(os.environ), paths)
        flavor = container.prepare(settings, paths)
    except (SettingsError, OSError) as exc:
        say(str(exc))
        _leave(1)
    asyncio.run(supervise(Parts(flavor)))


if __name__ == "__main__":
    main()
