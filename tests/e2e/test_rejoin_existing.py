"""`rejoin` and `up` repair an existing server. It boots systemd, and its Docker is its owner's."""

import json
import signal
import subprocess
import sys
from collections.abc import Iterator

import pytest

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.broken_servers import FLUSH_FILTER, HUNG, LOCKED
from tests.e2e.cloud import bring_images, sandbox
from tests.e2e.rejoin_steps import TABLE_FILE, assert_three_managers, await_rows, cause, run, write
from tests.e2e.stack import EngineRun, dev_config
from tests.faults.soak.site import Server, Site

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

NAME = "test-rejoin-own"
SHAPES = {f"{NAME}-1": ("--systemd", "--docker", "--user=deploy"), f"{NAME}-2": (), f"{NAME}-3": ()}


class ExistingSite(Site):
    def deploy(self) -> None:
        key, entries, dev = self.directory / "key", [], dev_config()
        key.unlink(missing_ok=True)
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key)], check=True)
        bring_images(Database().effective_image, LoadBalancer().image, Backup().agent_image)
        for number, (name, shape) in enumerate(SHAPES.items(), 1):
            done = sandbox("plain", "add", name, f"--key={key}.pub", "--reinstall", *shape)
            assert done.returncode == 0, done.stderr
            entries.append({**json.loads(done.stdout), "name": f"db-{number}", "keyFile": str(key)})
        self.stack.config = {"host": dev["host"], "database": dev["database"], "backup": {"enabled": False}}
        self.stack.set("servers.existing", entries)
        run(self, "up")
        self.outputs = self.stack.outputs()

    def servers(self) -> list[Server]:
        known = plain_servers(Docker(), layout := checkout_layout())
        ids = (known[name].guest_id for name in SHAPES)
        return [
            Server(f"db-{number}", guest_id, layout.container(guest_id))
            for number, guest_id in enumerate(ids, 1)
        ]

    def remove(self) -> None:
        self.stack.run("rm", "--yes", "--force", check=False)
        self.stack.config_file.unlink(missing_ok=True)
        sandbox("plain", "remove", *SHAPES)


@pytest.fixture(scope="module")
def site(running_sandbox: None) -> Iterator[Site]:
    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setenv("GALERA_SWARM_BACKEND", "file")
        made = ExistingSite(NAME)
        try:
            made.deploy()
            write(made)
            yield made
        finally:
            made.remove()


@pytest.mark.parametrize("flush", [FLUSH_FILTER, "iptables -w -t nat -F"], ids=["filter", "nat"])
def test_up_restores_dockers_chains_once_the_owners_containers_are_stopped(site: Site, flush: str) -> None:
    victim, *others = site.servers()
    rules = "{ iptables -w -S FORWARD; iptables -w -t nat -S PREROUTING; } | sort"
    before, engines = victim.run(rules), [server.run("cat /run/docker.pid") for server in others]
    victim.run(flush)
    assert "Docker's iptables chains are gone" in " ".join(run(site, "status", 2).split())
    assert "stop your own containers" in run(site, "preview")
    victim.run("docker kill owners-app")
    assert run(site, "up").count("restarting Docker") == 1
    assert victim.run(rules) == before
    assert [server.run("cat /run/docker.pid") for server in others] == engines
    await_rows(site)
    victim.run("docker start owners-app")


def test_a_server_rejoins_after_a_killed_run_and_keeps_what_is_its_owners(site: Site) -> None:
    victim = site.servers()[0]
    victim.run("docker network create owners && docker network connect owners owners-app")
    table = victim.run(TABLE_FILE)
    cause(site, LOCKED)
    victim.run("docker start owners-app")
    assert "stop your own containers" in run(site, "rejoin --server db-1 --yes", 1)
    victim.run("docker kill owners-app")
    assert "would delete your own containers" in run(site, "rejoin --server db-1 --reset-docker --yes", 1)

    cause(site, HUNG)
    killed = EngineRun([sys.executable, "-m", "galera_swarm", "rejoin", "--server=db-1", "--yes", "-s", NAME])
    killed.wait_for("the host's preparation", lambda: killed.has_printed("preparing the host"))
    killed.kill(signal.SIGKILL)
    run(site, "rejoin --server db-1 --yes")

    await_rows(site)
    assert_three_managers(site)
    assert victim.run(TABLE_FILE) == table
    victim.run("docker start owners-app")
