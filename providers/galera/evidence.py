"""Reads a member's own log lines ("galera-swarm: …"), for progress and error messages.

The member's supervisor logs its decisions with that prefix, such as to join, to bootstrap or to wait.
"""

from providers.containers import find_container
from providers.ssh import Session, SshError

#: Log lines to show after a failure: enough for one table of the peers' answers and the decision.
EVIDENCE_LINES = 14
#: Seconds that reading a log may take.
READ_SECONDS = 30.0
PREFIX = "galera-swarm: "


def last_words(server: Session, service: str, lines: int = 1) -> list[str]:
    """Return the last decisions in the log of the member's newest container, without the prefix.

    Empty if there is no container. An SSH failure is returned as a line, not raised.
    """
    command = (
        f'{find_container(service, stopped=True)} && [ -n "$c" ] &&'
        f" docker logs --tail 400 \"$c\" 2>&1 | grep '^{PREFIX.strip()}' | tail -n {lines}"
    )
    try:
        done = server.run(command, timeout_seconds=READ_SECONDS)
    except SshError as exc:
        return [f"its log cannot be read: {exc}"]
    return [line.removeprefix(PREFIX).rstrip() for line in done.stdout.splitlines() if line.strip()]


def evidence(server: Session, service: str) -> str:
    """Return the member's last decisions, indented for the end of an error message.

    Empty if it logged none.
    """
    lines = last_words(server, service, EVIDENCE_LINES)
    return "".join(f"\n  {PREFIX}{line}" for line in lines)
