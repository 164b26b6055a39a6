"""Replication in the whole program."""

import base64
import json
import subprocess
import sys
from pathlib import Path

import pytest

from components.replication import agent_bundle
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.fake_wire import Secret
from tests.unit.components.stacks import SECRET, SERVICE, Stacks, numbered, touched

SOURCE = {
    "host": ["10.0.0.5", "10.0.0.6"],
    "user": "migrate",
    "password": "the-source's-word",
    "authority": "none",
}
ON = {"database.replicateFrom": SOURCE, "backup.enabled": True}


@pytest.fixture(scope="module")
def on(stacks: Stacks) -> FakeEngine:
    return stacks.deployed(ON)


def test_an_agent_beside_each_member(on: FakeEngine) -> None:
    agents, members = (numbered(on, SERVICE, names) for names in ("replication-#", "galera-#"))
    places = [
        [service.plain["taskSpec"]["placement"] for service in services] for services in (agents, members)
    ]
    assert places[0] == places[1]


def test_the_sources_password_is_only_in_a_secret(on: FakeEngine) -> None:
    secret = on[SECRET, "replication-config"]
    assert isinstance(secret.inputs["data"], Secret)
    source = json.loads(base64.b64decode(secret.plain["data"]))["source"]
    assert (source["password"], source["authority"]) == (SOURCE["password"], "")
    assert SOURCE["password"] not in repr([resource.plain for resource in on.registered.values()])


@pytest.mark.parametrize("writers", ["one", "all"])
def test_the_agents_know_whether_there_is_one_writer(stacks: Stacks, writers: str) -> None:
    secret = stacks.deployed({**ON, "database.writers": writers})[SECRET, "replication-config"]
    assert json.loads(base64.b64decode(secret.plain["data"]))["has_one_writer"] is (writers == "one")


def test_another_source_address_restarts_no_member(stacks: Stacks, on: FakeEngine) -> None:
    changed = stacks.deployed({**ON, "database.replicateFrom": {**SOURCE, "host": "10.0.0.7"}}, previous=on)
    assert [what for what in touched(changed) if what.startswith(SERVICE)] == [
        f"{SERVICE} replication-{number}" for number in (1, 2, 3)
    ]


def test_the_bundle_fits_a_docker_config_and_needs_no_other_package(tmp_path: Path) -> None:
    text = agent_bundle()
    assert len(text.encode()) < 500 << 10
    unpack = text.replace("/opt/galera-swarm-replication", str(tmp_path)).rpartition("exec ")[0]
    subprocess.run(["bash"], input=unpack, text=True, check=True)
    subprocess.run(
        [sys.executable, "-S", "-B", "-c", "import replication_agent.commands"], cwd=tmp_path, check=True
    )
