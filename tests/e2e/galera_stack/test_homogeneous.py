"""Mode `homogeneous`: equal members that find each other through etcd, from bootstrap to recovery.

The tests of this module share one stack and run in order; each leaves all its members Synced.
"""

import functools
import json
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from providers.pki.succession import STEP_VARIABLE
from tests.e2e.cluster import Cluster, Member, of_service
from tests.e2e.differences import is_found_and_repaired
from tests.e2e.encryption import believes, changes_over_and_back
from tests.e2e.ended_certificates import all_ended
from tests.e2e.galera_service.authority import Authority
from tests.e2e.galera_service.members import ASK_STATE
from tests.e2e.homogeneous import PATIENCE, deployed, histories, on_manager, stopped
from tests.e2e.ledger import synced
from tests.e2e.promotion import frozen, promoted_while_two_are_frozen
from tests.e2e.register import all_registered, registered, registry
from tests.e2e.stack import ROOT, Stack, await_condition
from tests.e2e.witness import witnessed

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.long,
    pytest.mark.timeout(3600),
]


@pytest.fixture(scope="module")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    with deployed("homogeneous", tmp_path_factory.mktemp("homogeneous")) as made:
        yield made


@pytest.fixture
def cluster(stack: Stack) -> Cluster:
    found = Cluster.of(stack.outputs())
    found.await_synced(PATIENCE)
    return found


def has_logged(cluster: Cluster, member: Member, words: str) -> bool:
    return words in cluster.evidence(member, 30)


def test_equal_members_are_bootstrapped_and_registered(stack: Stack, cluster: Cluster) -> None:
    outputs = stack.outputs()
    assert (outputs["database"]["mode"], outputs["database"]["size"]) == ("homogeneous", 3)
    assert [member.name for member in cluster.members] == [f"galera-equal-{number}" for number in (1, 2, 3)]
    assert {member.service for member in cluster.members} == {"galera"}
    replicas = on_manager(cluster, "docker service ls --filter name=galera --format '{{.Replicas}}'")
    assert replicas.startswith("3/3")
    assert histories(cluster) == {cluster.uuid}
    await_condition("three Synced entries", lambda: all_registered(cluster), timeout=30)
    assert registry(cluster)["uuid"] == cluster.uuid
    assert registry(cluster)["initialized"].startswith("birth-")
    await_condition("the end of the claim", lambda: "bootstrap" not in registry(cluster), timeout=20)
    stack.run("refresh", "--yes", "--skip-preview")
    assert stack.changes() == {}


def test_up_restores_a_removed_service_with_all_members(stack: Stack, cluster: Cluster) -> None:
    cluster.ask(cluster.members[0], "CREATE DATABASE outlasts")
    on_manager(cluster, "docker service rm galera")
    running = "docker ps -q --filter label=com.docker.swarm.service.name=galera"
    await_condition(
        "stopped members",
        lambda: not any(cluster.on(member, running) for member in cluster.members),
        PATIENCE,
    )
    in_project = Path(shutil.copy(stack.config_file, ROOT / f"Pulumi.{stack.name}.yaml"))
    try:
        done = stack.make("up")
    finally:
        in_project.unlink()
    assert done.returncode == 0, done.stdout + done.stderr
    assert histories(cluster) == {cluster.uuid}
    cluster.ask(cluster.members[2], "DROP DATABASE outlasts")
    assert stack.changes() == {}


def test_a_difference_is_found_and_repaired(stack: Stack, cluster: Cluster) -> None:
    is_found_and_repaired(stack, cluster)
    assert stack.make("acknowledge", "DELETE_DATA=1", "YES=1").returncode == 0


def test_clients_verify_equal_members(stack: Stack, cluster: Cluster, tmp_path: Path) -> None:
    assert believes(cluster, stack.outputs()["database"]["authority"])
    assert not believes(cluster, Authority(tmp_path).certificate)


def test_equal_members_change_over_from_tls_and_back(stack: Stack, cluster: Cluster) -> None:
    """The swarm rolls its own service, one member at a time."""
    changes_over_and_back(stack, cluster)


def test_equal_members_rotate_their_ca_and_etcds_too(
    stack: Stack, cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Of the three steps only the last one restarts them."""
    before = cluster.containers()
    for step in ("trust", "use", "forget"):
        with witnessed(cluster) as witness, monkeypatch.context() as asked:
            asked.setenv(STEP_VARIABLE, step)
            stack.up(timeout=1800)
        print(f"{step}: {witness.longest_pause_seconds:.1f} s without a write")
        assert stack.changes() == {}
        assert (cluster.containers() != before) is (step == "forget")
    await_condition("three Synced entries", lambda: all_registered(cluster), timeout=30)


@pytest.mark.parametrize("ended", [("members", "etcd"), ("etcd",)], ids=["all", "those for etcd"])
def test_certificates_of_equal_members_have_expired(
    stack: Stack, cluster: Cluster, tmp_path: Path, ended: tuple[str, ...]
) -> None:
    """etcd refuses them, so none of them may bootstrap."""
    all_ended(stack, cluster, tmp_path, *ended)
    for member in cluster.members:
        refusal = functools.partial(has_logged, cluster, member, "etcd does not answer")
        await_condition(f"the refusal of {member.name}", refusal, timeout=120)
    stack.up(timeout=1800)
    assert cluster.synced()
    assert stack.changes() == {}


def test_a_killed_container_is_evicted_before_it_is_suspected(cluster: Cluster) -> None:
    """Its address on the overlay network goes with it, so its Galera port is silent instead of closed."""
    *survivors, victim = cluster.members

    def have_lifelines() -> bool:
        ask = f"bash -c {shlex.quote(ASK_STATE)}"
        replies = (
            cluster.on(member, f"docker exec $(docker ps -q --filter {of_service(member)}) {ask} || :")
            for member in survivors
        )
        return all(reply and len(json.loads(reply)["lifelines"].split()) == 2 for reply in replies)

    def logged(words: str) -> int:
        return sum(cluster.log(member).count(words) for member in survivors)

    await_condition("the lifelines", have_lifelines, PATIENCE)
    evictions, suspicions = logged(f"Evicted {victim.name}"), logged("suspecting node")
    with witnessed(cluster) as witness:
        cluster.on(victim, f"docker kill $(docker ps -q --filter {of_service(victim)})")
        cluster.await_synced(PATIENCE)
    print(f"{witness.longest_pause_seconds:.1f} s without a write")
    assert logged(f"Evicted {victim.name}") > evictions
    assert logged("suspecting node") == suspicions
    assert logged("PermissionError") == 0, "the supervisor, which is not root, reads this mode's files too"


def test_one_member_killed_then_all(cluster: Cluster) -> None:
    with witnessed(cluster) as witness:
        cluster.kill(cluster.members[1])
        status = cluster.await_synced(PATIENCE)
        cluster.kill(*cluster.members)
        whole = cluster.await_synced(PATIENCE)
    assert histories(cluster) == {cluster.uuid}
    pause = witness.longest_pause_seconds
    print(f"one killed: {status:.1f} s to all Synced; all: {whole:.1f} s, {pause:.1f} s without a write")


def test_a_frozen_server_loses_its_entry_and_comes_back(cluster: Cluster) -> None:
    *_, last = cluster.members
    with witnessed(cluster) as witness:
        with frozen([last]):
            gone = await_condition(
                "the end of the entry", lambda: last.name not in registered(cluster), timeout=40
            )
            witness.await_writes()
        back = cluster.await_recovered(PATIENCE)
    await_condition("its entry", lambda: all_registered(cluster), timeout=30)
    print(f"frozen: its entry ended after {gone:.1f} s; thawed: {back:.1f} s to all Synced")


def test_two_wiped_volumes_and_a_missing_member_cause_no_new_cluster(cluster: Cluster) -> None:
    """All members are stopped gracefully first, the one that keeps its data last."""
    keeper, *others = cluster.members
    with witnessed(cluster, [keeper.endpoint]):
        with stopped(cluster, *others, keeper):
            await_condition("an empty register", lambda: registered(cluster) == {}, timeout=20)
            for member in others:
                cluster.wipe(member)
            cluster.start(*others)
            for member in others:
                refusal = functools.partial(has_logged, cluster, member, "[v1 no-data]")
                await_condition(f"the refusal of {member.name}", refusal, timeout=120)
                assert not cluster.has_data(member)
        cluster.await_synced(PATIENCE)
    assert histories(cluster) == {cluster.uuid}


def test_without_etcd_members_join_and_none_bootstraps(cluster: Cluster) -> None:
    stores = "etcd-1={0} etcd-2={0} etcd-3={0}"
    with witnessed(cluster):
        on_manager(cluster, f"docker service scale --detach {stores.format(0)}")
        try:
            cluster.kill(cluster.members[2])
            cluster.await_synced(PATIENCE)  # a Primary is joined all the same
            cluster.kill(*cluster.members)
            for member in cluster.members:
                refusal = functools.partial(has_logged, cluster, member, "etcd does not answer")
                await_condition(f"the refusal of {member.name}", refusal, timeout=120)
            assert not any(cluster.status(member).get("wsrep_cluster_status") for member in cluster.members)
        finally:
            on_manager(cluster, f"docker service scale --detach {stores.format(1)}")
        back = cluster.await_synced(PATIENCE)
    assert histories(cluster) == {cluster.uuid}
    print(f"etcd back: {back:.1f} s to all Synced")


def test_a_member_is_promoted_while_two_of_three_servers_are_frozen(stack: Stack, cluster: Cluster) -> None:
    took = promoted_while_two_are_frozen(stack, cluster)
    print(f"promoted in {took:.1f} s")


def test_a_replaced_server_carries_a_member_again(stack: Stack, cluster: Cluster) -> None:
    first, replaced, last = cluster.members
    before = [server["id"] for server in stack.outputs()["servers"]]
    stack.set("servers.overrides", {replaced.hostname: {"datacenter": "dal13"}})
    staying = Cluster(members=[first, last], password=cluster.password, uuid=cluster.uuid)
    with witnessed(staying) as witness:
        stack.up(timeout=1800)
    print(f"server replaced: {witness.longest_pause_seconds:.1f} s without a write")
    ids = [server["id"] for server in stack.outputs()["servers"]]
    assert [old != new for old, new in zip(before, ids, strict=True)] == [False, True, False]
    now = Cluster.of(stack.outputs())
    assert [member.name for member in now.members] == [member.name for member in cluster.members]
    assert synced(now.endpoints, now.password)
    assert histories(now) == {cluster.uuid}
    for member in now.members:
        assert witness.ledger.lost_on(member.endpoint) == set()
    await_condition("three Synced entries", lambda: all_registered(now), timeout=30)
    assert stack.changes() == {}
