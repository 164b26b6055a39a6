"""`SyncedMember`, the readiness check of one member. The wait itself is in `synced_wait`."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource, UpdateResult

from providers.arguments import all_but, inputs_of, props_of
from providers.galera.errors import GaleraError
from providers.galera.member_view import SqlView, sql_view
from providers.galera.sql import current_port, sql
from providers.galera.synced_wait import SyncedWait
from providers.patience import DATA_SECONDS
from providers.ssh import SshError, SshInputs, Target, connect
from providers.stateless import StatelessProvider, whole, without_provider
from providers.swarm.errors import SwarmError
from providers.swarm.manager_link import any_manager
from providers.swarm.task_view import spec_digest

#: Seconds that a refresh waits for a member that may be down.
REFRESH_PATIENCE_SECONDS = 4.0
#: The prefix of the trigger that a refresh adds when the service was changed outside the program.
ALTERED = "changed past the program: "


@dataclass(frozen=True, kw_only=True)
class SyncedMemberArgs:
    """The member to wait for, and what makes the check run again.

    ssh: the member's server.
    manager_ssh: a swarm manager, or several that are tried in this order.
    member: the member's name. service: its service in the swarm.
    port: its own SQL port on its own server (127.0.0.1).
    cluster_name: the value of the label `galera-swarm.cluster` on all member services.
    cluster_uuid: the UUID from the initial bootstrap, None before it. Any other UUID is an error.
    password: the root password; a secret.
    triggers: everything that restarts the member. A change repeats the check.
    restarts: the member restarts in this run, even if no trigger changed.
    absent: permanently lost members, which the expected cluster size leaves out.
    node_id: the member's swarm node, if its service has tasks on other nodes too. The check then also waits
    for any update of that service to finish.
    if_there: skip the check if the member has no task.
    timeout_seconds: how long the member may take without making progress. An advancing state transfer or a
    recovery that writes data is progress.
    """

    ssh: SshInputs
    manager_ssh: SshInputs | Sequence[SshInputs]
    member: str
    service: str
    port: int
    cluster_name: str
    cluster_uuid: pulumi.Input[str] | None
    password: pulumi.Input[str]
    triggers: Sequence[pulumi.Input[Any]] = field(default_factory=tuple)
    restarts: pulumi.Input[bool | None] = None
    absent: Sequence[str] = field(default_factory=tuple)
    node_id: pulumi.Input[str] | None = None
    if_there: bool = False
    timeout_seconds: int = DATA_SECONDS


class SyncedMemberProvider(StatelessProvider):
    """Creates nothing: it is the readiness check that the next batch of a rolling restart waits for."""

    INPUTS: ClassVar = inputs_of(SyncedMemberArgs)
    COMPARED: ClassVar = all_but(INPUTS, "restarts", "absent", "node_id", "if_there", "timeout_seconds")
    DUE: ClassVar = ("restarts",)

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Wait until the member is Synced. Raises GaleraError, with its log, if progress stops."""
        return CreateResult(str(props["member"]), outs={**without_provider(props), **_await_synced(props)})

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Wait again, because the member restarts or its connection settings have changed."""
        return UpdateResult(outs={**self.taken_over(_olds, _news), **_await_synced(_news)})

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Record the current state. A member that is down is neither an error nor a change to apply."""
        try:
            with (
                connect(
                    Target.from_inputs(props["ssh"]), deadline_seconds=REFRESH_PATIENCE_SECONDS
                ) as server,
                sql(server, current_port(server, whole(props, "port")), str(props["password"])) as connection,
            ):
                seen = _outputs(sql_view(connection))
        except SshError, GaleraError:
            seen = {"state": "Unreachable", "size": 0}
        return self.found(id_, {**props, **seen, "triggers": _triggers_now(props)})


class SyncedMember(Resource, module="galera", name="SyncedMember"):
    """Waits until a member runs its service's current spec and is Synced and Primary in the right cluster."""

    state: pulumi.Output[str]
    """wsrep_local_state_comment; "Unreachable" if a refresh found no SQL."""
    size: pulumi.Output[int]
    """wsrep_cluster_size as last seen; 0 if unreachable."""
    version: pulumi.Output[str]
    """Version of the server."""
    node_address: pulumi.Output[str]
    """Address on the overlay network, as last seen."""
    spec: pulumi.Output[str]
    """The digest of the service's spec at the check. A refresh that finds another one repeats the check."""

    def __init__(self, name: str, args: SyncedMemberArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        managers = args.manager_ssh
        props = props_of(args, SyncedMember, "password")
        props["manager_ssh"] = list(managers) if isinstance(managers, Sequence) else [managers]
        props["if_there"] = args.if_there or None
        super().__init__(SyncedMemberProvider(), name, props, opts)


def _triggers_now(props: Mapping[str, Any]) -> list[Any]:
    """Return the recorded triggers, with an extra trigger while the service's spec differs from the checked
    spec.

    Repairing a service that was changed outside the program restarts its member. The extra trigger repeats
    the readiness check, so that the following members wait for it.
    """
    recorded = [trigger for trigger in props.get("triggers") or () if not str(trigger).startswith(ALTERED)]
    try:
        # The program itself changes a shared service's spec with each member, so that is no drift.
        seen = "" if props.get("node_id") else _spec_now(props)
    except SshError, SwarmError:
        seen = ""
    was = str(props.get("spec") or "")
    return [*recorded, f"{ALTERED}{seen}"] if seen and was and seen != was else recorded


def _spec_now(props: Mapping[str, Any]) -> str:
    with any_manager(props["manager_ssh"], patience_seconds=REFRESH_PATIENCE_SECONDS) as (manager, _):
        return spec_digest(manager, str(props["service"]))


def _await_synced(props: Mapping[str, Any]) -> dict[str, Any]:
    with ExitStack() as stack:
        wait = SyncedWait(props, stack)
        if props.get("if_there") and not wait.is_there():
            return {"state": "", "size": 0, "version": "", "node_address": ""}
        return {**_outputs(wait.until_synced()), "spec": wait.spec()}


def _outputs(seen: SqlView) -> dict[str, Any]:
    return {
        "state": seen.state,
        "size": seen.size,
        "version": seen.version,
        "node_address": seen.address,
    }
