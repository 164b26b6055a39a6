"""Tests which state counts as outdated, what `recover-state` may overwrite, and the copy on a server."""

import hashlib
import json
import subprocess
import textwrap
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock

import pytest
import yaml

from components.ssh_key import key_pair
from galera_swarm.cli.operations.deploy.deployment import renew_logins
from galera_swarm.cli.operations.deploy.lineage import LocalState, Version, parse_version
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.lifecycle.exclusive import _holds_a_personal_key, refuse_outdated
from galera_swarm.cli.operations.state_copy import bundle as bundles
from galera_swarm.cli.operations.state_copy import first_contact, personal_key, rebuild, recover, store
from galera_swarm.cli.operations.state_copy.bundle import Bundle, without_api_key
from galera_swarm.cli.operations.state_copy.store import _with_deployed_file
from galera_swarm.workstation.checkout import PROJECT, ROOT
from galera_swarm.workstation.errors import PartlyDoneError, ToolError
from providers.lock.servers import EXISTING
from providers.ssh import Login, Session, Target, connect
from tests.unit.cli.operations.local_states import state, stored
from tests.unit.providers.ssh.fake_sshd import FakeSshd, running

S3 = "s3://bucket/state"
SECRET = {"4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270", "ciphertext": "v1:x"}


def bundle_of(local: LocalState, version: Version) -> Bundle:
    texts = dict.fromkeys(("stack_file", "encryption", "passphrase", "ssh_key"), "größer secret")
    return Bundle(
        project="db", stack="prod", version=version, state={"deployment": local.deployment}, **texts
    )


@pytest.fixture
def alice(tmp_path: Path) -> str:
    return f"file://{tmp_path}/alice?metadata=skip"


@pytest.fixture
def bob(tmp_path: Path) -> str:
    return f"file://{tmp_path}/bob"


def test_a_state_that_has_moved_on_from_the_copy_is_not_outdated(alice: str) -> None:
    first = stored(state(alice, 1))
    second = stored(state(alice, 2), first)
    assert not any(state(alice, 3).is_outdated_by(version) for version in (None, first, second))


def test_a_colleagues_run_outdates_a_state_whatever_its_clock_says(alice: str, bob: str) -> None:
    theirs = stored(state(bob, 2), stored(state(alice, 1)))
    assert [state(alice, day).is_outdated_by(theirs) for day in (1, 2, 3)] == [True, False, True]


@pytest.mark.parametrize("shared", [False, True])
def test_a_state_that_was_rolled_back_is_outdated(alice: str, shared: bool) -> None:
    backend = S3 if shared else alice
    latest = stored(state(backend, 2), stored(state(backend, 1)))
    assert state(backend, 1).is_outdated_by(latest)
    assert not state(backend, 3, written=1).is_outdated_by(latest)


def test_a_shared_backend_is_up_to_date_unless_the_stack_has_moved(alice: str) -> None:
    latest = stored(state(f"{S3}?profile=alice", 2))
    assert not state(f"{S3}/?profile=bob", 3).is_outdated_by(latest)
    assert state("s3://other", 3).is_outdated_by(latest)
    with pytest.raises(ToolError, match=f"export GALERA_SWARM_BACKEND={S3},"):
        refuse_outdated(state(alice, 1), latest)


def test_an_organization_is_no_part_of_the_stack_files_name() -> None:
    assert LocalState("acme/dev", {}, {}).stack_file == LocalState("dev", {}, {}).stack_file


def test_a_recreated_stack_outdates_the_states_of_its_predecessor_only(alice: str, bob: str) -> None:
    assert state(alice, 9).is_outdated_by(stored(state(bob, 2, created=2)))
    assert not state(alice, 1, created=2).is_outdated_by(stored(state(bob, 9)))


def test_an_interrupted_run_outdates_other_states(alice: str, monkeypatch: pytest.MonkeyPatch) -> None:
    copied = stored(state(alice, 1))
    begun = replace(copied, at=copied.at + 1, fingerprint="mark")
    with pytest.raises(ToolError, match="in a run that was interrupted"):
        refuse_outdated(state(alice, 1), begun)
    monkeypatch.setenv("GALERA_SWARM_NEW_STATE", "prod")
    refuse_outdated(state(alice, 1), begun)


def test_a_plain_run_outdates_a_colleagues_state_until_it_is_recovered(alice: str, bob: str) -> None:
    stored(state(bob, 1))
    copied = stored(state(alice, 1))
    marked = replace(copied, at=copied.at + 1, written=state(alice, 2).written, by="alice with plain Pulumi")
    assert not state(alice, 3).is_outdated_by(marked)
    assert not state(alice, 1, written=3).is_outdated_by(marked)
    with pytest.raises(ToolError, match="changed by alice with plain Pulumi"):
        refuse_outdated(state(bob, 1), marked)
    state(bob, 1).remember(str(marked.at))
    refuse_outdated(state(bob, 1), marked)


def test_a_renamed_state_is_not_outdated(alice: str) -> None:
    assert not replace(state(alice, 2), stack="live").is_outdated_by(stored(state(alice, 1)))


def test_the_state_of_a_renamed_project_is_outdated_only_by_a_colleague(monkeypatch, alice, bob) -> None:
    ours = stored(state(alice, 1))
    theirs = stored(state(bob, 3), ours)
    monkeypatch.setattr("galera_swarm.cli.operations.deploy.lineage.PROJECT", "renamed")
    assert [state(alice, 2).is_outdated_by(version) for version in (ours, theirs)] == [False, True]


@pytest.mark.parametrize(
    ("place", "comment", "is_personal"),
    [
        ("db", "", False),
        ("db", "galera-swarm-prod", False),
        ("db", "alice@laptop", True),
        (".ssh", "", True),
        (".ssh", "galera-swarm-alice", True),
    ],
)
def test_whose_key_it_is(monkeypatch, tmp_path, place, comment, is_personal):
    monkeypatch.setattr(personal_key, "ROOT", tmp_path / "db")
    (key := tmp_path / place / "key").parent.mkdir()
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", comment, "-f", key], check=True)
    assert personal_key.is_personal(key) is is_personal


def test_a_key_that_we_generate_outside_the_project_is_the_stacks(tmp_path):
    assert not personal_key.is_personal(key_pair(tmp_path / "key", "galera-swarm-prod").path)


def test_a_version_of_a_later_release_is_refused_and_a_damaged_one_ignored(alice: str) -> None:
    version = stored(state(alice, 1))
    assert parse_version(version.text) == version
    assert [parse_version(text) for text in ("", version.text[:40], "[]", '{"format": 1}')] == [None] * 4
    with pytest.raises(ToolError, match="newer release"):
        parse_version('{"format": 2}')


@pytest.mark.parametrize(
    ("own", "descends", "outcome"),
    [
        ({"day": 1}, False, "rebuilt"),
        ({"day": 8}, False, "rebuilt"),  # its latest resource was deleted since
        ({"day": 9, "created": 1}, False, "rebuilt"),
        ({"day": 9, "created": 5, "servers": False}, False, "rebuilt"),
        ({"day": 5}, False, "up to date"),
        ({"day": 6}, True, "is newer than this copy"),
        ({"day": 3}, False, "has changes that this copy lacks"),
        ({"day": 6}, False, "has changes that this copy lacks"),
    ],
)
def test_recovery_overwrites_only_an_older_state(alice, bob, monkeypatch, capsys, own, descends, outcome):
    copied, local = state(bob, 5, created=2), state(alice, **{"created": 2} | own)
    version = stored(copied, stored(state(bob, 8, created=2), stored(state(bob, 1, created=2))))
    if descends:
        local.remember(version.fingerprint)
    monkeypatch.setattr(recover, "local_state", lambda _stack: local)
    monkeypatch.setattr(recover, "restore_secrets", lambda *_: None)
    monkeypatch.setattr(recover, "restore_stack_file", lambda *_: None)
    monkeypatch.setattr(recover, "rebuild", lambda *_: print("rebuilt"))
    stack: Any = SimpleNamespace(name="prod", environment=local.environment)
    try:
        recover._apply(stack, recover.Found(bundle_of(copied, version), version, "db-1"), lambda _: True)
    except ToolError as exc:
        print(exc)
    output = capsys.readouterr().out
    assert (outcome in output, "rebuilt" in output) == (True, outcome == "rebuilt")


def apply(monkeypatch: pytest.MonkeyPatch, local: LocalState, bundle: Bundle) -> None:
    monkeypatch.setattr(recover, "local_state", lambda _stack: local)
    stack: Any = SimpleNamespace(name="prod", environment=local.environment, in_checkout=not local.backend)
    recover._apply(stack, recover.Found(bundle, bundle.version, "db-1"), lambda _: True)


@pytest.mark.parametrize(("day", "expected"), [(2, "deployed"), (3, "# own")])
def test_a_shared_state_gets_its_stack_file_or_a_warning(tmp_path, monkeypatch, capsys, day, expected):
    file, copied = tmp_path / "Pulumi.prod.yaml", state(S3, 2)
    file.write_text("# own")
    monkeypatch.setattr(rebuild, "stack_config", lambda _name: file)
    monkeypatch.setattr(rebuild, "save", lambda _name, text: file.write_text(text))
    monkeypatch.setattr(rebuild, "_keep", lambda name, _text: name)
    monkeypatch.setattr(recover, "restore_secrets", lambda *_: None)
    apply(monkeypatch, state(S3, day), replace(bundle_of(copied, stored(copied)), stack_file="deployed"))
    assert file.read_text() == expected
    assert ("your stack file differs" in capsys.readouterr().err) == (expected == "# own")


@pytest.mark.parametrize(
    ("provider", "has_key", "keys"),
    [(None, False, ["größer secret"]), (None, True, [""]), ("kms", False, [])],
)
def test_a_newer_state_gets_only_its_lost_secrets(alice, tmp_path, monkeypatch, provider, has_key, keys):
    copied, local, restored = state(alice, 1), state(alice, 2), []
    local.deployment["secrets_providers"] = provider
    monkeypatch.setattr(recover, "generated_key", lambda _state: tmp_path if has_key else tmp_path / "lost")
    monkeypatch.setattr(recover, "restore_secrets", lambda _stack, bundle: restored.append(bundle.ssh_key))
    with pytest.raises(ToolError, match="is newer than this copy"):
        apply(monkeypatch, local, bundle_of(copied, stored(copied)))
    assert restored == keys


def test_a_version_has_no_credentials_of_the_backend() -> None:
    version = stored(state("postgres://pulumi:hunter@2@db.example/state?sslmode=require", 2))
    assert version.backend == "postgres://db.example/state"


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Session]:
    monkeypatch.setattr(bundles, "COPY_DIRECTORY", str(tmp_path / "copy"))
    with running(FakeSshd()) as sshd:
        target = Target(host="127.0.0.1", port=sshd.port, private_key=sshd.client_key)
        with connect(target, deadline_seconds=30) as session:
            yield session


def test_a_copy_is_encrypted_and_a_missing_or_damaged_one_is_reported(server, tmp_path, alice):
    with pytest.raises(OperationError, match="has no copy"):
        bundles.read_bundle(server)
    written = bundle_of(state(alice, 1), stored(state(alice, 1)))
    bundles.write_bundle(server, written)
    assert (bundles.read_bundle(server), bundles.read_version(server)) == (written, written.version)
    file = tmp_path / "copy" / "copy"
    assert "secret" not in file.read_text()
    file.write_text(file.read_text()[:-8])
    with pytest.raises(OperationError, match="damaged"):
        bundles.read_bundle(server)


def from_file(tmp_path: Path, text: str, **environment: str) -> Bundle:
    (file := tmp_path / "state.json").write_text(text)
    stack: Any = SimpleNamespace(name="prod", environment=environment)
    return recover._from_file(stack, file).bundle


def test_the_repositorys_copy_opens_only_with_the_passphrase(tmp_path, monkeypatch, alice):
    scrypt = hashlib.scrypt  # It is slow by design. The next test has its real cost.
    monkeypatch.setattr(hashlib, "scrypt", lambda password, **given: scrypt(password, **given | {"n": 16}))
    monkeypatch.delenv("PULUMI_CONFIG_PASSPHRASE_FILE", raising=False)
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", "that of staging")
    written = replace(bundle_of(state(alice, 1), stored(state(alice, 1))), project=PROJECT)
    sent = []
    monkeypatch.setattr(store, "stack_outputs", lambda _: {"backup": {"agents": [{"server": "db-1"}]}})
    monkeypatch.setattr(store, "ask_agent", lambda *_, stdin: sent.append(stdin) or MagicMock())
    assert store._back_up(state(alice, 1), written, {"db-1": MagicMock()})
    with pytest.raises(OperationError, match="needs the passphrase"):
        from_file(tmp_path, sent[0])
    assert from_file(tmp_path, sent[0], PULUMI_CONFIG_PASSPHRASE=written.passphrase) == written
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", written.passphrase)
    assert from_file(tmp_path, sent[0], PULUMI_CONFIG_PASSPHRASE="of a new project") == written


def test_a_passphrase_gives_the_key_of_the_stored_copies():
    token = (
        "gAAAAABrQvBeUh2_gpeXomYb6Qnfk29CqXke9a5WeC6mmRT32yPtnX1IAr-rxWhynm-1b7DvwtFItMm-4JEFLTH0f6ktGv9KvA=="
    )
    assert bundles._cipher("passphrase", "salt").decrypt(token) == b"state"


def test_the_plain_copy_of_an_earlier_release_needs_no_passphrase(tmp_path, alice):
    written = replace(bundle_of(state(alice, 1), stored(state(alice, 1))), project=PROJECT)
    assert from_file(tmp_path, written.text) == written


def test_with_another_secrets_provider_the_repository_gets_no_ssh_key(tmp_path, alice):
    written = replace(bundle_of(state(alice, 1), stored(state(alice, 1))), project=PROJECT, passphrase="")
    assert from_file(tmp_path, bundles.seal(written)) == replace(written, ssh_key="")


def test_the_deployed_stack_file_stays_unless_its_encryption_is_outdated(server, alice):
    last = bundle_of(state(alice, 1), stored(state(alice, 1)))
    new = replace(bundle_of(state(alice, 2), stored(state(alice, 2))), stack_file="half edited")
    assert _with_deployed_file(new, [server]) == new
    bundles.write_bundle(server, last)
    assert _with_deployed_file(new, [server]) == replace(new, stack_file=last.stack_file)
    assert _with_deployed_file(replace(new, encryption="new salt"), [server]).stack_file == "half edited"


@pytest.mark.parametrize(
    "text",
    [
        "cloud:\n  apiKey:\n    secure: v1:abc:d+f/==\n  username: u\n",
        "cloud:\n  apiKey:  # renewed in May\n    # by Bob\n    secure: v1:abc\n  username: u\n",
        "cloud: {apiKey: {secure: 'v1:abc'}, username: u}\n",
        '{"cloud": {"apiKey": {"secure": "v1:abc"}, "username": "u"}}',
    ],
)
def test_the_api_key_is_left_out(text: str) -> None:
    copied = without_api_key("config:\n" + textwrap.indent(text, "  "))
    assert yaml.safe_load(copied)["config"] == {"cloud": {"apiKey": "", "username": "u"}}


@pytest.mark.parametrize("key", ["'apiKey': {secure: v1:abc}", "apiKey:\n      secure: >-\n        v1:abc"])
def test_an_api_key_that_cannot_be_left_out_is_refused(key: str) -> None:
    with pytest.raises(OperationError, match="cannot be left out"):
        without_api_key(f"config:\n  galera-swarm:cloud:\n    {key}\n")


@pytest.mark.parametrize("name", ["Pulumi.dev.yaml", "examples/softlayer.yaml"])
def test_a_stack_file_without_an_encrypted_api_key_is_copied_whole(name: str) -> None:
    text = (ROOT / name).read_text()
    assert without_api_key(text) == text


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("bob@192.0.2.1", ("bob", "192.0.2.1", 2222, "key")),
        ("db-1", ("deploy", "192.0.2.1", 2222, "key")),
        ("bob@192.0.2.1:22", ("bob", "192.0.2.1", 22, None)),
        ("[2001:db8::1]:2200", ("root", "2001:db8::1", 2200, None)),
    ],
)
def test_the_stack_file_completes_a_named_server(given: str, expected: tuple[Any, ...]) -> None:
    login = first_contact._named(
        given, {"db-1": Login(address="192.0.2.1", port=2222, user="deploy", key_file="key")}
    )
    assert (login.user, login.address, login.port, login.key_file) == expected


@pytest.mark.parametrize(
    ("output", "is_renewed"),
    [
        (SECRET, True),
        ([{"host": "a", "privateKey": SECRET}], True),
        ([{"host": "a", "privateKey": "", "keyFile": "old"}], True),
        ([{"host": "b", "privateKey": "", "keyFile": "new"}], False),
    ],
)
def test_outputs_lose_the_keys_that_their_inputs_no_longer_have(
    alice: str, output: Any, is_renewed: bool
) -> None:
    given = [{"host": "a", "privateKey": "", "keyFile": "new"}]
    resource = {
        "type": EXISTING,
        "inputs": {"managers": given},
        "outputs": {"managers": output, "token": SECRET},
    }
    local = LocalState("prod", {"resources": [resource]}, {})
    assert _holds_a_personal_key(local) == ('"privateKey": {' in json.dumps(output))
    assert renew_logins(local.deployment) is is_renewed
    assert resource["outputs"] == {"managers": given if is_renewed else output, "token": SECRET}


@pytest.mark.parametrize(
    ("failures", "later", "missing"),
    [({"db-2": "no route"}, 0, "db-2 may have a newer copy"), ({}, 1, "the changes of an unfinished run")],
)
def test_a_copy_that_may_be_outdated_is_used_but_is_no_success(
    alice, bob, monkeypatch, failures, later, missing
):
    copied, local, rebuilt = state(bob, 5), state(alice, 1, servers=False), []
    version = stored(copied)
    monkeypatch.setattr(recover, "enter_all", lambda *_: ({}, failures))
    monkeypatch.setattr(recover, "local_state", lambda _stack: local)
    monkeypatch.setattr(recover, "restore_secrets", lambda *_: None)
    monkeypatch.setattr(recover, "rebuild", lambda name, _bundle: rebuilt.append(name))
    first = recover.Found(bundle_of(copied, version), replace(version, at=version.at + later), "db-1")
    stack: Any = SimpleNamespace(name="prod", environment=local.environment)
    with pytest.raises(PartlyDoneError, match=missing):
        recover._apply(stack, recover._newest(first, ExitStack()), lambda _: True)
    assert rebuilt == ["prod"]
