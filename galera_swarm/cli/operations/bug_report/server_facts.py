"""Collects a server's part of a bug report: its system, its Docker and the logs of the stack's containers."""

import re
import shlex

from galera_swarm.cli.client.hosts import Host
from galera_swarm.workstation.errors import ToolError
from providers.containers import SERVICE_LABEL
from providers.ssh import Session, SshError, connect

#: How many of each service's newest containers are logged; the earlier ones show why it restarted.
CONTAINERS = 3
#: Marks the place in the report where a command's output is missing.
CUT_OFF = "\n[galera-swarm report: this command did not end in time]\n"
_SECONDS, _TIMED_OUT = 30, 124
#: No `docker inspect`: on an existing server, other programs may have secrets in their environment.
_COMMANDS = {
    "system.txt": (
        *("date -u", "uptime", "uname -a", "cat /etc/os-release", "nproc", "free -m", "df -h"),
        *("ip -brief address", "ip route"),
    ),
    "docker.txt": (
        *("docker version", "docker info", "docker node ls", "docker service ls"),
        "docker service ls --quiet | xargs --no-run-if-empty docker service ps --no-trunc",
    ),
}


def server_files(host: Host, lines: int) -> dict[str, str]:
    """Return the server's texts by their paths in the archive.

    An unreachable server gets a file with the error.
    """
    files: dict[str, str] = {}
    try:
        with connect(host.target(), deadline_seconds=10) as session:
            for name, commands in _COMMANDS.items():
                files[name] = "\n".join(f"$ {command}\n{_output(session, command)}" for command in commands)
            journal = f"journalctl --no-pager --utc --lines {lines}"
            files["docker.log"] = _output(
                session, f"{journal} --unit docker 2>/dev/null || tail -n {lines} /var/log/docker.log"
            )
            files["kernel.log"] = _output(session, f"dmesg --ctime --level err,warn | tail -n {lines}")
            for service, containers in _containers(session).items():
                files[f"logs/{service}.log"] = "".join(
                    f"--- container {container}\n"
                    + _output(session, f"docker logs --timestamps --tail {lines} {container}")
                    for container in reversed(containers[:CONTAINERS])
                )
    except (SshError, ToolError) as exc:
        files["unreachable.txt"] = f"{exc}\n"
    return {f"servers/{host.name}/{name}": text for name, text in files.items()}


def _containers(session: Session) -> dict[str, list[str]]:
    """Return the containers by swarm service, the newest first."""
    form = shlex.quote(f'{{{{.ID}}}} {{{{.Label "{SERVICE_LABEL}"}}}}')
    listing = f"docker ps --all --filter label={SERVICE_LABEL} --format {form}"
    found: dict[str, list[str]] = {}
    for container, service in re.findall(r"(?m)^([0-9a-f]{12}) (\w[\w.-]*)$", _output(session, listing)):
        found.setdefault(service, []).append(container)
    return found


def _output(session: Session, command: str) -> str:
    """Return a command's output, even if it fails or hangs, which may be what the report is about."""
    done = session.run(f"timeout {_SECONDS} sh -c {shlex.quote(command)} 2>&1", timeout_seconds=_SECONDS + 15)
    return done.stdout + (CUT_OFF if done.exit_status == _TIMED_OUT else "")
