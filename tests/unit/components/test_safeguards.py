"""Tests what the program gives plain Pulumi, so that it refuses what would lose data."""

import copy
import importlib
import json
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from typing import Any

import pulumi
import pytest
from pulumi.dynamic import Config, ConfigureRequest

from components.stack import deploy
from galera_swarm.settings.changes import RECORD
from providers import forced_replacement
from providers.destroy_guard import PASSWORDS_STORED, DestroyGuardProvider, DestroyRefusedError
from providers.forced_replacement import DEPLOYED_AS
from tests.unit.components.fake_engine import opened, run
from tests.unit.components.redeploy import BUCKET, S3, again
from tests.unit.components.stacks import EVERYTHING, GUEST, ROOT, Stacks, touched

GUARD = "pulumi-python:dynamic/stack:DestroyGuard", "destroy-guard"
REPLACEABLE = ("HostKeyProvider", "PinnedImageProvider", "CertificateProvider")
PROVIDERS = (ROOT / "tests/unit/providers/stored_providers.txt").read_text().split()


@pytest.fixture(autouse=True)
def _new_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(forced_replacement, "_expected", set())
    monkeypatch.setattr(forced_replacement, "_THIS_RUN", "another")


@pytest.mark.parametrize("path", [provider for provider in PROVIDERS if not provider.endswith(REPLACEABLE)])
def test_a_forced_replacement_is_refused(path: str) -> None:
    module, _, name = path.rpartition(".")
    (failure,) = getattr(importlib.import_module(module), name)().check({}, {DEPLOYED_AS: "it"}).failures
    assert "forced replacement" in failure.reason


def test_each_provider_learns_that_its_resource_is_deployed_and_stores_nothing_of_it(stacks: Stacks) -> None:
    engine = again(stacks, stacks.deployed(EVERYTHING), EVERYTHING)
    for resource in engine.registered.values():
        assert (DEPLOYED_AS in resource.inputs) == (resource.provider_instance is not None), resource.urn
        assert DEPLOYED_AS not in resource.checked
    assert touched(engine) == {}


@pytest.mark.parametrize(
    ("kind", "changes"),
    [
        *((kind, {}) for kind in ("VirtualGuest", "SwarmInit", "Authority", "RandomPassword", "Database")),
        ("TlsFiles", {}),
        ("TlsDemand", {"database.tls.clients": "required"}),
        ("MemberSeat", {"database.mode": "homogeneous", "etcd.enabled": True}),
        ("WorkingAgent", {"consul.enabled": True}),
    ],
)
def test_a_resource_that_was_renamed_in_the_state_is_neither_created_again_nor_deleted(
    stacks: Stacks, kind: str, changes: dict[str, Any]
) -> None:
    before = copy.copy(stacks.deployed(changes))
    urn = next(urn for urn in before.registered if f":{kind}::" in urn)
    before.registered = dict(before.registered)
    before.registered[f"{urn}-renamed"] = replace(before.registered.pop(urn), urn=f"{urn}-renamed")
    with pytest.raises(pulumi.RunError, match=f"pulumi state rename .*-renamed'? {urn.rpartition('::')[2]}$"):
        again(stacks, before, changes)


def test_a_destroy_of_anything_passes_the_guard_first(stacks: Stacks) -> None:
    engine = stacks.deployed({**EVERYTHING, "servers.protect": True})
    custom = {urn for urn, resource in engine.registered.items() if resource.custom}
    assert custom - engine.before(engine[GUARD]) == {engine[GUARD].urn}
    assert (engine[GUARD].protect, stacks.first()[GUARD].protect) == (True, False)


@pytest.mark.parametrize(
    ("changes", "needed"),
    [
        (BUCKET, ["backupPassword"]),
        ({}, ["backupPassword"]),
        (BUCKET | {"backup.passwordStored": True}, []),
        (BUCKET | {"backup.password": "a-password-of-ours"}, []),
    ],
    ids=["generated", "switched off", "stored", "given"],
)
def test_a_bucket_needs_its_password(stacks: Stacks, changes: dict[str, Any], needed: list[str]) -> None:
    assert again(stacks, stacks.deployed(BUCKET), changes)[GUARD].plain["needed"] == needed


def test_only_a_confirmation_for_this_stack_discards_passwords(monkeypatch: pytest.MonkeyPatch) -> None:
    recorded = {"stack": "prod", "servers": [], "needed": ["backupPassword"]}
    monkeypatch.setenv(PASSWORDS_STORED, "staging")
    with pytest.raises(DestroyRefusedError, match="store backupPassword"):
        DestroyGuardProvider().delete("", recorded)
    monkeypatch.setenv(PASSWORDS_STORED, "prod")
    monkeypatch.setattr("providers.lock.plain_run.PlainRun._end_with", lambda run, _: run.lock.__exit__())
    DestroyGuardProvider().delete("", recorded)


def test_a_targeted_run_removes_no_server_past_the_quorum_guard(stacks: Stacks) -> None:
    with pytest.raises(pulumi.RunError, match="removal of db-2, db-3"):
        stacks.deployed({"servers.count": 1}, previous=stacks.first(3), targets=frozenset({GUEST}))


def test_a_run_that_targets_any_one_type_refuses_a_removal(stacks: Stacks) -> None:
    before = stacks.first(1)
    for kind in {resource.type for resource in before.registered.values() if resource.provider_instance} - {
        GUARD[0]
    }:
        with pytest.raises(pulumi.RunError, match="cannot delete sql-demo-any, sql-demo-any-password;"):
            again(stacks, before, {"servers.count": 1, "database.users": []}, targets=frozenset({kind}))


def test_only_a_complete_run_records_its_settings(stacks: Stacks) -> None:
    for targets in (None, frozenset({GUEST})):
        engine = again(stacks, stacks.first(), {"database.port": 3307}, targets=targets)
        record = opened(engine.shown[engine[RECORD, "destroy-guard"].urn])
        assert ("3307" in record["given"]) == (targets is None)


OWN_SERVERS = {"servers": {"existing": [{"name": "a"}]}, "database": {"rootPassword": "ours"}}


def configured_guard(config: dict[str, Any]) -> DestroyGuardProvider:
    guard = DestroyGuardProvider()
    sections = {f"galera-swarm:{name}": json.dumps(value) for name, value in config.items()}
    guard.configure(ConfigureRequest(Config(sections, "galera-swarm")))
    return guard


@pytest.mark.parametrize(
    ("config", "refusal"),
    [
        ({"servers": {"protect": True}}, "servers.protect"),
        ({"servers": {"overrides": {"db-1": {"protect": True}}}}, "servers.protect"),
        ({"servers": {"existing": [{"name": "a"}]}}, "root password"),
        ({"backup": {"enabled": True, "to": S3}}, "backup password"),
        ({"backup": {"enabled": True, "to": S3, "password": "ours"}}, ""),
        ({"backup": {"enabled": True}, "servers": {"protect": False}}, ""),
        (OWN_SERVERS, "backup password"),
        ({"backup": {"to": S3}}, "backup password"),
        ({**OWN_SERVERS, "backup": False}, ""),
        ({**OWN_SERVERS, "backup": {"enabled": False}}, ""),
    ],
)
def test_a_destroy_minds_the_settings_of_an_incomplete_run(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, config: dict[str, Any], refusal: str
) -> None:
    monkeypatch.setattr("providers.lock.plain_run.PlainRun._end_with", lambda run, _: run.lock.__exit__())
    inputs = {"stack": "prod", "servers": [], "receipt": str(tmp_path / "r")}
    earlier, guard = DestroyGuardProvider().check({}, inputs).inputs, configured_guard(config)
    with pytest.raises(DestroyRefusedError, match=refusal) if refusal else nullcontext():
        guard.delete("", earlier)
    guard.delete("", guard.check(earlier, inputs).inputs)


def test_a_confirmation_discards_an_incomplete_runs_passwords_but_lifts_no_protection(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("providers.lock.plain_run.PlainRun._end_with", lambda run, _: run.lock.__exit__())
    monkeypatch.setenv(PASSWORDS_STORED, "prod")
    recorded = {"stack": "prod", "servers": [], "guards": []}
    configured_guard(OWN_SERVERS).delete("", recorded)
    with pytest.raises(DestroyRefusedError, match=r"servers\.protect"):
        configured_guard({"servers": {"protect": True}}).delete("", recorded)


def test_a_renamed_stack_keeps_everything(stacks: Stacks) -> None:
    changes = EVERYTHING | {"monitoring.enabled": False}  # alerts name the stack
    before = run(lambda: deploy(stacks.settings(changes)))
    before.registered = {
        urn.replace(":dev::", ":live::"): resource for urn, resource in before.registered.items()
    }
    assert touched(again(stacks, before, changes, "live")) == {" ".join(GUARD): "update"}
