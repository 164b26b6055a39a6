"""A stack on existing servers, driven by the commands that the manual prints."""

import json
import os
import shlex
import subprocess
import sys
from dataclasses import dataclass
from typing import Any

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from tests.e2e.cloud import docker
from tests.e2e.ledger import Endpoint, ask, endpoints_of, synced
from tests.e2e.stack import ROOT, Stack

NAME = "test-repairs"


@dataclass
class Site:
    """A stack on existing servers.

    entries: each machine's entry in `servers.existing`, by its original name.
    """

    file: Stack
    entries: dict[str, dict[str, Any]]

    def configure(self, *names: str, **machines: str) -> None:
        """List these servers in the stack file.

        The keyword `db_2` names the machine that takes the place of db-2.
        """
        listed = [self.entries[machines.get(name.replace("-", "_"), name)] | {"name": name} for name in names]
        self.file.set("servers.existing", listed)

    def run(self, commands: str, status: int = 0) -> str:
        program = f'{shlex.quote(sys.executable)} -m galera_swarm "$1" --stack {self.file.name} "${{@:2}}"'
        done = subprocess.run(
            ["bash", "-ec", f"galera-swarm() {{ {program}; }}\n{commands}"],
            cwd=ROOT,
            env={**os.environ, "GALERA_SWARM_BACKEND": "file"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == status, f"{commands}: {done.stdout}\n{done.stderr}"
        return done.stdout + (done.stderr if status else "")

    def container(self, machine: str) -> str:
        layout = checkout_layout()
        return layout.container(plain_servers(Docker(), layout)[f"{NAME}-{machine}"].guest_id)

    def on(self, machine: str, command: str) -> str:
        return docker("exec", self.container(machine), "sh", "-c", f'sudo() {{ "$@"; }}; {command}')

    def members(self) -> tuple[list[Endpoint], str]:
        outputs = json.loads(self.run("galera-swarm output --json --show-secrets"))
        return endpoints_of(outputs), outputs["databaseRootPassword"]

    def containers(self, *machines: str) -> list[str]:
        return [
            self.on(machine, "docker ps -q --filter name=galera- --filter name=balancer")
            for machine in machines
        ]

    def start(self, machine: str) -> None:
        docker("start", self.container(machine))
        self.on(machine, "timeout 300 sh -c 'until docker version >/dev/null 2>&1; do sleep 1; done'")

    def assert_members(self, *numbers: int, rows: list[int]) -> None:
        members, password = self.members()
        assert [member.member for member in members] == [f"galera-{number}" for number in numbers]
        assert synced(members, password)
        for member in members:
            assert ask(member, password, "SELECT id FROM demo.kept ORDER BY id") == [(row,) for row in rows]
        assert "would change nothing" in self.run("galera-swarm preview")
