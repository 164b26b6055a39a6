"""Implements `galera-swarm backups --find`, which searches the archived binary log for DDL statements.

A backup agent runs the search, and prints `found` and a JSON object with the fields of `Found` for each.
"""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime

from galera_swarm.cli.operations.backup.agents import Agent, active_agent, ask_any, print_progress
from galera_swarm.cli.operations.backup.listing import moment, shown
from galera_swarm.cli.operations.backup.moments import read_moment
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.terminal.layout import Table

_WIDTHS = {"TIME (UTC)": 19, "GTID": 18, "JUST BEFORE (--to)": 19, "DATABASE": 12, "STATEMENT": 24}


@dataclass(frozen=True, kw_only=True)
class Found:
    """A DDL statement in the archive.

    before: the `--to` that restores up to just before it; None if no backup leads there.
    """

    time: datetime
    gtid: str
    database: str
    statement: str
    before: str | None


def search(
    agents: list[Agent], words: str, since: str = "", on_result: Callable[[Found], object] = lambda _: None
) -> list[Found]:
    """Return the statements with these words, newest first. `on_result` gets each as soon as it is found.

    Raises OperationError.
    """
    start, found = int(read_moment(since).timestamp()) if since else 0, []

    def handle_line(line: str) -> None:
        text = line.partition(": ")[2]
        if text.startswith("found {"):
            match = json.loads(text.removeprefix("found "))
            if (before := match["before"]) and before.startswith("@"):
                before = shown(moment(before[1:]))
            found.append(Found(**{**match, "time": moment(match["time"]), "before": before}))
            on_result(found[-1])
        else:
            print_progress(line)

    print_progress("searching the archived binary log")
    searcher = _searcher(agents)
    try:
        searcher.run("find", words, str(start), on_line=handle_line)
    except KeyboardInterrupt, BrokenPipeError:
        searcher.stop("find")
        raise
    return sorted(found, key=lambda match: (match.time, int(match.gtid.rpartition("-")[2])), reverse=True)


def _searcher(agents: list[Agent]) -> Agent:
    """Return a backup agent, preferably one that is not on the writer's server.

    The cluster may be down, which is when a search is needed.
    """
    try:
        return active_agent(agents)
    except OperationError:
        for agent in agents:
            try:
                ask_any([agent], "state")
            except OperationError:
                continue
            return agent
        raise


def row(found: Found, *, has_heading: bool) -> Table:
    """Return one row of the table, which is printed while the search goes on."""
    table = Table(*_WIDTHS, widths=_WIDTHS, wrapped="STATEMENT", has_heading=has_heading)
    cells = (shown(found.time), found.gtid, found.before or "-", found.database or "-", found.statement)
    table.add_row(*map(printable, cells))
    return table


def document(found: Sequence[Found]) -> dict[str, object]:
    """Return the output of `galera-swarm backups --find WORDS --json` (docs/reference/json.md)."""
    statements = [
        {
            "time": match.time.isoformat(),
            "gtid": match.gtid,
            "database": match.database or None,
            "statement": match.statement,
            "restoreTo": match.before,
        }
        for match in found
    ]
    return {"format": 1, "statements": statements}
