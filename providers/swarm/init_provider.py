"""`SwarmInit`: creates or adopts the swarm, rejoins a replaced first server, and finally dissolves it."""

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CheckFailure, CheckResult, CreateResult, ReadResult, UpdateResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.ssh import Session, SshError, SshInputs
from providers.ssh.docker_transport import greeting_problem
from providers.stateless import StatelessProvider, gone, holds_unknown, whole, without_provider
from providers.swarm.docker_view import LocalSwarm, docker_swarm
from providers.swarm.election import must_when_led
from providers.swarm.errors import SwarmError
from providers.swarm.existing_swarm import answers, existing_swarm, none_has_one, reasons
from providers.swarm.joining import SERVER_PATIENCE_SECONDS, Joiner, joined
from providers.swarm.leaving import dissolve
from providers.swarm.manager_link import any_manager, reach, same_server
from providers.swarm.node_certificates import lengthen


@dataclass(frozen=True, kw_only=True)
class SwarmInitArgs:
    """The first server, and the swarm's settings.

    ssh: the first server.
    server_id: its id in the cloud.
    advertise_address: its private address, which carries the traffic between nodes.
    data_path_port: UDP port of the overlay traffic; None for Docker's 4789. Fixed for the life of the swarm.
    address_pool, address_pool_mask: CIDR range and prefix length for networks without an explicit subnet;
        None for Docker's 10.0.0.0/8 in pieces of /24. Fixed for the life of the swarm.
    managers: the other managers. If they already have a swarm, the first server joins it, so replacing the
        first server never creates a second swarm.
    keep_certificates: a new swarm keeps Docker's short-lived node certificates, because some servers could
        not join after a rotation (see `needs_alpn`).
    """

    ssh: SshInputs
    server_id: pulumi.Input[str]
    advertise_address: pulumi.Input[str]
    data_path_port: int | None = None
    address_pool: str | None = None
    address_pool_mask: int = 24
    managers: Sequence[SshInputs] = field(default_factory=tuple)
    keep_certificates: pulumi.Input[bool] | None = None


class SwarmInitProvider(StatelessProvider):
    """The swarm outlives each of its servers: only a refresh that finds no swarm leads to a new one."""

    INPUTS: ClassVar = inputs_of(SwarmInitArgs)
    COMPARED: ClassVar = all_but(
        INPUTS, "data_path_port", "address_pool", "address_pool_mask", "keep_certificates"
    )

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Refuse a login that the Docker provider, which starts after this resource, could not use."""
        ssh = news.get("ssh")
        problem = greeting_problem(ssh) if ssh and not holds_unknown(ssh) else ""
        return CheckResult(news, [CheckFailure("", problem)] * bool(problem))

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Create the swarm, or adopt the one on the first server or on another manager.

        Raises SwarmError if the first server is a worker in a swarm, or if another manager does not answer,
        since that manager may already have a swarm.
        """
        outs = without_provider(props)
        found = existing_swarm(_others(props), _name(props))
        if found is not None:
            outs |= _rejoin(props, found)
        else:
            with reach(props["ssh"], SERVER_PATIENCE_SECONDS) as server:
                outs |= _initialise(server, props)
        return CreateResult(str(outs["swarm_id"]), outs=outs)

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Store the new inputs. If the first server was replaced, join it to the other managers' swarm."""
        outs = self.taken_over(_olds, _news)
        given = answers([_news["ssh"], *_others(_news)], _name(_news))
        if given[0] == _id:
            with reach(_news["ssh"], SERVER_PATIENCE_SECONDS) as server:
                return UpdateResult(outs=outs | _outputs(server, docker_swarm(server)))
        if _id not in given:
            doubts = "; ".join(reasons(given))
            message = (
                f"no manager of swarm {_id} is reachable for {_name(_news)} to join"
                f" ({doubts or 'none of them is in it'}): bring one back, or run `galera-swarm refresh` to"
                " record that the swarm is gone"
            )
            raise SwarmError(message)
        return UpdateResult(outs=outs | _rejoin(_news, _id))

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Report the swarm as gone only if every server answers and none of them has the swarm."""
        managers = [props["ssh"], *_others(props)]
        try:
            with any_manager(managers, patience_seconds=1.0, swarm_id=id_) as (manager, _):
                return self.found(id_, {**props, **_tokens(manager)})
        except (SwarmError, SshError) as exc:
            if none_has_one(managers):
                return gone()
            return self.unseen(id_, props, exc)

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Dissolve the swarm. Raises SwarmError if the first server is unreachable and not declared lost."""
        dissolve(_props["ssh"], _id)


class SwarmInit(ResourceOf[SwarmInitArgs], module="swarm", name="SwarmInit"):
    """A swarm, which exists for as long as any of its managers does."""

    swarm_id: pulumi.Output[str]
    """Id of the swarm (of its cluster object)."""
    node_id: pulumi.Output[str]
    """Id of the first server's node."""
    manager_token: pulumi.Output[str]
    """The join token for managers; a secret."""
    worker_token: pulumi.Output[str]
    """The join token for workers; a secret."""

    PROVIDER = SwarmInitProvider
    SECRET_OUTPUTS = ("manager_token", "worker_token")


def _initialise(server: Session, props: Mapping[str, Any]) -> dict[str, Any]:
    local = docker_swarm(server)
    if local.state == "inactive":
        options = f"--advertise-addr {props['advertise_address']}"
        if props.get("data_path_port") is not None:
            options += f" --data-path-port {whole(props, 'data_path_port')}"
        if props.get("address_pool"):
            pool = shlex.quote(str(props["address_pool"]))
            mask = whole(props, "address_pool_mask", 24)
            options += f" --default-addr-pool {pool} --default-addr-pool-mask-length {mask}"
        server.must(f"docker swarm init {options}", doing="creating the swarm", timeout_seconds=120)
        if not props.get("keep_certificates"):
            lengthen(server)
        local = docker_swarm(server)
    if not local.is_manager:
        message = (
            f"{server.name} is in a swarm already, as"
            f" {'a worker' if local.state == 'active' else local.state}: if nothing of it is needed, run"
            " `docker swarm leave --force` there, then `galera-swarm up` again"
        )
        raise SwarmError(message)
    return _outputs(server, local)


def _rejoin(props: Mapping[str, Any], swarm_id: str) -> dict[str, Any]:
    with reach(props["ssh"], SERVER_PATIENCE_SECONDS) as server:
        hostname = server.must("hostname -s", doing="asking for the hostname").strip()
    joiner = Joiner(
        ssh=props["ssh"],
        hostname=hostname,
        role="manager",
        advertise_address=str(props["advertise_address"]),
        managers=_others(props),
        swarm_id=swarm_id,
    )
    with joined(joiner) as (manager, node_id):
        return {"swarm_id": swarm_id, "node_id": node_id, **_tokens(manager)}


def _outputs(manager: Session, local: LocalSwarm) -> dict[str, Any]:
    return {"swarm_id": local.swarm_id, "node_id": local.node_id, **_tokens(manager)}


def _tokens(manager: Session) -> dict[str, str]:
    output = must_when_led(
        manager,
        "docker swarm join-token -q manager && docker swarm join-token -q worker",
        doing="asking for the join tokens",
    )
    managers, workers = output.split()
    return {"manager_token": managers, "worker_token": workers}


def _name(props: Mapping[str, Any]) -> str:
    return str(props["ssh"]["host"])


def _others(props: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return [ssh for ssh in props.get("managers") or () if not same_server(ssh, props["ssh"])]
