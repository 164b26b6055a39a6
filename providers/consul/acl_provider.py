"""Bootstraps Consul's ACL system once, and keeps its tokens and policies as declared."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, NoReturn, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource, UpdateResult

from providers.arguments import all_but, inputs_of, props_of
from providers.consul.api import Answer, Api, any_agent
from providers.consul.errors import ConsulError, NoAnswerError
from providers.patience import ANSWER_SECONDS, NotYet, Patience
from providers.ssh import SshError, SshInputs
from providers.stateless import StatelessProvider, gone, whole, without_provider

#: Consul's error text for a second ACL bootstrap.
ALREADY_SET_UP = "no longer allowed"
#: Consul's error text for an unknown token.
NOT_KNOWN = "ACL not found"


class AclToken(TypedDict):
    """A token with its own policy.

    name: the policy's name and the token's description. rules: in Consul's rule language. accessor: the
    token's public ID. secret: the token itself, a secret.
    """

    name: str
    rules: str
    accessor: pulumi.Input[str]
    secret: pulumi.Input[str]


@dataclass(frozen=True, kw_only=True)
class AclSystemArgs:
    """The tokens to declare, and how to reach Consul.

    servers: the Consul servers, tried in this order. http_port: the API's port on their loopback.

    management_token: the bootstrap token, a secret. The program generates it beforehand and keeps it in its
    state, so that an interrupted run can resume.
    triggers: a change makes it check everything again, since Consul may have lost its data.
    """

    servers: Sequence[SshInputs]
    http_port: int
    management_token: pulumi.Input[str]
    tokens: Sequence[AclToken]
    triggers: Sequence[pulumi.Input[Any]] = field(default_factory=tuple)
    timeout_seconds: int = ANSWER_SECONDS


class AclSystemProvider(StatelessProvider):
    """Manages Consul's ACL system.

    Every write is idempotent: it uses IDs that the program chose, never ones from an earlier response.
    """

    INPUTS: ClassVar = inputs_of(AclSystemArgs)
    COMPARED: ClassVar = all_but(INPUTS, "servers", "timeout_seconds")

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Raises ConsulError if Consul was bootstrapped with another token, or elects no leader in time."""
        _converge(props, gone=())
        return CreateResult("acl", outs=without_provider(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Also delete the tokens that are no longer declared, with their policies."""
        kept = {token["accessor"] for token in _news["tokens"]}
        gone = [token for token in _olds.get("tokens") or () if token["accessor"] not in kept]
        _converge(_news, gone=gone)
        return UpdateResult(outs=self.taken_over(_olds, _news))

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Report the resource as gone if an agent that has a leader does not know the management token."""
        try:
            with any_agent(
                props["servers"], whole(props, "http_port"), str(props["management_token"])
            ) as api:
                answer = _read_own_token(api)
        except (ConsulError, SshError) as exc:
            return self.unseen(id_, props, exc)
        is_lost = answer.status == 403 and NOT_KNOWN in answer.summary()
        return gone() if is_lost else self.found(id_, props)


class AclSystem(Resource, module="consul", name="AclSystem"):
    """The ACL system with its management token, and one policy for each other token."""

    def __init__(self, name: str, args: AclSystemArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        props = props_of(args, AclSystem, "management_token")
        props["tokens"] = [
            {**token, "secret": pulumi.Output.secret(token["secret"])} for token in args.tokens
        ]
        super().__init__(AclSystemProvider(), name, props, opts)


def _converge(props: Mapping[str, Any], gone: Any) -> None:
    """Wait for a leader, then bootstrap and apply all tokens in one session."""
    management = str(props["management_token"])

    def poll() -> NotYet | None:
        with any_agent(props["servers"], whole(props, "http_port"), management) as api:
            reason = _bootstrap(api, management)
            if reason:
                return NotYet(reason)
            for token in props["tokens"]:
                _apply_token(api, token)
            for token in gone:
                _remove(api, token)
        return None

    def fail(reason: str) -> NoReturn:
        raise ConsulError(reason)

    Patience.of(props).until(
        poll,
        who="Consul's ACL system",
        gives_up=fail,
        passing=(SshError, ConsulError),
        describe=lambda reason: f"has to wait: {reason}",
    )


def _bootstrap(api: Api, management: str) -> str:
    """Bootstrap the ACL system with our token unless that is done. Returns the reason to wait, or ""."""
    if _read_own_token(api).ok:
        return ""
    answer = api.put("/v1/acl/bootstrap", {"BootstrapSecret": management})
    if answer.ok:
        _replace_generated_token(api, management, answer.content)
        return ""
    if ALREADY_SET_UP not in answer.summary():
        return answer.summary()
    again = _read_own_token(api)
    if not again.ok:
        message = (
            "Consul's ACL system was set up with another management token than this stack's: if its data is"
            f" this stack's, reset it (https://developer.hashicorp.com/consul/docs/security/acl, on"
            f" {api.server}), else remove the volume of each agent ({answer.summary()})"
        )
        raise ConsulError(message)
    return ""


def _replace_generated_token(api: Api, management: str, generated: Any) -> None:
    """Create our token with the one that Consul generated. Before 1.15, it ignores the requested bootstrap
    token.

    The generated token is stored nowhere, and losing it would lock the ACL system. So this function waits out
    a leader election itself.
    """
    if generated["SecretID"] == management:
        return
    theirs = api.with_token(str(generated["SecretID"]))
    wanted = {
        "SecretID": management,
        "Description": "made by galera-swarm",
        "Policies": [{"Name": "global-management"}],
    }

    def poll() -> NotYet | None:
        answer = theirs.put("/v1/acl/token", wanted)
        # A request whose response was lost may still have created the token.
        return None if answer.ok or _read_own_token(api).ok else NotYet(answer.summary())

    def fail(reason: str) -> NoReturn:
        message = f"creating the management token was refused by Consul on {api.server}: {reason}"
        raise ConsulError(message)

    Patience(ANSWER_SECONDS).until(
        poll, who="Consul's management token", gives_up=fail, passing=(NoAnswerError,)
    )
    api.delete(f"/v1/acl/token/{generated['AccessorID']}")


def _read_own_token(api: Api) -> Answer:
    return api.get("/v1/acl/token/self")


def _apply_token(api: Api, token: Mapping[str, Any]) -> None:
    """Create or update the policy, found by its name, and the token, found by its accessor."""
    name, accessor = str(token["name"]), str(token["accessor"])
    policy = {"Name": name, "Description": "made by galera-swarm", "Rules": str(token["rules"])}
    known = api.get(f"/v1/acl/policy/name/{name}")
    if known.ok and isinstance(known.content, dict):
        if known.content.get("Rules") != policy["Rules"]:
            path = f"/v1/acl/policy/{known.content['ID']}"
            api.must_put(path, {**policy, "ID": known.content["ID"]}, doing=f"changing the policy {name}")
    else:
        api.must_put("/v1/acl/policy", policy, doing=f"creating the policy {name}")
    wanted = {
        "AccessorID": accessor,
        "SecretID": str(token["secret"]),
        "Description": name,
        "Policies": [{"Name": name}],
    }
    found = api.get(f"/v1/acl/token/{accessor}")
    if not found.ok:
        api.must_put("/v1/acl/token", wanted, doing=f"creating the token {name}")
    elif not _fits(found.content, wanted):
        api.must_put(f"/v1/acl/token/{accessor}", wanted, doing=f"changing the token {name}")


def _fits(found: Any, wanted: Mapping[str, Any]) -> bool:
    policies = [policy.get("Name") for policy in found.get("Policies") or ()]
    return found.get("SecretID") == wanted["SecretID"] and policies == [wanted["Description"]]


def _remove(api: Api, token: Mapping[str, Any]) -> None:
    api.delete(f"/v1/acl/token/{token['accessor']}")
    known = api.get(f"/v1/acl/policy/name/{token['name']}")
    if known.ok and isinstance(known.content, dict):
        api.delete(f"/v1/acl/policy/{known.content['ID']}")
