"""The resource that every server depends on, and that refuses changes that would cost a quorum (ADR 6)."""

import hashlib
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, TypedDict

import pulumi
from pulumi.dynamic import CheckFailure, CheckResult, CreateResult, Resource

from providers.arguments import all_but, inputs_of
from providers.softlayer.cloud_provider import CloudProvider
from providers.softlayer.errors import CloudError
from providers.softlayer.replacement import ensure_orderable
from providers.softlayer.traces import second_state
from providers.stateless import changed, holds_unknown, without_provider
from providers.topology.budget import budget_refusal, moves
from providers.topology.fixed import fixed
from providers.topology.verdict import Topology, judge, replaced

_WITHOUT_TLS = "none"


class ServerIdentity(TypedDict):
    """A server as the guard sees it.

    identity: a hash of the fields whose change replaces it.
    shape: its domain, cpus, memory_mb, flavor and disks, whose change renames, restarts or replaces it.
    """

    name: str
    datacenter: str
    identity: pulumi.Input[str]
    shape: Mapping[str, Any]


class KeptCopies(TypedDict):
    """The servers of a service, and how many of them hold each record."""

    servers: Sequence[str]
    copies: int


@dataclass(frozen=True, kw_only=True)
class TopologyArgs:
    """What runs on which server. All names refer to `servers`.

    servers: all servers, managers first.
    managers: how many of them, from the top, are swarm managers.
    members: the servers with a Galera member. cluster: its name, which is part of member and volume names.
    network: the overlay network's settings, keyed as in the config.
    voters: for each other service with a quorum ("etcd", "consul"), the servers that vote in it.
    copies: for each replicated service without a quorum, its nodes and replication factor.
    stepwise: members leave gracefully, one at a time, so any number may be removed in one run.
    protected: the servers that Pulumi refuses to delete.
    consul: the settings that its certificates contain, keyed as in the config; empty if it is disabled.
    tls: between the members: "none", "optional" or "required".
    uploads: where WordPress keeps uploads: the `kind` of storage and, for `volume`, the `server`; empty if
        WordPress is disabled.
    """

    servers: Sequence[ServerIdentity]
    managers: int
    members: Sequence[str] = ()
    cluster: str = ""
    network: Mapping[str, Any] = field(default_factory=dict)
    voters: Mapping[str, Sequence[str]] = field(default_factory=dict)
    copies: Mapping[str, KeptCopies] = field(default_factory=dict)
    stepwise: bool = False
    protected: Sequence[str] = ()
    consul: Mapping[str, str] = field(default_factory=dict)
    uploads: Mapping[str, str] = field(default_factory=dict)
    tls: str = _WITHOUT_TLS

    def props(self) -> dict[str, Any]:
        """Return the topology as resource properties, which is also how `TopologySettled` records it."""
        return {
            "servers": [dict(server) for server in self.servers],
            "managers": self.managers,
            "members": list(self.members),
            "cluster": self.cluster,
            "network": dict(self.network),
            "voters": {service: list(names) for service, names in self.voters.items()},
            # Omitted when empty, to match states from before such services existed.
            **({"copies": {name: dict(kept) for name, kept in self.copies.items()}} if self.copies else {}),
            "stepwise": self.stepwise or None,
            "tls": None if self.tls == _WITHOUT_TLS else self.tls,
            **({"protected": list(self.protected)} if self.protected else {}),
            **({"consul": dict(self.consul)} if self.consul else {}),
            **({"uploads": dict(self.uploads)} if self.uploads else {}),
        }


@dataclass(frozen=True, kw_only=True)
class TopologyGuardArgs(TopologyArgs):
    """The guard's inputs besides the topology.

    settled: `TopologySettled.record` of the last complete deployment, a stack output.

    Without it the guard compares with the last deployment that began, and cannot know that the change of a
        killed `up` is unfinished.
    start_empty: allow losing WordPress's uploads.
    lost: servers already dropped from the swarm and the database, so that replacing them costs no vote.
    orders: each server as it would be ordered, as a guest's properties; not stored.
    max_monthly_cost: the limit for all servers together; not stored.
    """

    settled: pulumi.Input[Mapping[str, Any] | None] = None
    start_empty: bool = False
    lost: pulumi.Input[Sequence[str]] = ()
    orders: Sequence[Mapping[str, Any]] = ()
    max_monthly_cost: int | None = None


class TopologyGuardProvider(CloudProvider):
    """Validates in `check`, which Pulumi calls in preview and in up before it changes anything."""

    INPUTS: ClassVar = (
        *inputs_of(TopologyArgs),
        *("start_empty", "settled", "orders", "budget", "attempt", "in_flux", "lost"),
    )
    COMPARED: ClassVar = all_but(inputs_of(TopologyArgs), "stepwise")

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Fails if any quorum would lose more voters than it can tolerate.

        If nothing else is wrong, the cloud verifies the orders of all replaced servers before the first one
        is touched. If there is a maximum cost, prices are fetched too.

        Adds two inputs: `attempt`, a new id for each change of the topology, and `in_flux`, the servers that
        may be down until `TopologySettled` has recorded that id. An unknown topology passes, because the
        deployment itself checks it again.
        """
        inputs = without_provider(news)
        orders = inputs.pop("orders", None) or ()
        budget = inputs.pop("budget", None)
        if any(holds_unknown(inputs.get(key)) for key in self.COMPARED):
            return CheckResult(inputs, [])
        record = {} if holds_unknown(inputs.get("settled")) else inputs.get("settled") or {}
        is_settled = not record or record.get("attempt") == _olds.get("attempt")
        new = Topology.from_props(inputs)
        # The next run after an unfinished rebuild finds new machines in the places of the lost ones.
        lost = {*(inputs.pop("lost", None) or ()), *(() if is_settled else _olds.get("lost") or ())}
        inputs |= {"lost": sorted(lost)} if lost else {}
        verdict = judge(
            lost=frozenset(lost),
            began=Topology.from_props(_olds) if _olds.get("servers") else None,
            settled=None if is_settled else Topology.from_props(record["topology"]),
            in_flux=frozenset(_olds.get("in_flux") or ()),
            new=new,
        )
        same = bool(_olds.get("attempt")) and not any(
            changed(_olds.get(key), inputs.get(key)) for key in self.COMPARED
        )
        inputs["attempt"] = _olds["attempt"] if same else _attempt(_olds.get("attempt"), inputs)
        inputs["in_flux"] = sorted(verdict.in_flux)
        # No property name, because Pulumi would print the property's whole value before the message.
        failures = [CheckFailure("", verdict.refusal)] if verdict.refusal else []
        if _olds.get("cluster") and _olds["cluster"] != inputs.get("cluster"):
            failures.append(CheckFailure("cluster", _renamed(str(_olds["cluster"]), str(inputs["cluster"]))))
        reached = record.get("topology") or {}
        failures += [*_protected_failures(reached or _olds, inputs), *fixed(reached, inputs, _olds)]
        if not failures:
            # Only servers that differ from both topologies. If an interrupted run may already have replaced a
            # server, the guest's own provider decides, since it knows.
            replacements = replaced(_olds, new) & replaced(reached or _olds, new)
            failures += self._refused([order for order in orders if order.get("hostname") in replacements])
        if not _olds and self._cloud and orders and (refusal := second_state(self._cloud, orders)):
            failures.append(CheckFailure("", refusal))
        if not failures and budget and not holds_unknown(orders):
            over_budget = budget_refusal(self._cloud, budget, orders, moves([reached, _olds], new))
            failures += [CheckFailure("", over_budget)] if over_budget else []
        return CheckResult(inputs, failures)

    def _refused(self, orders: Sequence[Mapping[str, Any]]) -> list[CheckFailure]:
        """Return a failure for each order that the cloud would reject.

        Orders with unknown values are skipped.
        """
        failures = []
        for order in orders:
            if holds_unknown(order):
                continue
            try:
                ensure_orderable(self._cloud, order)
            except CloudError as exc:
                failures.append(CheckFailure("", str(exc)))
        return failures

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Accept the first deployment, which has no quorum yet that could be lost."""
        return CreateResult("topology", outs=without_provider(props))


class TopologyGuard(Resource, module="topology", name="TopologyGuard"):
    """The check of the topology, on which every server depends."""

    servers: pulumi.Output[list[dict[str, Any]]]
    """The servers as checked; those of the last deployment if a targeted run skips the guard."""
    attempt: pulumi.Output[str]
    """The id of the topology change that this deployment makes or completes, for `TopologySettled`."""

    def __init__(
        self, name: str, args: TopologyGuardArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        start_empty = args.start_empty or None
        props = {
            **args.props(),
            "settled": args.settled,
            "start_empty": start_empty,
            "lost": pulumi.Output.from_input(args.lost).apply(lambda names: list(names) or None),
            "attempt": None,
            "orders": [dict(order) for order in args.orders] or None,
            "budget": args.max_monthly_cost
            and {"maximum": args.max_monthly_cost, "preview": pulumi.runtime.is_dry_run()},
        }
        super().__init__(TopologyGuardProvider(), name, props, opts)


def _renamed(before: str, after: str) -> str:
    return (
        f"database.clusterName {after} would replace {before} with an empty cluster, and leave its data in"
        f" unused volumes; set it back to {before}, or create another stack for {after}"
    )


def _protected_failures(before: Mapping[str, Any], inputs: Mapping[str, Any]) -> list[CheckFailure]:
    """Return a failure if servers that were last registered as protected would be deleted.

    Pulumi refuses that too, but only after it has deleted the server's dependents, and a server that was
    removed from the config stays protected.
    """
    identity = {server["name"]: server["identity"] for server in inputs.get("servers") or ()}
    was = {server["name"]: server["identity"] for server in before.get("servers") or ()}
    lost = [name for name in before.get("protected") or () if name in was and identity.get(name) != was[name]]
    if not lost:
        return []
    message = (
        f"servers.protect keeps {', '.join(lost)} from being deleted or replaced, and nothing was touched:"
        " revert that change, set servers.protect to false, run `galera-swarm up`, then make the change"
    )
    return [CheckFailure("", message)]


def _attempt(before: str | None, inputs: Mapping[str, Any]) -> str:
    """Return an id that is equal in preview and in up, and new even when a topology is reverted."""
    topology = {key: inputs.get(key) for key in TopologyGuardProvider.COMPARED}
    text = json.dumps([before, topology], sort_keys=True)
    return hashlib.sha256(text.encode()).hexdigest()[:16]
