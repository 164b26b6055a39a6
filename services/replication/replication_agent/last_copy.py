"""Keeps a new copy from deleting data that the source cannot give back."""

from collections.abc import Sequence

from .catalog import read_catalog
from .checks_rules import listed
from .server import Server, is_stack, user_databases
from .snapshot import current_position
from .state import READ_ONLY, STATE, State, read_pairs

_BY_HAND = (
    "If this cluster's data really is not needed, delete it with DROP DATABASE in `galera-swarm sql` first."
)


def objections(source: Server, member: Server, state: State, wanted: Sequence[str]) -> list[str]:
    """Why the cluster's databases must not be replaced with the source's; empty if they may be."""
    filled = [name for name in user_databases(source, wanted) if _has_rows(member, name)]
    if not filled:
        return []
    if reason := _is_no_primary(source, member, state):
        return [f"{reason}, so this cluster may have the only current copy of {listed(filled)}. {_BY_HAND}"]
    if empty := [name for name in filled if not _has_rows(source, name)]:
        return [f"The source has no rows in {listed(empty)}, but this cluster has. {_BY_HAND}"]
    return []


def _is_no_primary(source: Server, member: Server, state: State) -> str:
    is_writable = read_pairs(member, READ_ONLY) is None
    if is_stack(source):
        theirs = read_pairs(source, STATE) or {}
        if theirs.get("phase") == "copying" or theirs.get("repair", "null") != "null":
            return "The source is a stack whose own copy is incomplete"
        if is_writable and read_pairs(source, READ_ONLY) is not None:
            return "The source is a read-only standby and this cluster takes the writes (is --stack right?)"
    elif is_writable and state.phase == "detached" and _is_as_left(source, state):
        return "The source has taken no writes since the cutover"
    return ""


def _is_as_left(source: Server, state: State) -> bool:
    last = state.get("handover", {}).get("last")
    return source.variables["read_only"] != "OFF" or str(current_position(source)) == last


def _has_rows(server: Server, database: str) -> bool:
    tables = sorted(read_catalog(server, [database]).tables.values(), key=lambda one: -one.size)
    return any(server.rows(f"SELECT 1 FROM {one.name} LIMIT 1") for one in tables if one.engine)
