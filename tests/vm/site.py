"""A stack on one virtual machine, as its operator and its clients reach it."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from tests.e2e.ledger import Endpoint, ask, endpoints_of, synced
from tests.e2e.stack import ROOT, Stack
from tests.vm.machine import VirtualMachine, is_open

#: systemd-resolved listens there on every interface, from early in a boot.
LLMNR = 5355
PORTS = (*range(1, 1025), 2375, 2376, 2377, 3306, 4444, 4567, 4568, LLMNR, 7946, 9200)


@dataclass
class Site:
    """The machine and its stack."""

    machine: VirtualMachine
    stack: Stack

    @cached_property
    def outputs(self) -> dict[str, Any]:
        return self.stack.outputs()

    @property
    def public_ip(self) -> str:
        return str(self.machine.spec.public_ip)

    @property
    def member(self) -> Endpoint:
        return endpoints_of(self.outputs)[0]

    def is_synced(self) -> bool:
        return synced(endpoints_of(self.outputs), self.outputs["databaseRootPassword"])

    def sql(self, statement: str) -> list[tuple[Any, ...]]:
        return ask(self.member, self.outputs["databaseRootPassword"], statement, 120)

    def ssh(self, command: str) -> str:
        host_key = self.outputs["access"]["hosts"][0]["hostKey"]
        options = (
            "BatchMode=yes",
            "UserKnownHostsFile=/dev/null",
            f"KnownHostsCommand=/bin/echo * {host_key}",
        )
        login = ["-F", "/dev/null", "-i", self.stack.config["cloud"]["sshKeyFile"], f"root@{self.public_ip}"]
        words = ["ssh", *(f"-o{option}" for option in options), *login, command]
        return subprocess.run(
            words, stdout=subprocess.PIPE, text=True, timeout=300, check=True
        ).stdout.strip()

    def command(self, *words: str, status: int | None = 0) -> str:
        """Run `galera-swarm`, and return all that it prints."""
        line = [sys.executable, "-m", "galera_swarm", "--stack", self.stack.name, *words]
        done = subprocess.run(line, cwd=ROOT, input="", capture_output=True, text=True, check=False)
        assert status in {None, done.returncode}, done.stdout + done.stderr
        return done.stdout + done.stderr

    def open_ports(self) -> list[int]:
        with ThreadPoolExecutor(128) as pool:
            answers = pool.map(lambda port: is_open(self.public_ip, port), PORTS)
        return [port for port, answer in zip(PORTS, answers, strict=True) if answer]
