"""`ServingBalancer`, the readiness check of one load balancer: SQL answers behind both of its ports."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any, ClassVar, NoReturn

import pulumi
from pulumi.dynamic import ReadResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.galera.errors import GaleraError
from providers.galera.sql import SqlDeniedError, sql, values
from providers.load_balancer.errors import LoadBalancerError
from providers.patience import START_SECONDS, NotYet, Patience
from providers.ssh import Session, SshError, SshInputs, Target, connect
from providers.stateless import RepeatedProvider, whole
from providers.swarm.errors import SwarmError
from providers.swarm.manager_link import any_manager
from providers.swarm.task_view import MOST_RESTARTS, TaskView, log_tail, task_view

#: Seconds for a server to answer again after its session broke.
RECONNECT_SECONDS = 30.0
#: Seconds that a refresh waits for a server that may be down.
REFRESH_PATIENCE_SECONDS = 4.0


@dataclass(frozen=True, kw_only=True)
class ServingBalancerArgs:
    """The load balancer to wait for, and what makes the check run again.

    ssh: its server. manager_ssh: the swarm's managers, tried in this order.
    service: its service in the swarm.
    writer_port, reader_port: its SQL ports on its own server (127.0.0.1).
    password: the database's root password; a secret.
    authority: the CA certificate that verifies the members; a server without a member does not store it.
    triggers: everything that restarts it. A change repeats the check.
    restarts: it restarts in this run, even if no trigger changed.
    timeout_seconds: how long it may take without making progress.
    """

    ssh: SshInputs
    manager_ssh: Sequence[SshInputs]
    service: str
    writer_port: int
    reader_port: int
    password: pulumi.Input[str]
    authority: pulumi.Input[str] | None = None
    triggers: Sequence[pulumi.Input[Any]] = field(default_factory=tuple)
    restarts: pulumi.Input[bool | None] = None
    timeout_seconds: int = START_SECONDS


class ServingBalancerProvider(RepeatedProvider):
    """Creates nothing: it is the readiness check that the next load balancer's update waits for."""

    ID: ClassVar = "{service}"
    INPUTS: ClassVar = inputs_of(ServingBalancerArgs)
    COMPARED: ClassVar = all_but(INPUTS, "restarts", "timeout_seconds")
    DUE: ClassVar = ("restarts",)

    def apply(self, props: dict[str, Any]) -> Mapping[str, Any]:
        """Wait until it serves. Raises LoadBalancerError, with the end of its log, if progress stops."""
        return {"writer": _await(props)}

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Record the current writer. A load balancer that is down is neither an error nor a change."""
        try:
            with connect(
                Target.from_inputs(props["ssh"]), deadline_seconds=REFRESH_PATIENCE_SECONDS
            ) as server:
                writer = _member_behind(server, props, "writer_port")
        except SshError, GaleraError:
            writer = ""
        return self.found(id_, {**props, "writer": writer})


class ServingBalancer(ResourceOf[ServingBalancerArgs], module="load-balancer", name="ServingBalancer"):
    """Waits until a load balancer runs its service's current spec, with SQL behind both ports."""

    writer: pulumi.Output[str]
    """The member behind the writer port when that was last seen; empty if a refresh found none."""

    PROVIDER = ServingBalancerProvider
    SECRET_INPUTS = ("password",)


class _Wait:
    """Polls one load balancer until it serves."""

    def __init__(self, props: Mapping[str, Any], stack: ExitStack) -> None:
        self._props, self._stack = props, stack
        self._service, self._patience = str(props["service"]), Patience.of(props)
        self._server: Session | None = None
        self._tasks: set[str] = set()

    def until_it_serves(self) -> str:
        """Return the member behind the writer port, once both ports lead to one."""
        return self._patience.until(
            self._poll,
            who=self._service,
            gives_up=self._fail,
            passing=(SshError, SwarmError),
            let_go=self._disconnect,
            by_reason=True,
        )

    def _poll(self) -> str | NotYet:
        if self._server is None:
            target = Target.from_inputs(self._props["ssh"])
            self._server = self._stack.enter_context(connect(target, deadline_seconds=RECONNECT_SECONDS))
        task = _task(self._props)
        if not task.is_current:
            self._tasks.add(task.task)
            if len(self._tasks) > MOST_RESTARTS:
                message = f"{self._service} crash-loops: {task.phase}"
                raise LoadBalancerError(message + log_tail(self._server, self._service))
            return NotYet(task.phase)
        try:
            writer = _member_behind(self._server, self._props, "writer_port")
            _member_behind(self._server, self._props, "reader_port")
        except SqlDeniedError as exc:
            message = f"{self._service}: {exc}"
            raise LoadBalancerError(message) from exc
        except GaleraError as exc:
            return NotYet(str(exc))
        return writer

    def _disconnect(self) -> None:
        self._server = None
        self._stack.close()

    def _fail(self, reason: str) -> NoReturn:
        message = (
            f"{self._service} does not forward connections to the database, and"
            f" {self._patience.stuck(reason)}; see"
            " `galera-swarm status` for the members"
        )
        raise LoadBalancerError(message + (log_tail(self._server, self._service) if self._server else ""))


def _await(props: Mapping[str, Any]) -> str:
    with ExitStack() as stack:
        return _Wait(props, stack).until_it_serves()


def _task(props: Mapping[str, Any]) -> TaskView:
    with any_manager(props["manager_ssh"], patience_seconds=RECONNECT_SECONDS) as (manager, _):
        return task_view(manager, str(props["service"]))


def _member_behind(server: Session, props: Mapping[str, Any], port: str) -> str:
    """Return the name of the member that answers SQL behind a port. Raises GaleraError if none does."""
    authority = props.get("authority") or ""
    with sql(server, whole(props, port), str(props["password"]), authority=authority) as connection:
        return values(connection, "SHOW GLOBAL VARIABLES LIKE 'wsrep_node_name'").get("wsrep_node_name", "")
