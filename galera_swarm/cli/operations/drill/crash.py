"""Kills members' database servers for `galera-swarm drill`, and verifies that they died and restarted."""

import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from galera_swarm.cli.operations.errors import OperationError
from providers.containers import find_container

#: Only processes of the container `$c`: the server may run other databases, such as a restore test's.
_FIND = """
[ -n "$c" ] || exit 0
first=$(docker inspect -f '{{.State.Pid}}' "$c") || exit
for name in $(grep -lsxE 'mariadbd|mysqld' /proc/[0-9]*/comm); do
  process=${name%/comm}
  if [ "$process/ns/pid" -ef "/proc/$first/ns/pid" ]; then echo "$c:${process#/proc/}"; fi
done
"""
#: A process that has died has no command line, even before its parent has noticed.
_KILL = """
kill -9 {pids}
for _ in $(seq 300); do
  left=$(for pid in {pids}; do grep -qsa . "/proc/$pid/cmdline" && echo "$pid"; done)
  [ -n "$left" ] || break
  sleep 0.1
done
echo "$left"
"""


class NotCarriedOutError(OperationError):
    """A failure did not happen as planned, so the cluster's answer to it is unknown."""


@dataclass(frozen=True)
class Victim:
    """A member to kill. shell: runs a command as root on its server, and returns the output."""

    name: str
    service: str
    shell: Callable[[str], str]

    def processes(self) -> set[str]:
        """Return its database servers, each as CONTAINER:PID."""
        return set(self.shell(f"{find_container(self.service)}{_FIND}").split())


def kill(victims: Sequence[Victim]) -> tuple[float, list[set[str]]]:
    """Kill all at once. Returns the monotonic time of the kill, and the processes of each that are gone."""

    def end(victim: Victim, processes: set[str]) -> None:
        pids = " ".join(process.partition(":")[2] for process in processes)
        if left := victim.shell(_KILL.format(pids=pids)).split():
            message = f"process {left[0]} of {victim.name} has survived SIGKILL"
            raise NotCarriedOutError(message)

    with ThreadPoolExecutor(len(victims)) as pool:
        found = list(pool.map(Victim.processes, victims))
        if idle := [victim.name for victim, processes in zip(victims, found, strict=True) if not processes]:
            message = f"no database server runs in {', '.join(idle)}, so nothing was killed"
            raise NotCarriedOutError(message)
        begun = time.monotonic()
        list(pool.map(end, victims, found))
    return begun, found


def crash(victims: Sequence[Victim], await_recovery: Callable[[], object]) -> float:
    """Kill the members and wait; returns the seconds from the kill to the recovery. Raises OperationError."""
    begun, killed = kill(victims)
    await_recovery()
    took = time.monotonic() - begun
    for victim, before in zip(victims, killed, strict=True):
        now = victim.processes()
        if not now or now & before:
            message = f"the cluster looks recovered, but {victim.name} runs no new database server"
            raise NotCarriedOutError(message)
    return took
