"""Which resources `down` removes at once, and when it leaves them to Pulumi."""

import json
from types import SimpleNamespace

import pytest

from galera_swarm.cli.operations.lifecycle import teardown

DYNAMIC = "pulumi-python:dynamic/"
URNS = {}


def resource(name, kind, *dependencies, inside="", **more):
    URNS[name] = f"urn:pulumi:dev::galera-swarm::{inside and f'galera-swarm:{inside}$'}{kind}::{name}"
    needed = [URNS[dependency] for dependency in dependencies]
    return {"urn": URNS[name], "id": name, "type": kind, "custom": True, "dependencies": needed, **more}


def docker(name, kind, *dependencies, inside=""):
    return resource(name, f"docker:index/{kind}", *dependencies, inside=inside, provider="swarm::id")


STACK = [
    resource("server", f"{DYNAMIC}softlayer:VirtualGuest"),
    resource("swarm", "pulumi:providers:docker", "server", inputs={"host": "ssh://root@server"}),
    docker("etcd-1", "service:Service", inside="etcd:Cluster"),
    docker("etcd-2", "service:Service", "etcd-1", inside="etcd:Cluster"),
    docker("scripts", "serviceConfig:ServiceConfig"),
    docker("galera-1", "service:Service", "scripts", inside="galera:Cluster"),
    docker("galera-2", "service:Service", "scripts", "galera-1", inside="galera:Cluster"),
    resource("synced", f"{DYNAMIC}galera:SyncedMember", "galera-2", inside="galera:Cluster"),
    resource("sql", "galera-swarm:galera:SqlObjects", "synced", custom=False),
    resource("user", f"{DYNAMIC}galera:DatabaseUser", inside="galera:SqlObjects", parent=URNS["sql"]),
    docker("secret", "secret:Secret"),
    docker("checks", "service:Service", "secret", inside="galera:ClusterChecks"),
    resource("guard", f"{DYNAMIC}stack:DestroyGuard", "checks"),
]


def tear_down(monkeypatch, resources, *, refused=""):
    """Return Docker's removals, and the names that are left in the state."""
    removals, state = [], json.dumps({"deployment": {"resources": resources}})
    imported = [state]

    def remove(kind, ids, _provider):
        removals.append((kind, ids))
        return kind != refused

    monkeypatch.setattr(teardown, "remove_objects", remove)
    monkeypatch.setattr(teardown, "pulumi", lambda *_, stdin: imported.append(stdin))
    fake_stack = SimpleNamespace(name="dev", environment={}, ask=lambda *_: state)
    teardown.remove_services_at_once(fake_stack, resources)
    return removals, [entry["id"] for entry in json.loads(imported[-1])["deployment"]["resources"]]


def test_services_and_their_dependents_leave_the_state(monkeypatch):
    removals, left = tear_down(monkeypatch, STACK)
    assert removals == [("service", ["galera-2", "checks"]), ("secret", ["secret"])]
    assert left == ["server", "swarm", "etcd-1", "etcd-2", "scripts", "galera-1"]


@pytest.mark.parametrize("refused", ["service", "secret"])
def test_the_state_keeps_what_docker_may_still_have(monkeypatch, refused):
    assert tear_down(monkeypatch, STACK, refused=refused)[1] == [entry["id"] for entry in STACK]


LEFT_TO_PULUMI = {
    "an existing server, whose data may stay": resource("own", f"{DYNAMIC}existing:ExistingServer"),
    "another provider's resource": resource("record", "dns:index:Record", "user"),
    "a billed server that waits for a member": resource(
        "late", f"{DYNAMIC}softlayer:VirtualGuest", "synced", inside="server:Server"
    ),
    "the user's dynamic resource": resource("hook", f"{DYNAMIC}backup:Bucket", "checks"),
    "a command with a delete": resource("job", "command:remote:Command", "checks", inputs={"delete": "true"}),
    "a service that is retained": docker("kept", "service:Service") | {"retainOnDelete": True},
    "a service in another swarm": docker("far", "service:Service") | {"provider": "other::id"},
}


@pytest.mark.parametrize("extra", LEFT_TO_PULUMI.values(), ids=LEFT_TO_PULUMI)
def test_nothing_is_removed_early(monkeypatch, extra):
    assert tear_down(monkeypatch, [*STACK, extra]) == ([], [entry["id"] for entry in (*STACK, extra)])
