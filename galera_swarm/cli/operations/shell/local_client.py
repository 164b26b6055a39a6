"""Runs the interactive `galera-swarm sql` in the workstation's client, which can read the user's files."""

import os
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, suppress
from threading import Thread

from galera_swarm.cli.operations.errors import OperationError

#: Gives the command line that runs a program in the member's container; valid inside its block.
InMember = Callable[..., AbstractContextManager[list[str]]]

#: Relays stdin to the member's socket, or to its extra port while it is nearly full of clients.
_RELAY = """port=$(sed -n 's/^port=//p' /dev/shm/galera-swarm/crowded.cnf 2>/dev/null)
[[ -z $port ]] || exec socat - "TCP4:127.0.0.1:$port,nodelay"
exec socat - UNIX-CONNECT:/run/mysqld/mysqld.sock"""


def local_client() -> str | None:
    """Return the path of MariaDB's client, if it is installed."""
    return shutil.which("mariadb")


def run_local_client(program: str, in_member: InMember, options: Sequence[str]) -> int:
    """Run the client against the member through SSH, with the password in a pipe; returns its exit status."""
    from providers.galera.sql import ROOTS_FILE  # loads Pulumi's SDK, which a script does not need

    with in_member("cat", ROOTS_FILE) as command:
        secret = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=False)
    if secret.returncode:
        message = "the member cannot be reached; see `galera-swarm status`"
        raise OperationError(message)
    password = secret.stdout.rstrip(b"\n").replace(b"\\", b"\\\\").replace(b'"', b'\\"')
    reading, writing = os.pipe()
    with open(writing, "wb") as login:
        login.write(b'[client]\nuser=root\npassword="%s"\nssl\ndisable-ssl-verify-server-cert\n' % password)
    with (
        open(reading, "rb"),
        tempfile.TemporaryDirectory() as private,
        socket.socket(socket.AF_UNIX) as listener,
        in_member("bash", "-c", _RELAY) as relay,
    ):
        listener.bind(f"{private}/sql")
        listener.listen()
        Thread(target=_relay, args=(listener, relay), daemon=True).start()
        words = [
            f"--defaults-file=/dev/fd/{reading}",
            "--protocol=socket",
            f"--socket={private}/sql",
            "--comments",
        ]
        client = subprocess.Popen(
            [program, *words, "--default-character-set=utf8mb4", *options],
            pass_fds=[reading],
            env={**os.environ, "MYSQL_HISTFILE": os.devnull},
        )
        before = signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C cancels the client's statement
        try:
            return client.wait()
        finally:
            signal.signal(signal.SIGINT, before)


def _relay(listener: socket.socket, command: Sequence[str]) -> None:
    """Relay each connection through a process of its own.

    The client opens a second connection to cancel a statement.
    """
    with suppress(OSError):
        while True:
            with listener.accept()[0] as connection:
                subprocess.Popen(
                    command, stdin=connection.fileno(), stdout=connection.fileno(), process_group=0
                )
