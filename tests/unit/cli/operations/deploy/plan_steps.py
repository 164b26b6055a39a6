"""Builds the steps of a plan, as Pulumi reports them."""

from typing import Any

DYNAMIC = "pulumi-python:dynamic/"
GUEST, SYNCED = f"{DYNAMIC}softlayer:VirtualGuest", f"{DYNAMIC}galera:SyncedMember"
SERVICE = "docker:index/service:Service"


def step(
    op: str, type_: str, name: str, old: dict[str, Any] | None = None, new: dict[str, Any] | None = None
) -> dict[str, Any]:
    urn = f"urn:pulumi:dev::galera-swarm::galera-swarm:x:Y${type_}::{name}"
    states = {"oldState": None if op == "create" else old or {}, "newState": None if op == "delete" else new}
    return {"op": op, "urn": urn} | {
        side: {"custom": True, "inputs": inputs} for side, inputs in states.items() if inputs is not None
    }


def guest(number: int, **more: Any) -> dict[str, Any]:
    return {"hostname": f"db-{number}", "domain": "x.org", "__provider": str(more), **more}
