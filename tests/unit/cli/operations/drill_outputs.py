"""The outputs of a stack that a drill can run on."""

from typing import Any, cast

from galera_swarm.cli.client.outputs import Outputs

MEMBER = {"GALERA_CLUSTER_NAME": "galera"}


def outputs(members: int = 3, managers: int = 3, **changes: Any) -> Outputs:
    names = [f"db-{n}" for n in range(1, members + 1)]
    hosts = [{"hostname": name, "address": name, "hostKey": "", "member": name} for name in names]
    whole = {
        "access": {"keyFile": "key", "hosts": hosts},
        "swarm": {"managers": names[:managers]},
        "database": {"version": "11.8.9-MariaDB"},
        "loadBalancer": {"virtualIp": "10.0.0.9"},
        "backup": {"agents": [{}]},
    }
    return cast("Outputs", whole | changes)
