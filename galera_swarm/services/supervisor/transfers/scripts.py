"""Finds and signals the SST scripts that the server runs as a donor."""

import re

from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.kernel import read

_DONOR = re.compile(r"[ /]wsrep_sst_[a-z0-9_-]+ .*--role donor ", re.DOTALL)
#: Percona's address begins with a name and a password.
_JOINER = re.compile(r" --address (?:\S*@)?([^\s:/]+)")


def joiners(server: int) -> dict[int, str]:
    """Return the joiner's address by the PID of each script."""
    found = {}
    for pid in (pid for pid, parent in programs.parents().items() if parent == server):
        command = " " + read(f"/proc/{pid}/cmdline").decode("latin-1").replace("\0", " ").replace("'", "")
        if _DONOR.search(command) and (joiner := _JOINER.search(command)):
            found[pid] = joiner[1]
    return found


def abort(script: int, signal: int) -> None:
    """Signal the processes that the script waits for, so that it cleans up and reports the failure.

    The server then releases everything that it held for the transfer.
    """
    parents = programs.parents()
    programs.send(set(programs.with_descendants([script], parents)) - set(parents.values()), signal)
