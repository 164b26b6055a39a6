"""Existing servers that answer the preflight from a table, in place of SSH."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, cast

import pytest

from components.preflight import survey
from components.preflight.contact import Contact, ContactError
from components.preflight.facts import PreflightFacts
from galera_swarm.settings import Settings
from galera_swarm.settings.model.existing import ExistingServer
from providers.server_checks import Finding
from providers.ssh import Completed, Login, Session

DOCKER = {
    "ServerVersion": "26.1.5",
    "DockerRootDir": "/var/lib/docker",
    "Swarm": {"LocalNodeState": "inactive"},
}


def with_docker(**info: Any) -> dict[str, Any]:
    """Return the facts of a server whose owner has installed Docker."""
    return {"engine": "installed", "info": json.dumps(DOCKER | info)}


def listed(*numbers: int) -> list[dict[str, Any]]:
    """Return the entries of `servers.existing`: db-N answers at 192.0.2.N."""
    return [{"name": f"db-{n}", "host": f"192.0.2.{n}", "privateIp": f"10.0.0.{n}"} for n in numbers]


@dataclass
class FakeServer:
    """One fake server.

    facts: lines of the facts script that differ from a sound server's. reach: the answer of reach.sh.
    """

    facts: dict[str, Any] = field(default_factory=dict)
    contact: dict[str, Any] = field(default_factory=dict)
    reach: str = ""
    is_down: bool = False
    scripts: list[str] = field(default_factory=list)

    def run(self, _command: str, *, stdin: str, timeout_seconds: float) -> Completed:
        self.scripts.append(stdin)
        return Completed(
            exit_status=0, stdout=self.reach if "\ntry_" in stdin.rpartition("}")[2] else "", stderr=""
        )


class FakeServers(dict[str, FakeServer]):
    """Fake servers by address. A server that no test has described is healthy."""

    def __missing__(self, host: str) -> FakeServer:
        return self.setdefault(host, FakeServer())

    def answer(self, monkeypatch: pytest.MonkeyPatch) -> FakeServers:
        monkeypatch.setattr(survey, "_enter", self.enter)
        return self

    def claim(self, inputs: Mapping[str, Any]) -> None:
        """Record on a server what the provider would leave there."""
        claim = {"stack": inputs["stack"], "name": inputs["name"], "id": inputs["server_id"]}
        facts = {"claim": json.dumps(claim), "prepared": "yes", "engine-is-ours": "yes"}
        self[inputs["ssh"]["host"]].facts |= facts | with_docker(Swarm={"LocalNodeState": "active"})

    def enter(self, _settings: Settings, entry: ExistingServer, _sessions: object, **_: bool) -> Contact:
        server, number = self[entry.host], entry.host.rpartition(".")[2]
        if server.is_down:
            raise ContactError(Finding(entry.name, "login", "no answer", "start it"), is_unreachable=True)
        facts = {
            "family": "debian",
            "hostname": f"somebodys-{number}",
            "instance": entry.host,
            "memory": 8000,
            "available": 7000,
            "free": 50000,
            "address": [f"{entry.host} eth0 1500", f"10.0.0.{number} eth1 1450", "172.17.0.1 docker0 1500"],
            "route": ["default via 192.0.2.254 dev eth0", "10.0.0.0/24 dev eth1"],
        } | server.facts
        lines = [
            f"{key}={value}"
            for key, values in facts.items()
            for value in (values if isinstance(values, list) else [values])
        ]
        jump = (
            Login(address=entry.jump.host, user=entry.jump.user, host_key="ssh-ed25519 JUMP")
            if entry.jump
            else None
        )
        login = Login(
            address=entry.host,
            port=entry.port,
            user=entry.user,
            key_file=entry.key_file,
            host_key=f"ssh-ed25519 AAAA{number}",
            jump=jump,
        )
        values = {"arrival": entry.host} | server.contact
        return Contact(
            name=entry.name,
            login=login,
            session=cast("Session", server),
            facts=PreflightFacts.parse("\n".join(lines)),
            **values,
        )
