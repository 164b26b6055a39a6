"""States that Docker does not leave by itself, and that `up` repairs."""

import re
from collections.abc import Iterator

import pytest

from tests.e2e.stack import await_condition
from tests.faults.soak.faults import full_disk, power_cut, undo
from tests.faults.soak.site import Site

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


def test_a_firewall_script_that_deletes_all_chains(site: Site) -> None:
    spared, running, stopped = site.servers()
    daemon = spared.run("cat /run/docker.pid")
    for victim in (running, stopped):
        victim.run("iptables -w -P FORWARD ACCEPT; iptables -w -F; iptables -w -X || true")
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


def test_most_managers_stop_on_full_disks(site: Site) -> None:
    servers = site.servers()
    asks_error = "timeout 5 docker info -f '{{.Swarm.Error}}' || true"
    writes = "head -c 400000 /dev/urandom | timeout 5 docker config create c$(date +%s%N) - || true"

    def most_have_stopped() -> bool:
        return sum("manager stopped" in server.run(f"{writes}; {asks_error}") for server in servers) > 1

    try:
        full_disk(servers[1:], lambda: None)
        await_condition("two managers to stop", most_have_stopped, 180)
    finally:
        undo(servers)
    site.repeat_up()
    assert site.cluster.synced()
    nodes = "timeout 5 docker node ls || true"
    await_condition(
        "all managers to rejoin", lambda: all("Leader" in server.run(nodes) for server in servers), 120
    )


def test_a_task_that_a_worker_got_on_a_full_disk(site: Site) -> None:
    site.stack.set("servers.count", 4)
    site.repeat_up(times=1)
    manager, *_, victim = site.servers()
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
