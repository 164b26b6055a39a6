"""The agent's command line, which operations/replication calls.

All commands but `serve` work only on the holder, the one agent whose member replicates. The phase goes from
copying through following, cutover and opening to detached, in which the cluster takes the writes.

The source is the server that the cluster replicates from. A fence makes it read-only for a cutover. The table
READ_ONLY exists while this cluster is read-only. `state.stopped` says why replication must not go on, and its
remedy names the `tables` to copy again; without `is_limited`, everything has to be copied.
"""

import os
import sys
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from dataclasses import dataclass

from . import cutover, repair
from .beginning import begin
from .briefing import briefing
from .catalog import Name, read_catalog
from .checks_settings import require_same_settings
from .config import Config, read_config
from .control import Control
from .daemon import serve
from .errors import ReplicationError
from .fence import plan_fence
from .outcome import report_writable
from .replica import Replica
from .server import Server, user_databases
from .state import READ_ONLY, State, make_writable, read_pairs
from .stored import remedy
from .system import log_line
from .upkeep import checkpoint, resume_point
from .verification import Verification, way_out

#: Exit statuses.
DIFFERENT, NOT_THE_HOLDER = 2, 4


@dataclass(frozen=True)
class _Call:
    """A command's context. While it holds `control`, the daemon leaves the replica's threads alone."""

    config: Config
    member: Server
    state: State
    control: Control
    options: Namespace


def _describe(call: _Call) -> int:
    """Print what a cutover would do to the source."""
    call.control.close()
    with call.config.source.connect(60) as source:
        fence = plan_fence(source, call.config.source)
        require_same_settings(source, call.member)
        log_line(
            "\n".join(briefing(call.config, source, call.member, is_managed=fence.get("is_managed", False)))
        )
    return 0


def _cutover(call: _Call) -> int:
    """Make the source read-only and open the cluster for writes, unless that has been done."""
    if call.state.phase == "detached" and read_pairs(call.member, READ_ONLY) is None:
        log_line("The cutover has been done already.")
        report_writable(call.config)
        return 0
    _require_running(call)
    cutover.cut_over(call.config, call.member, call.control, compares=not call.options.skip_check)
    return 0


def _force(call: _Call) -> int:
    """Open the cluster for writes, even if the source cannot be made read-only."""
    config, state = call.config, call.state
    if state.is_copying:
        message = (
            "the copy is incomplete. To give it up, remove database.replicateFrom, run `galera-swarm up`, and"
            " repeat this command"
        )
        raise ReplicationError(message)
    state.set(hosts=list(config.source.hosts), wanted=sorted(config.databases))
    if state.phase in ("following", "cutover"):
        cutover.force(config, call.member, state)
    else:
        make_writable(call.member)
        state.set(phase="detached")
        report_writable(config)
    return 0


def _recopy(call: _Call) -> int:
    """Requests a new copy. A refusal changes nothing, so that no deletion can begin unattended later."""
    if call.options.table or call.options.differing:
        return _recopy_tables(call)
    state = call.control.take() if call.state.is_copying else call.state
    with call.config.source.connect(60) as source:
        report = begin(call.config, source, call.member, state, replaces=True)
    if report.state == "refused":
        raise ReplicationError("\n".join(["Nothing was changed:", *report.problems]))
    Replica(call.member).reset()
    log_line("The source will be copied again; `galera-swarm status` shows the progress.")
    return 0


def _recopy_tables(call: _Call) -> int:
    """Request a new copy of single tables, or of all that differ. The daemon does the copying."""
    if call.state.phase != "following":
        _require_running(call)
    state, replica = call.control.take(), Replica(call.member)
    needed = remedy(state.stored)
    if needed and not needed["is_limited"]:
        message = f"single tables are not enough: {needed['of']}"
        raise ReplicationError(message)
    with call.config.source.connect(60) as source:
        databases = sorted({*user_databases(source, call.config.databases), *state.stored["databases"]})
        known = {item.name for side in (source, call.member) for item in read_catalog(side, databases).items}
        blamed = [*(needed["tables"] if needed else ()), *state.repaired_tables]
        names = [_named(text, known, databases, blamed, replica.error) for text in call.options.table]
        every = sorted(repair.with_dependents(names, source, call.member))
        if replica.is_applying:
            replica.pause()
            checkpoint(call.member, state, replica)
        resume_point(call.config, source, call.member, state)  # before a table is dropped
    repair.request(state, names, compares=call.options.differing)
    state.set(asked=time.time())
    what = [*map(str, every), *["whatever differs"] * call.options.differing]
    log_line(f"This will be copied again: {', '.join(what)}. `galera-swarm status` shows the progress.")
    return 0


def _named(text: str, known: set[Name], databases: Sequence[str], blamed: Sequence[str], error: str) -> Name:
    """Resolve a table's name as the operator typed it.

    A table that neither side has any more may still be the one that stopped replication. It is then among
    the `blamed` tables, or is named in the replica's `error`.
    """
    database, _, name = text.partition(".")
    found = [name for name in known if ".".join(name) == text]
    if found or (database in databases and name and (text in blamed or name in error)):
        return found[0] if found else Name(database, name)
    message = f"no replicated database has a table {text}; name it as DATABASE.TABLE. Nothing was changed"
    raise ReplicationError(message)


def _compare(call: _Call) -> int:
    """Compares members and source. The daemon restarts the replica once it has control again."""
    _require_running(call)
    verification = Verification(call.config, call.member, call.control)
    found = verification.compare()
    log_line("\n".join([*found.differences, *way_out(found), verification.verdict(found)]))
    return DIFFERENT if found.differing else int(bool(found.undecided))


def _require_running(call: _Call) -> None:
    """Raise ReplicationError unless the copy is complete and replication has not stopped."""
    state, replica = call.state, Replica(call.member)
    if state.phase != "following" or state.is_copying:
        why = {"detached": "the cutover has been done"}.get(state.phase, "see galera-swarm status")
        message = f"the cluster is not replicating: {'the copy is not complete' if state.is_copying else why}"
        raise ReplicationError(message)
    if state.stopped or replica.has_failed:
        message = f"replication is not running ({state.stopped or replica.error}); nothing was changed"
        raise ReplicationError(message)


_COMMANDS = {
    "describe": _describe,
    "cutover": _cutover,
    "force": _force,
    "recopy": _recopy,
    "recopy-tables": _recopy_tables,
    "compare": _compare,
}


def run(config: Config, options: Namespace) -> int:
    """Return the exit status of a command."""
    with config.member.connect() as member, Control(config, member) as control:
        if options.attended:
            control.exit_on_disconnect()
        state = State(member)
        if state.is_ours and not state.is_copying:  # the daemon keeps the control for a whole copy
            state = control.take()
        if not state.is_ours:
            return NOT_THE_HOLDER
        return _COMMANDS[options.command](_Call(config, member, state, control, options))


def main() -> int:
    """Run `main.py COMMAND [OPTION…]`."""
    parser = ArgumentParser()
    parser.add_argument("command", choices=["serve", *_COMMANDS])
    parser.add_argument("--table", action="append", default=[])
    for name in ("--differing", "--skip-check", "--attended"):
        parser.add_argument(name, action="store_true")
    options, config = parser.parse_args(), read_config(os.environ)
    config.run_dir.mkdir(exist_ok=True)
    try:
        if options.command == "serve":
            serve(config)
        return run(config, options)
    except ReplicationError as exc:
        print(exc, file=sys.stderr)
        return 1
