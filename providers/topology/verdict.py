"""The decision behind the topology guard: how much each quorum would lose, as a pure function of topologies.

| Group of n, by the settled topology | passes | refused |
| --- | --- | --- |
| replaced, restarted, renamed and removed together | up to (n-1)//2 | more |
| removed only | one, if another one stays | the last one (Galera members, swarm managers) |
| members that leave stepwise, removed only | any number, if one stays | the last one |
| managers demoted only | any number, one at a time | with servers that change, over the limit |
| all voters of a service | when the whole service is turned off | - |
| of a service with copies: changed together | up to its copies less one | more |
| of a service with copies: removed | any number: they leave one after another | - |
| added | any number | - |

(n-1)//2 is what a majority quorum of n can lose. A member that leaves gracefully makes the quorum smaller
before it goes, so a single removal is fine even where the loss of one would not be. The settled topology
is that of the last complete deployment. `TopologyGuard` calls `judge` in every preview and `up`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from providers.softlayer.guest_diff import Effect, compare

MEMBERS = "Galera members"
MANAGERS = "swarm managers"


#: What the new topology does to a server, worst first.
REPLACING, RESTARTING, RENAMING = "replacing", "restarting", "renaming"
#: For a server that an unfinished update may have left half changed.
FINISHING = "finishing the change of"


@dataclass(frozen=True, kw_only=True)
class ServerFacts:
    """A server's identity, whose change replaces it, and its size."""

    identity: tuple[str, str]
    shape: Mapping[str, Any]

    def fate(self, new: ServerFacts | None) -> str | None:
        """Return what must happen to turn this server into `new`; None if nothing."""
        if new is None or new.identity != self.identity:
            return REPLACING
        # Local or SAN disks are part of the identity; here they only decide whether a resize replaces.
        storage = {"local_disk": bool(new.shape.get("has_local_disks"))}
        effects, _ = compare({**self.shape, **storage}, {**new.shape, **storage})
        if Effect.REPLACE in effects.values():
            return REPLACING
        # The cloud restarts a server to resize it.
        return (RENAMING if set(effects) == {"domain"} else RESTARTING) if effects else None


@dataclass(frozen=True, kw_only=True)
class Topology:
    """The servers, and the groups in which they vote.

    servers: by name, in the order of the stack.
    groups: the servers that vote in each quorum, by its name.
    copies: the replication factor of each group that is not a quorum.
    """

    servers: Mapping[str, ServerFacts]
    groups: Mapping[str, tuple[str, ...]]
    copies: Mapping[str, int] = field(default_factory=dict)
    stepwise: frozenset[str] = frozenset()
    """Groups whose members leave gracefully, one at a time."""

    @classmethod
    def from_props(cls, props: Mapping[str, Any]) -> Topology:
        """Build the topology from `TopologyArgs.props`."""
        servers = {
            str(server["name"]): ServerFacts(
                identity=(str(server.get("datacenter")), str(server.get("identity"))),
                shape=server.get("shape") or {},
            )
            for server in props.get("servers") or ()
        }
        groups = {
            MEMBERS: tuple(props.get("members") or ()),
            MANAGERS: tuple(servers)[: int(props.get("managers") or 0)],
        }
        for service, names in (props.get("voters") or {}).items():
            groups[f"{service} voters"] = tuple(names)
        copies: dict[str, int] = {}
        for service, kept in (props.get("copies") or {}).items():
            groups[f"{service} nodes"] = tuple(kept["servers"])
            copies[f"{service} nodes"] = int(kept["copies"])
        stepwise = frozenset({MEMBERS} if props.get("stepwise") else ())
        return cls(servers=servers, groups=groups, copies=copies, stepwise=stepwise)

    def moved(self, new: Topology) -> dict[str, str]:
        """Return what the new topology does to each server, omitting unchanged servers."""
        fates = {name: facts.fate(new.servers.get(name)) for name, facts in self.servers.items()}
        return {name: fate for name, fate in fates.items() if fate}


@dataclass(frozen=True, kw_only=True)
class Loss:
    """What one quorum would lose.

    size: its current number of voters. stays: how many of them the new topology keeps.
    changed: the kept voters that change, and what happens to each.
    copies: the replication factor, for a group that is not a quorum.
    """

    group: str
    size: int
    changed: Mapping[str, str]
    removed: tuple[str, ...]
    demoted: tuple[str, ...]
    stays: int
    copies: int | None = None
    is_stepwise: bool = False

    @property
    def tolerance(self) -> int:
        """Return how many servers may be down without losing the majority, or the last copy of a record."""
        return (self.size - 1) // 2 if self.copies is None else self.copies - 1

    @property
    def away(self) -> tuple[str, ...]:
        """Return the servers that would be down at the same time."""
        if self.copies is not None:
            return tuple(self.changed)
        lost = (*self.changed, *self.removed)
        return (*lost, *self.demoted) if self.changed else lost

    @property
    def is_tolerable(self) -> bool:
        """Return whether the loss is acceptable, by this module's decision table."""
        if self.stays == 0 and self.group not in (MEMBERS, MANAGERS):
            return True
        if len(self.away) <= self.tolerance:
            return True
        return not self.changed and (len(self.removed) == 1 or self.is_stepwise) and self.stays > 0


@dataclass(frozen=True, kw_only=True)
class Verdict:
    """The guard's decision.

    in_flux: servers that may be away until the deployment is settled. refusal: one sentence, or None.
    """

    in_flux: frozenset[str]
    refusal: str | None


def judge(
    *,
    began: Topology | None,
    settled: Topology | None,
    in_flux: frozenset[str],
    new: Topology,
    lost: frozenset[str] = frozenset(),
) -> Verdict:
    """Return whether the change from the deployed topology to the new one keeps every quorum.

    began: the topology of the last deployment that began; None before the first.
    settled: the topology of the last complete deployment, if it differs from `began`.
    in_flux: servers touched by unfinished deployments.
    lost: servers that no longer vote among the members and managers; in other groups they still do.
    """
    base = settled or began
    if base is None:
        return Verdict(in_flux=frozenset(), refusal=None)
    unfinished = in_flux if settled else frozenset()
    touched = dict.fromkeys(unfinished, FINISHING) | (began.moved(new) if began else {}) | base.moved(new)
    voting = {
        group: tuple(name for name in base.groups[group] if name not in lost) for group in (MEMBERS, MANAGERS)
    }
    base = replace(base, groups={**base.groups, **voting})
    losses = [_loss(group, base, new, touched) for group in base.groups]
    intolerable = [loss for loss in losses if not loss.is_tolerable]
    refusal = _refusal(intolerable, unfinished) if intolerable else None
    return Verdict(in_flux=frozenset(touched), refusal=refusal)


def replaced(settled: Mapping[str, Any] | None, new: Topology) -> frozenset[str]:
    """Return the servers that the new topology replaces.

    `settled` is the last complete topology, as props.
    """
    fates = Topology.from_props(settled).moved(new) if settled else {}
    return frozenset(name for name, fate in fates.items() if fate == REPLACING and name in new.servers)


def steps(size: int, target: int) -> list[int]:
    """Return the sizes to go through when shrinking from `size` to `target`: [5, 3, 2, 1] for 5 to 1."""
    sizes = [size]
    while sizes[-1] > target:
        sizes.append(max(target, sizes[-1] - max(1, (sizes[-1] - 1) // 2)))
    return sizes


def _loss(group: str, base: Topology, new: Topology, touched: Mapping[str, str]) -> Loss:
    voters = base.groups[group]
    kept = [name for name in voters if name in new.groups.get(group, ())]
    out = [name for name in voters if name not in kept]
    demoted = [name for name in out if group == MANAGERS and name not in touched]
    return Loss(
        group=group,
        size=len(voters),
        changed={name: touched[name] for name in kept if name in touched},
        removed=tuple(name for name in out if name not in demoted),
        demoted=tuple(demoted),
        stays=len(kept),
        copies=base.copies.get(group),
        is_stepwise=group in base.stepwise & new.stepwise,
    )


def _refusal(losses: Sequence[Loss], unfinished: frozenset[str]) -> str:
    worst = max(losses, key=lambda loss: len(loss.away) - loss.tolerance)
    taken = " and ".join(f"{len(loss.away)} of {loss.size} {loss.group}" for loss in losses)
    message = (
        f"{_describe_change(worst)} would take {taken} down at once, and {_can_lose(worst)}; {_remedy(worst)}"
    )
    late = sorted(unfinished & set(worst.away))
    if late:
        message += (
            f" ({_names(late)} may still be down because of an unfinished update: first complete that"
            " update, with its settings)"
        )
    return message


def _describe_change(loss: Loss) -> str:
    parts = [
        (fate, [name for name, server_fate in loss.changed.items() if server_fate == fate])
        for fate in (REPLACING, RESTARTING, RENAMING, FINISHING)
    ]
    parts.append(("removing", list(loss.removed)))
    if loss.changed:
        parts.append(("demoting", list(loss.demoted)))
    return " and ".join(f"{verb} {_names(names)}" for verb, names in parts if names)


def _can_lose(loss: Loss) -> str:
    if loss.copies is not None:
        kept = "one copy" if loss.copies == 1 else f"{loss.copies} copies"
        return f"records with {kept} can lose {loss.tolerance}"
    if loss.tolerance == 0:
        return f"a quorum of {loss.size} can lose none"
    return f"a quorum of {loss.size} can lose {loss.tolerance}"


def _remedy(loss: Loss) -> str:
    if not loss.changed and loss.stays > 0:
        sizes = " → ".join(str(size) for size in steps(loss.size, loss.stays))
        return f"go in steps, one `galera-swarm up` for each: {sizes}"
    if not loss.changed and loss.group == MANAGERS:
        return "give the swarm three managers first"
    if not loss.changed:
        return "keep at least one, or destroy the stack to remove them all"
    if loss.copies == 1:
        return "give them two copies first, then change one at a time"
    if loss.tolerance == 0:
        return "grow to three first, then change one at a time"
    batches = [loss.away[at : at + loss.tolerance] for at in range(0, len(loss.away), loss.tolerance)]
    order = ", then ".join(_names(batch) for batch in batches)
    return f"go in steps, one `galera-swarm up` for each: first {order}"


def _names(names: Sequence[str]) -> str:
    return names[0] if len(names) == 1 else f"{', '.join(names[:-1])} and {names[-1]}"
