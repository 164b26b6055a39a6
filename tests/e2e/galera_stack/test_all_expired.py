"""The runbook for members in mode homogeneous without TLS that are all down, and whom etcd refuses."""

import re
from pathlib import Path

import pytest

from galera_swarm.settings.model.etcd import Etcd
from tests.e2e.cloud import bring_images
from tests.e2e.cluster import Cluster
from tests.e2e.ended_certificates import all_ended
from tests.e2e.galera_service.authority import Authority
from tests.e2e.stack import ROOT, await_condition, temporary_stack
from tests.e2e.witness import witnessed

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

TARGET = "/run/secrets/galera_etcd_certificate"
SECRET = (
    "docker service inspect galera --format '{{range .Spec.TaskTemplate.ContainerSpec.Secrets}}"
    '{{if eq .File.Name "' + TARGET + """"}}{{.SecretName}}{{end}}{{end}}'"""
)


def give_an_ended_one(cluster: Cluster, place: Path) -> None:
    """Gives all members an expired certificate at once, as if they had started after its expiry."""
    Authority(place, days=-1).lay("ended", days=-2)
    cluster.on(
        cluster.members[0],
        f"printf '%s' '{(place / 'ended').read_text()}' | docker secret create ended -"
        f" && docker service update --detach --update-parallelism 0 --secret-rm $({SECRET})"
        f" --secret-add source=ended,target={TARGET} galera",
    )


def test_the_command_of_the_manual_brings_them_back(running_sandbox: None, tmp_path: Path) -> None:
    (command,) = re.findall(
        r"docker service update .*parallelism.*", (ROOT / "docs/runbooks/services.md").read_text()
    )
    bring_images(Etcd().image)
    with temporary_stack(
        "expired",
        tmp_path,
        servers__hostnamePrefix="expired",
        network__subnet="172.16.109.0/24",
        database__mode="homogeneous",
        database__tls={"clients": "none"},
        etcd__enabled=True,
    ) as stack:
        stack.up(timeout=1800)
        cluster = Cluster.of(stack.outputs())
        manager = cluster.members[0]
        with witnessed(cluster):
            all_ended(stack, cluster, tmp_path)
            give_an_ended_one(cluster, tmp_path)
            await_condition(
                "etcd's refusal",
                lambda: all(
                    "etcd does not answer" in cluster.evidence(member, 30) for member in cluster.members
                ),
                timeout=240,
            )
            run = stack.start("up", "--yes", "--skip-preview")
            await_condition("a new certificate", lambda: cluster.on(manager, SECRET) != "ended", timeout=600)
            cluster.on(manager, command)
            run.process.wait(timeout=900)
            stack.up()
            assert cluster.synced()
        assert stack.changes() == {}
