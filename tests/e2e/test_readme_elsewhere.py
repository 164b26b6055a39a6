"""The README on the other releases of Debian, and for an ordinary user with existing servers."""

import json
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from galera_swarm.sandbox.nodes.image_sources import RELEASES, TRIXIE, Release
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.cloud import bring_images, sandbox
from tests.e2e.fresh_machine import FreshMachine, Terminal, fresh_machine
from tests.e2e.readme import ANSWERS, blocks, follow_as_root

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(5400)]

OTHER_RELEASES = [release for release in RELEASES if release != TRIXIE]
SERVERS = [f"test-readme-{number}" for number in (1, 2, 3)]


@pytest.mark.parametrize("release", OTHER_RELEASES, ids=lambda release: release.name)
def test_root_follows_the_readme(release: Release) -> None:
    follow_as_root(release)


@pytest.fixture
def ordinary_user(running_sandbox: None) -> Iterator[FreshMachine]:
    try:
        with fresh_machine(TRIXIE, user="ann") as machine:
            yield machine
    finally:
        sandbox("plain", "remove", *SERVERS)


def existing_servers(machine: FreshMachine, public_key: Path) -> dict[str, object]:
    """Create servers that accept a new SSH key of the user, and return a stack file that lists them."""
    bring_images(
        Database().effective_image,
        LoadBalancer().image,
        Backup().image,
        Backup().store_image,
        Backup().agent_image,
    )
    new_key = "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519; cat ~/.ssh/id_ed25519.pub"
    public_key.write_text(machine.run(f"mkdir -m 700 ~/.ssh; {new_key}", user=machine.user))
    servers = []
    for name in SERVERS:
        added = sandbox("plain", "add", name, f"--key={public_key}", "--user=deploy", "--reinstall")
        assert added.returncode == 0, added.stderr
        servers.append(json.loads(added.stdout))
    sections = {
        "servers": {"existing": servers},
        "host": {"registryMirrors": ["http://10.141.0.2:5000"]},
        "database": {"bufferPoolMb": 128},
    }
    return {"config": {f"galera-swarm:{name}": section for name, section in sections.items()}}


def test_an_ordinary_user_deploys_to_existing_servers(ordinary_user: FreshMachine, tmp_path: Path) -> None:
    """The README sends this user from its installation block to the page about existing servers."""
    machine = ordinary_user
    ((as_root, *installation),) = (block for block in blocks("README.md") if "pipx" in block[0])
    page = blocks("docs/how-to/existing-servers.md")
    (removal,) = (line for block in page for line in block if "--delete-data" in line)
    with closing(Terminal(machine, ANSWERS, user="root")) as administrator:
        administrator.type(as_root)
    with closing(Terminal(machine, ANSWERS)) as terminal:
        for line in installation:
            terminal.type(line)
        stack_file = json.dumps(existing_servers(machine, tmp_path / "key.pub"))
        machine.run("cat >db/Pulumi.prod.yaml", user=machine.user, stdin=stack_file.encode())
        shown = {line: terminal.type(line) for line in page[0]}
        assert "3 of 3 members Synced" in shown["galera-swarm up --stack prod"]
        assert "members: 3" in terminal.type("galera-swarm sql --stack prod")
        assert "stack prod is destroyed" in terminal.type(removal)
