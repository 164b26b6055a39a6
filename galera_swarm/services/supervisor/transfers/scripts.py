"""Finds and signals the SST scripts that the server runs as a donor."""

import os
import re
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.supervisor.kernel import read, stat_fields

_DONOR = re.compile(r"[ /]wsrep_sst_[a-z0-9_-]+ .*--role donor ", re.DOTALL)
#: Percona's address begins with a name and a password.
_JOINER = re.compile(r" --address (?:\S*@)?([^\s:/]+)")


def _parents() -> dict[int, int]:
    fields = {int(process.name): stat_fields(str(process)) for process in Path("/proc").glob("[0-9]*")}
    return {pid: int(each[1]) for pid, each in fields.items() if each}


def joiners(server: int) -> dict[int, str]:
    """Return the joiner's address by the PID of each script."""
    found = {}
    for pid in (pid for pid, parent in _parents().items() if parent == server):
        command = " " + read(f"/proc/{pid}/cmdline").decode("latin-1").replace("\0", " ").replace("'", "")
        if _DONOR.search(command) and (joiner := _JOINER.search(command)):
            found[pid] = joiner[1]
    return found


def abort(script: int, signal: int) -> None:
    """Signal the processes that the script waits for, so that it cleans up and reports the failure.

    The server then releases everything that it held for the transfer.
    """
    parents, family = _parents(), [script]
    for pid in family:
        children = [child for child, parent in parents.items() if parent == pid]
        family += children
        if not children:
            with suppress(ProcessLookupError):
                os.kill(pid, signal)
