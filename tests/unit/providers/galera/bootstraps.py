"""Fake servers for the initial bootstrap, and the contents of their volumes."""

import shutil
from pathlib import Path
from typing import Any

from providers.galera import ClusterBirthProvider
from providers.galera.birth_provider import permit_id
from tests.unit.providers.galera.fake_server import FakeClock, FakeNetwork, FakeServer, ssh

UUID = "bd20a5df-e562-11f1-9d00-2b39ce0b5308"
PERMIT = permit_id("galera", "galera-1", "galera-data")


def props(network: FakeNetwork, **more: Any) -> dict[str, Any]:
    return {
        "ssh_of_members": [
            {"member": f"galera-{n}", "ssh": ssh(server), "volume": "galera-data"}
            for n, server in enumerate(network.servers, start=1)
        ],
        "first": "galera-1",
        "cluster_name": "galera",
        "init_scripts": {},
        "timeout_seconds": 60.0,
        **more,
    }


def volume(server: FakeServer) -> Path:
    return server.volume("galera-data")


def has_data(server: FakeServer, uuid: str = UUID) -> None:
    at = volume(server)
    (at / "ibdata1").write_text("tables")
    (at / "grastate.dat").write_text(f"# GALERA saved state\nversion: 2.1\nuuid:    {uuid}\nseqno:   -1\n")


def was_bootstrapped(server: FakeServer, permit: str = PERMIT, uuid: str = UUID) -> None:
    has_data(server, uuid)
    keep = volume(server) / ".galera-swarm"
    keep.mkdir(exist_ok=True)
    (keep / "born").write_text(permit + "\n")
    (volume(server) / "galera-swarm-birth").write_text(permit + "\n")


def was_destroyed(server: FakeServer) -> None:
    shutil.rmtree(volume(server))
    volume(server)


def starts(clock: FakeClock, server: FakeServer, after_seconds: float = 5.0) -> None:
    """Simulate a member that uses its permit after a while, as its supervisor does."""

    def live() -> None:
        offer = volume(server) / ".galera-swarm" / "birth"
        if clock.now < after_seconds or not (offer / "permit").exists():
            return
        was_bootstrapped(server, (offer / "permit").read_text().strip())
        for path in sorted(offer.rglob("*"), reverse=True):
            path.rmdir() if path.is_dir() else path.unlink()
        offer.rmdir()

    volume(server)
    clock.on_sleep = live


def bootstrap(network: FakeNetwork, **more: Any) -> str:
    outs = ClusterBirthProvider().create(props(network, **more)).outs
    assert outs is not None
    return str(outs["cluster_uuid"])
