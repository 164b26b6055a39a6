"""Lets the operator's commands reach plain members: this machine takes the place of their servers."""

import importlib
import socket
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from types import ModuleType
from typing import Any, cast

import pytest

from galera_swarm.cli.client import members as client_members
from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.client.members import Member
from galera_swarm.cli.client.outputs import Outputs
from providers.ssh import Completed, Login, Session, Target
from tests.e2e.galera_service.members import Members


class FakeServer(Session):
    """Runs commands here, and opens channels to one member's container."""

    def __init__(self, members: Members, n: int) -> None:
        self.name, self._members, self._n = f"db-{n}", members, n

    def run(self, command: str, *, stdin: str | None = None, **_how: Any) -> Completed:
        done = subprocess.run(
            ["bash", "-c", command], input=stdin, capture_output=True, text=True, check=False
        )
        return Completed(exit_status=done.returncode, stdout=done.stdout, stderr=done.stderr)

    def open_channel(self, host: str, port: int, seconds: float | None = None) -> Any:
        return socket.create_connection((self._members.address(self._n), port))

    def open_command(self, command: str) -> Any:
        """Run a command on this machine. A plain member publishes no port, so it is found by its name."""
        command = command.replace("publish=3306", f"name=^{self._members.name(self._n)}$")
        ours, theirs = socket.socketpair()
        with theirs:
            process = subprocess.Popen(["bash", "-c", command], stdin=theirs.fileno(), stdout=theirs.fileno())
        threading.Thread(target=process.wait, daemon=True).start()
        return ours


def fake_stack(members: Members, patch: pytest.MonkeyPatch, *operations: ModuleType) -> Outputs:
    """Return the outputs with which these modules find the members."""
    found = [
        Member(name=f"galera-{n}", service=members.name(n), server=f"db-{n}", target=cast("Target", n))
        for n in sorted(members.started)
    ]
    for module in (client_members, *operations):
        patch.setattr(module, "connect", lambda n, **_: nullcontext(FakeServer(members, n)))
        patch.setattr(module, "members_of", lambda _: found)
    patch.setattr(importlib.import_module("providers.galera.sql"), "verified_by", lambda _: "")
    return cast(
        "Outputs", {"database": {"endpoints": [{"member": member.name, "port": 3306} for member in found]}}
    )


class FakeHost(Host):
    """Runs commands here, in place of `ssh`."""

    @contextmanager
    def openssh(self, command: str | None, **_: bool) -> Iterator[list[str]]:
        assert command is not None
        yield ["bash", "-c", command]


FAKE_HOST = FakeHost(name="db-1", login=Login(address="here"), members={})
