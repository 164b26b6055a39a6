"""Runs one command on this machine, for our substitute for Pulumi's plugin `command`."""

import os
import signal
import subprocess
import threading
from typing import IO

from galera_swarm.workstation.plugins.command.cancellation import Cancellation
from galera_swarm.workstation.plugins.command.errors import CommandError
from galera_swarm.workstation.plugins.command.output import Capture, Stream
from galera_swarm.workstation.plugins.command.values import Properties


def run(
    command: str,
    properties: Properties,
    previous: dict[str, str],
    capture: Capture,
    cancellation: Cancellation,
) -> None:
    """Run `command` with the unwrapped properties of a `command:local:Command`, and wait for its end.

    `previous` is the environment that carries the last run's output. Raises CommandError when the command
    cannot be started or fails.
    """
    interpreter = properties.get("interpreter") or ["/bin/sh", "-c"]
    environment = os.environ | {
        name: str(value) for name, value in {**(properties.get("environment") or {}), **previous}.items()
    }
    try:
        process = subprocess.Popen(
            [*interpreter, command],
            cwd=properties.get("dir"),
            env=environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,
        )
    except OSError as exc:
        message = f"the local command cannot be started: {exc}"
        raise CommandError(message) from exc
    with cancellation.interrupting(lambda: _end_group(process)):
        status = _communicate(process, properties.get("stdin") or "", capture)
    if cancellation.requested and status != 0:
        message = "the local command was cancelled"
        raise CommandError(message)
    if status != 0:
        message = f"the local command exited with status {status}"
        raise CommandError(message)


def _communicate(process: subprocess.Popen[bytes], stdin: str, capture: Capture) -> int:
    pipes: list[tuple[IO[bytes] | None, Stream]] = [(process.stdout, "stdout"), (process.stderr, "stderr")]
    threads = [threading.Thread(target=_feed, args=(process.stdin, stdin), daemon=True)]
    threads += [threading.Thread(target=_drain, args=(*pipe, capture), daemon=True) for pipe in pipes]
    for thread in threads:
        thread.start()
    for thread in threads[1:]:
        thread.join()
    return process.wait()


def _feed(pipe: IO[bytes] | None, stdin: str) -> None:
    if pipe is None:
        return
    try:
        with pipe:
            pipe.write(stdin.encode())
    except BrokenPipeError:
        # A command may exit without reading all of its input.
        return


def _drain(pipe: IO[bytes] | None, stream: Stream, capture: Capture) -> None:
    if pipe is None:
        return
    with pipe:
        capture.drain(lambda size: os.read(pipe.fileno(), size), stream)


def _end_group(process: subprocess.Popen[bytes]) -> None:
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGTERM)
