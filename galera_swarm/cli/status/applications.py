"""Warnings in `galera-swarm status` about global variables changed by SQL, and about broken definers."""

from collections import defaultdict
from collections.abc import Iterator

from galera_swarm.cli.client.variables import Changed, variable_warning
from galera_swarm.cli.status.live import StackNow
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.services.checks.checks_agent.report import BrokenDefiner

_SHOWN = 5


def application_warnings(now: StackNow) -> Iterator[str]:
    """Yield a paragraph for each changed global variable, and for each definer whose objects fail."""
    members: dict[Changed, list[str]] = defaultdict(list)
    for member in now.members:
        for changed in member.inventory.changed_variables if member.inventory else ():
            members[changed].append(member.member)
    yield from (variable_warning(changed, names) for changed, names in sorted(members.items()))
    objects: dict[tuple[str, str], list[BrokenDefiner]] = defaultdict(list)
    for broken in now.checked.broken_definers if now.checked else ():
        objects[broken.definer, broken.kind].append(broken)
    yield from map(_definer_warning, objects.values())


def _definer_warning(objects: list[BrokenDefiner]) -> str:
    first = objects[0]
    names = ", ".join(broken.name for broken in objects[:_SHOWN])
    if len(objects) > _SHOWN:
        names += ", and others that `galera-swarm status --json` lists"
    cause = "does not exist" if first.is_missing else f"lacks the privilege {first.kind.upper()}"
    failing = (
        "Writes that fire these triggers fail" if first.kind == "trigger" else f"These {first.kind}s fail"
    )
    return (
        f"{failing}, because their definer {printable(first.definer)} {cause}: {printable(names)}\n"
        "  See docs/how-to/connect.md#views-triggers-and-events"
    )
