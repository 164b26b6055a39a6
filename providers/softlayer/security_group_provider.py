"""A security group: adopted by name and ownership tag or created, with its rules changed in place.

Rules only allow; all other traffic is dropped in both directions, except replies (IBM's guide:
security-groups, sg_guidelines). So new rules are added before old ones are removed, and a group that would
lock this program out is refused.
"""

import contextlib
import dataclasses
import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CheckFailure, CheckResult, CreateResult, ReadResult, UpdateResult

from providers.arguments import ResourceOf, inputs_of
from providers.softlayer import values
from providers.softlayer.client import Api
from providers.softlayer.cloud_provider import CloudProvider
from providers.softlayer.errors import NotFoundError, RefusedError
from providers.softlayer.free_objects import find_or_create, remove_when_free
from providers.softlayer.guest_inputs import endpoint_problem
from providers.softlayer.guest_wire import is_cancelled
from providers.softlayer.mark import carries
from providers.stateless import gone, holds_unknown, without_provider

SERVICE = "Network_SecurityGroup"
SSH_PORT = 22
#: IBM's guide: sg_perf_limits.
LARGEST_GROUP_RULES = 50
_NUMBERS = ("portRangeMin", "portRangeMax", "remoteGroupId")
_TEXTS = ("direction", "ethertype", "protocol", "remoteIp")
#: The values that the API fills in when a rule omits them.
_IMPLIED = {"ethertype": "IPv4", "remoteIp": "0.0.0.0/0"}
_MASK = f"id,name,description,rules[id,{','.join((*_TEXTS, *_NUMBERS))}]"
_BOUND_MASK = (
    "id,networkComponentBindings[networkComponentId,networkComponent[id,guest[id,fullyQualifiedDomainName,"
    "userData[value],tagReferences[tag[name]],billingItem[id,cancellationDate],"
    "activeTransaction[transactionStatus[name]]]]]"
)


def plain(rule: Mapping[str, Any]) -> dict[str, Any]:
    """Return a rule without its id and default values, so that equal rules compare equal."""
    texts = {key: str(rule[key]) for key in _TEXTS if rule.get(key) and rule[key] != _IMPLIED.get(key)}
    return texts | {key: int(rule[key]) for key in _NUMBERS if rule.get(key) not in (None, "")}


def sorted_rules(rules: Iterable[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return the distinct rules, sorted; their order means nothing to the cloud."""
    texts = {json.dumps(plain(rule), sort_keys=True) for rule in rules}
    return [json.loads(text) for text in sorted(texts)]


def allows_ssh(rules: Iterable[Mapping[str, Any]]) -> bool:
    """Return whether SSH is open to any address.

    This program needs that, since its own address is unknown.
    """
    return any(
        rule["direction"] == "ingress"
        and rule.get("protocol") in (None, "tcp")
        and rule.get("portRangeMin", SSH_PORT) <= SSH_PORT <= rule.get("portRangeMax", SSH_PORT)
        and not {"remoteIp", "remoteGroupId"} & {*rule}
        and rule.get("ethertype") is None
        for rule in map(plain, rules)
    )


@dataclasses.dataclass(frozen=True, kw_only=True)
class SecurityGroupArgs:
    """A group's declaration.

    group_name, mark: later runs find the group by both. The mark (ownership tag) is its description.
    rules: the allowed traffic, with the keys of SoftLayer_Network_SecurityGroup_Rule.
    """

    endpoint: pulumi.Input[str]
    group_name: pulumi.Input[str]
    mark: pulumi.Input[str]
    rules: Sequence[Mapping[str, str | int]]


class SecurityGroupProvider(CloudProvider):
    """Manages a security group. It is stateless except for the config's `cloud` object."""

    INPUTS: ClassVar = inputs_of(SecurityGroupArgs)
    COMPARED: ClassVar = INPUTS
    SUBJECT = "security group {group_name}"

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Refuse rules that would lock this program out. Makes no API call."""
        inputs = without_provider(news)
        if holds_unknown(inputs):
            return CheckResult(inputs, [])
        inputs["rules"] = sorted_rules(inputs["rules"])
        fault = endpoint_problem(values.text(inputs["endpoint"]))
        failures = [CheckFailure("endpoint", fault)] if fault else []
        if not allows_ssh(inputs["rules"]):
            message = (
                f"must allow port {SSH_PORT} from anywhere, or galera-swarm is locked out of its servers"
            )
            failures.append(CheckFailure("rules", message))
        if len(inputs["rules"]) > LARGEST_GROUP_RULES:
            message = f"has {len(inputs['rules'])} rules, and a security group takes {LARGEST_GROUP_RULES}"
            failures.append(CheckFailure("rules", message))
        return CheckResult(inputs, failures)

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Create the group, or adopt the one with that name and mark, and set its rules."""
        api = self.connect(props)

        def find() -> dict[str, Any] | None:
            known = api.listing(
                "looking it up", SERVICE, "getAllObjects", mask="id,name,description", filters=None
            )
            ours = (props["group_name"], props["mark"])
            return next(
                (group for group in known if (group.get("name"), group.get("description")) == ours), None
            )

        template = {"name": props["group_name"], "description": props["mark"]}
        found = find_or_create(api, "creating it", SERVICE, find, lambda: template)
        _align(api, int(found["id"]), props["rules"])
        return CreateResult(str(int(found["id"])), {**without_provider(props), "group_id": int(found["id"])})

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Return the group with its rules as they are; an empty id when it is gone."""
        group = self.connect(props).found("reading it", SERVICE, int(id_), mask=_MASK)
        if group is None:
            return gone()
        real = {
            "group_name": group.get("name") or "",
            "mark": group.get("description") or "",
            "rules": sorted_rules(group.get("rules") or []),
        }
        return self.found(id_, {**props, **real, "group_id": int(id_)})

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Set the name and the rules. Attached interfaces get the new rules automatically."""
        api = self.connect(_news)
        name = {"name": _news["group_name"], "description": _news["mark"]}
        api.call("naming it", SERVICE, "editObject", name, id=int(_id))
        _align(api, int(_id), _news["rules"])
        return UpdateResult(self.taken_over(_olds, _news))

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Detach the group from this stack's servers and remove it.

        Raises RefusedError if somebody else's server uses it, and would be left unprotected.
        """
        api = self.connect(_props)

        def is_free(group: Mapping[str, Any]) -> bool:
            bound = group.get("networkComponentBindings") or []
            _refuse_others(api, bound, str(_props["mark"]))
            components = [int(binding["networkComponentId"]) for binding in bound]
            for component in components:
                # A server that is being changed or reclaimed keeps it until that is over.
                with contextlib.suppress(RefusedError, NotFoundError):
                    api.call("detaching it", SERVICE, "detachNetworkComponents", [component], id=int(_id))
            return True

        remove_when_free(api, SERVICE, int(_id), _BOUND_MASK, is_free)


class SecurityGroup(ResourceOf[SecurityGroupArgs], module="softlayer", name="SecurityGroup"):
    """A security group with all its rules."""

    group_id: pulumi.Output[int]

    PROVIDER = SecurityGroupProvider


def _align(api: Api, group_id: int, wanted: Iterable[Mapping[str, Any]]) -> None:
    """Add the missing rules first, so that SSH stays open, then remove the surplus ones."""
    rules = sorted_rules(wanted)
    missing = [rule for rule in rules if rule not in sorted_rules(_rules(api, group_id))]
    if missing:
        try:
            api.call("adding its rules", SERVICE, "addRules", missing, id=group_id)
        except RefusedError:
            # The first call may have succeeded with its response lost, and the retry been refused.
            existing = sorted_rules(_rules(api, group_id))
            if any(rule not in existing for rule in missing):
                raise
    surplus = [int(rule["id"]) for rule in _rules(api, group_id) if plain(rule) not in rules]
    if surplus:
        api.call("removing obsolete rules", SERVICE, "removeRules", surplus, id=group_id)


def _rules(api: Api, group_id: int) -> list[dict[str, Any]]:
    group = api.found("reading its rules", SERVICE, group_id, mask=_MASK)
    if group is None:
        message = (
            f"{api.subject}: id {group_id} does not exist any more: run `galera-swarm refresh`, then"
            " `galera-swarm up`"
        )
        raise NotFoundError(message)
    return group.get("rules") or []


def _refuse_others(api: Api, bound: Iterable[Mapping[str, Any]], mark: str) -> None:
    """Refuse if the group is attached to a visible server that is not this stack's."""
    guests = [(binding.get("networkComponent") or {}).get("guest") or {} for binding in bound]
    others = sorted(
        str(guest.get("fullyQualifiedDomainName") or guest["id"])
        for guest in guests
        if guest.get("id") and not carries(guest, mark) and not is_cancelled(guest)
    )
    if others:
        message = (
            f"{api.subject}: {', '.join(others)} also uses it, is not this stack's, and would be unprotected"
            " without it: give that server another group, detach this one (`slcli securitygroup"
            " interface-remove`), and run again"
        )
        raise RefusedError(message)
