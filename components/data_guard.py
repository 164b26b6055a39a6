"""Refuses or announces changes that lose data, and restarts that would delete its only copy.

This runs in the program, so it also holds for plain and targeted runs of Pulumi.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

import pulumi

from components.host.scripts import settings_for
from components.server_plan import host_plan
from components.swarm_service import SwarmServiceArgs, spec_digest
from providers.restart_check import RESTART_ANYWAY, RESTART_VARIABLE, is_forced
from providers.softlayer.guest_diff import Effect, compare
from settings import Server, Settings
from settings.data_changes import losses
from settings.stored import State, wanted

#: Begins the warnings that `galera-swarm up` asks about (`operations/deploy/changes.py`).
LOSS = "affects stored data: "
_OVERRIDE = f"To accept the loss, run this with {RESTART_VARIABLE}={RESTART_ANYWAY}"
_REVERT = "revert the change, or return to the release of galera-swarm that deployed the stack"


@dataclass(frozen=True, kw_only=True)
class RestartWatch:
    """Tells whether a run restarts deployed services.

    refusal: why they must not restart at all; empty if another copy of their data can exist.
    by_docker: the Docker daemon under them restarts.
    """

    state: State
    refusal: str = ""
    by_docker: bool = False

    def restarts(self, *specs: SwarmServiceArgs) -> pulumi.Output[bool]:
        """The services must wait for this output, which fails with RunError if their restart is refused."""

        def judge(digests: Mapping[str, str]) -> bool:
            differs = any(self.state.spec_digest(name) not in (None, new) for name, new in digests.items())
            if differs and self.refusal:
                _refuse_restart(self.refusal)
            return differs or self.by_docker

        return pulumi.Output.all(**{one.service_name: spec_digest(one) for one in specs}).apply(judge)


def guard_data(settings: Settings) -> None:
    """Call it before any resource is declared. Raises RunError."""
    found = list(losses(settings))
    if refused := [f"{one.text}; {one.remedy}" for one in found if one.remedy]:
        raise pulumi.RunError("\n  ".join(["refused, and the stack file was not applied:", *refused]))
    for refusal in filter(None, (*_certain_restarts(settings), *_reboots(settings))):
        _refuse_restart(refusal)
    for loss in found:
        pulumi.log.warn(LOSS + loss.text)


def ephemeral_members(settings: Settings) -> RestartWatch | None:
    """None unless the deployed members keep their data in their containers."""
    state = State(settings.deployed)
    facts = state.running.get("database", {})
    if facts.get("storage") != "ephemeral":
        return None
    refusal = f"this run restarts the only member, which deletes its ephemeral data; {_REVERT}"
    return RestartWatch(
        state=state,
        refusal=refusal if facts["members"] == 1 else "",
        by_docker=_restarts_docker(settings, (one.server for one in settings.members)),
    )


def aerospike_nodes(settings: Settings) -> RestartWatch:
    """A namespace that is or will be in memory survives a rolling restart only with two copies throughout."""
    state = State(settings.deployed)
    before = state.running.get("aerospike", {}).get("namespaces", {})
    single = ", ".join(
        new.name
        for new in settings.aerospike.effective_namespaces
        if (old := before.get(new.name))
        and "memory" in (old["storage"], new.storage)
        and 1 in (old["replicationFactor"], new.replication_factor)
    )
    refusal = f"this run restarts Aerospike, which deletes the only copy of namespace {single}; {_REVERT}"
    return RestartWatch(state=state, refusal=refusal if single else "")


def _certain_restarts(settings: Settings) -> Iterator[str]:
    """Refusals that need not wait for a service's spec, so that no server is ordered or file replaced."""
    before, after = State(settings.deployed).running, wanted(settings)
    members = ephemeral_members(settings)
    if members and (members.by_docker or before["database"]["etcd"] != after["database"]["etcd"]):
        yield members.refusal
    if "aerospike" not in before or "aerospike" not in after:
        return
    namespaces = before["aerospike"]["namespaces"]
    if namespaces != after["aerospike"]["namespaces"]:
        yield aerospike_nodes(settings).refusal
    in_memory = ", ".join(name for name, one in namespaces.items() if one["storage"] == "memory")
    if in_memory and _restarts_docker(settings, settings.servers[: settings.aerospike.replicas]):
        yield (
            "this run restarts the Docker daemons without waiting for Aerospike, which can delete the"
            f" in-memory namespace {in_memory}; {_REVERT}"
        )


def _reboots(settings: Settings) -> Iterator[str]:
    """Refusals of resizes that reboot all servers with a copy of some data."""
    state = State(settings.deployed)
    running, refusal = state.running, "this run reboots {} for a resize, which deletes {}; revert the change"
    if running.get("database", {}).get("storage") == "ephemeral":
        servers = [one.server for one in settings.members][: running["database"]["members"]]
        if (resized := _resized(state, servers)) and len(resized) == len(servers):
            yield refusal.format(", ".join(resized), "the ephemeral database")
    if "aerospike" in running and settings.aerospike.enabled:
        nodes = len(state.all(":JoinedNode"))
        resized = _resized(state, settings.servers[:nodes])
        for name, one in running["aerospike"]["namespaces"].items():
            if one["storage"] == "memory" and len(resized) >= min(nodes, one["replicationFactor"]):
                yield refusal.format(", ".join(resized), f"records of the in-memory namespace {name}")


def _resized(state: State, servers: Iterable[Server]) -> list[str]:
    """The servers that change their size in place. Replacements are judged in providers/topology."""
    guests = {one.get("hostname"): one for one in state.all(":VirtualGuest").values()}
    found = []
    for one in (one for one in servers if one.name in guests):
        sizes = {"cpus": one.cpus, "memory_mb": one.memory_mb, "flavor": one.flavor, "disks": [*one.disks_gb]}
        effects, _ = compare(guests[one.name], {**guests[one.name], **sizes})
        if effects.keys() & sizes and Effect.REPLACE not in effects.values():
            found.append(one.name)
    return found


def _restarts_docker(settings: Settings, servers: Iterable[Server]) -> bool:
    """Datacenter and instance type become labels, which Docker reloads without a restart."""
    state = State(settings.deployed)
    return any(
        state.restart_key(one.name)
        not in ("", settings_for(host_plan(settings, one), datacenter="", instance_type="").restart_key)
        for one in servers
    )


def _refuse_restart(refusal: str) -> None:
    if not is_forced():
        message = f"refused: {refusal}. {_OVERRIDE}"
        raise pulumi.RunError(message)
    pulumi.log.warn(LOSS + refusal.partition(";")[0])
