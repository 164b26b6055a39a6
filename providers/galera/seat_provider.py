"""Scales a service of several members one member at a time, by labelling a node and adding a task.

Scaled down by two, the swarm would stop two members of its own choice at once. Here the label selects the
member, which leaves gracefully, and the others must be Synced before the next one is removed.

Mode `homogeneous` declares one `MemberSeat` per member. A seat, or place, is the member's labelled node.
"""

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, NoReturn

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, UpdateResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.galera.errors import GaleraError
from providers.galera.member_view import SqlView, expected_size, sql_view
from providers.galera.sql import current_port, sql
from providers.patience import DATA_SECONDS, NotYet, Patience
from providers.ssh import CommandFailedError, Session, SshError, SshInputs, Target, connect
from providers.stateless import StatelessProvider, gone, whole, without_provider
from providers.swarm.docker_view import nodes
from providers.swarm.election import must_when_led
from providers.swarm.errors import SwarmError
from providers.swarm.manager_link import any_manager
from providers.swarm.node_changes import update_node
from providers.swarm.task_view import replicas

#: Seconds for a manager to answer.
MANAGER_SECONDS = 60.0
#: Seconds that a changing docker command may take.
CHANGE_SECONDS = 60.0
#: How long to wait for a member's server before trying the next one.
MEMBER_SECONDS = 8.0


@dataclass(frozen=True, kw_only=True)
class MemberSeatArgs:
    """A service, and the server that is to run one of its members.

    managers: the servers of the swarm's managers, tried in this order.
    service: its name in the swarm. label: the node label that its placement constraint requires.
    node_id: the ID of the server's swarm node. hostname: its name, for messages.
    rank: 1 for the first place of the service, and so on; the service has at least that many tasks.
    cluster_name: the value of the label `galera-swarm.cluster` on all member services.
    survivors: the servers of the members that remain when this one is removed. port: their SQL port.
    password: the root password; a secret.
    absent: permanently lost members, which the expected cluster size leaves out.
    timeout_seconds: how long the other members may take without making progress during the removal.
    """

    managers: Sequence[SshInputs]
    service: str
    label: str
    node_id: pulumi.Input[str]
    hostname: str
    rank: int
    cluster_name: str
    port: int
    password: pulumi.Input[str]
    survivors: Sequence[SshInputs] = ()
    absent: Sequence[str] = field(default_factory=tuple)
    timeout_seconds: int = DATA_SECONDS


class MemberSeatProvider(StatelessProvider):
    """Each place of a service depends on the previous one, so they are added and removed one at a time."""

    INPUTS: ClassVar = inputs_of(MemberSeatArgs)
    COMPARED: ClassVar = all_but(INPUTS, "hostname", "rank", "cluster_name", "timeout_seconds")

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Label the node and scale the service up. Safe to repeat."""
        _add_member(props, is_first=whole(props, "rank") == 1)
        return CreateResult(f"{props['service']}-on-{props['hostname']}", outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Label the node again, since it or the SSH settings may have changed."""
        _add_member(_news, is_first=False)
        return UpdateResult(outs=self.taken_over(_olds, _news))

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Report the resource as gone if the node does not carry the label any more."""
        try:
            with any_manager(props["managers"], patience_seconds=1.0) as (manager, _):
                labelled = {node.node_id for node in nodes(manager) if str(props["label"]) in node.labels}
        except (SwarmError, SshError) as exc:
            return self.unseen(id_, props, exc)
        return self.found(id_, props) if props["node_id"] in labelled else gone()

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Remove the member, and wait until the others are Synced without it.

        Raises GaleraError, and leaves the member running, if the others are not Primary.
        """
        patience = Patience.of(_props)
        survivors = bool(_props.get("survivors"))
        if survivors:
            _await_rest(_props, patience, leaving=1)
        with any_manager(_props["managers"], patience_seconds=MANAGER_SECONDS) as (manager, _):
            _remove_member(manager, _props, patience)
        if survivors:
            _await_rest(_props, patience, leaving=0)


class MemberSeat(ResourceOf[MemberSeatArgs], module="galera", name="MemberSeat"):
    """Adds one member. Deleting it removes the member gracefully and waits for the others to notice."""

    PROVIDER = MemberSeatProvider
    SECRET_INPUTS = ("password",)


def _add_member(props: Mapping[str, Any], *, is_first: bool) -> None:
    service, label = str(props["service"]), str(props["label"])
    with any_manager(props["managers"], patience_seconds=MANAGER_SECONDS) as (manager, _):
        for node in nodes(manager):
            if node.node_id == props["node_id"]:
                update_node(manager, node, labels={label: "yes"})
            elif is_first and replicas(manager, service) <= 1:
                # A new service starts on this node, so drop labels left by an earlier one of its name.
                update_node(manager, node, drop_labels=frozenset({label}))
        if replicas(manager, service) < whole(props, "rank"):
            _scale(manager, service, whole(props, "rank"))


def _remove_member(manager: Session, props: Mapping[str, Any], patience: Patience) -> None:
    """Remove the label first, so that this member is the one to stop. Then drop the unplaceable task."""
    service, label = str(props["service"]), str(props["label"])
    for node in nodes(manager):
        if node.node_id == props["node_id"]:
            update_node(manager, node, drop_labels=frozenset({label}))

    def poll() -> NotYet | None:
        runs = _runs_on(manager, service, str(props["node_id"]))
        return NotYet(f"leaves {props['hostname']}") if runs else None

    try:
        # A task that outlasts the timeout is stopped by scaling down.
        patience.until(poll, who=service, gives_up=lambda _: None)
        labelled = sum(label in node.labels for node in nodes(manager))
        if replicas(manager, service) > labelled:
            _scale(manager, service, labelled)
    except CommandFailedError as exc:
        if "no such service" not in str(exc).lower():
            raise


def _runs_on(manager: Session, service: str, node_id: str) -> bool:
    """Return whether a task of the service is running, or is meant to run, on that node."""
    output = must_when_led(
        manager,
        f"docker service ps {shlex.quote(service)} --filter node={shlex.quote(node_id)}"
        " --format '{{.DesiredState}} {{.CurrentState}}'",
        doing=f"looking where {service} runs",
    )
    return any("Running" in line.split(" ")[:2] for line in output.splitlines())


def _scale(manager: Session, service: str, number: int) -> None:
    must_when_led(
        manager,
        f"docker service scale --detach {shlex.quote(service)}={number}",
        doing=f"giving {service} {number} tasks",
        timeout_seconds=CHANGE_SECONDS,
    )


def _await_rest(props: Mapping[str, Any], patience: Patience, *, leaving: int) -> None:
    """Wait for a remaining member to be Synced in a Primary component of the expected size.

    leaving: how many members the services still count although they are about to be removed.
    """

    def poll() -> NotYet | None:
        view = _any_survivor(props)
        if view is None:
            return NotYet("none of them answers")
        seen = f"{view.state}, {view.component}, {view.size} members"
        patience.track("rest", seen)
        with any_manager(props["managers"], patience_seconds=MANAGER_SECONDS) as (manager, _):
            expected = expected_size(manager, str(props["cluster_name"]), props.get("absent") or ())
        is_complete = view.size >= expected - leaving and (leaving or view.size <= expected)
        return None if view.is_synced and is_complete else NotYet(seen)

    def fail(reason: str) -> NoReturn:
        message = (
            f"the member on {props['hostname']} cannot be removed: the others are not Synced in one Primary"
            f" component without it ({reason}): bring them back first, or list permanently lost members in"
            " database.absent"
        )
        raise GaleraError(message)

    patience.until(
        poll,
        who=f"{props['service']} on {props['hostname']}",
        gives_up=fail,
        describe=lambda reason: f"waits for the others: {reason}",
    )


def _any_survivor(props: Mapping[str, Any]) -> SqlView | None:
    for ssh in props["survivors"]:
        try:
            with (
                connect(Target.from_inputs(ssh), deadline_seconds=MEMBER_SECONDS) as server,
                sql(server, current_port(server, whole(props, "port")), str(props["password"])) as connection,
            ):
                view = sql_view(connection)
        except SshError, GaleraError:
            continue
        if view.component == "Primary":
            return view
    return None
