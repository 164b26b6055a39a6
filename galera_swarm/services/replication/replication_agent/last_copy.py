"""Keeps a new copy of the replication source from deleting data that only this cluster has.

The agent asks before `galera-swarm recopy` is accepted or advised, and again before the copy begins. `member`
is a session on this cluster. A stack is a galera-swarm cluster. Its table READ_ONLY exists while it is
read-only, as a standby is. Its table STATE has the `phase` of its own replication, and a `repair` while
single tables are copied again.

The phase `detached` follows a cutover, which moves the writes from a source to its replica. The replica then
stores a `handover`. In it, `last` is the last position that was applied from the source, and `left_open`
means that the cutover was forced and could not make the source read-only. The handover's `token` does not
show whether it was forced, since an orderly cutover from a source that is no stack leaves it empty too.
"""

from collections.abc import Sequence

from .catalog import read_catalog
from .checks_facts import upstreams
from .checks_rules import listed
from .server import Server, is_stack, user_databases
from .snapshot import current_position
from .state import READ_ONLY, STATE, State, read_pairs
from .stored import decode

_BY_HAND = (
    "If this cluster's data really is not needed, delete it with DROP DATABASE in `galera-swarm sql` first."
)


def objections(source: Server, member: Server, state: State, wanted: Sequence[str]) -> list[str]:
    """Return why the cluster's databases must not be replaced with the source's; empty if they may be."""
    filled = [name for name in user_databases(source, wanted) if _has_rows(member, name)]
    if not filled:
        return []
    if reason := _is_no_primary(source, member, state):
        return [f"{reason}, so this cluster may have the only current copy of {listed(filled)}. {_BY_HAND}"]
    if empty := [name for name in filled if not _has_rows(source, name)]:
        return [f"The source has no rows in {listed(empty)}, but this cluster has. {_BY_HAND}"]
    return []


def _is_no_primary(source: Server, member: Server, state: State) -> str:
    """Return why the source may not have the current data; empty if nothing suggests that.

    A cluster that has had a cutover counts as the primary, unless a forced cutover left both sides writable:
    the source is a stack that took over by force, or a server that this cluster left open and that has been
    written to since.
    """
    theirs = (read_pairs(source, STATE) if is_stack(source) else None) or {}
    if theirs.get("phase") == "copying" or decode(theirs).get("repair"):
        return "The source is a stack whose own copy is incomplete"
    if read_pairs(member, READ_ONLY) is not None:
        return ""
    if is_stack(source):
        if read_pairs(source, READ_ONLY) is not None:
            return "The source is a read-only standby and this cluster takes the writes (is --stack right?)"
        their_handover = decode(theirs).get("handover")
        was_forced = bool(their_handover and their_handover.get("left_open"))
        may_be_newer = theirs.get("phase") == "detached" and was_forced
    elif source.variables["read_only"] != "OFF" or upstreams(source):
        return "The source is read-only or a replica, and this cluster takes the writes"
    else:
        our_handover = state.stored.get("handover")
        may_be_newer = bool(
            our_handover
            and our_handover.get("left_open")
            and str(current_position(source)) != our_handover["last"]
        )
    if state.phase == "detached" and not may_be_newer:
        return "This cluster has taken the writes since its cutover"
    return ""


def _has_rows(server: Server, database: str) -> bool:
    tables = sorted(read_catalog(server, [database]).tables.values(), key=lambda table: -table.size)
    return any(server.rows(f"SELECT 1 FROM {table.name} LIMIT 1") for table in tables if table.engine)
