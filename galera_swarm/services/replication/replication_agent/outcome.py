"""Reports how a cutover has ended, after reading that back from the servers.

The fence is what made the source read-only. It has a token only if the source is a galera-swarm stack,
and `is_managed` means that the source's owner has set read_only. The stored `handover` has the `last`
position that was applied from the source, and the cluster's own `position` at the cutover.
"""

from dataclasses import replace

from galera_swarm.services.agent_common.waiting import wait_for

from .briefing import privileged_accounts
from .checks_rules import listed
from .config import Config
from .errors import ReplicationError
from .fence import persist_fence, require_fenced
from .locking import lock_writers
from .position import Position
from .snapshot import current_position
from .state import State, is_writable
from .stored import Fence
from .system import log_line
from .verification import member_sessions

_SECONDS, _OPEN_SECONDS = 5, 30


def report_writable(config: Config, more: str = "") -> None:
    """Reports that the cluster is writable, once its writer, or else every member, has confirmed it."""
    try:
        with member_sessions(replace(config, members=()), _SECONDS) as members:
            enough = any if config.has_one_writer else all
            is_open = wait_for(lambda: enough(map(is_writable, members)), _OPEN_SECONDS)
            closed = [] if is_open else [member.name for member in members if not is_writable(member)]
    except ReplicationError as exc:
        log_line(f"The cutover is complete, but not every member has confirmed that it accepts writes: {exc}")
        return
    if closed:
        message = (
            f"the cutover is complete, but {', '.join(closed)} is still read-only; see `galera-swarm logs`"
        )
        raise ReplicationError(message)
    log_line(f"The cluster accepts writes.{more}")


def report_source(config: Config, fence: Fence, last: Position) -> None:
    """Reports the source's state after the cluster has been opened. `last` was its final position."""
    try:
        with config.source.connect(_SECONDS) as source:
            require_fenced(fence, source, config.source)
            # A stack logs its members' confirmations, and begins to follow this cluster.
            if not fence["token"] and (now := current_position(source)) != last:
                message = f"it has logged transactions that the cluster lacks, from {last} to {now}"
                raise ReplicationError(message)
            accounts = privileged_accounts(source, is_managed=fence.get("is_managed", False))
            is_mysql = source.is_mysql
    except ReplicationError as exc:
        message = f"the cutover is complete, but check the source before you switch it off: {exc}"
        raise ReplicationError(message) from exc
    outlast_restart(config, fence, is_mysql=is_mysql)
    if accounts:
        log_line(f"These accounts can still write to the source: {', '.join(accounts)}")


def outlast_restart(config: Config, fence: Fence, *, is_mysql: bool) -> None:
    """Keep clients from writing to the source after it restarts, and report how far that has worked."""
    if fence.get("is_managed"):
        log_line("The source is read-only by its own settings; keep it so.")
    elif persist_fence(fence, config.source):
        log_line("The source is read-only, also after a restart.")
    elif is_mysql or [host for host in fence["before"] if not _lock_writers(config, host)]:
        switch = "super_read_only" if is_mysql else "read_only"
        log_line(
            f"The source is read-only until it restarts: shut it down, or add {switch}=ON and"
            " event_scheduler=OFF to its option file."
        )


def _lock_writers(config: Config, host: str) -> bool:
    """Return whether no application's account can write to a moved database on the host any more."""
    try:
        locked, shared = lock_writers(config, host, _SECONDS)
    except ReplicationError as exc:
        log_line(f"Warning: the applications' accounts were not locked on {host}: {exc}")
        return False
    if locked:
        log_line(
            f"A restart of {host} ends read_only, so these accounts are now locked there: {listed(locked)}"
        )
    if shared:
        log_line(f"These accounts stay open on {host}, since they also use other databases: {listed(shared)}")
    return not shared


def report_handover(state: State) -> None:
    """Report the positions from which the source could follow the cluster."""
    handover, events = state.stored["handover"], state.stored.get("events")
    log_line(f"Last transaction from the source: {handover['last'] or 'none'}")
    log_line(f"The cluster's own writes follow GTID position {handover['position']}")
    if events and events["enabled"] and events["scheduler"]:
        log_line(
            "Events run here now. Add event_scheduler=ON to database.myCnf, or a full restart stops them."
        )
    elif events and events["enabled"]:
        log_line("No event runs here, because the source's event scheduler was off.")
