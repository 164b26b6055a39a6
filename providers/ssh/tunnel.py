"""Connections to a server whose firewall limits new ones, as `ufw limit ssh` does.

OpenSSH keeps one TCP connection to such a server, and all processes of a project share it. Each client opens
a channel in it to the server's own SSH port, and logs in there as it would directly. So sshd's MaxSessions
does not apply, each client verifies the host key, and a new group of the user counts at once.
"""

import socket
import socketserver
import subprocess
import tempfile
import threading
import time
import zlib
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from itertools import chain
from pathlib import Path

from providers.ssh.errors import SshError
from providers.ssh.local_end import pump

#: Relative to the project, since the path of a socket is limited to about 100 bytes.
_SOCKETS = ".pulumi-home/tunnels"
#: Its arguments are the project and a command to start there.
STARTER = ("sh", "-c", f'cd "$0" && mkdir -p -m 700 {_SOCKETS} && exec "$@"')
#: The connection ends by itself a minute after its last channel.
SHARING = ("-oControlMaster=auto", f"-oControlPath={_SOCKETS}/%C", "-oControlPersist=60")
#: ufw counts a rejected attempt twice, and rejects from six in 30 s on. Quicker retries would never get in.
PAUSE_SECONDS = 12.0
_REFUSALS = ("Host key verification failed", "Permission denied", "Too many authentication failures")
#: Below the ports that Linux and macOS give to outgoing connections.
_LOCAL_PORTS = range(20000, 32000)


class TunnelRefusedError(SshError):
    """OpenSSH's login or the host key was refused; a direct connection tells more exactly why."""


@dataclass
class _Attempts:
    """One at a time, since each would open a connection of its own while there is none to share."""

    turn: threading.Lock = field(default_factory=threading.Lock)
    paused_until: float = 0.0
    failure: str = ""


_attempts = defaultdict[tuple[str, ...], _Attempts](_Attempts)


def open_tunnel(command: Sequence[str], seconds: float) -> socket.socket:
    """A socket at which the server's sshd answers. Raises OSError or TunnelRefusedError."""
    attempts = _attempts[tuple(command)]
    with attempts.turn, tempfile.TemporaryFile() as errors:
        if time.monotonic() < attempts.paused_until:
            raise ConnectionError(attempts.failure)
        ours, theirs = socket.socketpair()
        with theirs:  # in a session of its own: after Ctrl-C, Pulumi finishes its steps
            end = theirs.fileno()
            ssh = subprocess.Popen(command, stdin=end, stdout=end, stderr=errors, start_new_session=True)
        threading.Thread(target=ssh.wait, daemon=True).start()
        ours.settimeout(seconds)
        with suppress(OSError):
            if ours.recv(1, socket.MSG_PEEK):
                return ours
        ours.close()
        ssh.terminate()
        errors.seek(0)
        said = " ".join(errors.read().decode(errors="replace").split())
        if any(words in said for words in _REFUSALS):
            raise TunnelRefusedError(said)
        attempts.paused_until, attempts.failure = time.monotonic() + PAUSE_SECONDS, said[-300:] or "timed out"
        raise ConnectionError(attempts.failure)


def open_now(destination: Sequence[str], root: Path) -> str | None:
    """`Login.tunnel` of a server to which a shared connection is still open. It opens no other."""
    if not any((root / _SOCKETS).glob("*")):
        return None
    options = ["-F/dev/null", "-oProxyCommand=false", "-oControlMaster=no", *SHARING]
    command = ["ssh", *options, *destination, "echo $SSH_CONNECTION"]
    with suppress(OSError, subprocess.SubprocessError, ValueError):
        *_, address, port = subprocess.check_output(
            command, cwd=root, input="", stderr=subprocess.DEVNULL, text=True, timeout=10
        ).split()
        return f"[{address}]:{port}"
    return None


@cache
def local_port(command: tuple[str, ...], name: str) -> int:
    """A loopback port that leads into the tunnel until this process ends, for the command plugin.

    The state records the port, so `name` has the same one on every workstation where that is free.
    """

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with suppress(OSError, SshError), open_tunnel(command, 20.0) as tunnel:  # the plugin retries
                tunnel.settimeout(None)
                upward = (self.request.recv, tunnel.sendall, tunnel)
                threading.Thread(target=pump, args=upward, daemon=True).start()
                pump(tunnel.recv, self.request.sendall, self.request)

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True

    start = zlib.crc32(name.encode()) % len(_LOCAL_PORTS)
    for port in chain(_LOCAL_PORTS[start:], _LOCAL_PORTS[:start]):
        with suppress(OSError):
            threading.Thread(target=Server(("127.0.0.1", port), Handler).serve_forever, daemon=True).start()
            return port
    message = "no port of 127.0.0.1 is free for the SSH tunnel"
    raise SshError(message)
