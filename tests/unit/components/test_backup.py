"""Backups in the whole program: an agent beside each member, a store, and nothing of it where it is off."""

import base64
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.fake_wire import Secret
from tests.unit.components.redeploy import again
from tests.unit.components.stacks import (
    CERTIFICATE,
    CONFIG,
    NO_TLS,
    SECRET,
    SERVICE,
    SETTLED,
    SYNCED,
    Stacks,
    numbered,
    text_of,
    touched,
)

TOOLS = "pulumi-python:dynamic/backup:BackupTools"
ON: dict[str, Any] = {
    "backup.enabled": True,
    "backup.to.server": "db-4",
    "servers.count": 4,
    "database.members": 3,
}
S3: dict[str, Any] = {
    **ON,
    "backup.to": {
        "kind": "s3",
        "endpoint": "https://s3.example.com/",
        "bucket": "shop",
        "prefix": "a/b",
        "accessKey": "an-access-key",
        "secretKey": "a-secret-key",
    },
}


@pytest.fixture(scope="module")
def on(stacks: Stacks) -> FakeEngine:
    return stacks.deployed(ON)


def test_off_it_leaves_no_trace(stacks: Stacks) -> None:
    engine = stacks.first(3)
    names = [resource.name for resource in engine.registered.values() if "backup" in resource.name]
    assert names == ["backup-agent-image"], "cluster-checks runs that image too"
    assert not [key for key in engine.outputs if "backup" in key]


def test_the_scripts_of_the_agents_and_the_members_fit_a_docker_config(on: FakeEngine) -> None:
    """Docker refuses a larger config, so `up` would fail on every stack that has it."""
    sizes = {config.name: len(base64.b64decode(config.plain["data"])) for config in on.of_type(CONFIG)}
    assert {"backup-scripts", "galera-scripts"} <= sizes.keys()
    assert {name: size for name, size in sizes.items() if size >= 500 << 10} == {}


def test_an_agent_beside_each_member_with_its_files_and_its_volume(on: FakeEngine) -> None:
    agents = numbered(on, SERVICE, "backup-#")
    assert len(agents) == 3
    for number, agent in enumerate(agents, start=1):
        member = on[SERVICE, f"galera-{number}"].plain["taskSpec"]
        own = agent.plain["taskSpec"]
        assert own["placement"]["constraints"] == member["placement"]["constraints"]
        assert own["containerSpec"]["image"] == member["containerSpec"]["image"]
        for files in ("configs", "secrets"):
            names = [file["fileName"] for file in own["containerSpec"][files]]
            assert {file["fileName"] for file in member["containerSpec"][files]} < set(names)
            assert len(names) == len(set(names))
        assert "/run/secrets/backup_line" in names, "what tells one time of being switched on from the next"
        assert member["containerSpec"]["mounts"][0] in own["containerSpec"]["mounts"]
        assert {on[SYNCED, "galera-3-synced"].urn, on[TOOLS, f"backup-tools-db-{number}"].urn} <= on.before(
            agent
        )
        assert agent.urn in on.before(on[SETTLED, "topology-settled"])


def test_a_prover_beside_each_agent_with_its_files_and_its_members_volume(on: FakeEngine) -> None:
    provers = numbered(on, SERVICE, "backup-proof-#")
    for prover, agent in zip(provers, numbered(on, SERVICE, "backup-#"), strict=True):
        own, other = (resource.plain["taskSpec"] for resource in (prover, agent))
        assert own["placement"] == other["placement"]
        assert own["restartPolicy"]["condition"] == "any", "it exits after each restore test"
        assert own["containerSpec"]["commands"] == [*other["containerSpec"]["commands"], "prover"]
        for part in ("image", "configs", "secrets"):
            assert own["containerSpec"][part] == other["containerSpec"][part]
        assert own["containerSpec"]["mounts"] == other["containerSpec"]["mounts"][:2]


def test_the_directory_is_behind_a_server_of_its_own(on: FakeEngine) -> None:
    store = on[SERVICE, "backup-store"].plain["taskSpec"]
    assert store["placement"]["constraints"] == ["node.labels.galera-swarm.server==db-4"]
    assert [resource.name for resource in on.of_type(TOOLS) if resource.plain["directory"]] == [
        "backup-tools-db-1",
        "backup-tools-db-4",
    ]


@pytest.mark.parametrize(
    ("changes", "server", "agent"),
    [
        (ON, "db-1", "backup-1"),
        ({"backup.enabled": True}, "db-2", "backup-2"),
        ({"backup.enabled": True, "database.members": 1}, "db-2", "backup-mirror-agent"),
    ],
)
def test_a_second_server_pulls_and_serves_the_mirror(
    stacks: Stacks, changes: dict[str, Any], server: str, agent: str
) -> None:
    engine = stacks.deployed(changes)
    tasks = {resource.name: resource.plain["taskSpec"] for resource in engine.of_type(SERVICE)}
    assert [name for name, task in tasks.items() if "/opt/backup-mirror" in str(task)] == [agent]
    for name in (agent, "backup-mirror"):
        assert tasks[name]["placement"]["constraints"] == [f"node.labels.galera-swarm.server=={server}"]
    assert engine.outputs["backup"]["mirror"] == {"server": server, "service": agent}


@pytest.mark.parametrize(("name", "prefix"), [("store", ""), ("mirror", "mirror-"), ("source", "source-")])
def test_each_directory_is_served_by_verified_tls(stacks: Stacks, name: str, prefix: str) -> None:
    engine = stacks.deployed({**ON, **NO_TLS, "backup.restoreFrom": {"server": "db-2", "password": "other"}})
    server, agent = (
        engine[SERVICE, service].plain["taskSpec"]["containerSpec"]
        for service in (f"backup-{name}", "backup-1")
    )
    (key,) = (file["fileName"] for file in server["secrets"] if file["fileMode"] == 0o400)
    assert {"--tls", f"--tls-key={key}"} <= set(server["commands"])
    assert key not in str(agent)
    assert f"{key.replace('store_https', 'repository_authority')}" in str(agent)
    assert text_of(engine, f"backup-{prefix}repository").startswith("rest:https://")
    assert text_of(engine, f"backup-{prefix}repository-authority") == engine.outputs["authority"]
    issued = engine[CERTIFICATE, f"backup-{name}-https"].plain
    assert (issued["dns_names"], issued["usages"]) == ([f"backup-{name}"], ["server"])


def test_the_running_agents_add_a_password_before_their_server_changes(on: FakeEngine) -> None:
    added = on["pulumi-python:dynamic/backup:RepositoryPassword", "backup-add-password"]
    assert added.urn in on.before(on[SERVICE, "backup-store"])


def test_a_bucket_and_a_single_server_have_no_mirror(stacks: Stacks) -> None:
    for changes in (S3, {"backup.enabled": True, "servers.count": 1}):
        assert not [urn for urn in stacks.deployed(changes).registered if "mirror" in urn]


def test_passwords_and_keys_are_in_secrets_only(stacks: Stacks, on: FakeEngine) -> None:
    for engine in (on, stacks.deployed(S3)):
        shown = json.dumps([resource.plain for resource in engine.of_type(SERVICE, CONFIG)], default=str)
        assert "hush" not in shown
        assert "a-secret-key" not in shown
    there = stacks.deployed(S3)[SECRET, "backup-repository"].plain["data"]
    assert base64.b64decode(there) == b"s3:https://s3.example.com/shop/a/b"
    assert not [
        resource.name for resource in stacks.deployed(S3).of_type(SERVICE) if resource.name == "backup-store"
    ]


def deploy_with_source(stacks: Stacks, on: FakeEngine, place: dict[str, str]) -> FakeEngine:
    """Add another stack's repository, and check that it reaches the agents but no member or plain input."""
    source = {**place, "password": "of-the-other-stack", "clusterName": "shop"}
    engine = stacks.deployed({**ON, "backup.restoreFrom": source}, previous=on)
    assert not [what for what in touched(engine) if what.startswith(f"{SERVICE} galera-")]
    shown = json.dumps([resource.plain for resource in engine.of_type(SERVICE, CONFIG)], default=str)
    assert "of-the-other-stack" not in shown
    assert "a-secret-key" not in shown
    agent = engine[SERVICE, "backup-1"].plain["taskSpec"]["containerSpec"]
    assert agent["env"]["BACKUP_SOURCE_CLUSTER"] == "shop"
    assert "/run/secrets/backup_source_password" in [file["fileName"] for file in agent["secrets"]]
    return engine


def test_another_stacks_bucket_reaches_the_agents(stacks: Stacks, on: FakeEngine) -> None:
    engine = deploy_with_source(stacks, on, {**S3["backup.to"], "region": "eu"})
    agent = engine[SERVICE, "backup-1"].plain["taskSpec"]["containerSpec"]
    assert text_of(engine, "backup-source-repository") == "s3:https://s3.example.com/shop/a/b"
    assert agent["env"]["BACKUP_SOURCE_S3_REGION"] == "eu"
    assert engine.outputs["backup"]["restoreFrom"] == "shop/a/b"


def test_another_stacks_directory_is_served_read_only(stacks: Stacks, on: FakeEngine) -> None:
    engine = deploy_with_source(stacks, on, {"server": "db-2"})
    assert text_of(engine, "backup-source-repository").endswith("@backup-source:8000/")
    assert '"bind,ro"' in json.dumps(engine[SERVICE, "backup-source"].plain["taskSpec"], default=str)
    assert engine.outputs["backup"]["restoreFrom"] == "db-2:/var/backups/galera-swarm-source"


def test_switched_on_it_restarts_the_members_and_changed_it_does_not(stacks: Stacks, on: FakeEngine) -> None:
    off = stacks.deployed({key: value for key, value in ON.items() if key != "backup.enabled"})
    switched = touched(stacks.deployed(ON, previous=off))
    assert {switched[f"{SERVICE} galera-{number}"] for number in (1, 2, 3)} == {"update"}
    changed = touched(
        stacks.deployed({**ON, "backup.schedule": "@weekly", "backup.keep.last": 9}, previous=on)
    )
    assert {what.split()[-1] for what in changed if what.startswith(SERVICE)} == {
        f"backup-{n}" for n in (1, 2, 3)
    }
    assert touched(stacks.deployed(ON, previous=on)) == {}


def test_the_stores_password_outlives_a_time_without_backups(stacks: Stacks, on: FakeEngine) -> None:
    off = stacks.deployed({**ON, "backup.enabled": False}, previous=on)
    assert off.outputs["backup"] == {**on.outputs["backup"], "agents": []}
    assert touched(off)["pulumi-python:dynamic/secrets:RandomPassword backup-password"] == "delete"
    again = stacks.deployed(ON, previous=off)
    assert isinstance(again.outputs["backupPassword"], Secret)
    for engine in (off, again):
        assert engine.outputs["backupPassword"] == on.outputs["backupPassword"]
    secrets = [engine[SECRET, "backup-password"].plain["data"] for engine in (on, again)]
    assert secrets[0] == secrets[1]


def test_an_upgrade_knows_that_there_have_to_be_agents(stacks: Stacks, on: FakeEngine) -> None:
    found = [
        engine["pulumi-python:dynamic/galera:TriedConfiguration", "galera-configuration"].plain["backed_up"]
        for engine in (on, stacks.deployed())
    ]
    assert found == [True, False]


def test_who_shares_a_disk_with_the_store_watches_its_room(stacks: Stacks, on: FakeEngine) -> None:
    beside = stacks.deployed({**ON, "backup.to.server": "db-2"})
    for engine, watching in ((on, []), (beside, ["backup-2"])):
        mounts = {
            resource.name: [
                mount["target"] for mount in resource.plain["taskSpec"]["containerSpec"]["mounts"]
            ]
            for resource in numbered(engine, SERVICE, "backup-#")
        }
        assert [name for name, targets in mounts.items() if "/opt/backup-store" in targets] == watching


def test_a_repository_on_a_server_without_a_member_is_watched_too(stacks: Stacks, on: FakeEngine) -> None:
    watch = on[SERVICE, "backup-disk"].plain["taskSpec"]
    assert watch["placement"]["constraints"] == ["node.labels.galera-swarm.server==db-4"]
    assert [mount["target"] for mount in watch["containerSpec"]["mounts"]] == [
        "/opt/restic",
        "/opt/backup-store",
    ]
    assert "backup-disk" not in [resource.name for resource in stacks.deployed(S3).of_type(SERVICE)]


def test_the_agents_bundle_holds_a_package_that_runs_on_the_standard_library(
    on: FakeEngine, tmp_path: Path
) -> None:
    bundled = base64.b64decode(on[CONFIG, "backup-scripts"].plain["data"]).decode()
    laid = bundled.replace("/opt/galera-swarm-backup/", f"{tmp_path}/").replace(
        "/opt/galera-swarm-backup", str(tmp_path)
    )
    subprocess.run(["bash", "-c", "sed '$d' | bash"], input=laid, text=True, check=True, timeout=60)
    subprocess.run(
        [sys.executable, "-S", "-c", "import backup_agent.commands"], cwd=tmp_path, check=True, timeout=60
    )


def test_both_bundles_begin_where_they_have_to(on: FakeEngine) -> None:
    """The agent unpacks the members' bundle without its last line, which would start a member."""
    bundles = {
        name: base64.b64decode(on[CONFIG, name].plain["data"]).decode()
        for name in ("galera-scripts", "backup-scripts")
    }
    for name, start in (("galera-scripts", "entrypoint"), ("backup-scripts", "agent")):
        assert bundles[name].splitlines()[-1].split("/")[-1] == f'{start} "$@"'


def test_the_agent_gets_both_bundles_of_the_members(on: FakeEngine) -> None:
    services = [service.plain["taskSpec"]["containerSpec"] for service in on.of_type(SERVICE)]
    files = [{file["fileName"] for file in service.get("configs", ())} for service in services]
    of_agents = [paths for paths in files if "/opt/galera-swarm-backup.sh" in paths]
    assert of_agents
    assert all({"/opt/galera-swarm.sh", "/opt/galera-swarm-library.sh"} <= paths for paths in of_agents)


@pytest.fixture(scope="module")
def new(stacks: Stacks) -> FakeEngine:
    return again(stacks, None, {"backup.enabled": True})


def test_only_in_a_new_stack_the_tools_and_repository_do_not_wait_for_the_members(
    stacks: Stacks, new: FakeEngine
) -> None:
    early = {"backup-store", "backup-mirror", *(f"backup-tools-db-{number}" for number in (1, 2, 3))}
    for engine, expected in ((new, early), (again(stacks, new, {"backup.enabled": True}), set())):
        last = engine[SYNCED, "galera-3-synced"].urn
        parts = [
            resource for resource in engine.of_type(SERVICE, TOOLS) if resource.name.startswith("backup")
        ]
        assert {resource.name for resource in parts if last not in engine.before(resource)} == expected


def test_agents_start_only_once_the_directory_is_served(new: FakeEngine) -> None:
    for number in (1, 2, 3):
        before = new.before(new[SERVICE, f"backup-{number}"])
        assert any(urn.endswith("::backup-store-running") for urn in before)


def test_a_site_that_comes_later_gets_an_agent_beside_its_volume(stacks: Stacks) -> None:
    backups = {**ON, "backup.to.server": "db-1"}
    site = {"enabled": True, "adminEmail": "a@example.com", "uploads": {"kind": "volume", "server": "db-4"}}
    before = stacks.deployed(backups)
    after = stacks.deployed({**backups, "loadBalancer.enabled": True, "wordpress": site}, previous=before)
    assert touched(after)[f"{SERVICE} backup-uploads"] == "create"
    own, files, agent = (
        after[SERVICE, name].plain["taskSpec"] for name in ("backup-uploads", "wordpress-files", "backup-1")
    )
    assert own["placement"] == files["placement"]
    assert own["containerSpec"]["mounts"][1]["source"] == files["containerSpec"]["mounts"][0]["source"]
    assert after[TOOLS, "backup-tools-db-4"].urn in after.before(after[SERVICE, "backup-uploads"])
    assert agent["containerSpec"]["env"]["BACKUP_UPLOADS"], "the members' agents report on it"


def test_backups_and_monitoring_restart_after_the_load_balancers(stacks: Stacks) -> None:
    engine = stacks.deployed(ON | {"loadBalancer.enabled": True, "monitoring.enabled": True})
    last = engine[SERVICE, "load-balancer-4"]
    early = {resource.name for resource in engine.of_type(SERVICE) if last.urn not in engine.before(resource)}
    assert {name.partition("-")[0] for name in early} <= {"galera", "load", "cluster", "network"}
