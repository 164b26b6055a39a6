"""The properties of a swarm node on a fake server, and its removal by the provider."""

from typing import Any

from providers.swarm import SwarmNodeProvider
from tests.unit.providers.swarm.fake_docker import ssh
from tests.unit.providers.swarm.fake_swarm import FakeServer


def props(
    server: FakeServer, managers: list[FakeServer], role: str = "worker", **more: Any
) -> dict[str, Any]:
    number = server.host.rsplit(".", 1)[1]
    swarm = next((manager.swarm for manager in managers if manager.swarm), None)
    return {
        "ssh": ssh(server),
        "server_id": number,
        "hostname": f"db{number}",
        "managers": [ssh(manager) for manager in managers if manager is not server],
        "role": role,
        "join_address": f"{managers[0].private}:2377",
        "join_token": "SWMTKN-worker",
        "swarm_id": swarm.swarm_id if swarm else "",
        "advertise_address": server.private,
        "labels": {},
        "drain_timeout_seconds": 60.0,
        **more,
    }


def leave(server: FakeServer, managers: list[FakeServer], **more: Any) -> None:
    number = server.host.rsplit(".", 1)[1]
    node_id = more.pop("node_id", server.node_id)
    SwarmNodeProvider().delete(node_id, props(server, managers, hostname=f"db{number}", **more))
