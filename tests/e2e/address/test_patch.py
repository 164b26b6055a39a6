"""`galera-swarm patch` with real packages and reboots, under a client that writes to the virtual IP."""

import re
import signal

import pytest

from tests.e2e.address.packages import installed, publish
from tests.e2e.address.site import Site
from tests.e2e.stack import EngineRun

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(3000)]


def test_unattended_upgrades_leave_docker_alone(site: Site) -> None:
    member = site.cluster.members[0]
    install = "apt-get install -y -qq --no-install-recommends unattended-upgrades"
    site.cluster.on(
        member, f"export DEBIAN_FRONTEND=noninteractive; {install} || {{ apt-get update && {install}; }}"
    )
    for version in (1, 2):
        for name in ("containerd-sample", "docker-sample", "other-sample"):
            publish(site, member, name, version)
    any_origin = 'Unattended-Upgrade::Origins-Pattern { "origin=*"; };'
    site.cluster.on(
        member, f"echo '{any_origin}' >/etc/apt/apt.conf.d/60test; apt-get update; unattended-upgrade"
    )
    versions = [installed(site, member, f"{name}-sample") for name in ("containerd", "docker", "other")]
    site.cluster.on(member, "dpkg --purge containerd-sample docker-sample other-sample")
    assert versions == ["1 installed", "1 installed", "2 installed"]


def test_patch_stops_at_a_failure_continues_after_a_kill_and_reboots_only_where_needed(site: Site) -> None:
    cluster, writer = site.cluster, site.writer()
    site.move_address_to(writer)
    first, second = (member for member in cluster.members if member != writer)
    for member in cluster.members:
        publish(site, member, "sample", 1)
        publish(site, member, "sample", 2, "test ! -e /root/broken")
        cluster.on(member, "touch /run/same-boot")
    cluster.on(first, "touch /root/broken")
    cluster.on(writer, "setsid sample 9999 >/dev/null 2>&1 </dev/null &")
    assert site.run("patch", "--dry-run").count("1 update (sample)") == 3

    with site.writing("patch"):
        output = site.run("patch", status=1)
        assert f"{first.hostname}: installing the updates failed" in output
        assert [installed(site, member, "sample") for member in (second, writer)] == 2 * ["1 installed"]

        cluster.on(first, "rm /root/broken")
        run = EngineRun(site.command("patch"))
        run.wait_for("the reboot", lambda: run.has_printed(f"{writer.hostname}: rebooting"), timeout=1500)
        run.kill(signal.SIGKILL)
        assert re.findall(r"(\S+): draining …", "\n".join(run.lines)) == [
            member.hostname for member in (first, second, writer)
        ]
        assert run.has_printed("replaced files are in use by sample")

        assert "1 of 3 servers patched" in site.run("patch")

    assert [installed(site, member, "sample") for member in cluster.members] == 3 * ["2 installed"]
    assert [member for member in cluster.members if cluster.on(member, "ls /run/same-boot || true")] == [
        first,
        second,
    ]
    assert cluster.synced()
    assert "nothing to do" in site.run("patch")


@pytest.mark.long
def test_a_reboot_is_refused_while_another_member_is_down(site: Site) -> None:
    cluster = site.cluster
    down, chosen = (member for member in cluster.members if member != site.writer())
    publish(site, chosen, "sample", 1)
    cluster.on(chosen, "touch /run/same-boot")
    cluster.stop(down)
    try:
        output = site.run("patch", "--reboot", "--server", chosen.hostname, status=1)
        assert f"{down.name} is not running" in output
        assert "draining" not in output
    finally:
        cluster.start(down)
        cluster.await_recovered()
    assert "1 rebooted" in site.run("patch", "--reboot", "--server", chosen.hostname)
    assert not cluster.on(chosen, "ls /run/same-boot || true")
