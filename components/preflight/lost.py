"""Checks for rebuilding around a survivor: which machines are really lost, and which have come back.

The quorum guard refuses to replace a majority. It ignores a machine only if that machine is gone, and the
operator has made both the swarm and the database continue without it. Before that, new empty members could
let a survivor bootstrap beside a cluster that is merely cut off.

The preflight (survey.py) calls these with the facts that it has read from each server over SSH. The staying
servers are those that the stack keeps. The fact `voter` lists the swarm's managers, but only while the swarm
has a leader. The fact `view` is a member's last Primary component, as `VOLUME/PATH:UUID SEQNO MEMBER,…`.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from components.preflight.contact import Contact
from galera_swarm.settings import Settings
from galera_swarm.settings.existing import recorded_numbers
from providers.server_checks import Finding

_RUNBOOK = "docs/runbooks/servers.md"


def has_only_staying_voters(staying: Sequence[Contact]) -> bool:
    """Return False if the swarm has a leader and still has a manager that is not among these servers."""
    nodes = {_swarm(server).get("NodeID") for server in staying}
    return all(voter in nodes for server in staying for voter in server.facts.all("voter"))


def obstacles(
    lost: Collection[str], staying: Sequence[Contact], new: Sequence[Contact], settings: Settings
) -> Iterator[Finding]:
    """Yield why the servers `lost`, whose machines no longer answer, cannot be given up yet."""
    names, volume = ", ".join(lost), f"{settings.database.cluster_name}-data"
    views = [view for server in staying if (view := _last_view(server, settings))]
    fix = f'start them again, or follow "Most servers are lost" in {_RUNBOOK}'
    if not views:
        yield Finding(names, "lost", "no remaining server has a member with data", "restore a backup")
    elif any(name in view for name in lost for view in views):
        yield Finding(
            names, "lost", "the remaining members have not formed a Primary component without them", fix
        )
    if not any(server.facts.all("voter") for server in staying):
        yield Finding(names, "lost", "the swarm has no leader without them", fix)
    for server in (contact for contact in new if volume in contact.facts.all("galera-volume")):
        problem = f"the volume {volume} holds a database that could compete with the survivor's"
        yield Finding(server.name, "data", problem, "save what you need of it, and delete that Docker volume")


def returned(staying: Sequence[Contact], settings: Settings) -> Iterator[Finding]:
    """Report managers that another manager has given up by `--force-new-cluster`.

    They may run a second swarm.
    """
    leading = {contact.name: voters for contact in staying if (voters := contact.facts.all("voter"))}
    for server in (contact for contact in staying if _swarm(contact).get("ControlAvailable")):
        if without := [
            name for name, voters in leading.items() if _swarm(server).get("NodeID") not in voters
        ]:
            problem, view = (
                f"the swarm was rebuilt around {without[0]} without it",
                _last_view(server, settings),
            )
            if view and without[0] not in view:
                problem += f", and its member may hold transactions that {without[0]} lacks"
            yield Finding(server.name, "swarm", problem, f'follow "A lost server comes back" in {_RUNBOOK}')


def _swarm(server: Contact) -> Mapping[str, Any]:
    return server.facts.info.get("Swarm") or {}


def _last_view(server: Contact, settings: Settings) -> set[str]:
    """Return the servers whose members were in the last Primary view of the member on this one."""
    cluster, numbers = settings.database.cluster_name, recorded_numbers(settings.records)
    notes = [line for line in server.facts.all("view") if line.startswith(f"{cluster}-data/")]
    members = notes[0].split()[-1].split(",") if notes else []
    return {name for name, number in numbers.items() if f"{cluster}-{number}" in members}
