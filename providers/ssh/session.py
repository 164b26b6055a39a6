"""One SSH session to a server: commands with their input and output, and channels to its local ports."""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from providers.ssh.errors import (
    CommandFailedError,
    CommandTimedOutError,
    ConnectionLostError,
    LoginError,
    SshError,
    UnreachableError,
)
from providers.ssh.remote_command import START_UP_ADVICE, STDERR_MARK, STDOUT_MARK, command_line, not_run

if TYPE_CHECKING:
    import paramiko

#: Seconds within which a server must open a channel.
CHANNEL_TIMEOUT_SECONDS = 15.0
#: Seconds within which the login must start a command that has no timeout of its own.
_START_SECONDS = 60.0
_CHUNK = 65536


@dataclass(frozen=True, kw_only=True)
class Completed:
    """The result of a finished command."""

    exit_status: int
    stdout: str
    stderr: str

    @property
    def ok(self) -> bool:
        """Return whether the exit status is 0."""
        return self.exit_status == 0

    def reason(self) -> str:
        """Return the exit status and the last 300 characters of the output, on one line."""
        output = " ".join((self.stderr.strip() or self.stdout.strip()).split())
        return f"exit status {self.exit_status}" + (f": {output[-300:]}" if output else "")


class Session:
    """An authenticated connection to a server whose host key was verified.

    Created by `connect`, and used by one thread for one command at a time. With `sudo`, commands run as root
    although another user logged in.
    """

    def __init__(self, transport: paramiko.Transport, name: str, *, sudo: bool = False) -> None:
        self._transport = transport
        self._sudo = sudo
        self.name = name

    @property
    def is_open(self) -> bool:
        """Return False once the connection is known to be closed or broken."""
        return self._transport.is_active()

    def without_sudo(self) -> Session:
        """Return the same connection, for commands of the user who logged in."""
        return Session(self._transport, self.name)

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        """Run a command in bash and wait for it to finish.

        Pass secrets in `stdin`: the command is visible in the server's process list. Leave stdin open for
            commands that treat EOF as a hang-up.
        Raises CommandTimedOutError after `timeout_seconds`, ConnectionLostError if the session breaks, and
        LoginError.
        """
        deadline = time.monotonic() + timeout_seconds
        channel, _ = self._start(command, timeout_seconds, has_input=bool(stdin) or not close_stdin)
        try:
            return _drain(channel, stdin, deadline, close_stdin=close_stdin and bool(stdin))
        except TimeoutError as exc:
            message = (
                f"a command on {self.name} took longer than {timeout_seconds:.0f} s: {_abbreviate(command)}"
            )
            raise CommandTimedOutError(message) from exc
        except (OSError, EOFError) as exc:
            message = f"the SSH session to {self.name} was interrupted during: {_abbreviate(command)}"
            raise ConnectionLostError(message) from exc
        finally:
            channel.close()

    def must(
        self, command: str, *, doing: str, stdin: str | None = None, timeout_seconds: float = 60.0
    ) -> str:
        """Return the standard output of a command that has to succeed.

        Raises CommandFailedError with "<doing> on <server> failed: <reason>" otherwise.
        """
        done = self.run(command, stdin=stdin, timeout_seconds=timeout_seconds)
        if not done.ok:
            message = f"{doing} on {self.name} failed: {done.reason()}"
            raise CommandFailedError(message)
        return done.stdout

    def open_channel(self, host: str, port: int, seconds: float | None = None) -> paramiko.Channel:
        """Return a byte stream to an address as seen from the server, such as 127.0.0.1:3306.

        Raises UnreachableError if nothing listens there or the server's sshd forbids TCP forwarding, and
        ConnectionLostError if the session is gone or the connection times out.
        """
        from paramiko import ChannelException, SSHException

        seconds = seconds or CHANNEL_TIMEOUT_SECONDS
        try:
            return self._transport.open_channel(
                "direct-tcpip", (host, port), ("127.0.0.1", 0), timeout=seconds
            )
        except ChannelException as exc:
            message = f"no channel from {self.name} to {host}:{port}: {exc.text}"
            raise UnreachableError(message) from exc
        except (SSHException, EOFError, OSError) as exc:
            message = f"the SSH session to {self.name} was interrupted before a channel to {host}:{port}"
            if self._transport.is_active():
                message = f"{host}:{port} has not answered {self.name} within {seconds:.0f} s"
            raise ConnectionLostError(message) from exc

    @contextmanager
    def holding(self, command: str, *, ready: str, timeout_seconds: float) -> Iterator[None]:
        """Keep a command running during the block. The command must exit when its stdin closes.

        Raises SshError unless its first line is `ready` and arrives within `timeout_seconds`.
        """
        channel, _ = self._start(command, timeout_seconds)
        try:
            channel.settimeout(timeout_seconds)
            line = b""
            while not line.endswith(b"\n"):
                byte = channel.recv(1)
                if not byte:
                    break
                line += byte
        except TimeoutError as exc:
            channel.close()
            message = (
                f"{self.name} did not answer '{ready}' within {timeout_seconds:.0f} s: {_abbreviate(command)}"
            )
            raise CommandTimedOutError(message) from exc
        if line.decode(errors="replace").strip() != ready:
            channel.close()
            message = f"{self.name} did not answer '{ready}' to: {_abbreviate(command)}"
            raise SshError(message)
        try:
            yield
        finally:
            channel.close()

    def close(self) -> None:
        """End the session."""
        self._transport.close()

    def open_command(self, command: str) -> paramiko.Channel:
        """Return a byte stream to a command's stdin and stdout. Raises SshError."""
        return self._start(command, _START_SECONDS)[0]

    def greeting(self) -> str:
        """Return what the login prints on stdout before a command. Raises SshError."""
        channel, text = self.without_sudo()._start("true", _START_SECONDS, has_input=False)
        channel.close()
        return text.decode(errors="replace")

    def _start(
        self, command: str, seconds: float, *, has_input: bool = True
    ) -> tuple[paramiko.Channel, bytes]:
        """Return the channel of a command that has begun, and what the login has printed before."""
        from paramiko import SSHException

        with ExitStack() as on_failure:
            try:
                channel = self._transport.open_session(timeout=CHANNEL_TIMEOUT_SECONDS)
                on_failure.callback(channel.close)
                channel.exec_command(command_line(command, sudo=self._sudo))
                if not has_input:
                    channel.shutdown_write()
                greeting = _await_mark(channel, time.monotonic() + seconds, self.name)
            except TimeoutError as exc:
                message = (
                    f"a command on {self.name} took longer than {seconds:.0f} s: {_abbreviate(command)};"
                    f" it has not started, so if the server is responsive, {START_UP_ADVICE}"
                )
                raise CommandTimedOutError(message) from exc
            except (SSHException, EOFError, OSError) as exc:
                message = f"the SSH session to {self.name} was interrupted before: {_abbreviate(command)}"
                raise ConnectionLostError(message) from exc
            on_failure.pop_all()
        return channel, greeting


def _await_mark(channel: paramiko.Channel, deadline: float, server: str) -> bytes:
    """Read up to the mark that precedes the command's own output, and return what the login printed."""
    before = bytearray()
    while not before.endswith(STDOUT_MARK):
        if (left := deadline - time.monotonic()) <= 0:
            raise TimeoutError
        channel.settimeout(left)
        if not (byte := channel.recv(1)):
            done = _drain(channel, None, deadline, close_stdin=False)
            reason = replace(done, stderr=f"{before.decode(errors='replace')} {done.stderr}").reason()
            message = f"on {server}, {not_run(reason)}"
            raise LoginError(message, reason)
        before += byte
    channel.settimeout(None)
    return bytes(before).removesuffix(STDOUT_MARK)


def _drain(channel: paramiko.Channel, stdin: str | None, deadline: float, *, close_stdin: bool) -> Completed:
    """Feed and read all three streams at once: any of them may be larger than its window."""
    errors: list[bytes] = []
    feeder = threading.Thread(target=_feed, args=(channel, stdin or "", close_stdin), daemon=True)
    listener = threading.Thread(target=_collect, args=(channel.recv_stderr, errors), daemon=True)
    output: list[bytes] = []
    feeder.start()
    listener.start()
    while True:
        left = deadline - time.monotonic()
        if left <= 0:
            raise TimeoutError
        channel.settimeout(left)
        chunk = channel.recv(_CHUNK)
        if not chunk:
            break
        output.append(chunk)
    if not channel.status_event.wait(max(0.0, deadline - time.monotonic())):
        raise TimeoutError
    listener.join(max(0.1, deadline - time.monotonic()))
    if channel.exit_status < 0:
        raise EOFError
    return Completed(
        exit_status=channel.exit_status,
        stdout=b"".join(output).decode(errors="replace"),
        stderr=b"".join(errors).split(STDERR_MARK, 1)[-1].decode(errors="replace"),
    )


def _feed(channel: paramiko.Channel, text: str, close: bool) -> None:
    try:
        if text:
            channel.sendall(text.encode())
        if close:
            channel.shutdown_write()
    except OSError, EOFError:
        return  # The command exited without reading its input; its exit status shows why.


def _collect(receive: Callable[[int], bytes], into: list[bytes]) -> None:
    try:
        while chunk := receive(_CHUNK):
            into.append(chunk)
    except OSError, EOFError:
        return  # The reader of stdout gets the same error and reports it.


def _abbreviate(command: str) -> str:
    line = " ".join(command.split())
    return line if len(line) <= 120 else line[:117] + "..."
