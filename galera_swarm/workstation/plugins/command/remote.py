"""Runs one command on a server over SSH, for our substitute for Pulumi's plugin `command`."""

import threading

import paramiko

from galera_swarm.workstation.plugins.command.cancellation import Cancellation
from galera_swarm.workstation.plugins.command.connection import connect
from galera_swarm.workstation.plugins.command.errors import CommandError
from galera_swarm.workstation.plugins.command.output import Capture
from galera_swarm.workstation.plugins.command.values import Properties


def run(
    command: str,
    properties: Properties,
    previous: dict[str, str],
    capture: Capture,
    cancellation: Cancellation,
) -> None:
    """Run `command` with the unwrapped properties of a `command:remote:Command`, and wait for its end.

    `previous` is the environment that carries the last run's output. Raises CommandError when the server
    cannot be reached, the command fails, or the connection is lost before its exit status is known.
    """
    with connect(properties["connection"], cancellation) as client:
        transport = client.get_transport()
        if transport is None:
            message = f"the connection to {properties['connection'].get('host')} was lost"
            raise CommandError(message)
        try:
            status = _execute(transport, command, properties, previous, capture, cancellation)
        except (OSError, EOFError, paramiko.SSHException) as exc:
            message = f"the connection to {properties['connection'].get('host')} was lost: {exc}"
            raise CommandError(message) from exc
    if status != 0:
        raise CommandError(_failure(status, properties, cancellation))


def _execute(
    transport: paramiko.Transport,
    command: str,
    properties: Properties,
    previous: dict[str, str],
    capture: Capture,
    cancellation: Cancellation,
) -> int:
    channel = transport.open_session()
    with cancellation.interrupting(channel.close):
        for name, value in {**(properties.get("environment") or {}), **previous}.items():
            channel.set_environment_variable(name, str(value))
        channel.exec_command(command)
        threads = [
            threading.Thread(target=_feed, args=(channel, properties.get("stdin") or ""), daemon=True),
            threading.Thread(target=capture.drain, args=(channel.recv_stderr, "stderr"), daemon=True),
        ]
        for thread in threads:
            thread.start()
        capture.drain(channel.recv, "stdout")
        threads[1].join()
        return channel.recv_exit_status()


def _feed(channel: paramiko.Channel, stdin: str) -> None:
    try:
        channel.sendall(stdin.encode())
        channel.shutdown_write()
    except OSError:
        # A command may close its input or exit without reading all of it.
        return


def _failure(status: int, properties: Properties, cancellation: Cancellation) -> str:
    host = properties["connection"].get("host")
    if cancellation.requested:
        return f"the command on {host} was cancelled"
    if status < 0:
        return (
            f"the command on {host} ended without an exit status: it was killed, or the connection was lost"
        )
    return f"the command on {host} exited with status {status}"
