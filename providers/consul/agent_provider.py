"""`WorkingAgent`, the readiness check of one Consul agent. Deleting it makes the agent leave gracefully."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any, ClassVar, NoReturn

import pulumi
from pulumi.dynamic import ReadResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.consul.api import Api
from providers.consul.errors import ConsulError, NoAnswerError
from providers.consul.leaving import clear_marker, leave
from providers.consul.voters import voters
from providers.patience import START_SECONDS, NotYet, Patience
from providers.pki import ExpiryChecks
from providers.ssh import Session, SshError, SshInputs, Target, connect
from providers.stateless import RepeatedProvider, whole
from providers.swarm.errors import NoServiceError, SwarmError
from providers.swarm.manager_link import any_manager
from providers.swarm.task_view import MOST_RESTARTS, log_tail, task_view

#: The label of Consul's services; its value is the agent's role.
ROLE_LABEL = "galera-swarm.consul"
#: Seconds for a server to answer again after its session broke.
RECONNECT_SECONDS = 30.0
#: Seconds that a refresh waits for an agent that may be down.
REFRESH_PATIENCE_SECONDS = 4.0


@dataclass(frozen=True, kw_only=True)
class WorkingAgentArgs:
    """The agent to wait for, and what makes the check run again.

    ssh, server_id: its server. manager_ssh: the swarm's managers, tried in this order.
    node: its name in Consul. role: "server" or "client". address: its private address.
    service: its service in the swarm. volume: its data volume.
    peers: all Consul servers, which remove the agent if it cannot leave by itself.
    expected: how many servers are needed to elect the first leader.
    token: the management token, a secret.
    triggers: everything that restarts the agent. A change repeats the check.
    restarts: the agent restarts in this run, even if no trigger changed.
    timeout_seconds: how long the agent may take without making progress.
    """

    ssh: SshInputs
    server_id: pulumi.Input[str]
    manager_ssh: Sequence[SshInputs]
    node: str
    role: str
    address: pulumi.Input[str]
    service: str
    volume: str
    peers: Sequence[SshInputs]
    expected: int
    http_port: int
    rpc_port: int
    token: pulumi.Input[str]
    triggers: Sequence[pulumi.Input[Any]] = field(default_factory=tuple)
    restarts: pulumi.Input[bool | None] = None
    timeout_seconds: int = START_SECONDS


class WorkingAgentProvider(RepeatedProvider):
    """Changes nothing until it is deleted: it is the readiness check that the next agent waits for."""

    ID: ClassVar = "{node}"
    INPUTS: ClassVar = inputs_of(WorkingAgentArgs)
    IDENTITY: ClassVar = ("server_id", "node")
    GOES_WITH: ClassVar = ("server_id",)
    # Other servers' SSH settings are left out, so that replacing one does not repeat every agent's check.
    COMPARED: ClassVar = all_but(
        INPUTS,
        "manager_ssh",
        "peers",
        "expected",
        "http_port",
        "rpc_port",
        "token",
        "restarts",
        "timeout_seconds",
    )
    DUE: ClassVar = ("restarts",)
    DELETE_FIRST: ClassVar = True

    def apply(self, props: dict[str, Any]) -> Mapping[str, Any]:
        """Wait until the agent works. Raises ConsulError, with the end of its log, if progress stops."""
        return {"state": _await_work(props)}

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Record the current state. An agent that is down is neither an error nor a change to apply."""
        try:
            with connect(
                Target.from_inputs(props["ssh"]), deadline_seconds=REFRESH_PATIENCE_SECONDS
            ) as server:
                state = _state(Api(server, whole(props, "http_port")), props)
        except SshError, NoAnswerError:
            state = "unreachable"
        return self.found(id_, {**props, "state": state})

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Make the agent leave Consul before its service is removed."""
        leave(_props)


class WorkingAgent(ResourceOf[WorkingAgentArgs], module="consul", name="WorkingAgent"):
    """Waits until an agent runs its service's current spec and knows a leader.

    For a Consul server, all voters must also be healthy, so that the next one can restart safely.
    """

    state: pulumi.Output[str]
    """As last seen: "leader", "follower", "client", "waits for its peers", "unreachable"."""

    PROVIDER = WorkingAgentProvider
    SECRET_INPUTS = ("token",)


class _Wait:
    """Polls one agent until it works: first its swarm task, until that has the new spec, then its API."""

    def __init__(self, props: Mapping[str, Any], stack: ExitStack) -> None:
        self._props, self._stack = props, stack
        self._patience = Patience.of(props)
        self._server: Session | None = None
        self._manager: Session | None = None
        self._is_current, self._tasks = False, set[str]()
        self._expiry = ExpiryChecks(self._patience, f"Consul's agent on {props['node']}", "server")

    def until_it_works(self) -> str:
        return self._patience.until(
            self._poll,
            who=str(self._props["node"]),
            gives_up=self._fail,
            passing=(SshError, SwarmError),
            let_go=self._disconnect,
            by_reason=True,
        )

    def _poll(self) -> str | NotYet:
        """Return the agent's state once it is ready."""
        server, manager = self._sessions()
        if not self._is_current:
            try:
                task = task_view(manager, str(self._props["service"]))
            except NoServiceError as exc:
                message = f"Consul's agent on {self._props['node']} is missing: {exc}"
                raise ConsulError(message) from exc
            self._is_current = task.is_current
            if not task.is_current:
                self._tasks.add(task.task)
                if len(self._tasks) > MOST_RESTARTS:
                    message = f"Consul's agent on {self._props['node']} crash-loops: {task.phase}"
                    raise ConsulError(message + log_tail(server, str(self._props["service"])))
                return NotYet(task.phase)
        api = Api(server, whole(self._props, "http_port"), str(self._props["token"]))
        try:
            if self._props["role"] == "server":
                problem = self._server_problem(api, server, manager)
            else:
                problem = "" if api.leader() else "knows no Consul server yet"
            return NotYet(problem) if problem else _state(api, self._props)
        except NoAnswerError as exc:
            self._is_current = False
            return NotYet(str(exc))

    def _server_problem(self, api: Api, server: Session, manager: Session) -> str:
        """Return why a Consul server is not ready. Empty once the next one may restart."""
        own = f"{self._props['address']}:{whole(self._props, 'rpc_port')}"
        leader, peers = api.leader(), api.peers()
        if not leader:
            is_first_start = not peers and _servers(manager) < whole(self._props, "expected")
            if is_first_start or self._waits_for_renewal_only(server, peers, None):
                return ""
            return "no leader"
        if own not in peers:
            return "not among the servers yet"
        seen = voters(api)
        if seen is None:
            return ""  # The ACL system is not bootstrapped yet, so nothing more can be queried.
        if not any(voter.address == own and voter.votes for voter in seen):
            return "not a voter yet"
        ill = {voter.address: voter.name for voter in seen if not voter.is_healthy}
        if not ill or self._waits_for_renewal_only(server, peers, ill):
            return ""
        return f"not healthy: {', '.join(sorted(ill.values()))}"

    def _waits_for_renewal_only(
        self, server: Session, peers: Sequence[str], missing: Collection[str] | None
    ) -> bool:
        """Return whether the only obstacle is that other servers' certificates have expired (`pki.expired`).

        peers: the voters' RPC addresses, at which they present their certificates to each other.
        missing: the addresses of the unhealthy voters; None if there is no leader to ask.
        """
        endpoints = {host: (host, int(port)) for host, _, port in (peer.rpartition(":") for peer in peers)}
        away = None if missing is None else [address.rpartition(":")[0] for address in missing]
        return self._expiry.needs_only_renewal(server, str(self._props["address"]), endpoints, away)

    def _sessions(self) -> tuple[Session, Session]:
        if self._server is None:
            target = Target.from_inputs(self._props["ssh"])
            self._server = self._stack.enter_context(connect(target, deadline_seconds=RECONNECT_SECONDS))
            clear_marker(self._server, str(self._props["volume"]))
        if self._manager is None:
            link = any_manager(self._props["manager_ssh"], patience_seconds=RECONNECT_SECONDS)
            self._manager = self._stack.enter_context(link)[0]
        return self._server, self._manager

    def _disconnect(self) -> None:
        self._stack.close()
        self._server = self._manager = None
        self._is_current = False

    def _fail(self, reason: str) -> NoReturn:
        message = (
            f"Consul's agent on {self._props['node']} does not work, and {self._patience.stuck(reason)}:"
            " read its log, then run `galera-swarm up` again"
        )
        log = log_tail(self._server, str(self._props["service"])) if self._server else ""
        raise ConsulError(message + log)


def _await_work(props: Mapping[str, Any]) -> str:
    with ExitStack() as stack:
        return _Wait(props, stack).until_it_works()


def _state(api: Api, props: Mapping[str, Any]) -> str:
    leader = api.leader()
    if props["role"] != "server":
        return "client" if leader else "without a server"
    if not leader:
        return "waits for its peers"
    return "leader" if leader == f"{props['address']}:{whole(props, 'rpc_port')}" else "follower"


def _servers(manager: Session) -> int:
    """Return the number of Consul server services."""
    output = manager.must(
        f"docker service ls -q --filter label={ROLE_LABEL}=server", doing="counting Consul's services"
    )
    return len(output.split())
