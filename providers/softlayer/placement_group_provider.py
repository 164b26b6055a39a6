"""A placement group: adopted by name or created, renamed in place, and removed once it is empty.

It holds five guests, all behind one router, which join only when ordered. It can be removed only after the
last is reclaimed (IBM's guide: vsi_placegroup, vsi_managing_placegroup; softlayer-python: PlacementManager).
"""

import dataclasses
import sys
from collections.abc import Mapping
from datetime import datetime
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CheckFailure, CheckResult, CreateResult, ReadResult, UpdateResult

from providers.arguments import ResourceOf, inputs_of
from providers.softlayer import values
from providers.softlayer.client import Api
from providers.softlayer.cloud_provider import CloudProvider
from providers.softlayer.errors import RefusedError
from providers.softlayer.free_objects import find_or_create, remove_when_free
from providers.softlayer.guest_inputs import endpoint_problem
from providers.softlayer.guest_wire import is_going
from providers.stateless import gone, holds_unknown, without_provider

SERVICE = "Virtual_PlacementGroup"
_RULE = "SPREAD"
_MASK = "id,name,backendRouter[id,datacenter[name]]"
_GUESTS_MASK = (
    "id,guests[id,fullyQualifiedDomainName,billingItem[id,cancellationDate],"
    "activeTransaction[transactionStatus[name]]]"
)
_POD_MASK = "name,capabilities,datacenterName,frontendRouterId,backendRouterId"
# The capability of a pod that is closing, and should get no new servers.
_CLOSING = "CLOSURE_ANNOUNCED"


@dataclasses.dataclass(frozen=True, kw_only=True)
class PlacementGroupArgs:
    """A group's declaration.

    group_name: its name in the account. Later runs find it by that, so it must identify the stack.
    vlan_id: a VLAN of its guests, whose router the group must use; by default the datacenter's first.
    """

    endpoint: pulumi.Input[str]
    group_name: pulumi.Input[str]
    datacenter: pulumi.Input[str]
    vlan_id: pulumi.Input[int] | None = None


class _InUseError(Exception):
    """A group has guests that are not being reclaimed. The message lists them."""


class PlacementGroupProvider(CloudProvider):
    """Manages a placement group. It is stateless except for the config's `cloud` object."""

    INPUTS: ClassVar = inputs_of(PlacementGroupArgs)
    IDENTITY: ClassVar = ("datacenter", "vlan_id")
    COMPARED: ClassVar = INPUTS
    SUBJECT = "placement group {group_name}"

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Refuse an invalid endpoint. Makes no API call."""
        endpoint = news.get("endpoint")
        fault = None if holds_unknown(endpoint) else endpoint_problem(values.text(endpoint))
        return CheckResult(without_provider(news), [CheckFailure("endpoint", fault)] if fault else [])

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Create the group, or adopt an existing one of that name."""
        api = self.connect(props)

        def find() -> dict[str, Any] | None:
            known = api.listing(
                "looking it up", "Account", "getPlacementGroups", mask="id,name", filters=None
            )
            return next((group for group in known if group.get("name") == props["group_name"]), None)

        def template() -> dict[str, Any]:
            return {"name": props["group_name"], "backendRouterId": _router(api, props), "ruleId": _rule(api)}

        try:
            found = find_or_create(api, "creating it", SERVICE, find, template)
        except RefusedError as exc:
            message = f"{exc}; with servers.spread: false none is needed"
            raise RefusedError(message) from exc
        return CreateResult(str(int(found["id"])), self._outs(props, found))

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Return the group as it is; an empty id when it is gone."""
        group = self.connect(props).found("reading it", SERVICE, int(id_), mask=_MASK)
        if group is None:
            return gone()
        place = ((group.get("backendRouter") or {}).get("datacenter") or {}).get("name")
        real = {"group_name": group.get("name"), "datacenter": place or props["datacenter"]}
        return self.found(id_, {**self._outs(props, group), **real})

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Rename it: nothing else of a group can be changed."""
        name = {"name": _news["group_name"]}
        self.connect(_news).call("renaming it", SERVICE, "editObject", name, id=int(_id))
        return UpdateResult(self.taken_over(_olds, _news))

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Remove the group as soon as the cloud has reclaimed its cancelled guests.

        A group with running guests is left in place: a guest cannot leave its group, a group is free, and a
        later run adopts it by name. Raises TransactionTimeoutError if cancelled guests are not reclaimed.
        """
        api = self.connect(_props)

        def is_free(group: Mapping[str, Any]) -> bool:
            if running := _running(group, api.clock.utc_now()):
                raise _InUseError(", ".join(running))
            return not group.get("guests")

        try:
            remove_when_free(api, SERVICE, int(_id), _GUESTS_MASK, is_free)
        except _InUseError as exc:
            message = f"warning: {api.subject} stays in the account, at no cost: {exc} runs in it"
            print(message, file=sys.stderr, flush=True)

    def _outs(self, props: Mapping[str, Any], group: Mapping[str, Any]) -> dict[str, Any]:
        return {**without_provider(props), "group_id": int(group["id"])}


class PlacementGroup(ResourceOf[PlacementGroupArgs], module="softlayer", name="PlacementGroup"):
    """A placement group of the rule SPREAD."""

    group_id: pulumi.Output[int]

    PROVIDER = PlacementGroupProvider


def _rule(api: Api) -> int:
    """Return the id of the rule SPREAD."""
    doing = "looking up its rule"
    rules = api.call(doing, f"{SERVICE}_Rule", "getAllObjects")
    for rule in rules if isinstance(rules, list) else []:
        if rule.get("keyName") == _RULE:
            return int(rule["id"])
    raise api.malformed_error(doing)


def _router(api: Api, props: Mapping[str, Any]) -> int:
    """Return the back-end router of the VLAN's pod, or of the datacenter's first pod that stays open.

    Raises RefusedError where the cloud has no placement groups there.
    """
    place = str(props["datacenter"])
    doing = "looking for its router"
    offered = api.call(doing, SERVICE, "getAvailableRouters", mask="mask[id]")
    pods = api.call(doing, "Network_Pod", "getAllObjects", mask=f"mask[{_POD_MASK}]")
    if not isinstance(offered, list) or not isinstance(pods, list):
        raise api.malformed_error(doing)
    open_ = {router.get("id") for router in offered}
    near = [pod for pod in pods if pod.get("datacenterName") == place and pod.get("backendRouterId") in open_]
    if props.get("vlan_id"):
        vlan = api.call(
            doing, "Network_Vlan", "getObject", id=int(props["vlan_id"]), mask="id,primaryRouter[id]"
        )
        router = ((vlan or {}).get("primaryRouter") or {}).get("id")
        near = [pod for pod in near if router in (pod.get("frontendRouterId"), pod["backendRouterId"])]
    if not near:
        behind = f"for VLAN {int(props['vlan_id'])} in {place}" if props.get("vlan_id") else f"in {place}"
        message = (
            f"{api.subject}: the cloud has no placement groups {behind}, and nothing was ordered: choose "
            "another place for these servers"
        )
        raise RefusedError(message)
    first = min(near, key=lambda pod: (_CLOSING in (pod.get("capabilities") or []), str(pod.get("name"))))
    return int(first["backendRouterId"])


def _running(group: Mapping[str, Any], now: datetime) -> list[str]:
    """Return the names of guests that are certainly not being reclaimed, so that waiting would not help."""
    return [
        str(guest.get("fullyQualifiedDomainName") or guest.get("id"))
        for guest in group.get("guests") or []
        if guest.get("billingItem") and not is_going(guest, now) and not guest.get("activeTransaction")
    ]
