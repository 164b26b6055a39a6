"""`recover-state` for ordered servers, with only the API key, and for a stack of an earlier release."""

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.cloud import sandbox
from tests.e2e.releases import checkout_of, update_to_oldest
from tests.e2e.stack import ROOT, Stack, dev_config

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]

NAME = "test-lost-laptop"
KEYS = ROOT / ".secrets" / NAME


def galera_swarm(command: str, *words: str, status: int = 0) -> str:
    line = [sys.executable, "-m", "galera_swarm", command, "--stack", NAME, *words]
    done = subprocess.run(line, cwd=ROOT, input="", capture_output=True, text=True, check=False)
    assert done.returncode == status, f"galera-swarm {command}: {done.stdout}\n{done.stderr}"
    return done.stdout + (done.stderr if status else "")


@pytest.fixture
def ordered(running_sandbox: None) -> Iterator[Stack]:
    made = Stack(NAME, ROOT / f"Pulumi.{NAME}.yaml", dev_config())
    made.set("servers.hostnamePrefix", "laptop")
    made.set("servers.count", 1)
    try:
        galera_swarm("up")
        yield made
    finally:
        made.take_away()
        made.config_file.unlink(missing_ok=True)
        shutil.rmtree(KEYS, ignore_errors=True)


def test_the_api_key_brings_back_the_state_and_a_rotated_key(ordered: Stack) -> None:
    key, old = KEYS / "ssh_ed25519", (KEYS / "ssh_ed25519").read_text()
    galera_swarm("rotate-key")
    outputs, new = json.loads(galera_swarm("output", "--json", "--show-secrets")), key.read_text()
    running = galera_swarm("ssh", "laptop-1", "docker ps -q")

    key.write_text(old)  # as a colleague has it
    assert "accepts your SSH key" in galera_swarm("up", status=1)
    galera_swarm("recover-state", "--yes")
    assert key.read_text() == new != old

    ordered.run("rm", "--yes", "--force", "--preserve-config")
    (ROOT / ".pulumi-state" / "config" / ordered.config_file.name).unlink()
    shutil.rmtree(KEYS)
    galera_swarm("recover-state", "--yes")
    assert json.loads(galera_swarm("output", "--json", "--show-secrets")) == outputs
    assert "would change nothing" in galera_swarm("preview")
    assert galera_swarm("ssh", "laptop-1", "docker ps -q") == running


@pytest.mark.usefixtures("running_sandbox")
def test_a_stack_of_0_3_0_forgets_the_personal_key_and_gets_its_copy(tmp_path: Path) -> None:
    key, dev = tmp_path / "key", dev_config()
    subprocess.run(["ssh-keygen", "-q", "-t", "rsa", "-N", "", "-f", key], check=True)
    added = sandbox("plain", "add", NAME, f"--key={key}.pub", "--user=deploy", "--reinstall")
    assert added.returncode == 0, added.stderr
    config = {"host": dev["host"], "database": dev["database"], "backup": {"enabled": False}}
    old = Stack(NAME, ROOT / f"Pulumi.{NAME}.yaml", config, program=checkout_of("fbccfe4", tmp_path / "old"))
    old.set("servers.existing", [json.loads(added.stdout) | {"name": "db-1", "keyFile": str(key)}])
    secret = key.read_text().splitlines()[9]
    try:
        Stack(NAME, old.config_file).run("init")
        old.up()
        assert secret in old.run("export", "--show-secrets").stdout
        assert "commit 10775433" in galera_swarm("up", "--yes", status=1)
        update_to_oldest(old, tmp_path)
        old.program = ROOT
        assert "the state is copied to db-1" in galera_swarm("up", "--yes")
        assert secret not in old.run("export", "--show-secrets").stdout
        old.run("rm", "--yes", "--force", "--preserve-config")
        galera_swarm("recover-state", "--yes")
        assert "would change nothing" in galera_swarm("preview")
        galera_swarm("down", "--yes", "--delete-data")
    finally:
        Stack(NAME, old.config_file).run("rm", "--yes", "--force", check=False)
        old.config_file.unlink(missing_ok=True)
        sandbox("plain", "remove", NAME)
