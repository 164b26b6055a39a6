"""Two environments through their whole life with plain Pulumi: one on an ordered server, one on an existing.

The tests run in order. Our commands only store and read the state's copy, which Pulumi cannot.
"""

import json
import os
import shutil
import signal
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from pulumi import automation

from galera_swarm.cli.operations.state_copy.bundle import read_bundle
from galera_swarm.cli.operations.state_copy.reach import enter_all
from providers.lock.server_lock import ServerLock
from providers.lock.servers import servers_of
from tests.e2e.cloud import sandbox
from tests.e2e.plain_pulumi import (
    NOW,
    configure,
    deploy_one_server,
    environment,
    file_of,
    has_user,
    objects,
    pulumi,
    remove,
    run,
    sql,
    state,
)
from tests.e2e.stack import ROOT, EngineRun

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200), pytest.mark.usefixtures("environments")]

PROD, LIVE, STAGING, COPY = NAMES = [f"test-plain-{name}" for name in ("prod", "live", "staging", "copy")]


def empty_backend(directory: Path) -> dict[str, Any]:
    return dict.fromkeys(("PULUMI_BACKEND_URL", "GALERA_SWARM_BACKEND"), f"file://{directory}?metadata=skip")


@pytest.fixture(scope="module")
def environments(running_sandbox: None) -> Iterator[None]:
    try:
        deploy_one_server(PROD, "plainly")
        yield
    finally:
        remove(*NAMES)
        sandbox("plain", "remove", STAGING)


def test_a_targeted_run_refuses_a_removal_and_its_protection_holds() -> None:
    configure(PROD, "servers.protect", "true")
    before, original = objects(PROD), file_of(PROD).read_text()
    pulumi(PROD, "config", "rm", "--path", "database.users")
    targets = ("--target=**DatabaseUser::*", "--target=**VirtualGuest::*")
    assert "cannot delete sql-demo-any" in pulumi(PROD, "up", *NOW, *targets, fails=True)
    file_of(PROD).write_text(original)
    assert "servers.protect; nothing was deleted" in pulumi(PROD, "destroy", *NOW, fails=True)
    assert objects(PROD) == before


def test_a_user_that_is_gone_is_created_again_by_a_run_that_refreshes_and_changes_a_setting() -> None:
    sql(PROD, "DROP USER demo")
    configure(PROD, "database.users[0].maxConnections", "50")
    pulumi(PROD, "up", "--yes", "--refresh")
    assert has_user(PROD)


def test_a_protected_stack_refuses_a_destroy_before_anything_is_deleted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    before = objects(PROD)
    monkeypatch.setenv("PATH", environment()["PATH"])
    options = automation.LocalWorkspaceOptions(env_vars=environment())
    with pytest.raises(automation.CommandError, match="protected"):
        automation.select_stack(PROD, work_dir=str(ROOT), opts=options).destroy()
    user = ("--target", "**DatabaseUser::*")
    for narrowed in (("--continue-on-error",), user, (*user, "--target-dependents")):
        pulumi(PROD, "destroy", *NOW, *narrowed, fails=True)
    assert objects(PROD) == before
    assert has_user(PROD)


def test_a_forced_replacement_is_refused() -> None:
    before = objects(PROD)
    for option, kind in (("--replace", "DatabaseUser"), ("--target-replace", "VirtualGuest")):
        assert "forced replacement" in pulumi(PROD, "up", *NOW, option, f"**:{kind}::*", fails=True)
    assert objects(PROD) == before
    assert has_user(PROD)


def test_a_protected_server_gets_its_new_host_key_recorded() -> None:
    with ExitStack() as sessions:
        (server,) = enter_all(servers_of(state(PROD)), [], sessions)[0].values()
        renew = "rm /etc/ssh/ssh_host_*; ssh-keygen -A; kill -HUP $(cat /run/sshd.pid); cat /etc/ssh/*.pub"
        keys = server.must(renew, doing="changing the host keys")
    pulumi(
        PROD, "up", *NOW, *(f"--replace=**:{kind}::*" for kind in ("HostKey", "PinnedImage", "Certificate"))
    )
    assert servers_of(state(PROD))[0]["hostKey"] in keys
    assert has_user(PROD)


def test_a_second_empty_state_adopts_nothing(tmp_path: Path) -> None:
    other = empty_backend(tmp_path)
    pulumi(PROD, "stack", "init", "--no-select", **other)
    assert "is empty, but its servers exist" in pulumi(PROD, "up", *NOW, fails=True, **other)
    assert "recover-state" in run("tools/cli", "up", f"--stack={PROD}", fails=True, **other)
    assert "softlayer:" not in pulumi(PROD, "stack", "export", **other)


def test_a_copied_file_reaches_neither_the_state_nor_the_servers_of_the_original() -> None:
    before = objects(PROD)
    shutil.copy(file_of(PROD), file_of(COPY))
    run("tools/run", "pulumi", "stack", "init", COPY, "--no-select")
    run("tools/run", "pulumi", "stack", "select", PROD)
    refusal = run("tools/run", "pulumi", "up", *NOW, fails=True, STACK=COPY)
    assert (f"Updating ({COPY})" in refusal, "ownership tag" in refusal) == (True, True), refusal
    assert f"({PROD})" in run("tools/run", "pulumi", "preview", "--expect-no-changes", STACK="")
    configure(COPY, "database.users[0].name", "other")
    assert "is not applied" in pulumi(PROD, "up", *NOW, f"--config-file={file_of(COPY)}", fails=True)
    assert objects(PROD) == before


def test_a_rename_changes_no_key_and_no_service() -> None:
    pulumi(PROD, "stack", "rename", LIVE)
    steps = json.loads(pulumi(LIVE, "preview", "--json"))["steps"]
    changed = {step["urn"].rpartition("::")[2] for step in steps if step["op"] not in ("same", "read")}
    assert changed == {"destroy-guard"}
    assert not (ROOT / ".secrets" / LIVE).exists()


def test_the_diff_begins_with_what_changes_and_hides_secrets() -> None:
    original = file_of(LIVE).read_text()
    configure(LIVE, "database.bufferPoolMb", "160")
    configure(LIVE, "host.registryMirrors[1]", "http://127.0.0.1:5001", "--plaintext")
    configure(LIVE, "database.users[0].password", "not-to-be-shown-1", "--secret")
    diff = pulumi(LIVE, "preview", "--diff")
    file_of(LIVE).write_text(original)
    assert "database.bufferPoolMb: 128 → 160" in "\n".join(diff.splitlines()[:15]), diff
    for line in ("users[0].password: (not set) → [secret]", "galera-1 restarts", "any-password is deleted"):
        assert line in diff
    assert "not-to-be-shown" not in diff
    assert "hostKey" not in diff, "unchanged inputs are printed"
    assert len(diff.splitlines()) <= 100, diff


def test_the_copy_lacks_a_personal_key_and_a_plain_change_outdates_it(tmp_path: Path) -> None:
    key = Path(shutil.copy(ROOT / ".secrets" / PROD / "ssh_ed25519", tmp_path))
    run("ssh-keygen", "-c", "-C", "alice@laptop", "-f", str(key))
    configure(LIVE, "cloud.sshKeyFile", str(key), "--plaintext")
    configure(LIVE, "cloud.apiKey", "sandbox-key", "--secret")
    assert "counts as a personal key" in run("tools/cli", "up", f"--stack={LIVE}")
    with ExitStack() as sessions:
        (server,) = enter_all(servers_of(state(LIVE)), [], sessions)[0].values()
        bundle = read_bundle(server)
    (tmp_path / "copy.json").write_text(json.dumps(bundle.state))
    thief = empty_backend(tmp_path)
    pulumi(LIVE, "stack", "init", "--no-select", **thief)
    pulumi(LIVE, "stack", "import", "--file", str(tmp_path / "copy.json"), **thief)
    opened = pulumi(LIVE, "stack", "export", "--show-secrets", **thief)
    assert key.read_text().splitlines()[3] not in bundle.text + opened
    assert "sandbox-key" not in bundle.text + opened

    configure(LIVE, "servers.protect", "false")
    pulumi(LIVE, "up", *NOW)
    (tmp_path / "new").mkdir()
    new, address = empty_backend(tmp_path / "new"), servers_of(state(LIVE))[0]["address"]
    report = run(
        "tools/cli",
        "recover-state",
        "--yes",
        f"--stack={LIVE}",
        f"--server=root@{address}",
        fails=True,
        **new,
    )
    assert "the copy is in place, but:\n  - the copy is outdated" in report
    assert key.read_text().splitlines()[3] in pulumi(LIVE, "stack", "export", "--show-secrets", **new)
    configure(LIVE, "servers.protect", "false")  # the stack file was recovered too


def test_a_killed_run_leaves_no_lock() -> None:
    command = ["tools/run", "pulumi", "up", *NOW, "--show-sames", "--stack", LIVE]
    killed = EngineRun(command, environment())
    killed.wait_for("the program's start", lambda: killed.has_printed("galera-swarm:"))
    killed.kill(signal.SIGKILL)
    assert "without the lock" not in run(*command)


def test_up_and_destroy_respect_the_lock_under_any_name() -> None:
    before = objects(LIVE)
    with ServerLock(PROD, "patch", servers_of(state(LIVE)), [], ROOT):
        for verb in ("up", "destroy"):
            assert f"(process {os.getpid()}) for `galera-swarm patch`" in pulumi(LIVE, verb, *NOW, fails=True)
    assert objects(LIVE) == before


def test_a_destroy_keeps_the_only_passwords_of_data_that_stays(tmp_path: Path) -> None:
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{tmp_path}/key")
    server = json.loads(sandbox("plain", "add", STAGING, f"--key={tmp_path}/key.pub", "--reinstall").stdout)
    run("tools/run", "pulumi", "stack", "init", STAGING, "--no-select", "--copy-config-from", LIVE)
    pulumi(STAGING, "config", "rm-all", "cloud", "servers")
    configure(STAGING, "backup.enabled", "false")
    for name, value in {**server, "keyFile": f"{tmp_path}/key"}.items():
        configure(STAGING, f"servers.existing[0].{name}", str(value), "--plaintext")
    pulumi(STAGING, "up", *NOW)
    before = objects(STAGING)
    assert "databaseRootPassword, databaseMonitorPassword" in pulumi(STAGING, "destroy", *NOW, fails=True)
    assert objects(STAGING) == before
    for role in ("Root", "Monitor"):
        password = pulumi(STAGING, "stack", "output", f"database{role}Password", "--show-secrets").strip()
        configure(STAGING, f"database.{role.lower()}Password", password, "--secret")
    pulumi(STAGING, "up", *NOW)
    pulumi(STAGING, "destroy", *NOW)
    assert objects(STAGING) == set()


def test_the_other_environment_is_untouched_until_its_own_destroy() -> None:
    assert has_user(LIVE)
    pulumi(LIVE, "destroy", *NOW, "--run-program")
    assert objects(LIVE) == set()
