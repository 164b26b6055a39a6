"""Formats the result of `galera-swarm check-consistency`.

An `Observation` holds each member's reading of one item. Its `groups` are the members that agree, with the
largest group first.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

from galera_swarm.services.agent_common.masking import printable
from galera_swarm.services.checks.checks_agent.checksums import ABSENT, Item
from galera_swarm.services.checks.checks_agent.verdict import Observation, Verdict

RUNBOOK = "docs/runbooks/cluster.md#members-differ"


def report(
    verdict: Verdict, members: Sequence[str], position: int | None, stack: str, writer: str | None = None
) -> Iterator[str]:
    """Yield the lines of the report: what was compared, each difference, and the repair."""
    counts = Counter(item.kind for item in (*verdict.equal, *verdict.different, *verdict.undecided))
    objects = sum(counts.values()) - counts["rows"] - counts["table"] - counts["account"]
    yield (
        f"Compared {', '.join(members)} at position {position}: {counts['table']} tables with their rows,"
        f" {objects} other schema objects, {counts['account']} accounts."
    )
    for item, reason in sorted(verdict.undecided.items()):
        yield f"Not compared: {_named(item)} ({printable(reason)})"
    if not verdict.different:
        yield "No difference found in the rest." if verdict.undecided else "These members are equal."
        return
    yield "\nThe members differ:"
    for item, seen in sorted(verdict.different.items()):
        yield f"  {_named(item)}: {_sides(seen)}"
        yield from (f"    for example WHERE {printable(key)}" for key in verdict.keys.get(item, ()))
    if writer:
        yield f"{writer} is the writer: clients saw its data, unless the writer has changed since."
    yield from _repair(list(verdict.different.values()), stack, writer)


def _named(item: Item) -> str:
    return printable(f"rows of table {item.name}" if item.kind == "rows" else f"{item.kind} {item.name}")


def _sides(seen: Observation) -> str:
    """Describe how the minority of the members differs from the majority."""
    majority, *others = seen.groups
    usual = seen.readings[majority[0]]
    if usual == ABSENT:
        return f"exists only on {', '.join(name for group in others for name in group)}"
    parts = []
    for group in others:
        reading = seen.readings[group[0]]
        count = "" if reading.rows is None else f" ({reading.rows} rows)"
        parts.append(f"{'missing' if reading == ABSENT else 'different'} on {', '.join(group)}{count}")
    count = "" if usual.rows is None else f" ({usual.rows} rows)"
    engine = "" if seen.is_replicated else "; Galera does not replicate the rows of its engine"
    return f"{'; '.join(parts)}, compared with {', '.join(majority)}{count}{engine}"


def _repair(differences: Sequence[Observation], stack: str, writer: str | None) -> Iterator[str]:
    yield f"\nTo repair ({RUNBOOK}):"
    if not all(seen.is_replicated for seen in differences):
        yield (
            "  Copy each table that is not replicated into an InnoDB table, on the member that has its rows"
            " (docs/how-to/import-data.md). Do this first: a resync would replace those rows."
        )
    replicated = [seen for seen in differences if seen.is_replicated]
    if not replicated:
        return
    members = sorted(replicated[0].readings)
    donor = min(members, key=lambda name: sum(name not in seen.groups[0] for seen in replicated))
    donors = [donor]
    if writer in members and _unlike(replicated, writer) != _unlike(replicated, donor):
        yield f"  The writer may alone be right. Compare the data on {writer} and {donor} before you choose."
        donors = [writer, donor]
    yield "  1. Dump what you need from the members that you will resync: they may hold acknowledged changes."
    yield "  2. Choose one donor, and copy its data to the members that differ from it."
    for other in donors:
        yield f"     Only if {other} has the right data:"
        for name in _unlike(replicated, other):
            yield f"       galera-swarm resync --member {name} --donor {other} --stack {stack}"
    yield "  3. Load what you dumped, and run this check again."


def _unlike(differences: Sequence[Observation], donor: str) -> list[str]:
    """Return the members that differ from `donor` in any item."""
    members = sorted(differences[0].readings)
    return [
        member
        for member in members
        if any(seen.readings[member] != seen.readings[donor] for seen in differences)
    ]
