"""examples/hetzner on Pulumi's mocks, in a process of its own with its own home directory."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.unit.providers.ssh.fake_sshd import ed25519_text

ROOT = Path(__file__).resolve().parents[4]


def declared(directory: Path, mode: str) -> dict[str, Any]:
    (directory / ".ssh").mkdir()
    (directory / ".ssh/id_ed25519").write_text(ed25519_text())
    (directory / ".ssh/id_ed25519.pub").write_text("ssh-ed25519 AAAA me\n")
    paths = os.pathsep.join(filter(None, [str(ROOT), os.environ.get("PYTHONPATH")]))
    done = subprocess.run(
        [sys.executable, "-m", "tests.unit.components.existing.fake_hetzner", mode],
        cwd=directory,
        env={**os.environ, "HOME": str(directory), "PYTHONPATH": paths},
        capture_output=True,
        text=True,
        timeout=240,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return dict(json.loads(done.stdout))


def test_the_addresses_of_the_new_servers_become_the_list(tmp_path: Path) -> None:
    found = declared(tmp_path, "up")
    assert found["surveyed"] == ["192.0.2.1", "192.0.2.2", "192.0.2.3"]
    assert found["nodes"] == {f"swarm-db-{n}": [f"192.0.2.{n}", f"10.0.0.1{n}"] for n in (1, 2, 3)}
    assert found["network"] == {"com.docker.network.driver.mtu": "1450"}


@pytest.mark.parametrize(
    ("mode", "surveyed"), [("first-preview", []), ("growing", ["192.0.2.1", "192.0.2.2"])]
)
def test_a_preview_leaves_out_the_servers_that_have_no_address_yet(
    tmp_path: Path, mode: str, surveyed: list[str]
) -> None:
    found = declared(tmp_path, mode)
    assert found["surveyed"] == surveyed
    assert [host for host, _ in found["nodes"].values() if host] == surveyed
    assert len(found["nodes"]) == 3
