"""A stack with one server that was left alone for years. Back-dated certificates replace the wait."""

import re
import shlex
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from galera_swarm.cli.commands.main import PARTLY_DONE
from providers.pki.x509 import end_of
from tests.e2e.ended_certificates import all_ended
from tests.e2e.galera_service.authority import Authority
from tests.e2e.stack import ROOT, await_condition
from tests.faults.soak.checks import succeeds
from tests.faults.soak.site import Site

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

NODE = "/var/lib/docker/swarm/certificates/swarm-node"


@pytest.fixture(scope="module")
def site(running_sandbox: None) -> Iterator[Site]:
    made = Site("aged")
    made.settings = {"servers.count": 1, "backup.enabled": True, "backup.passwordStored": True}
    try:
        made.deploy()
        table = "CREATE TABLE demo.kept (n INT PRIMARY KEY) SELECT 7 n"
        made.cluster.ask(made.cluster.members[0], table)
        yield made
    finally:
        made.remove()


def comes_back(site: Site) -> None:
    cluster, (member,) = site.cluster, site.cluster.members
    site.repeat_up(times=1)
    assert cluster.status(member)["wsrep_cluster_state_uuid"] == cluster.uuid
    assert cluster.ask(member, "SELECT n FROM demo.kept") == [(7,)]
    assert not list(succeeds(site, "backup"))


def test_after_three_years_one_up_is_enough(site: Site, tmp_path: Path) -> None:
    certificate = site.servers()[0].run(f"cat {NODE}.crt")
    assert end_of(certificate) > datetime.now(UTC) + timedelta(days=9 * 365)
    all_ended(site.stack, site.cluster, tmp_path, "clients")
    comes_back(site)


def test_up_replaces_the_short_lived_certificates_of_an_older_swarm(site: Site) -> None:
    (server,) = site.servers()
    server.run("docker swarm ca --rotate --quiet --cert-expiry 2160h")
    assert end_of(server.run(f"cat {NODE}.crt")) < datetime.now(UTC) + timedelta(days=91)
    assert "node certificates" in site.command("status").stdout
    containers = server.run("docker ps -q --filter label=com.docker.swarm.task")
    comes_back(site)
    assert end_of(server.run(f"cat {NODE}.crt")) > datetime.now(UTC) + timedelta(days=9 * 365)
    assert server.run("docker ps -q --filter label=com.docker.swarm.task") == containers
    assert "node certificates" not in site.command("status").stdout


def test_the_runbook_replaces_a_swarm_whose_certificates_have_expired(site: Site, tmp_path: Path) -> None:
    (server,) = site.servers()
    expired = Authority(tmp_path, days=-10)  # Docker checks the dates before the issuer
    server.run(f"echo '{expired.certificate}' >{NODE}.crt && echo '{expired.key}' >{NODE}.key")
    server.run("service docker restart >/dev/null 2>&1")
    error = "docker info --format '{{.Swarm.Error}}' || true"
    await_condition("Docker's error", lambda: "certificate has expired" in server.run(error), 180, 2)
    page = (ROOT / "docs/runbooks/servers.md").read_text()
    steps = page.partition("## All node certificates have expired")[2].split("```")[1]
    steps = steps.replace("db-1", server.name).replace("10.141.0.11", site.cluster.endpoints[0].host)
    for line in re.findall(r"^galera-swarm (?!up)(.*)", steps, re.MULTILINE):
        words = shlex.split(line.replace("--stack dev", ""), comments=True)
        if words[:2] == ["run", "pulumi"]:
            site.stack.run(*words[2:])
        else:
            done = site.command(*words)
            assert done.returncode in (0, PARTLY_DONE), done.stderr
    comes_back(site)
