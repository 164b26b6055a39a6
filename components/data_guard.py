"""Refuses or announces changes that lose data, and restarts that would delete its only copy.

This runs in the program, so it also holds for plain and targeted runs of Pulumi.

Ephemeral members and Aerospike's in-memory namespaces have their data only in containers. Such data survives
a restart only if another server keeps a copy meanwhile; `Volatile` describes it. `State.running` (deployed)
and `wanted` (configured) give each service's storage settings as dicts of the same form.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

import pulumi

from components.host.scripts import settings_for
from components.server_plan import host_plan
from components.swarm_service import SwarmServiceArgs, spec_digest
from galera_swarm.settings import Server, Settings, writers
from galera_swarm.settings.data_changes import losses
from galera_swarm.settings.last_copy import (
    Verdict,
    Volatile,
    ephemeral_database,
    judge_restart,
    memory_namespace,
)
from galera_swarm.settings.stored import State, wanted
from providers.softlayer.guest_diff import Effect, compare

#: Begins the warnings that `galera-swarm up` asks about (`operations/deploy/changes.py`).
LOSS = "affects stored data: "
_REVERT = "revert the change, or return to the release of galera-swarm that deployed the stack"


@dataclass(frozen=True, kw_only=True)
class RestartWatch:
    """Tells whether a run restarts deployed services, and refuses that if it would delete their data.

    subject: the services, in words. data: what only their containers hold.
    by_docker: the Docker daemon under them restarts.
    """

    state: State
    subject: str
    data: Sequence[Volatile]
    by_docker: bool = False

    def restarts(self, *specs: SwarmServiceArgs) -> pulumi.Output[bool]:
        """Return whether this run restarts any of the services.

        The services must wait for this output, which fails with RunError if their restart is refused.
        """

        def judge(digests: Mapping[str, str]) -> bool:
            differs = any(self.state.spec_digest(name) not in (None, new) for name, new in digests.items())
            if differs:
                self.guard()
            return differs or self.by_docker

        return pulumi.Output.all(**{spec.service_name: spec_digest(spec) for spec in specs}).apply(judge)

    def guarding(self, spec: SwarmServiceArgs, check_copies: Callable[[], None]) -> SwarmServiceArgs:
        """Return the spec with the same guards for a restart that its digest does not show."""

        def before_repair() -> None:
            self.guard(f"restarts {self.subject} to restore its definition", "restore that by hand")
            check_copies()

        return replace(spec, before_repair=before_repair)

    def guard(self, action: str = "", remedy: str = _REVERT) -> None:
        """Raise RunError unless the services can restart one at a time."""
        for server in sorted({server for volatile in self.data for server in volatile.servers}):
            if (verdict := judge_restart(self.data, [server])).lost:
                _enforce(verdict, action or f"restarts {self.subject}", remedy)
                return


def guard_data(settings: Settings) -> None:
    """Raise RunError for a refused change, and warn of other losses. Call it before declaring resources."""
    found = list(losses(settings))
    if refused := [f"{loss.text}; {loss.remedy}" for loss in found if loss.remedy]:
        raise pulumi.RunError("\n  ".join(["refused, and the stack file was not applied:", *refused]))
    _guard_certain_restarts(settings)
    for loss in found:
        pulumi.log.warn(LOSS + loss.text)


def ephemeral_members(settings: Settings) -> RestartWatch | None:
    """Return the guard for restarts of the members; None unless their data is only in their containers."""
    state = State(settings.deployed)
    facts = state.running.get("database", {})
    if facts.get("storage") != "ephemeral":
        return None
    return RestartWatch(
        state=state,
        subject="the only member" if facts["members"] == 1 else "the members",
        data=[ephemeral_database(member.server.name for member in settings.members[: facts["members"]])],
        by_docker=bool(restarting_docker(settings, (member.server for member in settings.members))),
    )


def aerospike_nodes(settings: Settings) -> RestartWatch:
    """Return the guard for restarts of Aerospike's nodes.

    A namespace that is or will be in memory survives a rolling restart only with two copies throughout.
    """
    state = State(settings.deployed)
    before = state.running.get("aerospike", {}).get("namespaces", {})
    servers = [server.name for server in settings.servers[: len(state.all(":JoinedNode"))]]
    data = [
        memory_namespace(new.name, servers, min(old["replicationFactor"], new.replication_factor))
        for new in (settings.aerospike.effective_namespaces if settings.aerospike.enabled else ())
        if (old := before.get(new.name)) and "memory" in (old["storage"], new.storage)
    ]
    return RestartWatch(state=state, subject="Aerospike", data=data)


def _guard_certain_restarts(settings: Settings) -> None:
    """Refuse the restarts that are known without a service's spec, before anything is ordered or replaced."""
    state, after = State(settings.deployed), wanted(settings)
    before, members, nodes = state.running, ephemeral_members(settings), aerospike_nodes(settings)
    if members and (members.by_docker or before["database"]["etcd"] != after["database"]["etcd"]):
        members.guard()
    if members and writers.deployed(settings.deployed).members_must_release(settings.config):
        action = f"restarts {members.subject} to move database.port to the load balancers"
        members.guard(action, "set database.writers: all until there are several members")
    if nodes.data and before["aerospike"]["namespaces"] != after["aerospike"]["namespaces"]:
        nodes.guard()
    if nodes.data:
        restarted = restarting_docker(settings, settings.servers)
        verdict = judge_restart(nodes.data, restarted, unchecked=["aerospike"])
        _enforce(verdict, "restarts the Docker daemons", _REVERT)
    if data := [*(members.data if members else ()), *nodes.data]:
        resized = _resized(state, settings.servers)
        _enforce(
            judge_restart(data, resized), f"reboots {', '.join(resized)} for a resize", "revert the change"
        )


def _resized(state: State, servers: Iterable[Server]) -> list[str]:
    """Return the servers that change their size in place. Replacements are judged in providers/topology."""
    guests = {guest.get("hostname"): guest for guest in state.all(":VirtualGuest").values()}
    found = []
    for server in (server for server in servers if server.name in guests):
        sizes = {
            "cpus": server.cpus,
            "memory_mb": server.memory_mb,
            "flavor": server.flavor,
            "disks": [*server.disks_gb],
        }
        effects, _ = compare(guests[server.name], {**guests[server.name], **sizes})
        if effects.keys() & sizes and Effect.REPLACE not in effects.values():
            found.append(server.name)
    return found


def restarting_docker(settings: Settings, servers: Iterable[Server]) -> list[str]:
    """Return the servers on which this run restarts Docker.

    Datacenter and instance type become labels, which Docker reloads without a restart.
    """
    state = State(settings.deployed)
    return [
        server.name
        for server in servers
        if state.restart_key(server.name)
        not in ("", settings_for(host_plan(settings, server), datacenter="", instance_type="").restart_key)
    ]


def _enforce(verdict: Verdict, action: str, remedy: str) -> None:
    """Raise RunError if the verdict refuses the restart, or warn if the operator has accepted the loss."""
    if verdict.refusal:
        message = f"refused: this run {action}, which {verdict.refusal}. Otherwise {remedy}"
        raise pulumi.RunError(message)
    if verdict.lost:
        pulumi.log.warn(f"{LOSS}this run {action}, which could delete {verdict.lost}")
