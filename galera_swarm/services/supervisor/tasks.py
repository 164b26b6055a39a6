"""Gives a task a thread, so that it can block or fail without stopping any other."""

import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress

from galera_swarm.services.supervisor.log import ErrorLog

_MAX_CONNECTIONS = 64


def repeat(doing: str, task: Callable[[], float | None], seconds: float) -> None:
    """seconds: the pause between turns, unless the task returns one."""

    def loop() -> None:
        errors = ErrorLog(doing)
        while True:
            pause = None
            try:
                pause = task()
            except Exception as exc:  # noqa: BLE001 -- a failed task must not end
                errors.failed(exc)
            time.sleep(pause or seconds)

    threading.Thread(target=loop, daemon=True).start()


def serve(
    doing: str, listener: socket.socket, handle: Callable[[socket.socket], None], *, must_answer: bool = False
) -> None:
    """Handle each connection in a thread of its own. Further ones wait while there are many.

    must_answer: if no thread can start, the listening one handles the connection.
    """
    places, errors = threading.Semaphore(_MAX_CONNECTIONS), ErrorLog(doing)

    def attend(connection: socket.socket) -> None:
        try:
            with connection, suppress(ConnectionError, TimeoutError):
                handle(connection)
        except Exception as exc:  # noqa: BLE001 -- it concerns one request
            errors.failed(exc)
        finally:
            places.release()

    def accept() -> None:
        while True:
            connection = listener.accept()[0]
            places.acquire()
            try:
                threading.Thread(target=attend, args=[connection], daemon=True).start()
            except RuntimeError:
                if not must_answer:
                    places.release()
                    connection.close()
                    raise
                attend(connection)

    repeat(doing, accept, 0.1)
