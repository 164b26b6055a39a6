"""A stack's lock on its servers: one `flock` on each server that answers, held by an SSH session.

Commands that change a stack hold it, so that two workstations cannot change the stack at once. The kernel
releases it when the session ends, so a killed command leaves nothing behind. If the workstation becomes
unreachable instead, the session's script gives up after EXPIRY_SECONDS. No majority is needed, since the
repair commands are for the time when there is none.

The script (lock.sh) prints `ready`, and then either `held` if someone else has the lock, or `previous` with
the last holder, followed by `locked` or `abandoned`. `abandoned` grants the lock too, but the last holder
died while Pulumi ran. Both carry the version of this server's copy of the state.
"""

import getpass
import json
import os
import secrets
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from providers.lock.servers import Server, ssh_command

#: On each server. The uninstall script of existing servers removes it with its parent.
COPY_DIRECTORY = "/var/lib/galera-swarm/state-copy"
EXPIRY_SECONDS = 60
_HEARTBEAT_SECONDS = 10.0
_ANSWER_SECONDS = 30.0
#: Fewer than sshd's MaxStartups, since all may go through one jump host.
AT_ONCE = 8
_DENIED = ("Permission denied (", "Too many authentication failures")


class LockedError(Exception):
    """Somebody else holds the lock. holder: what they have written into it."""

    def __init__(self, stack: str, holder: dict[str, Any]) -> None:
        super().__init__(
            f"stack {stack} is locked by {_described(holder)}; nothing was changed\n  to fix it:  wait"
            f" until it ends; the lock of a lost workstation expires after {EXPIRY_SECONDS} s"
        )
        self.holder = holder


def operator() -> str:
    """Return USER@HOST of whoever runs this command, for others to read."""
    try:
        user = getpass.getuser()
    except KeyError, OSError:  # a container's user may have no name
        user = str(os.getuid())
    return f"{user}@{socket.gethostname()}"


class Session:
    """The lock on one server.

    answer, text: the last line of lock.sh; without one, `text` is SSH's error.
    other_holder: who else has held the lock here since this command did.
    """

    def __init__(self, server: Server, stack: str, other_keys: Sequence[str], root: Path) -> None:
        self.name, self._server, self._stack, self._other_keys = server["hostname"], server, stack, other_keys
        self._root = root
        self.answer, self.text, self.other_holder = "", "", ""
        self._process: subprocess.Popen[bytes] | None = None
        self._is_closed = self._was_held = False

    @property
    def is_held(self) -> bool:
        return self.answer in ("locked", "abandoned") and bool(self._process and self._process.poll() is None)

    @property
    def is_denied(self) -> bool:
        return not self.answer and any(words in self.text for words in _DENIED)

    def connect(self) -> None:
        """Connect with the recorded key, and then with the others, since `keyFile` may have changed."""
        script = Path(__file__).with_name("lock.sh").read_text("utf-8")
        lock = f"/run/galera-swarm-{self._server.get('owner') or self._stack.rpartition('/')[2]}.lock"
        command = ["bash", "-c", script, "galera-swarm-lock", lock, COPY_DIRECTORY, str(EXPIRY_SECONDS)]
        for keys in (None, self._other_keys):
            self.release()
            self.other_holder = ""
            if self._is_closed:
                return
            # In a session of its own: after Ctrl-C, Pulumi finishes its steps under the lock.
            self._process = subprocess.Popen(
                ssh_command(self._server, command, keys, self._root),
                cwd=self._root,
                bufsize=0,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
            self._listen()
            if not self.is_denied:
                return

    def take(self, holder: str) -> None:
        """Ask for the lock, with `holder` as its description. `answer` then shows the result."""
        if self.answer == "ready":
            self.send(holder)
            self._listen()
        if self.answer == "previous":
            self.other_holder = self.text if self._was_held and self.text != holder else ""
            self._was_held = True
            self._listen()

    def send(self, line: str) -> None:
        if self._process and self._process.stdin:
            with suppress(OSError, ValueError):  # the session has ended
                self._process.stdin.write(f"{line}\n".encode())

    def close(self) -> None:
        self._is_closed = True
        self.release()

    def release(self) -> None:
        process, seconds = self._process, 5 if self.is_held else 0
        if process and process.stdin:
            process.stdin.close()
            with suppress(subprocess.TimeoutExpired):
                process.wait(seconds)
            process.kill()
            process.wait()

    def _listen(self) -> None:
        self.answer, self.text = "", "no answer"
        if self._process is None or self._process.stdout is None:
            return
        timeout = threading.Timer(_ANSWER_SECONDS, self._process.kill)
        timeout.daemon = True
        timeout.start()
        output: list[str] = []
        for line in (raw.decode(errors="replace").strip() for raw in self._process.stdout):
            if line.startswith("galera-swarm "):
                self.answer, _, self.text = line.removeprefix("galera-swarm ").partition(" ")
                break
            output += [line] * bool(line)
            self.text = " ".join(output[-3:])
        timeout.cancel()


class ServerLock:
    """A context manager. Entering raises LockedError if somebody else holds the lock on any server.

    late_check: for a command that began without the lock. It gets the servers' versions once the lock is
    taken, and raises an error to stop the command.
    """

    def __init__(
        self, stack: str, purpose: str, servers: Sequence[Server], other_keys: Sequence[str], root: Path
    ) -> None:
        self._stack = stack
        ordered = sorted(servers, key=lambda server: server["hostname"])
        self.sessions = [Session(server, stack, other_keys, root) for server in ordered]
        since = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime())
        holder = {"by": operator(), "pid": os.getpid(), "purpose": purpose, "since": since}
        self._holder = json.dumps({**holder, "token": secrets.token_hex(8)})
        self._ended = threading.Event()
        self._retaking, self._spared = threading.Lock(), ""
        self._last_beat = time.time()
        self.is_lost = False
        self.late_check: Callable[[list[str]], None] | None = None

    def __enter__(self) -> ServerLock:
        try:
            if holder := self._take(self.sessions):
                raise LockedError(self._stack, _parsed(holder))
        except BaseException:
            self.__exit__()
            raise
        self._last_beat = time.time()
        for work in (self._beat, self._watch):
            threading.Thread(target=work, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        with ThreadPoolExecutor(AT_ONCE) as pool:
            list(pool.map(Session.close, self.sessions))

    @property
    def held(self) -> list[Session]:
        return [session for session in self.sessions if session.is_held]

    def send(self, line: str) -> None:
        """Send a line to lock.sh on every server where the lock is held."""
        for session in self.held:
            session.send(line)

    @contextmanager
    def sparing(self, name: str) -> Iterator[None]:
        """Close our session on one server while `patch` works on it, if another server holds the lock."""
        with self._retaking:
            if any(session.name != name for session in self.held):
                self._spared = name
                for session in (session for session in self.sessions if session.name == name):
                    session.release()
        try:
            yield
        finally:
            self._spared = ""
        self._retake()

    def _take(self, sessions: Sequence[Session]) -> str:
        """Take the lock, or return who else holds it. The first server decides between two commands."""
        with ThreadPoolExecutor(AT_ONCE) as pool:
            list(pool.map(Session.connect, sessions))
            ready = [session for session in sessions if session.answer == "ready"]
            for group in (ready[:1], ready[1:]):
                list(pool.map(lambda session: session.take(self._holder), group))
                # Our own text: a machine that is listed twice, or a broken session that has not expired.
                if others := [
                    session.text
                    for session in group
                    if session.answer == "held" and session.text != self._holder
                ]:
                    return others[0] or "{}"
        return ""

    @property
    def _has_expired(self) -> bool:
        """Return whether the lock has expired, by the wall clock, which includes a workstation's sleep."""
        return time.time() - self._last_beat > EXPIRY_SECONDS

    def _beat(self) -> None:
        while not self._ended.wait(_HEARTBEAT_SECONDS):
            if not self._has_expired:  # otherwise `_retake` has yet to see the gap
                self._last_beat = time.time()
            self.send("alive")

    def _watch(self) -> None:
        while not self._ended.wait(_HEARTBEAT_SECONDS) and not self.is_lost:
            with suppress(RuntimeError):  # no new threads: a plain run holds the lock until Python exits
                self._retake()

    def _retake(self) -> None:
        """Take the lock again after a reboot or an outage. Stops this command if somebody else was faster."""
        with self._retaking:
            if self._has_expired:  # on the servers, though some ssh processes may not have noticed
                with ThreadPoolExecutor(AT_ONCE) as pool:
                    list(pool.map(Session.release, self.sessions))
                self._last_beat = time.time()
            free = [session for session in self.sessions if not session.is_held and not session.is_denied]
            missing, had_none = [session for session in free if session.name != self._spared], not self.held
            holder = self._take(missing) or next(
                (session.other_holder for session in missing if session.other_holder), ""
            )
        if holder and had_none:
            self._stop(f"the lock had expired, and was taken by {_described(_parsed(holder))}")
        elif self.held and (check := self.late_check):
            self.late_check = None
            try:
                check([session.text for session in self.held])
            except Exception as exc:  # noqa: BLE001 - the caller's own
                self._stop(str(exc))

    def _stop(self, reason: str) -> None:
        if not self._ended.is_set():
            print(f"\nstopping: {reason}", file=sys.stderr)
            self.is_lost = True
            os.kill(os.getpid(), signal.SIGTERM)


def _parsed(text: str) -> dict[str, Any]:
    with suppress(ValueError, TypeError):
        return dict(json.loads(text))
    return {}


def _described(holder: dict[str, Any]) -> str:
    with suppress(KeyError):
        program = "" if holder["purpose"].startswith("pulumi ") else "galera-swarm "
        return "{by} (process {pid}) for `{0}{purpose}` since {since}".format(program, **holder)
    return "another command"
