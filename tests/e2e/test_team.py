"""Two people with their own SSH keys share a stack on existing servers. The tests run in order."""

import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import yaml

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from galera_swarm.settings.model.database import Database
from providers.lock.server_lock import COPY_DIRECTORY
from tests.e2e.cloud import bring_images, docker, sandbox
from tests.e2e.full_stack import images_of
from tests.e2e.galera_service.bucket import KEYS, s3_storage
from tests.e2e.stack import ROOT, await_condition, dev_config
from tests.e2e.workstation import Workstation

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

NAME = "test-team"
USERS = {"db-1": "root", "db-2": "deploy", "db-3": "root"}
UNCHANGED = "would change nothing"


@dataclass
class Team:
    alice: Workstation
    bob: Workstation
    entries: list[dict[str, Any]]
    outputs: dict[str, Any]


def container(name: str) -> str:
    layout = checkout_layout()
    return layout.container(plain_servers(Docker(), layout)[f"{NAME}-{name}"].guest_id)


def on(name: str, command: str) -> str:
    return docker("exec", container(name), "sh", "-c", command)


def members() -> list[str]:
    return [on(name, "docker ps -q --filter name=^galera-") for name in USERS]


def add_server(name: str, first: Workstation, second: Workstation) -> dict[str, Any]:
    words = (f"{NAME}-{name}", f"--key={first.key}.pub", f"--user={USERS[name]}", "--reinstall")
    done = sandbox("plain", "add", *words)
    assert done.returncode == 0, done.stderr
    on(name, f"echo '{Path(f'{second.key}.pub').read_text()}' >>~{USERS[name]}/.ssh/authorized_keys")
    entry = json.loads(done.stdout) | {"name": name}
    entry.pop("keyFile", None)
    return dict(entry)


@pytest.fixture(scope="module")
def team(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Team]:
    """Provide a team: Alice has deployed the stack and committed the project, and Bob has cloned it."""
    homes, dev = tmp_path_factory.mktemp("homes"), dev_config()
    alice, bob = Workstation(homes / "alice", NAME), Workstation(homes / "bob", NAME)
    config = {"host": dev["host"], "database": dev["database"], "backup": {"enabled": True}}
    bring_images(*images_of(dev | config), timeout=2700)
    subprocess.run([sys.executable, "-m", "galera_swarm", "new", alice.project], cwd=ROOT, check=True)
    try:
        with ThreadPoolExecutor() as pool:
            entries = list(pool.map(lambda name: add_server(name, alice, bob), USERS))
            sections = config | {"servers": {"existing": entries}}
            document = {"config": {f"galera-swarm:{key}": value for key, value in sections.items()}}
            alice.stack_file.write_text(yaml.safe_dump(document))
            for words in (["init"], ["add", "."], ["commit", "-m", "Our database"]):
                alice.git(*words)
            bob.git("clone", str(alice.project))
            list(pool.map(Workstation.install, (alice, bob)))
        alice.run("config", "set", "database.rootPassword", "--secret", stdin="not in git yet")
        assert "the state is copied to db-1, db-2, db-3" in alice.run("up")
        yield Team(alice, bob, entries, json.loads(alice.run("output", "--json", "--show-secrets")))
    finally:
        sandbox("plain", "remove", *(f"{NAME}-{name}" for name in USERS))
        shutil.rmtree(homes)


@pytest.fixture(scope="module")
def backend(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, str]]:
    """Yield the variables for a state in S3."""
    place: Any = SimpleNamespace(
        scratch=tmp_path_factory.mktemp("s3"), prefix=NAME, image=Database().effective_image
    )
    docker("network", "create", NAME)
    try:
        with s3_storage(place) as storage:
            options = (
                f"endpoint={storage.files.replace(':8888', ':9000')}&use_path_style=true&region=us-east-1"
            )
            yield {
                "GALERA_SWARM_BACKEND": f"s3://shop/state?{options}",
                **dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), KEYS, strict=True)),
            }
    finally:
        docker("network", "rm", NAME)


def test_only_root_can_read_the_copy_and_an_unchanged_up_leaves_it_alone(team: Team) -> None:
    modes = on("db-2", f"cd {COPY_DIRECTORY}; stat -c '%U %a' . copy key version").splitlines()
    assert modes == ["root 700", *["root 600"] * 3]
    before = on("db-2", f"cat {COPY_DIRECTORY}/copy")
    assert "urn:pulumi" not in before
    assert team.alice.run("up").rstrip().endswith("no changes")
    assert on("db-2", f"cat {COPY_DIRECTORY}/copy") == before


def test_a_clone_takes_over_without_the_first_workstation(team: Team) -> None:
    bob, running = team.bob, members()
    assert "galera-swarm recover-state" in bob.run("up", status=1)
    bob.run("recover-state", "--server", f"deploy@{team.entries[1]['host']}", "--yes")
    assert UNCHANGED in bob.run("preview")
    assert bob.run("up").rstrip().endswith("no changes")
    assert json.loads(bob.run("output", "--json", "--show-secrets")) == team.outputs
    bob.run("sql", "-e", "CREATE TABLE demo.kept (id INT PRIMARY KEY) SELECT 7 AS id")
    assert members() == running


def test_an_outdated_state_changes_nothing_and_is_recovered_while_a_server_is_lost(team: Team) -> None:
    alice, bob = team.alice, team.bob
    bob.run("config", "set", "database.databases", "[{name: demo}, {name: bobs, allowDrop: true}]")
    bob.run("up")
    for command in (["up"], ["down", "--yes"], ["patch"], ["restore", "--yes"], ["promote", "--yes"]):
        assert "is outdated: the stack was changed by bob@" in alice.run(*command, status=1)
    on("db-1", "iptables -I INPUT -p tcp --dport 22 -j DROP")
    try:
        assert "db-1 may have a newer copy" in alice.run("recover-state", "--yes", status=5)
        alice.run("acknowledge", "--member", "galera-2")  # under the lock
    finally:
        on("db-1", "iptables -D INPUT -p tcp --dport 22 -j DROP")
    assert alice.stack_file.read_text() == bob.stack_file.read_text()
    assert UNCHANGED in alice.run("preview")


def test_the_backup_repository_has_a_copy_which_never_replaces_a_newer_state(team: Team) -> None:
    alice, file = team.alice, team.alice.home / "state.json"
    secrets = "--repository-file=/run/secrets/backup_repository --password-file=/run/secrets/backup_password"
    secrets += " --cacert=/run/secrets/backup_repository_authority"
    restic = f"docker exec $(docker ps -q --filter name=^backup-2) /opt/restic/restic {secrets} --no-cache"
    oldest, *_ = json.loads(on("db-2", f"{restic} snapshots --tag state --json"))
    file.write_text(on("db-2", f"{restic} dump {oldest['id']} state.json"))
    assert "is not overwritten" in alice.run("recover-state", "--file", str(file), "--yes", status=1)

    file.write_text(on("db-2", f"{restic} dump --tag state latest state.json"))
    passphrase = (alice.project / ".secrets" / NAME / "passphrase").read_text()
    for directory in (".secrets", ".pulumi-state"):
        shutil.rmtree(alice.project / directory)
    alice.stack_file.unlink()
    assert "needs the passphrase" in alice.run("recover-state", "--file", str(file), "--yes", status=1)
    alice.variables = {"PULUMI_CONFIG_PASSPHRASE": passphrase}
    alice.run("recover-state", "--file", str(file), "--yes")
    alice.variables = {}
    assert json.loads(alice.run("output", "--json", "--show-secrets")) == team.outputs


def test_both_see_no_change_in_a_shared_backend_that_knows_neither(
    team: Team, backend: dict[str, str]
) -> None:
    for person in (team.alice, team.bob):
        person.variables = backend
        person.run("recover-state", "--yes")
        assert person.run("up").rstrip().endswith("no changes")
    export = ["tools/run", "pulumi", "stack", "export", "--show-secrets", "--stack", NAME]
    state = subprocess.check_output(export, cwd=team.bob.project, env=team.bob.environment, text=True)
    personal = [
        text
        for person in (team.alice, team.bob)
        for text in (str(person.home), person.key.read_text().split()[6])
    ]
    assert team.outputs["databaseRootPassword"] in state
    assert [text for text in personal if text in state] == []


def test_a_running_up_locks_the_other_out_and_a_killed_up_is_continued(team: Team) -> None:
    alice, bob = team.alice, team.bob
    alice.run("config", "set", "database.maxConnections", "222")
    shutil.copy(alice.stack_file, bob.stack_file)
    run = alice.start("up")
    try:
        run.wait_for("the first restart", lambda: run.has_printed("is Synced"), 600)
        refusal = bob.run("patch", status=1)
        assert "is locked by alice@" in refusal
        assert "for `galera-swarm up` since 20" in refusal
        assert bob.run("ssh", "db-1", "echo", "read-only") == "read-only\n"
        assert run.process.poll() is None
    finally:
        if run.process.poll() is None:
            os.killpg(run.process.pid, signal.SIGKILL)
    output = bob.run("up")
    assert "cleaning up after an interrupted run" in output
    assert "3 of 3 members Synced" in output
    for member in ("galera-1", "galera-2", "galera-3"):
        assert bob.run("sql", "--member", member, "-e", "SELECT @@max_connections").split()[-1] == "222"
    assert UNCHANGED in alice.run("preview")


@pytest.mark.long
def test_the_other_restores_and_destroys_after_the_first_key_is_gone(team: Team) -> None:
    bob, gone = team.bob, Path(f"{team.alice.key}.pub").read_text().split()[1]
    for name, user in USERS.items():
        on(name, f"sed -i '\\|{gone}|d' ~{user}/.ssh/authorized_keys")
    assert "accepts your SSH key" in team.alice.run("up", status=1)
    change = ["tools/run", "pulumi", "stack", "change-secrets-provider", "passphrase", "--stack", NAME]
    subprocess.run(change, cwd=bob.project, env=bob.environment, input=b"a new passphrase\n", check=True)
    (bob.project / ".secrets" / NAME / "passphrase").write_text("a new passphrase\n")
    assert "the state is copied" in bob.run("up")
    shutil.rmtree(bob.project / ".secrets")
    job = {**bob.environment, "PULUMI_CONFIG_PASSPHRASE": "a new passphrase", "STACK": NAME}
    for target, expected in (("preview", UNCHANGED), ("up", "no changes")):  # as in CI
        output = subprocess.check_output(["make", target], cwd=bob.project, env=job, input="", text=True)
        assert expected in output
    bob.run("recover-state", "--yes")
    await_condition(
        "a backup", lambda: bool(json.loads(bob.run("backups", "--json"))["backups"]), 400, every=3
    )
    bob.run("restore", "--yes")
    assert bob.run("sql", "-e", "SELECT id FROM demo.kept").split()[-1] == "7"
    bob.run("down", "--yes")
    assert [on(name, "ls /var/lib | grep galera-swarm; true") for name in USERS] == ["", "", ""]
