"""Changes and restarts that would lose data, beyond the one case for each key in `test_effects.py`."""

from copy import copy, deepcopy
from dataclasses import replace
from typing import Any

import pulumi
import pytest

from components.aerospike import component as aerospike
from components.aerospike.conf import aerospike_conf
from components.stack import deploy
from components.wordpress.component import WordPressSite
from providers import restart_check
from providers.aerospike.restart_check import NodeCopiesProvider
from providers.consul.restart_check import ServerRestartCheckProvider
from providers.etcd.restart_check import EtcdRestartCheckProvider
from providers.galera.restart_check import MemberCopiesProvider
from tests.unit.components.changed_stack import HOMOGENEOUS, NFS, ONE, RECORDS, S3, VOLUME, changed, restarted
from tests.unit.components.fake_engine import FakeEngine, run
from tests.unit.components.stacks import (
    COMMAND,
    EVERYTHING,
    REVISIONS,
    ROOT_ACCOUNT,
    SERVICE,
    Stacks,
    text_of,
)

NODE_COPIES = "pulumi-python:dynamic/aerospike:NodeCopies"
MEMBER_COPIES = "pulumi-python:dynamic/galera:MemberCopies"
PERSISTENT = {**ONE, "database.mode": "homogeneous"}
ALONE = {**PERSISTENT, "database.storage": "ephemeral"}
EPHEMERAL = {**HOMOGENEOUS, "database.storage": "ephemeral"}
MEMORY = {**RECORDS, "aerospike.namespaces": [{"name": "test", "storage": "memory"}]}
ONE_COPY = {
    **RECORDS,
    "aerospike.namespaces": [{"name": "test", "storage": "memory", "replicationFactor": 1}],
}
SIZE, FACTOR = "aerospike.namespaces[0].sizeMb", "aerospike.namespaces[0].replicationFactor"
Keys = dict[str, Any]


def as_released(engine: FakeEngine) -> FakeEngine:
    """Return the state without the resources and records that release 0.1.0 did not have."""
    old, later = copy(engine), (REVISIONS, NODE_COPIES, MEMBER_COPIES)
    old.registered = {
        urn: resource for urn, resource in engine.registered.items() if resource.type not in later
    }
    old.shown = {"": engine.outputs}
    return old


@pytest.mark.parametrize("keys", [EVERYTHING, NFS, S3, ALONE, ONE_COPY])
def test_an_unchanged_stack_of_an_earlier_release_passes(stacks: Stacks, keys: Keys) -> None:
    engine, asked = changed(stacks, as_released(stacks.deployed(keys)), keys)
    assert (restarted(engine), asked) == ([], "")
    assert not any(resource.plain["restarts"] for resource in engine.of_type(NODE_COPIES, MEMBER_COPIES))


@pytest.mark.parametrize("state", [copy, as_released])
@pytest.mark.parametrize(
    ("keys", "change", "words"),
    [
        (ALONE, {"database.storage": "persistent"}, "the only member"),
        (PERSISTENT, {"database.storage": "ephemeral"}, "the only member"),
        (ALONE, {"database.slowLog": True}, "the only member"),
        (ALONE, {"host.logMaxFiles": 3}, "the only member"),
        (ALONE, {"servers.count": 3, "etcd.enabled": True}, "the only member"),
        (ONE_COPY, {"aerospike.memoryMb": 2048}, "could delete .* namespace test"),
        (ONE_COPY, {FACTOR: 2}, "could delete .* namespace test"),
        (ONE_COPY, {"aerospike.namespaces[0].storage": "device"}, "could delete .* namespace test"),
        (MEMORY, {FACTOR: 1}, "could delete .* namespace test"),
        (MEMORY, {"host.logMaxFiles": 3}, "Docker daemons"),
    ],
)
def test_the_only_copy_is_not_restarted(
    stacks: Stacks, state: Any, keys: Keys, change: Keys, words: str
) -> None:
    with pytest.raises(pulumi.RunError, match=words):
        changed(stacks, state(stacks.deployed(keys)), keys | change)


@pytest.mark.parametrize("how", [{"preview": True}, {"targets": frozenset({SERVICE})}])
def test_previews_and_targeted_runs_refuse_too(stacks: Stacks, how: Keys) -> None:
    with pytest.raises(pulumi.RunError, match="the only member"):
        changed(stacks, stacks.deployed(ALONE), ALONE | {"database.queryStatistics": True}, **how)


def test_a_forced_restart_is_asked_about(stacks: Stacks, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GALERA_SWARM_RESTART", "anyway")
    _, asked = changed(stacks, stacks.deployed(ONE_COPY), ONE_COPY | {FACTOR: 2})
    assert asked == "this run restarts Aerospike, which could delete Aerospike's in-memory namespace test"


@pytest.mark.parametrize("preview", [False, True])
@pytest.mark.parametrize(("keys", "service"), [(ALONE, "galera"), (ONE_COPY, "aerospike-1")])
def test_reverting_a_change_by_hand_does_not_restart_the_only_copy(
    stacks: Stacks, keys: Keys, service: str, *, preview: bool
) -> None:
    with pytest.raises(Exception, match="to restore its definition, which could delete"):
        changed(stacks, refreshed(stacks.deployed(keys), service), keys, preview=preview)


@pytest.mark.parametrize(
    ("keys", "service", "provider", "question"),
    [
        (EPHEMERAL, "galera", MemberCopiesProvider, "danger"),
        (MEMORY, "aerospike-1", NodeCopiesProvider, "danger"),
        (HOMOGENEOUS, "etcd-1", EtcdRestartCheckProvider, "_away"),
        ({"consul.enabled": True}, "consul-1", ServerRestartCheckProvider, "_away"),
    ],
)
def test_reverting_a_change_by_hand_asks_the_same_check_as_a_change(
    stacks: Stacks, *, keys: Keys, service: str, provider: Any, question: str
) -> None:
    before = refreshed(stacks.deployed(keys), service)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(restart_check, "RECOVERY_SECONDS", 0)
        patch.setattr(provider, "unfit", lambda *_: "", raising=False)
        patch.setattr(provider, question, lambda _, props: "b" * bool(props.keys() & {"ssh", "members"}))
        with pytest.raises(Exception, match="is not restarted for this change: b"):
            changed(stacks, before, keys)
        assert restarted(changed(stacks, before, keys, preview=True)[0]) == [service]
        patch.setattr(provider, question, lambda *_: "")
        assert restarted(changed(stacks, before, keys)[0]) == [service]


def refreshed(engine: FakeEngine, service: str) -> FakeEngine:
    """Return the state after `docker service update --user` and a refresh."""
    found, recorded = copy(engine), engine[SERVICE, service]
    checked = deepcopy(recorded.checked)
    checked["taskSpec"]["containerSpec"]["user"] = "by-hand"
    found.registered = engine.registered | {recorded.urn: replace(recorded, checked=checked)}
    return found


@pytest.mark.parametrize("layout", [{"database.writers": "all"}, {"loadBalancer.enabled": True}], ids=str)
def test_a_single_ephemeral_member_with_etcd_can_grow(stacks: Stacks, layout: Keys) -> None:
    alone = stacks.deployed(EPHEMERAL | layout | {"database.members": 1})
    engine, asked = changed(stacks, alone, EPHEMERAL | layout)
    assert (engine[SERVICE, "galera"].operation, asked) == ("same", "")


def test_a_single_ephemeral_member_keeps_its_port_until_it_has_grown(stacks: Stacks) -> None:
    with pytest.raises(pulumi.RunError, match=r"set database\.writers: all until there are several members"):
        changed(stacks, stacks.deployed(EPHEMERAL | {"database.members": 1}), EPHEMERAL)


@pytest.mark.parametrize("change", [{"database.storage": "persistent"}, {"host.logMaxFiles": 3}])
def test_ephemeral_members_restart_after_a_check_of_their_copies(stacks: Stacks, change: Keys) -> None:
    engine, _ = changed(stacks, stacks.deployed(EPHEMERAL), EPHEMERAL | change)
    check = engine[MEMBER_COPIES, "galera-copies"]
    assert check.operation == "update"
    for later in ((SERVICE, "galera"), (COMMAND, "db-1-settings"), (ROOT_ACCOUNT, "galera-root-account")):
        assert check.urn in engine.before(engine[later])


def test_each_deployed_node_restarts_after_a_check_on_its_former_port(stacks: Stacks) -> None:
    change = {SIZE: 2048, "aerospike.port": 3010, "aerospike.replicas": 3}
    engine, asked = changed(stacks, stacks.deployed(RECORDS), RECORDS | change)
    checks = engine.of_type(NODE_COPIES)
    assert [(check.plain["port"], check.plain["size"]) for check in checks if check.plain["restarts"]] == [
        (3000, 2)
    ] * 2
    assert all(check.urn in engine.before(engine[SERVICE, check.plain["service"]]) for check in checks)
    assert asked == ""


def test_what_a_disabled_service_left_is_remembered(stacks: Stacks) -> None:
    off, _ = changed(stacks, stacks.deployed(RECORDS), {})
    off, asked = changed(stacks, off, {})
    assert asked == changed(stacks, off, RECORDS)[1] == ""
    assert "truncates" in changed(stacks, off, RECORDS | {SIZE: 512})[1]


def mounted(engine: FakeEngine, service: str) -> list[str]:
    return [
        mount["source"] for mount in engine[SERVICE, service].plain["taskSpec"]["containerSpec"]["mounts"]
    ]


def test_a_memory_namespace_does_not_take_the_metadata_volume_away(stacks: Stacks) -> None:
    added = {"aerospike.namespaces[1]": {"name": "cache", "storage": "memory"}}
    assert "aerospike-metadata" in mounted(
        changed(stacks, stacks.deployed(RECORDS), RECORDS | added)[0], "aerospike-1"
    )


def test_running_nodes_gain_expiry_only_with_a_change_of_their_namespaces(stacks: Stacks) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(
            aerospike, "aerospike_conf", lambda args: aerospike_conf(replace(args, expires_all=False))
        )
        old = run(lambda: deploy(stacks.settings(RECORDS)))
    assert restarted(changed(stacks, old, RECORDS)[0]) == []
    assert "nsup-period" in text_of(changed(stacks, old, RECORDS | {SIZE: 2048})[0], "aerospike-1-conf")


def test_only_new_or_restarting_nodes_begin_to_raise_their_limit_of_open_files(stacks: Stacks) -> None:
    def raising(engine: FakeEngine, nodes: int) -> list[bool]:
        return ["ulimit" in str(engine[SERVICE, f"aerospike-{n + 1}"].plain) for n in range(nodes)]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(aerospike, "NODE_COMMAND", ["--config-file", "/run/secrets/aerospike.conf"])
        old = run(lambda: deploy(stacks.settings(RECORDS)))
    assert raising(changed(stacks, old, RECORDS | {"aerospike.replicas": 3})[0], 3) == [False, False, True]
    larger = changed(stacks, old, RECORDS | {SIZE: 2048})[0]
    assert raising(larger, 2) == [True, True]
    assert restarted(changed(stacks, larger, RECORDS | {SIZE: 2048})[0]) == []


def test_each_place_of_the_uploads_has_its_own_volume(stacks: Stacks) -> None:
    start_empty, local = {"wordpress.uploads.startEmpty": True}, stacks.deployed(VOLUME)
    moved, asked = changed(stacks, local, NFS | start_empty)
    assert "leaves the uploaded files behind" in asked
    tuned, _ = changed(stacks, moved, NFS | {"wordpress.uploads.nfsOptions": "nfsvers=3"})
    assert (
        len({*mounted(local, "wordpress-files"), *mounted(moved, "wordpress"), *mounted(tuned, "wordpress")})
        == 3
    )
    assert mounted(changed(stacks, tuned, VOLUME | start_empty)[0], "wordpress-files") == [
        "wordpress-uploads"
    ]


def test_a_released_nfs_volume_keeps_its_name_and_is_never_taken_for_a_local_one(stacks: Stacks) -> None:
    with pytest.MonkeyPatch.context() as patch:
        named = WordPressSite._volume
        patch.setattr(WordPressSite, "_volume", lambda *args: replace(named(*args), name="wordpress-uploads"))
        old = run(lambda: deploy(stacks.settings(NFS)))
    assert restarted(changed(stacks, old, NFS)[0]) == []
    local, _ = changed(stacks, old, VOLUME | {"wordpress.uploads.startEmpty": True})
    assert mounted(local, "wordpress-files") != ["wordpress-uploads"]
    assert restarted(changed(stacks, local, VOLUME)[0]) == []
    tuned, asked = changed(stacks, old, NFS | {"wordpress.uploads.nfsOptions": "nfsvers=3"})
    assert not asked
    later, _ = changed(stacks, tuned, VOLUME | {"wordpress.uploads.startEmpty": True})
    assert "wordpress-uploads" not in {*mounted(tuned, "wordpress"), *mounted(later, "wordpress-files")}


def test_only_a_size_that_no_node_has_used_can_be_reverted(
    stacks: Stacks, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(NodeCopiesProvider, "danger", lambda *_: "")
    old = stacks.deployed(RECORDS)
    new, _ = changed(stacks, old, RECORDS | {SIZE: 2048})
    stopped = copy(old)
    stopped.registered = old.registered | {
        resource.urn: resource for resource in new.of_type("docker:index/secret:Secret")
    }
    assert "only if an unfinished run" in changed(stacks, stopped, RECORDS)[1]
    with pytest.raises(pulumi.RunError, match="truncates"):
        changed(stacks, stopped, RECORDS | {SIZE: 512})
    first = new[SERVICE, "aerospike-1"]
    stopped.registered[first.urn] = first
    with pytest.raises(pulumi.RunError, match="truncates"):
        changed(stacks, stopped, RECORDS)


def test_consul_does_not_move_to_an_unknown_version_unasked(stacks: Stacks) -> None:
    keys = {"consul.enabled": True, "consul.image": "hashicorp/consul:1.19"}
    latest = keys | {"consul.image": "hashicorp/consul:latest"}
    new, asked = changed(stacks, stacks.deployed(keys), latest)
    assert "a version is unknown" in asked
    assert changed(stacks, new, latest)[1] == ""


@pytest.mark.parametrize(("keys", "words"), [(ALONE, "ephemeral database"), (ONE_COPY, "namespace test")])
def test_a_resize_does_not_reboot_the_only_copy(stacks: Stacks, keys: Keys, words: str) -> None:
    keys = keys | {"servers.localDisk": False}
    with pytest.raises(pulumi.RunError, match=f"for a resize.*{words}"):
        changed(stacks, stacks.deployed(keys), keys | {"servers.cpus": 8})


def test_a_password_that_an_earlier_release_refreshed_is_asked_about(stacks: Stacks) -> None:
    old = copy(stacks.deployed(PERSISTENT))
    (user,) = (
        resource
        for resource in old.of_type("pulumi-python:dynamic/galera:DatabaseUser")
        if resource.plain["user"] == "demo"
    )
    old.registered = old.registered | {user.urn: replace(user, outputs={**user.outputs, "password": ""})}
    assert changed(stacks, old, PERSISTENT)[1] == "user demo@%: its password is reset"
