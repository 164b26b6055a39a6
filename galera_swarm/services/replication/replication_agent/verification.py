"""Compares every member with the source, and keeps the result up to date until a cutover.

The daemon restarts a stopped replica, so a comparison takes `Control` of the replica's threads from it.
The source is the server that the cluster replicates from. A `Comparison` names the objects that are
`differing`, and those that are `undecided` because they could not be compared, as when DDL changed them. A
`Name` with an empty `name` is a database.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace

from .catalog import Name
from .compare import Comparison, compare
from .config import Config
from .continuity import require_same_log
from .control import Control
from .errors import ReplicationError, recopy_command
from .position import Position
from .replica import Replica
from .schema_changes import Changes, changes_between
from .server import Server, user_databases
from .snapshot import Coordinates, log_end
from .system import log_line
from .upkeep import catch_up, checkpoint

#: Comparisons of an object that DDL keeps changing.
_ROUNDS = 3
_NAMES_SHOWN = 20


@contextmanager
def member_sessions(config: Config, seconds: float | None = None) -> Iterator[list[Server]]:
    """Yield a session on each member, this agent's first. Raises ReplicationError if a member is missing."""
    with ExitStack() as stack:
        own = stack.enter_context(config.member.connect(seconds))
        own.name = own.variables["wsrep_node_name"]
        view = dict(own.rows("SELECT node_name, node_incoming_address FROM mysql.wsrep_cluster_members"))
        if absent := sorted({*config.members} - {*view}):
            message = f"{', '.join(absent)} is not in the cluster; see `galera-swarm status`"
            raise ReplicationError(message)
        sessions = [own]
        for name in sorted({*view} - {own.name}):
            # A member's certificate has its name, but that resolves only in a swarm.
            host = name if config.member.hosts[0] == config.name else view[name].partition(":")[0]
            sessions.append(session := stack.enter_context(config.member.connect_to(host, seconds)))
            if session.variables["wsrep_node_name"] != name:
                message = f"{host} is not the member {name}"
                raise ReplicationError(message)
            session.name = name
        yield sessions


def compare_members(
    config: Config,
    reach: Callable[[Position], None],
    resume: Callable[[], None] = lambda: None,
    only: Callable[[Name], bool] = lambda _: True,
    progress: Callable[[str], None] = log_line,
) -> tuple[Comparison, list[str]]:
    """Return the result and the members' names. `reach` makes the replica apply exactly up to a position."""
    with config.source.connect() as source, member_sessions(config) as (own, *others):
        databases = user_databases(source, config.databases)
        # A database that the source has dropped must be gone here too, unless it is the cluster's own.
        databases += [name for name in config.databases if name not in databases]
        found = compare(source, own, databases, reach, resume, progress, others=others, only=only)
        return found, [side.name for side in (own, *others)]


def way_out(found: Comparison) -> list[str]:
    """Return a line with the command that repairs the differences; no line if there are none."""
    names = sorted(found.differing)
    if not names:
        return []
    if not all(name.name for name in names):
        return ["Correct the database on the source, or run `galera-swarm recopy`."]
    command = recopy_command(names) if len(names) <= _NAMES_SHOWN else "galera-swarm recopy --differing"
    return [f"`{command}` copies only these again."]


class Verification:
    """Verifies that all members equal the source. Replication keeps rows equal; DDL needs a new check.

    `_since` is the place in this member's binary log up to which DDL has been taken into account.
    """

    def __init__(self, config: Config, member: Server, control: Control) -> None:
        self._config, self._member, self._control = config, member, control
        self._since: Coordinates | None = None
        self._undecided: set[Name] = set()
        self._members: list[str] = []
        self._seconds = 0.0

    def compare(self) -> Comparison:
        """Compares everything, then again what DDL changed meanwhile. Ends with control released."""
        began = time.monotonic()
        found = whole = self._round(lambda _: True)
        self._seconds = time.monotonic() - began
        for _ in range(_ROUNDS):
            if found.differing or (only := self._doubtful()) is None:
                break
            found = self._round(only)
        return replace(found, tables=whole.tables, rows=whole.rows)

    def verdict(self, found: Comparison) -> str:
        """Return the last line of a comparison's output."""
        result = (
            "differs from" if found.differing else "may differ from" if found.undecided else "is equal to"
        )
        return (
            f"The cluster {result} the source: the definitions, and {found.tables} tables with {found.rows}"
            f" rows, were compared on {', '.join(sorted(self._members))} in {self._seconds:.1f} s."
        )

    def _round(self, only: Callable[[Name], bool]) -> Comparison:
        """Pause the replica, and compare the objects that `only` selects."""
        state, replica = self._control.take_running(), Replica(self._member)
        replica.pause()
        checkpoint(self._member, state, replica)
        with self._config.source.connect(60) as source:
            require_same_log(source, state.stored.get("log"))

        def reach(target: Position) -> None:
            catch_up(self._config, self._member, state, target)
            self._since = self._since or log_end(self._member)

        found, self._members = compare_members(self._config, reach, self._control.close, only)
        self._undecided = found.undecided
        return found

    def _doubtful(self) -> Callable[[Name], bool] | None:
        """Returns which objects are undecided, or have had DDL since the last call; None if none have."""
        with self._config.member.connect() as reader:
            end = log_end(reader)
            changes: Changes = changes_between(reader, self._since or end, end)
            databases = user_databases(reader, ())
        statements = [
            statement
            for _, statement in changes
            if any(map(statement.may_change, [*databases, *self._config.databases]))
        ]
        self._since = end
        if not statements and not self._undecided:
            return None
        return lambda name: (
            name in self._undecided or any(statement.may_change(*name) for statement in statements)
        )

    def confirm(self, last: Position | None) -> None:
        """Checks again once the source is read-only and the cluster has reached its last position.

        last: that position; None for a galera-swarm source, which goes on logging its own housekeeping.
        """

        def reach(target: Position) -> None:
            if last not in (None, target):
                message = "the source is still being written to"
                raise ReplicationError(message)

        if only := self._doubtful():
            found, _ = compare_members(self._config, reach, only=only)
            if found.differences:
                raise ReplicationError("; ".join([*found.differences, *way_out(found)]).removesuffix("."))
