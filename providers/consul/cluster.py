"""The readiness check of the whole Consul cluster: a leader, healthy agents, and all members registered."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any, ClassVar, NoReturn

import pulumi
from pulumi.dynamic import ReadResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.consul.api import Api, any_agent
from providers.consul.errors import ConsulError
from providers.consul.voters import voters
from providers.patience import ANSWER_SECONDS, NotYet, Patience
from providers.ssh import SshError, SshInputs
from providers.stateless import RepeatedProvider, whole


@dataclass(frozen=True, kw_only=True)
class WorkingConsulArgs:
    """The agents and instances that must be healthy.

    servers: SSH to the Consul servers. server_names: their names. agents: the names of all agents.

    service: the database's name in Consul. instances: the IDs of its instances, which must all be passing.
    triggers: a change repeats the check.
    """

    servers: Sequence[SshInputs]
    server_names: Sequence[str]
    agents: Sequence[str]
    service: str
    instances: Sequence[str]
    http_port: int
    token: pulumi.Input[str]
    triggers: Sequence[pulumi.Input[Any]] = field(default_factory=tuple)
    timeout_seconds: int = ANSWER_SECONDS


class WorkingConsulProvider(RepeatedProvider):
    """Creates nothing: it is the final readiness check, which must pass before anything is removed."""

    ID: ClassVar = "consul"
    INPUTS: ClassVar = inputs_of(WorkingConsulArgs)
    COMPARED: ClassVar = all_but(INPUTS, "servers", "timeout_seconds")

    def apply(self, props: dict[str, Any]) -> Mapping[str, Any]:
        """Wait until Consul is healthy. Raises ConsulError, naming what is missing, if progress stops."""
        return _await_work(props)

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Record the current leader, if any server answers."""
        try:
            with any_agent(props["servers"], whole(props, "http_port"), str(props["token"])) as api:
                facts, _ = _inspect(api, props)
        except (ConsulError, SshError) as exc:
            return self.unseen(id_, props, exc)
        return self.found(id_, {**props, **facts})


class WorkingConsul(ResourceOf[WorkingConsulArgs], module="consul", name="WorkingConsul"):
    """Waits until the Consul cluster is healthy."""

    leader: pulumi.Output[str]
    """Name of the server that leads, as last seen."""
    version: pulumi.Output[str]
    """Version of the leader."""

    PROVIDER = WorkingConsulProvider
    SECRET_INPUTS = ("token",)


def _await_work(props: Mapping[str, Any]) -> dict[str, Any]:
    patience, clients = Patience.of(props), list[Api]()

    def fail(reason: str) -> NoReturn:
        message = f"the Consul cluster is unhealthy, and {patience.stuck(reason)}"
        raise ConsulError(message)

    with ExitStack() as stack:

        def poll() -> dict[str, Any] | NotYet:
            if not clients:
                agent = any_agent(props["servers"], whole(props, "http_port"), str(props["token"]))
                clients.append(stack.enter_context(agent))
            facts, problem = _inspect(clients[0], props)
            return NotYet(problem) if problem else facts

        def disconnect() -> None:
            clients.clear()
            stack.close()

        return patience.until(
            poll,
            who="Consul",
            gives_up=fail,
            passing=(ConsulError, SshError),
            let_go=disconnect,
            by_reason=True,
        )


def _inspect(api: Api, props: Mapping[str, Any]) -> tuple[dict[str, Any], str]:
    """Return the resource's outputs, and a description of what is still wrong."""
    seen = voters(api)
    if seen is None:
        return {}, "the management token is not known to it"
    leader = next((voter for voter in seen if voter.leads), None)
    facts = {"leader": leader.name if leader else "", "version": leader.version if leader else ""}
    healthy = {voter.name for voter in seen if voter.votes and voter.is_healthy}
    alive = {
        str(check["Node"])
        for check in api.must_get("/v1/health/state/passing", doing="listing the agents") or ()
        if check.get("CheckID") == "serfHealth"
    }
    instances = api.must_get(
        f"/v1/health/service/{props['service']}?passing=true", doing="listing the members"
    )
    answering = {str(instance["Service"]["ID"]) for instance in instances or ()}
    problems = (
        ("no leader", () if leader else ("",)),
        ("not healthy voters", set(props["server_names"]) - healthy),
        ("agents that are not alive", set(props["agents"]) - alive),
        (f"members that {props['service']} does not answer with", set(props["instances"]) - answering),
    )
    problem = "; ".join(f"{what}: {', '.join(sorted(who))}" for what, who in problems if who)
    return facts, problem
