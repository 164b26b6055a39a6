"""`ssh`: a root shell or a command on a server."""

import subprocess
import sys
from collections.abc import Sequence

from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError


def run_ssh(outputs: Outputs, name: str, words: Sequence[str]) -> int:
    """Log in to the named server or member's server, and return the exit status. Its bash runs `words`."""
    servers = hosts(outputs)
    host = servers.get(name) or next((server for server in servers.values() if name in server.members), None)
    if host is None:
        message = f"the stack has no server {name}; its servers are {', '.join(servers)}"
        raise OperationError(message)
    with host.openssh(" ".join(words) if words else None, terminal=is_interactive(), umask=False) as command:
        return subprocess.run(command, check=False).returncode


def is_interactive() -> bool:
    """Return whether a person types and reads. A remote terminal would corrupt data in a pipe."""
    return sys.stdin.isatty() and sys.stdout.isatty()
