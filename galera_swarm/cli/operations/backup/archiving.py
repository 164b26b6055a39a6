"""Before a restore or a copy, has the backup agents archive the newest binary log, and confirms it.

The archive is the binary log in the backup repository. Its end is read from there, because the agent that
answers a request may not be the agent that archives.
"""

import time
from collections.abc import Callable
from contextlib import suppress

from galera_swarm.cli.client.alertmanager import server_time
from galera_swarm.cli.operations.backup.agents import Agent, active_agent, ask_any, print_progress
from galera_swarm.cli.operations.backup.listing import listed, moment, shown, stored
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.services.backup.backup_agent.clocks import is_future
from providers.ssh import SshError

#: An agent waits up to 20 s in each attempt. The pause outlasts the short desync at the end of a backup.
_ATTEMPTS, _PAUSE_SECONDS = 3, 3.0


def request_archiving(agents: list[Agent]) -> str:
    """Request archiving, and return the error text or "". Does not raise.

    A cluster that is down archives nothing, and must be restorable.
    """
    try:
        return "" if agents[0].reads_source else _archiver(agents).ask("archive")
    except (OperationError, SshError) as exc:
        return str(exc)


def _archiver(agents: list[Agent]) -> Agent:
    """Return the agent that archives, whose member need not be Synced. Raises OperationError."""
    name = ""
    with suppress(OperationError):  # `restore` also serves agents up to 0.5.0, which lack the question
        name = ask_any(agents, "archiver")
    return next((agent for agent in agents if agent.member == name), None) or active_agent(agents)


def _end_of_archive(agents: list[Agent]) -> int:
    ends = (int(window.archived.timestamp()) for window in stored(listed(agents), ""))
    return max((end for end in ends if end < time.time() + 3600), default=0)  # later ones are misdated


def archive_now(agents: list[Agent], read_end: Callable[[list[Agent]], int] = _end_of_archive) -> str:
    """Archive now, and describe the writes that the archive may lack; empty if it has all up to this call.

    read_end: returns the Unix time up to which the archive is complete. Raises OperationError.
    """
    if agents[0].reads_source:  # another stack writes that archive
        return ""
    requested_at, began = _now(agents), time.monotonic()
    for attempt in range(_ATTEMPTS):
        if attempt:
            print_progress("waiting for the newest writes to be archived")
            time.sleep(_PAUSE_SECONDS)
        error = request_archiving(agents)
        end = read_end(agents)
        is_misdated = is_future(end, requested_at + int(time.monotonic() - began))
        if end >= requested_at and not is_misdated:
            return ""
    if not end:
        return "there is no backup yet, so the archive may lack any write"
    reason = printable(error) or "archiving did not finish in time"
    if is_misdated:
        return f"the archive's end is dated in the future, so it may lack the newest writes ({reason})"
    return f"any writes after {shown(moment(str(end)))} UTC are not in the archive ({reason})"


def _now(agents: list[Agent]) -> int:
    """Return the time by the clock that dates the archive.

    The workstation's and other servers' clocks may differ.
    """
    with suppress(OperationError, SshError):
        return server_time(_archiver(agents).session)
    for agent in agents:
        with suppress(SshError):
            return server_time(agent.session)
    message = "no server answers; see `galera-swarm status`"
    raise OperationError(message)
