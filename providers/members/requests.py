"""Sends requests to a member's supervisor (services/supervisor/control), over SSH and `docker exec`."""

import json
import shlex
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Protocol

from providers.containers import NOT_RUNNING, require_container
from providers.members import older
from providers.ssh import Completed

#: This passes a request on. Our marker precedes its reply.
_ASK, _MARKER = "/opt/galera-swarm/ask", "JSON\n"
#: Seconds for a member to answer. A hanging mariadbd takes four of them, and a starting supervisor up to ten.
QUERY_SECONDS = 25
#: The exit statuses of `timeout`, after SIGTERM and after SIGKILL.
TIMED_OUT = (124, 137)


class Server(Protocol):
    """An SSH session, or a host of the commands."""

    def run(self, command: str, *, stdin: str, timeout_seconds: float) -> Completed:
        """Run a shell command as root. Raises SshError."""


@dataclass(frozen=True)
class Container:
    """One container, by its ID or name, in place of the newest of a service."""

    name: str


@dataclass(frozen=True, kw_only=True)
class Reply:
    """failure: why the request was refused or got no reply; empty otherwise. exit_status: of the command.

    is_silent: the container runs, but gave no reply, so nothing is known of its member.
    """

    content: Mapping[str, Any] = field(default_factory=dict)
    failure: str = ""
    exit_status: int = 0
    is_silent: bool = False


def in_member(server: Server, member: str | Container, script: str, *, seconds: int) -> Completed:
    """Run a bash script in the container of a service. It travels through stdin, so it may hold a secret."""
    found = f"c={shlex.quote(member.name)}" if isinstance(member, Container) else require_container(member)
    command = (
        f"{found}; "
        f"case $(timeout {min(seconds, 10)} "
        'docker inspect -f "{{.State.Paused}}" "$c") in true) '
        f'echo "its container is paused" >&2; exit {NOT_RUNNING};; esac; '
        f'exec timeout -k 2 {seconds} docker exec -i "$c" bash -s'
    )
    return server.run(command, stdin=script, timeout_seconds=seconds + 15.0)


def failure_of(done: Completed) -> str:
    """Return why `in_member` failed; empty if it did not."""
    if done.exit_status in TIMED_OUT:  # its output is unfinished, and may hold password hashes
        return done.stderr.strip() or f"it timed out or was killed (exit status {done.exit_status})"
    return "" if done.ok else done.stderr.strip() or done.reason()


def ask(
    server: Server,
    member: str | Container,
    request: str,
    *,
    seconds: int = QUERY_SECONDS,
    **arguments: object,
) -> Reply:
    """Send a request to the member on this server. It may hold a secret. Raises SshError."""
    line = shlex.quote(json.dumps({"request": request, **arguments}))
    script = f"[[ ! -x {_ASK} ]] || {{ echo {_MARKER} echo {line} | {_ASK}; exit; }}\n"
    done = in_member(server, member, f"{script}{older.script_for(request, arguments)}\n", seconds=seconds)
    has_supervisor = done.stdout.startswith(_MARKER)
    if not done.ok:
        is_silent = has_supervisor or done.exit_status in TIMED_OUT
        failure = failure_of(replace(done, stdout="") if has_supervisor else done)  # It may hold a secret.
        return Reply(failure=failure, exit_status=done.exit_status, is_silent=is_silent)
    if not has_supervisor:
        return Reply(content=older.reply_in(request, done.stdout))
    try:
        content = json.loads(done.stdout.removeprefix(_MARKER))
    except ValueError:
        return Reply(failure="its supervisor did not reply", is_silent=True)
    return Reply(content=content, failure=content.get("error", ""))
