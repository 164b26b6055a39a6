"""Certificates of a deployed database: a CA rotation without a pause, and certificates that have expired."""

import subprocess
from pathlib import Path

import pytest

from providers.pki import parted
from providers.pki.succession import STEP_VARIABLE
from tests.e2e.cluster import Cluster
from tests.e2e.encryption import believes, changes_over_and_back
from tests.e2e.ended_certificates import all_ended
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_stack.conftest import IMAGE
from tests.e2e.stack import Stack, await_condition
from tests.e2e.witness import watched, witnessed

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]


def test_the_client_of_the_readme_verifies(stack: Stack, cluster: Cluster, tmp_path: Path) -> None:
    def client_output(authority: str) -> str:
        (tmp_path / "authority.pem").write_text(authority)
        first = cluster.endpoints[0].for_clients
        done = subprocess.run(
            [
                *("docker", "run", "--rm", "--interactive", "--network=host", "--entrypoint=mariadb"),
                *(
                    f"--volume={tmp_path}:/here:ro",
                    "--workdir=/here",
                    IMAGE,
                    "--defaults-file=/here/login.cnf",
                ),
                *("--host", first.host, f"--port={first.port}", "--user", "root"),
                *("--ssl-ca=authority.pem", "--ssl-verify-server-cert"),
            ],
            input="SHOW STATUS LIKE 'Ssl_version'",
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        return done.stdout + done.stderr

    quoted = cluster.password.replace("\\", "\\\\").replace('"', '\\"')
    (tmp_path / "login.cnf").write_text(f'[client]\npassword="{quoted}"\n')
    assert "TLSv1.3" in client_output(stack.outputs()["databaseAuthority"])
    assert "ERROR 2026" in client_output(Authority(tmp_path).certificate)


@pytest.mark.long
def test_members_change_over_from_tls_and_back(stack: Stack, cluster: Cluster) -> None:
    changes_over_and_back(stack, cluster)


@pytest.mark.long
def test_a_certificate_of_ones_own_comes_and_goes_without_a_restart(
    stack: Stack, cluster: Cluster, tmp_path: Path
) -> None:
    before, own = cluster.containers(), Authority(tmp_path)

    def bring(*addresses: str) -> None:
        own.lay("own.pem", *addresses, names=("www.example.com",))
        certificate, end, key = (tmp_path / "own.pem").read_text().partition("-----END CERTIFICATE-----\n")
        given = {"certificate": certificate + end, "key": key, "authority": own.certificate}
        stack.set("database.tls", {"clients": "optional", "members": "required", **given})

    bring()
    assert "but no name of this stack" in " ".join(stack.up(check=False).stdout.split())
    bring(*(endpoint.host for endpoint in cluster.endpoints))
    stack.up()
    await_condition("ours", lambda: believes(cluster, own.certificate), timeout=30)
    assert stack.outputs()["databaseAuthority"] == own.certificate
    assert stack.changes() == {}
    stack.set("database.tls", {"clients": "optional", "members": "required"})
    stack.up()
    stacks = stack.outputs()["databaseAuthority"]
    assert stacks != own.certificate
    await_condition("the stack's", lambda: believes(cluster, stacks), timeout=30)
    assert cluster.containers() == before


@pytest.mark.long
def test_the_ca_is_rotated_in_three_steps_under_writing_clients(
    stack: Stack, cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    old, before = stack.outputs()["database"]["authority"], cluster.containers()
    assert believes(cluster, old)
    for step, is_old, is_new, restarts in (
        ("trust", True, False, False),
        ("use", False, True, False),
        ("forget", False, True, True),
    ):
        with witnessed(cluster) as witness, watched(witness.ledger) as watch, monkeypatch.context() as asked:
            asked.setenv(STEP_VARIABLE, step)
            stack.up()
        print(
            f"{step}: {witness.longest_pause_seconds:.1f} s without a write, {watch.most_away} away at most"
        )
        assert watch.most_away <= int(restarts)
        assert stack.changes() == {}
        now = stack.outputs()["database"]["authority"]
        if step == "trust":
            signs, new = parted(now)
            assert signs == old
        assert now == {"trust": old + new, "use": new + old, "forget": new}[step]
        await_condition("what they show", lambda now=now: believes(cluster, now), timeout=20)
        await_condition(
            "the new one", lambda new=new, wanted=is_new: believes(cluster, new) is wanted, timeout=20
        )
        assert believes(cluster, old) is is_old
        assert (cluster.containers() != before) is restarts


def test_certificates_that_have_all_expired_are_renewed_by_one_up(
    stack: Stack, cluster: Cluster, tmp_path: Path
) -> None:
    all_ended(stack, cluster, tmp_path, "members")
    await_condition(
        "one that is alone, and that nobody reaches",
        lambda: any(cluster.status(member).get("wsrep_cluster_size") == "1" for member in cluster.members),
        timeout=120,
    )
    assert not cluster.synced()
    stack.up()
    assert cluster.synced()
    assert stack.changes() == {}
