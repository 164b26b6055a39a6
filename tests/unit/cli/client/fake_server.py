"""Three servers that answer the survey and Docker's lists from a description, in place of SSH."""

import json
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from providers.ssh import Completed, Session
from providers.swarm.docker_view import SERVER_LABEL

NAMES = ("db-1", "db-2", "db-3")
OUTPUTS: Any = {
    "access": {
        "keyFile": __file__,
        "hosts": [
            {
                "hostname": name,
                "nodeId": name.upper(),
                "address": name,
                "hostKey": "k k",
                "member": f"m-{name}",
            }
            for name in NAMES
        ],
    },
    "servers": [{"hostname": name, "privateIp": name} for name in NAMES],
    "swarm": {"managers": NAMES},
}
FIREWALL = ["INPUT GALERA-SWARM-INPUT", "FORWARD DOCKER-USER", "DOCKER-USER GALERA-SWARM-DOCKER"]
CHAINS = ["FORWARD DOCKER", "PREROUTING DOCKER"]
_HEALTHY = {
    "root": "/var/lib/docker",
    "data": "8848656 1138192 0 0 /var/lib/docker",
    "system": ["6781484 2768642 1613175 1677721 /", "49000 460 308499 308514 /run"],
    "jump": FIREWALL + CHAINS,
    "needs-chains": "yes",
    "closes": "yes",
    "ip-forward": "1",
    "memory": "3906",
    "available": "390",
    "unit": ["docker.service enabled enabled", "ssh.service disabled", "ssh.socket enabled"],
}
_SYNCED = "wsrep_local_state_comment=Synced\nwsrep_cluster_status=Primary\nwsrep_cluster_size=3\n"


@dataclass(frozen=True)
class Damage:
    """How a server differs from a healthy one.

    facts: of survey.sh; an empty list removes one. swarm: of `docker info`. spec, state: of its node.
    task: the state and the error of its member's last attempts. ahead: its clock, in seconds.
    """

    facts: Mapping[str, str | Sequence[str]] = field(default_factory=dict)
    swarm: Mapping[str, Any] = field(default_factory=dict)
    spec: Mapping[str, Any] = field(default_factory=dict)
    state: str = "ready"
    task: tuple[str, str] | None = None
    ahead: int = 0


class FakeServer(Session):
    """A server with some damage.

    Its member is Synced whatever the damage, so that only the checks of servers can find it.
    """

    def __init__(self, name: str, damages: Mapping[str, Damage]) -> None:
        self.name, self.commands = name, list[str]()
        self._damages = {server: damages.get(server, Damage()) for server in NAMES}

    def run(self, command: str, *, stdin: str | None = None, **_how: Any) -> Completed:
        self.commands.append(command)
        if "print_disks" in (stdin or ""):
            lines = self._survey()
        elif "docker node inspect" in (stdin or ""):
            lines = [line for name in NAMES for line in self._inspection(name)]
        elif "docker node ls" in command:
            lines = [json.dumps(self._node_row(name)) for name in NAMES]
        elif "docker service ls" in command:
            counts = {name: "0/1" if damage.task else "1/1" for name, damage in self._damages.items()}
            lines = [json.dumps({"Name": f"m-{name}", "Replicas": count}) for name, count in counts.items()]
        else:
            lines = [_SYNCED]
        return Completed(exit_status=0, stdout="\n".join(lines), stderr="")

    def _survey(self) -> list[str]:
        damage = self._damages[self.name]
        swarm = {"NodeID": self.name.upper(), "LocalNodeState": "active", "ControlAvailable": True}
        swarm |= {"Cluster": {"ID": "ours"}, **damage.swarm}
        facts = {**_HEALTHY, "swarm": json.dumps(swarm), "time": f"{time.time() + damage.ahead:.0f}"}
        return [
            f"{key}={value}"
            for key, values in {**facts, **damage.facts}.items()
            for value in ([values] if isinstance(values, str) else values)
        ]

    def _spec(self, name: str) -> dict[str, Any]:
        healthy = {"Role": "manager", "Availability": "active", "Labels": {SERVER_LABEL: name}}
        return {**healthy, **self._damages[name].spec}

    def _node_row(self, name: str) -> dict[str, str]:
        spec, damage = self._spec(name), self._damages[name]
        return {
            "ID": name.upper(),
            "Hostname": name,
            "Status": "Down" if "NodeID" in damage.swarm else damage.state.title(),
            "Availability": spec["Availability"].title(),
            "ManagerStatus": "Reachable" if spec["Role"] == "manager" else "",
        }

    def _inspection(self, name: str) -> list[str]:
        damage = self._damages[name]
        node = {"ID": name.upper(), "Spec": self._spec(name), "Status": {"State": damage.state}}
        node["ManagerStatus"] = {"Reachability": "reachable"}
        state, error = damage.task or ("Running 1 hour ago", "")
        task = {"Name": f"{name}.1", "Node": name.upper(), "CurrentState": state, "DesiredState": "Running"}
        return [
            f"node {json.dumps(node)}",
            f"service {json.dumps({'ID': name, 'Spec': {'Name': f'm-{name}'}})}",
            *[f"task {json.dumps(task | {'Error': error and json.dumps(error)})}"] * 2,
        ]
