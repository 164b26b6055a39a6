"""The program does to a running stack what `settings/effects.py` declares."""

from typing import Any

import pulumi
import pytest

from galera_swarm.settings.changes import leaves
from galera_swarm.settings.effects import RULES, Effect, effect_of
from tests.e2e.docker_keys import REACHING
from tests.unit.components.changed_stack import HOMOGENEOUS, NFS, ONE, RECORDS, S3, VOLUME, changed, restarted
from tests.unit.components.fake_engine import RefusedError
from tests.unit.components.redeploy import BUCKET
from tests.unit.components.stacks import EVERYTHING, GUEST, REVISIONS, Stacks
from tests.unit.settings.keys_outside_swarm import ELSEWHERE

CONSUL, BACKUP = {"consul.enabled": True}, {**ONE, "backup.enabled": True}
METRICS = {**ONE, "monitoring.enabled": True, "monitoring.grafana.enabled": True}
ON_S3, TWO = {**ONE, **BUCKET}, {"servers.count": 2}
DROPPED = {**ONE, "database.users": [], "database.databases[0].allowDrop": True}

#: By key: the deployed stack, the new value, and words of the refusal or of the question.
CASES: dict[str, tuple[dict[str, Any], Any, str]] = {
    "servers.hostnamePrefix": ({}, "other", "removing db-1"),
    "servers.domain": ({}, "other.test", "renaming db-1"),
    "servers.count": ({}, 2, "server db-3 is cancelled"),
    "network.name": (ONE, "other", "network.name"),
    "network.subnet": (ONE, "172.16.101.0/24", "network.subnet"),
    "network.gateway": (ONE, "172.16.100.9", "network.gateway"),
    "network.attachable": (ONE, False, "network.attachable"),
    "network.encrypted": (ONE, True, "network.encrypted"),
    "network.mtu": (ONE, 1400, "network.mtu"),
    "database.clusterName": (ONE, "other", "empty cluster"),
    "database.mode": (ONE, "homogeneous", "database.mode"),
    "database.tls.members": ({}, "none", "optional first"),
    "database.storage": (HOMOGENEOUS, "ephemeral", "abandons the volumes"),
    "database.absent": ({}, ["galera-3"], "only on galera-3"),
    "database.users[].name": (ONE, "other", "user demo@% is deleted"),
    "database.users[].host": (ONE, "10.%", "user demo@% is deleted"),
    "database.databases[].name": (DROPPED, "other", "database demo is dropped"),
    "etcd.enabled": ({"etcd.enabled": True}, False, "leaves its keys"),
    "consul.enabled": (CONSUL, False, "deletes its key-value store"),
    "consul.image": (CONSUL, "hashicorp/consul:2.0", "is a downgrade"),
    "consul.datacenter": (CONSUL, "other", "consul.datacenter"),
    "consul.domain": (CONSUL, "other", "consul.domain"),
    "aerospike.enabled": (RECORDS, False, "unused volumes"),
    "aerospike.clusterName": (RECORDS, "other", "other instead of aerospike"),
    "aerospike.namespaces[].sizeMb": (RECORDS, 512, "512 instead of 1024 for test truncates"),
    "aerospike.namespaces[].name": (RECORDS, "other", "no longer has test"),
    "aerospike.namespaces[].storage": (RECORDS, "memory", "memory instead of device"),
    "aerospike.namespaces[].defaultTtlSeconds": (RECORDS, 60, "expire"),
    "wordpress.enabled": (VOLUME, False, "uploads unused"),
    "wordpress.database": (VOLUME, "other", "behind in wordpress"),
    "wordpress.uploads.kind": (VOLUME, NFS["wordpress.uploads"], "instead of volume db-1"),
    "wordpress.uploads.server": (VOLUME | TWO, "db-2", "instead of volume db-1"),
    "wordpress.uploads.nfsServer": (NFS, "10.0.0.8", "instead of nfs 10.0.0.9:/srv/blog"),
    "wordpress.uploads.nfsPath": (NFS, "/srv/other", "instead of nfs 10.0.0.9:/srv/blog"),
    "wordpress.uploads.s3Bucket": (S3, "media/blog", "instead of s3 media"),
    "wordpress.uploads.s3Endpoint": (S3, "https://s3.example.com", "instead of s3 media"),
    "backup.enabled": (BACKUP, False, "cannot be restored"),
    "backup.to.kind": (BACKUP, BUCKET["backup.to"], "behind in db-1:/var/backups"),
    "backup.to.server": (BACKUP | TWO, "db-2", "not mirrored yet behind in db-1:/var/backups"),
    "backup.to.path": (BACKUP, "/srv/other", "behind in db-1:/var/backups"),
    "backup.to.endpoint": (ON_S3, "https://other.example.com", "behind in https://s3.example.com/kept"),
    "backup.to.bucket": (ON_S3, "other", "behind in https://s3.example.com/kept"),
    "backup.to.prefix": (ON_S3, "other", "behind in https://s3.example.com/kept"),
    "backup.keep.last": (BACKUP, 2, "last 2 instead of 3"),
    "backup.keep.daily": (BACKUP, 2, "daily 2 instead of 7"),
    "backup.keep.weekly": (BACKUP, 0, "weekly 0 instead of 4"),
    "backup.keep.monthly": (BACKUP, 2, "monthly 2 instead of 6"),
    "monitoring.enabled": (METRICS, False, "leaves the metrics"),
    "monitoring.grafana.enabled": (METRICS, False, "its dashboards"),
    "monitoring.server": (METRICS | TWO, "db-1", "behind on db-2"),
    "monitoring.keepDays": (METRICS, 2, "2 instead of 15"),
    "monitoring.keepGb": (METRICS, 2, "2 instead of 10"),
}
#: Keys whose guard has to query a server or an image, and is tested with that provider or script.
ON_SERVERS = {
    "database.flavor",
    "database.image",
    "etcd.image",
    "host.dataDisk.filesystem",
    "wordpress.tablePrefix",
}


def test_every_key_that_deletes_or_is_refused_has_a_case() -> None:
    """The other keys of `servers` take effect through a server's replacement, which is tested as one."""
    severe = {key for rule in RULES if rule.effect in (Effect.DELETES, Effect.REFUSED) for key in rule.keys}
    assert {key for key in severe - {*CASES} if not key.startswith("servers.")} == ON_SERVERS


@pytest.mark.parametrize("key", CASES)
def test_a_key_is_refused_or_asked_about_as_declared(stacks: Stacks, key: str) -> None:
    deployed, value, words = CASES[key]
    path = key.replace("[]", "[0]").removesuffix(".kind")  # another kind needs its other keys
    try:
        effect, text = Effect.DELETES, changed(stacks, stacks.deployed(deployed), deployed | {path: value})[1]
    except (pulumi.RunError, RefusedError) as refusal:
        effect, text = Effect.REFUSED, str(refusal)
    assert words in text
    assert effect == effect_of(key)


def test_a_replaced_server_is_asked_about(stacks: Stacks) -> None:
    _, asked = changed(stacks, stacks.first(), {"servers.overrides": {"db-3": {"billing": "monthly"}}})
    assert asked == "server db-3 is cancelled, with all data on it"


def examples(effect: Effect, *left_out: str) -> dict[str, Any]:
    """Return the example values, which every optional key must have, of the keys with this effect outside
    lists.
    """
    found = {key: value for config in (REACHING, *ELSEWHERE) for key, value in leaves(config)}
    return {key: value for key, value in found.items() if effect_of(key) == effect and key not in left_out}


def test_live_keys_restart_nothing(stacks: Stacks) -> None:
    # These need a cloud, files, and no `trustedSubnets`.
    keys = examples(Effect.LIVE, "cloud.maxMonthlyCost", "database.initScripts", "host.firewall")
    engine, asked = changed(stacks, stacks.deployed(EVERYTHING), EVERYTHING | keys)
    assert len(keys) > 25
    assert (restarted(engine), asked) == ([], "generated password wordpress-admin-password is deleted")
    assert {resource.operation for resource in engine.of_type(REVISIONS)} == {"same"}
    assert "replace" not in {guest.operation for guest in engine.of_type(GUEST)}


def test_keys_that_restart_are_accepted_and_lose_no_data(stacks: Stacks) -> None:
    keys = examples(Effect.RESTART)
    engine, asked = changed(stacks, stacks.deployed(EVERYTHING), EVERYTHING | keys)
    assert len(keys) > 50
    assert restarted(engine)
    assert all(line.startswith("generated password") for line in asked.splitlines())
