"""Reads the deployed resources from the Pulumi engine, before the configuration is validated."""

from collections.abc import Mapping, Sequence
from typing import Any

import grpc  # type: ignore[import-untyped]
import pulumi
from pulumi.runtime.proto import resource_pb2
from pulumi.runtime.rpc import deserialize_properties, is_rpc_secret, unwrap_rpc_secret
from pulumi.runtime.settings import get_monitor

from galera_swarm.settings import changes, default_tls, existing, running, stored
from galera_swarm.settings.spread import GUEST

STACK = "pulumi:pulumi:Stack"
_READ_STATE = "pulumi:pulumi:readStackResourceOutputs"
#: The types whose outputs are read, here or by another module.
_RESOURCE_TYPES = {STACK, GUEST, "pulumi-python:dynamic/ssh:HostKey", changes.RECORD}.union(
    running.RESOURCE_TYPES,
    default_tls.RESOURCE_TYPES,
    existing.RESOURCE_TYPES,
    {"pulumi-python:dynamic/galera:DatabaseUser"},  # for components/galera/sql_objects.py
)


def deployed_resources() -> list[dict[str, Any]]:
    """Return the resources of the state, with outputs only for the types that the program reads.

    The outputs are decrypted, and `secretNames` lists those that contain a secret.
    `pulumi.runtime.invoke` would make the same call, but deserialize the whole state, which costs 0.1 s in
    each run. Raises `pulumi.RunError`.
    """
    here = f"{pulumi.get_organization()}/{pulumi.get_project()}/{pulumi.get_stack()}"
    request = resource_pb2.ResourceInvokeRequest(tok=_READ_STATE)
    request.args["stackName"] = here
    engine: Any = get_monitor()
    try:
        answer = engine.Invoke(request)
    except grpc.RpcError as fault:
        message = (
            f"cannot read which images stack {here} runs, which new defaults must not change:"
            f" {fault.details()}; check `galera-swarm run pulumi stack export --stack {here}`"
        )
        raise pulumi.RunError(message) from fault
    state = getattr(answer, "return").fields["outputs"].struct_value.fields
    resources: list[dict[str, Any]] = []
    for urn, resource in state.items():
        kind = resource.struct_value.fields["type"].string_value
        stored_outputs: Any = {}
        if kind in _RESOURCE_TYPES or stored.RESOURCE_URNS.search(urn):
            fields = resource.struct_value.fields["outputs"].struct_value
            stored_outputs = deserialize_properties(fields, keep_internal=True)
        outputs = {name: unwrap_rpc_secret(value) for name, value in stored_outputs.items()}
        secret_names = [name for name, value in stored_outputs.items() if is_rpc_secret(value)]
        resources.append({"urn": urn, "type": kind, "outputs": outputs, "secretNames": secret_names})
    return resources


def first_name(resources: Sequence[Mapping[str, Any]]) -> str:
    """Return the name under which the stack ordered or claimed its servers; empty without servers."""
    servers = [
        resource["outputs"] for resource in resources if resource["type"] in {GUEST, *existing.RESOURCE_TYPES}
    ]
    return next(
        (str(server.get("mark") or server.get("stack", "")).rpartition(":")[2] for server in servers), ""
    )
