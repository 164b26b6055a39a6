"""Deploys a stack with a released version, and takes it over with today's program."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from components.dead_peers import MEMBER_SYSCTLS
from galera_swarm.settings import default_tls, stack_file
from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster
from tests.e2e.full_stack import images_of
from tests.e2e.ledger import Ledger, ask
from tests.e2e.releases import IMAGES, checkout_of
from tests.e2e.stack import ROOT, Stack, await_condition, temporary_stack

#: Resources that are changed in place, if at all.
NEVER_REPLACED = re.compile(
    r"softlayer:|swarm:Node|index/network:Network|index/volume:Volume|galera:ClusterBirth"
    r"|index/service:Service::galera-\d+$"
)
PAUSE_SECONDS = 30.0
"""Longest time without a write while the members restart in turn, on a machine that is busy."""
ROWS = "SELECT text FROM kept.t ORDER BY n"


@contextmanager
def deployed_by(release: str, directory: Path, *services: str) -> Iterator[Stack]:
    """Yield the release's dev stack with these services on and two rows in it, still run by the release."""
    program = checkout_of(release, directory / release)
    config = dict(stack_file.read(program / "Pulumi.dev.yaml"))
    config |= {service: {"enabled": True} for service in services}
    bring_images(*IMAGES[release], *images_of(config), timeout=2700)
    del config["cloud"]
    with temporary_stack("released", directory, **config, servers__hostnamePrefix="old") as stack:
        stack.program = program
        stack.up()
        cluster = Cluster.of(stack.outputs())
        for statement in (
            "CREATE DATABASE kept",
            "CREATE TABLE kept.t (n INT PRIMARY KEY, text VARCHAR(20)) ENGINE=InnoDB",
            "INSERT INTO kept.t VALUES (1, 'größer'), (2, NULL)",
        ):
            cluster.ask(cluster.members[0], statement)
        yield stack


def volumes_and_networks(cluster: Cluster) -> set[tuple[str, str]]:
    """Return each server's named volumes and overlay networks, with IDs that a replacement would change."""
    # Not Docker's CreatedAt: in 20.10 it moves with the volume's content.
    listed = (
        "cd /var/lib/docker/volumes &&"
        " stat -c '%n %i %w' $(docker volume ls -q | grep -vE '^[0-9a-f]{64}$') &&"
        " docker network ls --filter driver=overlay --format '{{.Name}} {{.ID}}'"
    )
    return {
        (member.hostname, line)
        for member in cluster.members
        for line in cluster.on(member, listed).splitlines()
    }


def has_sysctls(cluster: Cluster) -> bool:
    """Return whether every member has today's sysctls, which the services of early releases do not define."""
    files = " ".join(f"/proc/sys/{key.replace('.', '/')}" for key in MEMBER_SYSCTLS)
    read = f"docker exec $(docker ps -q --filter label=com.docker.swarm.service.name={{}}) cat {files}"
    found = (cluster.on(member, read.format(member.service)).split() for member in cluster.members)
    return all(values == [*MEMBER_SYSCTLS.values()] for values in found)


def take_over(stack: Stack, client_host: str = "%") -> Ledger:
    """Run today's `up` under a writing client. It must replace nothing that holds data, and lose no write."""
    before = stack.outputs()
    cluster = Cluster.of(before)
    kept, rows = volumes_and_networks(cluster), cluster.ask(cluster.members[0], ROWS)
    stack.program = ROOT

    not_in_place = [urn for kind, urns in stack.changes().items() if kind != "update" for urn in urns]
    assert [urn for urn in not_in_place if NEVER_REPLACED.search(urn)] == []
    with Ledger(cluster.endpoints, cluster.password, client_host=client_host) as ledger:
        stack.up()
        if default_tls.OUTPUT in stack.outputs():
            stack.up()
        ledger.await_writes()

    assert len(ledger.acknowledged) > 100
    now = stack.outputs()
    assert set(before) <= set(now)
    same = ["servers", *(name for name in before if "Password" in name)]
    assert [name for name in same if now[name] != before[name]] == []
    assert now["topology"]["topology"]["tls"] == "required"
    assert now["database"]["clusterUuid"] == before["database"]["clusterUuid"]
    cluster = Cluster.of(now)  # the members have moved to ports of their own
    assert kept - volumes_and_networks(cluster) == set()
    for endpoint in cluster.endpoints:
        assert ledger.lost_on(endpoint) == set()
        assert ask(endpoint, cluster.password, ROWS) == rows
    cluster.await_synced(60)  # a backup desyncs its member for a moment
    await_condition("the members' sysctls", lambda: has_sysctls(cluster), 60)
    assert stack.changes() == {}
    return ledger
