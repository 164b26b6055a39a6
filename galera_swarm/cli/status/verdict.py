"""The last lines of `status`, `up` and `doctor` in a terminal: writes, problems, and the next command.

A `Block` has several forms, from the longest to the shortest. Blocks with a lower rank get room first.
"""

from collections.abc import Sequence
from functools import partial

from galera_swarm.cli.status.cluster import by_cluster
from galera_swarm.cli.status.live import StackNow
from galera_swarm.cli.status.problems import EVERYTHING, Problem
from galera_swarm.cli.status.report import Report
from galera_swarm.workstation.terminal.device import Text
from galera_swarm.workstation.terminal.fitting import Block
from galera_swarm.workstation.terminal.layout import Part

#: The ranks at which the causes, their details and their evidence get room on a screen.
_CAUSES, _DETAILS, _EVIDENCE = 1, 3, 7
#: The state of a member whose database was in the cluster, and now answers no query.
_MUTE = "primary"
_UNREAD = ("unreachable", "no answer", "unknown", _MUTE)


def state(report: Report, *, is_stale: bool = False) -> list[Part]:
    """Return how many members and servers work, and whether the database accepts writes."""
    now = report.now
    synced = sum(member.state == "Synced" for member in now.members)
    counts = f"{synced} of {len(now.members)} members Synced, {len(now.answering)} servers reachable"
    answer = _unknown("this screen is out of date") if is_stale else writes(now)
    return [Text(f"stack {report.stack}: {counts}", "bold"), answer]


def writes(now: StackNow) -> Text:
    """Return whether the database accepts writes. Only a member's answer counts as evidence that it does."""
    if not now.serving:
        unknown = sum(member.state in _UNREAD for member in now.members)
        if unknown == len(now.members):
            return _unknown("no member answers")
        return Text(
            f"The database does NOT accept writes{' on any member that answers' * bool(unknown)}.", "red"
        )
    if now.schema_change or (now.checked and now.checked.blockage):
        return Text("The database does NOT accept writes: they are blocked.", "red")
    if any(member.is_read_only for member in now.serving):
        return Text(
            "The database does NOT accept writes: it is read-only (docs/how-to/standby.md).", "yellow"
        )
    if len(clusters := by_cluster(now.serving)) > 1:
        return Text(f"The database accepts writes in {len(clusters)} SEPARATE clusters.", "red")
    tried = [probe for probe in now.probes if probe.role != "reader" and probe.source not in now.silent]
    if tried and all(probe.problem for probe in tried):
        return Text("The members accept writes, but NO address that was tried leads to them.", "red")
    if hanging := [member.member for member in now.members if member.state in ("stalled", _MUTE)]:
        return _unknown(f"{', '.join(hanging)} may block them")  # by flow control
    if not now.checked or now.checked.blind:
        return Text("The database should accept writes, but no test write confirms it.", "yellow")
    return Text("The database accepts writes.", "green")


def _unknown(why: str) -> Text:
    return Text(f"It is unknown whether the database accepts writes: {why}.", "red")


def verdict(
    stack: str, heading: Sequence[Part], problems: Sequence[Problem], warnings: int, *, otherwise: str = "sql"
) -> list[Block]:
    """Return the blocks that end a screen: `heading`, the problems, and the command to run next.

    `otherwise` is that command if there is no problem.
    """
    if not problems:
        good = f"No problems, {warnings} warning{'s' * (warnings > 1)}." if warnings else "No problems."
        return [Block([[*heading, f"{good} {next_command(stack, otherwise)}"]])]
    listed = partial(_listed, stack, problems)
    ranked = [(_EVIDENCE, listed(len(problems), len(problems), evidence=True))]
    ranked += [(_DETAILS, listed(len(problems), count)) for count in range(len(problems), 0, -1)]
    ranked += [(_CAUSES, listed(count, 0)) for count in range(len(problems), 0, -1)]
    listing = Block([form for _, form in ranked], [rank for rank, _ in ranked[:-1]])
    return [Block([heading]), listing, Block([[next_command(stack, problems[0].command)]])]


def next_command(stack: str, command: str) -> str:
    """Return the line with the command to run next."""
    return f"Next: galera-swarm {command} --stack {stack}"


def _listed(
    stack: str, problems: Sequence[Problem], shown: int, detailed: int, *, evidence: bool = False
) -> list[Part]:
    parts: list[Part] = []
    for at, problem in enumerate(problems[:shown]):
        parts.append(Text(f"Problem{f' {at + 1}' * (len(problems) > 1)}: {problem.cause}", "red"))
        lines = [*problem.details, *(problem.evidence if evidence else ())] if at < detailed else []
        parts += (f"  {line}" for line in lines)
    if shown < len(problems):
        parts.append(f"{len(problems) - shown} more: galera-swarm {EVERYTHING} --stack {stack}")
    elif any(problem.details for problem in problems[detailed:]):
        parts.append(f"For details: galera-swarm {EVERYTHING} --stack {stack}")
    return parts
