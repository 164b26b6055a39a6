"""The repairs of existing servers on one stack, by the commands that the manual prints.

Of four servers the first is removed. db-3 gets a larger disk, and survives the loss of the other two.
The tests run in order.
"""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from tests.e2e.cloud import kill_servers, sandbox
from tests.e2e.existing_site import NAME, Site
from tests.e2e.ledger import Ledger, ask, synced, wsrep
from tests.e2e.stack import ROOT, Stack, await_condition, dev_config

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

MACHINES = ("db-1", "db-2", "db-3", "db-4")
ALL = (*MACHINES, "spare")
UP = "galera-swarm up"


def printed(page: str, heading: str) -> list[str]:
    """Return the blocks of commands in one section of the manual."""
    section = (ROOT / "docs" / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```sh\n(.*?)```", section, re.DOTALL)


def add_machines(key: Path) -> dict[str, dict[str, Any]]:
    def add(name: str) -> dict[str, Any]:
        disk = ["--disk=10"] if name == "db-3" else []
        done = sandbox("plain", "add", f"{NAME}-{name}", f"--key={key}.pub", "--reinstall", *disk)
        assert done.returncode == 0, done.stderr
        return {**json.loads(done.stdout), "keyFile": str(key)}

    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key)], check=True)
    with ThreadPoolExecutor() as pool:
        return dict(zip(ALL, pool.map(add, ALL), strict=True))


def stack_file() -> Stack:
    dev = dev_config()
    # Growing a mounted ext4 takes CAP_SYS_RESOURCE, which the sandbox's servers lack.
    host = dev["host"] | {"dataDisk": {"filesystem": "btrfs"}}
    config = {"host": host, "database": dev["database"], "loadBalancer": {"enabled": True}}
    config["backup"] = {"enabled": False}
    return Stack(name=NAME, config_file=ROOT / f"Pulumi.{NAME}.yaml", config=config)


@pytest.fixture(scope="module")
def site(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    file = stack_file()
    try:
        yield Site(file, add_machines(tmp_path_factory.mktemp("keys") / "key"))
    finally:
        environment = {**os.environ, "GALERA_SWARM_BACKEND": "file"}
        forget = file.command("rm", "--yes", "--force")
        subprocess.run(forget, cwd=ROOT, env=environment, capture_output=True, check=False)
        file.config_file.unlink(missing_ok=True)
        sandbox("plain", "remove", *(f"{NAME}-{name}" for name in ALL))


def test_four_servers_are_deployed(site: Site) -> None:
    site.configure(*MACHINES)
    assert "4 of 4 members Synced" in site.run(UP)
    site.run("galera-swarm sql -e 'CREATE TABLE demo.kept (id INT PRIMARY KEY) SELECT 1 AS id'")


def test_the_first_server_is_removed_while_a_client_writes_to_it(site: Site) -> None:
    (members, password), running = site.members(), site.containers(*MACHINES[1:])
    site.configure(*MACHINES[1:])
    with Ledger(members, password) as ledger:
        assert "3 of 3 members Synced" in site.run(f"{UP} --yes")
        before = len(ledger.acknowledged)
        await_condition("further writes", lambda: len(ledger.acknowledged) > before, 120)
    assert [ledger.lost_on(member) for member in members[1:]] == [set()] * 3
    assert site.containers(*MACHINES[1:]) == running
    assert site.on("db-1", "ls -d /var/lib/galera-swarm /run/docker.pid 2>/dev/null; true") == ""
    site.assert_members(2, 3, 4, rows=[1])
    site.run("galera-swarm status")


def test_the_filesystem_follows_its_disk(site: Site) -> None:
    running, layout = site.containers("db-3"), checkout_layout()
    (image,) = layout.disks.glob(f"{plain_servers(Docker(), layout)[f'{NAME}-db-3'].guest_id}-xvdc.img")
    os.truncate(image, 12 * 1024**3)
    site.on("db-3", "losetup --set-capacity /dev/xvdc")
    (commands,) = printed("how-to/existing-servers.md", "Grow a disk")
    screen = site.run(commands)
    assert "its data disk has grown from 10 to 12 GiB" in screen
    assert screen.splitlines()[-1].split()[1] == "12G"
    assert site.containers("db-3") == running


def test_the_survivor_of_three_servers_takes_over(site: Site) -> None:
    (_, survivor, _), password = site.members()
    kill_servers(site.container("db-2"), site.container("db-4"))
    await_condition(
        "the loss of the quorum", lambda: wsrep(survivor, password).get("wsrep_cluster_size") == "1", 120
    )
    # A swarm leader notices later than Galera. Until then, the quorum guard refuses with its own message.
    nodes = "timeout 20 docker node ls -q 2>/dev/null; true"
    await_condition("the loss of the swarm's leader", lambda: not site.on("db-3", nodes).strip(), 120)
    site.configure("db-3")
    refusal = site.run("galera-swarm preview", status=1)
    assert "have not formed a Primary component without them" in refusal
    assert "the swarm has no leader without them" in refusal

    site.run("galera-swarm promote --yes")
    ask(survivor, password, "INSERT INTO demo.kept VALUES (2)")
    force = printed("runbooks/servers.md", "Most servers are lost")[0]
    site.run(force.replace("10.141.0.13", site.entries["db-3"]["privateIp"]))
    await_condition("the survivor Synced", lambda: synced([survivor], password), 300, every=1)


def test_the_stack_is_rebuilt_around_the_survivor_and_shuts_out_a_lost_server(site: Site) -> None:
    (uninstall,) = printed("runbooks/servers.md", "A lost server comes back")
    site.configure(*MACHINES[1:], db_2="db-1", db_4="spare")
    site.on("db-1", "rm -rf /var/lib/docker/volumes/galera-data")
    rebuild = printed("runbooks/servers.md", "Most servers are lost")[-1]
    assert "3 of 3 members Synced" in site.run(rebuild.replace(UP, f"{UP} --yes"))
    site.start("db-2")
    site.run("galera-swarm sql -e 'INSERT INTO demo.kept VALUES (3)'")
    site.assert_members(2, 3, 4, rows=[1, 2, 3])
    for machine in ("db-1", "db-3", "spare"):
        address = site.entries[machine]["privateIp"]
        assert site.on("db-2", f"timeout 2 bash -c '</dev/tcp/{address}/2377'; echo $?").strip() == "124"
    nodes = site.on("db-3", "docker node ls --format '{{.Status}} {{if .ManagerStatus}}manager{{end}}'")
    assert nodes.splitlines() == ["Ready manager"] * 3, site.on(
        "db-3", "docker node inspect $(docker node ls -q)"
    )
    site.on("db-2", uninstall)


def test_a_dead_server_is_removed_from_the_middle(site: Site) -> None:
    kill_servers(site.container("db-3"))
    site.configure("db-2", "db-4", db_2="db-1", db_4="spare")
    assert "2 of 2 members Synced" in site.run(f"{UP} --yes")
    site.assert_members(2, 4, rows=[1, 2, 3])
