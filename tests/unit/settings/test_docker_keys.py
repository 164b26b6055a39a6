"""Every optional key is either tried in a stack that runs, or reaches no object in the swarm."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from components.stack import deploy
from providers.topology import guard
from settings import Settings, parse, schema
from settings.stack_file import read
from tests.e2e.docker_keys import APART, REACHING, merged
from tests.unit.components.fake_engine import FakeEngine, run

FULL = Path(__file__).resolve().parents[3] / "Pulumi.dev-full.yaml"

_OF_ONE = {
    "os": "UBUNTU_22_64",
    "billing": "monthly",
    "localDisk": True,
    "nicSpeed": 100,
    "publicVlan": 11,
    "publicSubnet": 111,
    "privateVlan": 12,
    "privateSubnet": 121,
    "placementGroup": 13,
    "spread": False,
    "transient": False,
    "tags": ["one"],
    "notes": "one",
    "userData": "one",
    "postInstallUri": "https://example.com/one",
    "protect": True,
}

#: Keys that reach no object in the swarm, with values that would show it if they did. Some exclude others,
#: hence several configurations. Memory of a server reaches one only where `database.bufferPoolMb` is not set.
ELSEWHERE: tuple[Mapping[str, Any], ...] = (
    {
        "cloud": {
            "timeoutSeconds": 60,
            "orderDoubtSeconds": 200,
            "provisionTimeoutMinutes": 60,
            "maxMonthlyCost": 1000,
            "sshKeyFile": "another",
            "sshOver": "private",
        },
        "servers": {
            "datacenter": "dal13",
            "cpus": 4,
            "memoryMb": 8192,
            "os": "UBUNTU_22_64",
            "billing": "monthly",
            "localDisk": True,
            "disks": [25, 25],
            "nicSpeed": 100,
            "privateOnly": True,
            "privateVlan": 12,
            "privateSubnet": 121,
            "placementGroup": 13,
            "dedicatedHost": 14,
            "transient": False,
            "tags": ["all"],
            "notes": "all",
            "userData": "all",
            "postInstallUri": "https://example.com/all",
            "protect": True,
            "overrides": {
                "full-2": {"cpus": 2, "memoryMb": 16384, "disks": [100, 25]},
                "full-3": {"dedicatedHost": 15},
            },
        },
        "host": {
            "updatePackages": True,
            "dataDisk": {"device": "/dev/xvdc", "filesystem": "ext4"},
            "dns": ["10.0.80.11"],
            "searchDomains": ["example.com"],
            "registryMirrors": ["http://10.141.0.3:5000"],
            "registryAuth": [{"registry": "ghcr.io", "username": "ci", "password": "a-token"}],
            "ntpServers": ["time.example.com"],
            "logMaxSize": "5m",
            "logMaxFiles": 3,
            "trustedSubnets": ["10.0.0.0/8"],
            "publicPorts": [{"port": 443, "sources": ["192.0.2.0/24"]}],
            "labels": {"rack": "a"},
        },
        "swarm": {
            "dataPathPort": 4790,
            "addressPool": "172.20.0.0/16",
            "addressPoolMask": 25,
        },
        "database": {
            "initScripts": "init",
            "databases": [{"name": "x", "charset": "latin1", "collation": "latin1_bin", "allowDrop": True}],
            "users": [
                {
                    "name": "x",
                    "host": "10.%",
                    "password": "a-password-of-x",
                    "previousPassword": "the-last-password-of-x",
                    "requireTls": True,
                    "maxConnections": 5,
                    "grants": [{"on": "x.*", "privileges": ["SELECT"], "grantOption": True}],
                }
            ],
            "absent": ["shop-3"],
            "sstMethod": "mariabackup",
            "upgradePast": ["11.4"],
        },
        "aerospike": {"timeoutSeconds": 600},
        "wordpress": {
            "title": "Another",
            "adminUser": "another",
            "privileges": ["ALL"],
            "adminEmail": "another@example.com",
            "adminPassword": "another-password",
            "uploads": {"startEmpty": True},
        },
        "consul": {"resolver": False},
    },
    {
        "servers": {
            "cpus": None,
            "memoryMb": None,
            "flavor": "B1_4X16X100",
            "os": None,
            "image": "2e61f677-752b-4020-a447-b138f5daa387",
            "disks": [100, 25],
            "publicVlan": 11,
            "publicSubnet": 111,
            "spread": True,
            "securityGroup": True,
            "overrides": {
                "full-2": _OF_ONE,
                "full-3": {"flavor": "B1_8X32X100", "image": "5c35baf2-8a5b-4ed3-9d4d-1e8bfbd0ee6f"},
            },
        },
        "host": {"firewall": False},
        "loadBalancer": {"public": ["writer"]},
    },
    {"servers": {"fallbackDatacenters": ["dal13"]}},
)


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A project with one init script."""
    made = tmp_path_factory.mktemp("project")
    (made / "init").mkdir()
    (made / "init" / "one.sql").write_text("SELECT 1;\n")
    return made


def deployed(config: Mapping[str, Any], root: Path) -> FakeEngine:
    """The whole stack of `Pulumi.dev-full.yaml` with other keys; None takes one out."""
    whole = merged(merged(read(FULL), REACHING), config)
    sections = {
        name: {key: value for key, value in keys.items() if value is not None} for name, keys in whole.items()
    }
    settings = parse(sections, "dev", root)
    assert isinstance(settings, Settings), "\n".join(map(str, settings))
    return run(lambda: deploy(settings))


def objects(engine: FakeEngine) -> dict[str, dict[str, Any]]:
    """What Docker is given, by resource."""
    return {
        urn: resource.plain
        for urn, resource in engine.registered.items()
        if resource.type.startswith("docker:")
    }


def keys_in(config: Any, above: str = "") -> Iterator[str]:
    """The keys of a configuration as the model names them; a list stands for what its items have."""
    if isinstance(config, list | tuple) and config and isinstance(config[0], Mapping):
        for item in config:
            yield from keys_in(item, f"{above}[]")
    elif above == "servers.overrides":
        for item in config.values():
            yield from keys_in(item, f"{above}.<name>")
    elif isinstance(config, Mapping) and above != "host.labels":
        for key, value in config.items():
            yield from keys_in(value, f"{above}.{key}" if above else key)
    else:
        yield above


def optional_keys() -> set[str]:
    """Every key of the model that holds a value, and may be left out."""
    return {key.name for key in schema.all_keys() if not key.has_keys and not key.required}


def test_every_optional_key_is_in_one_of_the_tables() -> None:
    tried, elsewhere = set(keys_in(REACHING)), {key for config in ELSEWHERE for key in keys_in(config)}
    known = tried | set(APART) | elsewhere
    assert optional_keys() - known == set(), (
        "try it in REACHING, or show in ELSEWHERE that it reaches nothing"
    )
    assert set(APART) - optional_keys() == set()
    assert tried & (set(APART) | elsewhere) == set()


def test_keys_listed_as_irrelevant_change_no_docker_object(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(guard, "too_dear", lambda *_: None)
    first, *others = [objects(deployed(config, root)) for config in ELSEWHERE]
    for other in others:
        assert other == first
