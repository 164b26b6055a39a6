"""States that Docker does not leave by itself, which `up` repairs, and the guards of its repairs."""

import re
from collections.abc import Iterator
from itertools import pairwise

import pytest

from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.lifecycle.teardown import remove_services_at_once
from galera_swarm.settings.model.etcd import Etcd
from tests.e2e.broken_servers import FLUSH_FILTER
from tests.e2e.cloud import bring_images
from tests.e2e.stack import await_condition
from tests.faults.soak.faults import full_disk, power_cut, undo
from tests.faults.soak.site import Server, Site

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

#: Holds new containers at the moment at which their ports are reserved. The mount ends with the next boot.
HOLD_STARTS = """
cp "$(command -v runc)" /opt/runc
printf '%s\\n' '#!/bin/sh' 'case "$*" in *" create "*) touch /opt/held; exec sleep 600;; esac' \\
  'exec /opt/runc "$@"' >/opt/holding
chmod +x /opt/holding && mount --bind /opt/holding "$(command -v runc)"
docker kill $(docker ps -qf name=galera-)
until [ -e /opt/held ]; do sleep 0.2; done
"""
#: Frees the 128 MB that the Raft log has reserved, which writes would take minutes to use up.
#: With mode 4, `sysseek` finds the end of the data.
RELEASE_RAFT_SPACE = """
for file in /var/lib/docker/swarm/raft/wal*/*; do
  used=$(perl -e 'print sysseek(STDIN, 0, 4) + 0' <"$file")
  fallocate -p -o $((used + 1000000)) -l 64M "$file"
done
"""


@pytest.fixture(scope="module")
def site(running_sandbox: None) -> Iterator[Site]:
    made = Site("test-engines")
    made.settings = {}
    try:
        made.deploy()
        yield made
    finally:
        made.remove()


def test_a_power_cut_while_a_container_starts(site: Site) -> None:
    victim = site.servers()[0]
    victim.run(HOLD_STARTS)
    power_cut([victim], lambda: None)
    undo([victim])
    await_condition("Docker to refuse the member's port", site.has_refused_port, 180, every=2)
    assert f"{victim.name}: Docker has lost a port; Docker restarts" in site.command("preview").stdout
    assert not site.cluster.synced()
    repaired = site.up()
    assert repaired.returncode == 0, repaired.stdout + repaired.stderr
    assert (repaired.stdout + repaired.stderr).count("restarting Docker") == 1
    assert site.cluster.synced()
    again = site.up()
    assert "restarting Docker" not in again.stdout + again.stderr


def test_most_managers_stop_on_full_disks(site: Site) -> None:
    """Precedes any restart of Docker on these servers, after which their managers recover by themselves."""
    servers = site.servers()
    asks_error = "timeout 5 docker info -f '{{.Swarm.Error}}' || true"
    write = "head -c 400000 /dev/urandom | timeout 5 docker config create c$(date +%s%N) -"
    writes = f"for _ in $(seq 20); do {write} || break; done"

    def most_have_stopped() -> bool:
        return sum("manager stopped" in server.run(f"{writes}; {asks_error}") for server in servers) > 1

    for server in servers[1:]:
        server.run(RELEASE_RAFT_SPACE)
    try:
        full_disk(servers[1:], lambda: None)
        await_condition("two managers to stop", most_have_stopped, 420)
    finally:
        undo(servers)
    site.repeat_up()
    assert site.cluster.synced()
    nodes = "timeout 5 docker node ls || true"
    await_condition(
        "all managers to rejoin", lambda: all("Leader" in server.run(nodes) for server in servers), 120
    )


def test_a_firewall_script_that_deletes_all_chains(site: Site) -> None:
    spared, running, stopped = site.servers()
    daemon = spared.run("cat /run/docker.pid")
    for victim in (running, stopped):
        victim.run(FLUSH_FILTER)
    await_condition(
        "the stack's rules",
        lambda: all("GALERA-SWARM" in victim.run("iptables -w -S INPUT") for victim in (running, stopped)),
        30,
    )
    stopped.run("docker stop -t 120 $(docker ps -qf name=galera-)")
    assert f"{stopped.name}: Docker's iptables chains are gone" in site.command("preview").stdout
    repaired = site.up()
    shown = repaired.stdout + repaired.stderr
    assert repaired.returncode == 0, shown
    steps = re.findall(r"^(?:(\S+): restarting Docker.*|waiting for (\S+))$", shown, re.MULTILINE)
    assert steps == [(stopped.name, ""), ("", stopped.name), (running.name, ""), ("", running.name)], shown
    assert site.cluster.synced()
    assert spared.run("cat /run/docker.pid") == daemon


@pytest.fixture(scope="module")
def servers(site: Site) -> list[Server]:
    """The three managers. From now on they also run etcd, and a fourth server is a worker."""
    bring_images(Etcd().image, timeout=1500)
    site.stack.set("etcd.enabled", True)
    site.stack.set("servers.count", 4)
    site.repeat_up(times=1)
    return site.servers()[:3]


def test_a_task_that_a_worker_got_on_a_full_disk(site: Site, servers: list[Server]) -> None:
    manager, victim = servers[0], site.servers()[-1]
    if "btrfs" not in victim.run("findmnt -no FSTYPE /var/lib/docker"):
        pytest.skip("a full ext4 still lets Docker overwrite its store of tasks")
    manager.run("docker service scale galera-4=0")
    await_condition("its member to stop", lambda: not victim.run("docker ps -qf name=galera-"), 120)
    try:
        full_disk([victim], lambda: None)
        manager.run("docker service scale --detach galera-4=1")
        await_condition("a lost task", site.has_lost_task, 180, every=2)
    finally:
        undo([victim])
    repaired = site.up()
    assert repaired.returncode == 0, repaired.stdout + repaired.stderr
    assert f"{victim.name}: Docker has lost a task" in repaired.stdout + repaired.stderr
    assert site.cluster.synced()


def started(server: Server, service: str) -> str:
    """Return when the service's running container started; empty if there is none."""
    listed = f"docker ps -qf label=com.docker.swarm.service.name={service}"
    return server.run(f"{listed} | xargs -r docker inspect -f '{{{{.State.StartedAt}}}}'").strip()


def test_load_balancers_that_were_changed_by_hand_restart_in_turn(site: Site, servers: list[Server]) -> None:
    manager, names = servers[0], [f"load-balancer-{n}" for n in (1, 2, 3)]
    manager.run("".join(f"docker service update -q --env-add BY_HAND=1 {name} & " for name in names) + "wait")
    repaired = site.up()
    assert repaired.returncode == 0, repaired.stdout + repaired.stderr
    inspect = f"docker service inspect {' '.join(names)} -f"
    assert "BY_HAND" not in manager.run(f"{inspect} '{{{{json .Spec}}}}'")
    updated = manager.run(f"{inspect} '{{{{json .UpdateStatus.StartedAt}}}}'").replace('"', "").split()
    restarts = sorted(zip(updated, map(started, servers, names, strict=True), strict=True))
    assert all(began < ended for began, ended in restarts), restarts
    assert all(ended < began for (_, ended), (began, _) in pairwise(restarts)), restarts


def test_no_repair_restarts_what_a_quorum_needs(site: Site, servers: list[Server]) -> None:
    manager, flushed, _ = servers
    manager.run("docker service update -q --env-add BY_HAND=1 etcd-1 && docker service scale etcd-3=0")
    flushed.run(FLUSH_FILTER)
    voter, daemon = started(manager, "etcd-1"), flushed.run("cat /run/docker.pid")
    refused = site.up()
    shown = " ".join((refused.stdout + refused.stderr).split())
    assert refused.returncode == 1, shown
    assert "etcd-1 is not restarted for this change: etcd-3 is already down" in shown
    assert f"{flushed.name}: not restarted; etcd would lose its quorum" in shown
    assert started(manager, "etcd-1") == voter

    manager.run("docker service scale etcd-3=1 galera-3=0")
    await_condition("a member to stop", lambda: not started(servers[2], "galera-3"), 120)
    refused = site.up()
    assert refused.returncode != 0
    assert "not restarted; run up again when all members are Synced" in refused.stdout + refused.stderr
    assert flushed.run("cat /run/docker.pid") == daemon

    manager.run("docker service scale galera-3=1")
    site.cluster.await_synced(420)
    repaired = site.up()
    assert repaired.returncode == 0, repaired.stdout + repaired.stderr
    assert started(manager, "etcd-1") != voter
    assert flushed.run("cat /run/docker.pid") != daemon


def test_up_starts_from_the_data_after_an_interrupted_down(site: Site, servers: list[Server]) -> None:
    first = site.cluster.members[0]
    site.cluster.ask(site.cluster.members[-1], "CREATE DATABASE outlasts")
    stack = EngineStack.open(site.stack.name)
    assert remove_services_at_once(stack, stack.resources())
    left = servers[0].run("docker service ls --format '{{.Name}}'").split()
    assert sorted(left) == ["etcd-1", "etcd-2", "etcd-3", "galera-1"]
    await_condition(
        "a single member", lambda: site.cluster.status(first).get("wsrep_cluster_size") == "1", 120
    )
    servers[0].run("docker service rm galera-1")  # Pulumi's next step
    await_condition("its stop", lambda: not started(servers[0], "galera-1"), 120)

    site.repeat_up(times=1)
    assert site.cluster.synced()
    site.cluster.ask(first, "DROP DATABASE outlasts")
