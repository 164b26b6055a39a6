"""`logs`: the logs of a member's or service's containers, and a member's slow and audit logs."""

import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import UTC, datetime
from typing import IO

from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.errors import PartlyDoneError
from providers.containers import SERVICE_LABEL, find_container, list_containers

_UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86400}
#: Ends a script with its stdin, that is with the SSH session.
_WITH_SESSION = "exec 3<&0; { cat <&3 >/dev/null; kill 0; } >/dev/null 2>&1 &"
#: Prints each container's log once, oldest first.
_LOGS = """
seen= status=0
while :; do
    listed=$({containers}) || status=1
    for c in $(echo "$listed" | tac); do
        case $seen in *"$c"*) continue ;; esac
        seen="$seen $c"
        echo "--- container $c"
        docker logs --timestamps --since {since} {follow} "$c" 2>&1 || status=1
    done
    [ -n "{follow}" ] || exit $status
    sleep 1
done
"""
#: Prints a log from the data volume. `find` sets `file`, and `older` to its rotated files, oldest first.
_SERVER_LOG = """
fail() {{ echo "{name} $1" >&2; exit 1; }}
{container}; [ -n "$c" ] || fail "has no container on its server"
mount='{{{{range .Mounts}}}}{{{{if eq .Destination "/var/lib/mysql"}}}}{{{{.Source}}}}{{{{end}}}}{{{{end}}}}'
data=$(docker inspect -f "$mount" "$c") && cd "${{data:?}}" || exit 1
{find}
[ -f "$file" ] || [ -n "$older" ] || fail "has no {kind} log yet; database.{kind}Log switches it on"
[ -z "$older" ] || cat $older || exit 1
[ -f "$file" ] || [ -n "{follow}" ] || exit 0
tail -n +1 {follow} -- "$file"
"""
_FIND = {
    # services/supervisor/slow_log.py
    "slow": """
file=$(cat .galera-swarm/slow-log 2>/dev/null) older=$(ls .galera-swarm/slow-log.1 2>/dev/null)
file=${file#/var/lib/mysql/}
case $file in /*) fail "writes its slow log to $file, outside its volume; remove that name from myCnf" ;; esac
""",
    "audit": 'file=.galera-swarm/logs$directory/audit.log; older=$(ls -r "$file".* 2>/dev/null)',
}


def parse_since(text: str) -> int:
    """Return a duration before now, or a time, as seconds since 1970. Raises OperationError."""
    if re.fullmatch(r"(\d+[smhd])+", text):
        ago = sum(int(number) * _UNITS[unit] for number, unit in re.findall(r"(\d+)(.)", text))
        return max(0, int(time.time()) - ago)
    try:
        moment = datetime.fromisoformat(text)
    except ValueError as exc:
        message = f'--since {text} is neither a duration such as 10m nor a time such as "2026-12-18 16:20"'
        raise OperationError(message) from exc
    return max(0, int(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()))


def show_logs(outputs: Outputs, name: str, *, since: int, follow: bool) -> int:
    """Print the logs; returns 1 if a server could not be read. Raises OperationError for an unknown name."""
    scripts = []
    sources, unread = _sources(list(hosts(outputs).values()), name)
    for host, service in sources:
        containers = list_containers(service, stopped=True)
        scripts.append((host, _LOGS.format(containers=containers, since=since, follow="--follow" * follow)))
    status = _show(scripts, follow=follow)
    if unread and not status:
        done = f"the logs of {name} on the servers that answer are printed"
        raise PartlyDoneError(done, [f"the containers on {server} could not be listed" for server in unread])
    return status


def show_server_log(outputs: Outputs, name: str, kind: str, *, follow: bool) -> int:
    """Print a member's `slow` or `audit` log with its rotated files; otherwise as `show_logs`."""
    from galera_swarm.settings.logs import DIRECTORY  # the settings take a second to load

    servers = {member: host for host in hosts(outputs).values() for member in host.members}
    if name not in servers:
        message = f"{name} is not a member; there are {kind} logs only of {', '.join(servers)}"
        raise OperationError(message)
    container = find_container(servers[name].members[name], stopped=True)
    script = _SERVER_LOG.format(
        name=name,
        kind=kind,
        container=container,
        find=f"directory={DIRECTORY}; {_FIND[kind]}",
        follow="-F" * follow,
    )
    return _show([(servers[name], script)], follow=follow)


def _show(sources: list[tuple[Host, str]], *, follow: bool) -> int:
    """Run each script on its server, and print the output."""
    with ExitStack() as sessions, ThreadPoolExecutor(max_workers=len(sources) if follow else 1) as pool:
        readers = []
        for host, script in sources:
            command = sessions.enter_context(host.openssh(_WITH_SESSION + script))
            reader = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            readers.append(sessions.enter_context(reader))
        prefixes = [f"{host.name} | " * (len(sources) > 1) for host, _ in sources]
        try:
            list(pool.map(_copy, (reader.stdout for reader in readers), prefixes))
            return int(any(reader.wait() for reader in readers))
        except KeyboardInterrupt:
            if not follow:
                raise
            return 0
        finally:
            for reader in readers:
                reader.terminate()


def _sources(servers: list[Host], name: str) -> tuple[list[tuple[Host, str]], list[str]]:
    """Return the servers to read on, each with the swarm service, and the servers that could not be asked."""
    if found := [(host, host.members[name]) for host in servers if name in host.members]:
        return found, []
    with ThreadPoolExecutor(max_workers=len(servers)) as pool:
        answers = list(pool.map(_services_on, servers))
    services = [on_server or set() for on_server in answers]
    if found := [
        (host, name) for host, on_server in zip(servers, services, strict=True) if name in on_server
    ]:
        return found, [
            host.name for host, on_server in zip(servers, answers, strict=True) if on_server is None
        ]
    known = sorted({member for host in servers for member in host.members}.union(*services))
    message = f"no reachable server has a container of {name}; there are logs of {', '.join(known)}"
    raise OperationError(message)


def _services_on(host: Host) -> set[str] | None:
    """Return the services with a container on the server; None if it or its Docker is unreachable."""
    with host.openssh(f"docker ps --all --format '{{{{.Label \"{SERVICE_LABEL}\"}}}}'") as command:
        done = subprocess.run(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=False
        )
    return None if done.returncode else set(done.stdout.split())


def _copy(lines: IO[bytes] | None, prefix: str) -> None:
    for line in lines or ():
        sys.stdout.buffer.write(prefix.encode() + line)
        sys.stdout.buffer.flush()
