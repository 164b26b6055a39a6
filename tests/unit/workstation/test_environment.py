"""Tests which backend and which passphrase a stack gets."""

import json
import stat
from pathlib import Path

import pytest
import yaml

from galera_swarm.workstation import environment, run_command
from galera_swarm.workstation.checkout import ROOT


@pytest.fixture(autouse=True)
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a checkout and a home of their own."""
    monkeypatch.setattr(environment, "STATE", tmp_path / ".pulumi-state")
    monkeypatch.setattr(environment, "PASSPHRASE_FILE", tmp_path / ".secrets" / "passphrase")
    monkeypatch.setattr(environment, "PULUMI_HOME", tmp_path / ".pulumi-home")
    monkeypatch.setattr(environment, "stack_config", lambda stack: tmp_path / f"Pulumi.{stack}.yaml")
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    for name in ("PULUMI_BACKEND_URL", "PULUMI_ACCESS_TOKEN", "PULUMI_HOME", "PULUMI_CREDENTIALS_PATH"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.delenv(environment.OVERRIDE, raising=False)
    config = "config:\n  galera-swarm:cloud:\n    endpoint: {}\n"
    (tmp_path / "Pulumi.dev.yaml").write_text(config.format("http://127.0.0.1:18080/xmlrpc/v3.1"))
    (tmp_path / "Pulumi.prod.yaml").write_text(config.format("https://api.softlayer.com/xmlrpc/v3.1"))
    return tmp_path


def log_in(home: Path) -> None:
    (home / ".pulumi").mkdir(parents=True)
    (home / ".pulumi" / "credentials.json").write_text(json.dumps({"current": "https://api.pulumi.com"}))


def test_the_dev_stack_stays_in_the_checkout_whatever_the_user_is_logged_in_to(checkout: Path) -> None:
    log_in(checkout / "home")
    found = environment.stack_environment("dev")
    assert found["PULUMI_BACKEND_URL"] == f"file://{checkout}/.pulumi-state?metadata=skip"
    assert Path(found["PULUMI_CONFIG_PASSPHRASE_FILE"]).read_text()
    assert (checkout / ".pulumi-state").is_dir()


def test_pulumis_debug_log_is_off_until_its_directory_is_created(checkout: Path) -> None:
    log = checkout / ".pulumi-home" / "logs"
    environment.engine_environment()
    environment.engine_environment()
    assert log.is_file()
    log.unlink()
    log.mkdir()
    environment.engine_environment()
    assert log.is_dir()


def test_the_programs_modules_are_compiled_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    assert "PYTHONDONTWRITEBYTECODE" not in environment.stack_environment("dev")


def test_go_keeps_its_caches_in_the_checkout(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("GOMODCACHE", "GOCACHE", "GOFLAGS"):
        monkeypatch.delenv(name, raising=False)
    found = environment.stack_environment("dev")
    assert found["GOMODCACHE"] == str(ROOT / ".tools" / "go" / "modules")
    assert found["GOCACHE"] == str(ROOT / ".tools" / "go" / "build")
    assert "GOFLAGS" not in found


@pytest.mark.parametrize("name", ["GOMODCACHE", "GOCACHE", "GOFLAGS"])
def test_the_users_go_settings_are_kept(monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    monkeypatch.setenv(name, "theirs")
    assert environment.stack_environment("dev")[name] == "theirs"


def test_a_real_stack_uses_the_login(checkout: Path) -> None:
    log_in(checkout / "home")
    found = environment.stack_environment("prod")
    assert "PULUMI_BACKEND_URL" not in found
    assert found["PULUMI_CREDENTIALS_PATH"] == str(checkout / "home" / ".pulumi")
    assert "PULUMI_CONFIG_PASSPHRASE_FILE" not in found


def test_a_real_stack_uses_the_backend_of_the_users_environment(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("PULUMI_BACKEND_URL", "s3://bucket")
    assert environment.backend_url("prod") == "s3://bucket"


def test_without_any_login_a_real_stack_stays_in_the_checkout(checkout: Path) -> None:
    assert environment.backend_url("prod") == f"file://{checkout}/.pulumi-state?metadata=skip"


@pytest.mark.parametrize(
    ("override", "backend"),
    [("login", None), ("s3://mine", "s3://mine")],
)
def test_the_override_wins(
    checkout: Path, monkeypatch: pytest.MonkeyPatch, override: str, backend: str | None
) -> None:
    monkeypatch.setenv(environment.OVERRIDE, override)
    assert {environment.backend_url("dev"), environment.backend_url("prod")} == {backend}


def test_the_override_file_means_the_checkouts_state(checkout: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(environment.OVERRIDE, "file")
    expected = f"file://{checkout}/.pulumi-state?metadata=skip"
    assert {environment.backend_url("dev"), environment.backend_url("prod")} == {expected}


def test_a_users_own_passphrase_does_not_reach_the_checkouts_backend(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", "theirs")
    assert "PULUMI_CONFIG_PASSPHRASE" not in environment.stack_environment("dev")


def passphrase(stack: str) -> str:
    return environment.passphrase_of(environment.stack_environment(stack))


def test_each_new_stack_outside_the_sandbox_gets_a_passphrase_of_its_own(checkout: Path) -> None:
    (checkout / "Pulumi.staging.yaml").write_text((checkout / "Pulumi.prod.yaml").read_text())
    first = [passphrase(stack) for stack in ("dev", "prod", "staging")]
    assert (len(set(first)), first[0]) == (3, environment.passphrase_file().read_text())
    (checkout / "Pulumi.prod.yaml").write_text("encryptionsalt: v1:x\n")
    assert passphrase("prod") == first[1]
    assert stat.S_IMODE(environment.stack_passphrase_file("prod").stat().st_mode) == 0o600


@pytest.mark.parametrize(
    ("file", "encoding"),
    [
        ("Pulumi.prod.yaml", "utf-8"),
        ("Pulumi.prod.yaml", "utf-16"),
        (".pulumi-state/config/Pulumi.prod.yaml", "utf-8"),
        (".pulumi-state/.pulumi/stacks/before-a-rename/prod.json", "utf-8"),
    ],
)
def test_a_stack_that_has_used_the_shared_passphrase_keeps_it(checkout: Path, file: str, encoding: str):
    (checkout / file).parent.mkdir(parents=True, exist_ok=True)
    (checkout / file).write_text("{}" if file.endswith(".json") else "encryptionsalt: v1:x\n", encoding)
    assert passphrase("prod") == passphrase("dev")


def test_stack_init_uses_the_passphrase_of_the_stack_that_it_creates(checkout: Path, monkeypatch) -> None:
    pulumi = checkout / "pulumi"
    pulumi.write_text(f'#!/bin/sh\ncat "$PULUMI_CONFIG_PASSPHRASE_FILE" >{checkout}/used\n')
    pulumi.chmod(0o755)
    monkeypatch.setattr(run_command, "stack_config", environment.stack_config)
    monkeypatch.setattr(run_command, "project_directory", lambda: checkout)
    assert run_command.main([str(pulumi), "stack", "init", "--no-select", "prod"]) == 0
    assert passphrase("dev") != (checkout / "used").read_text() == passphrase("prod")


def test_the_checkouts_programs_come_first() -> None:
    first, second, *_ = environment.stack_environment("dev")["PATH"].split(":")
    assert (first.endswith("/.tools/bin"), second.endswith("/.venv/bin")) == (True, True)


def test_the_passphrase_is_made_once_and_for_its_owner_only() -> None:
    file = environment.passphrase_file()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert len(file.read_text()) >= 32
    assert environment.passphrase_file().read_text() == file.read_text()
    assert [entry.name for entry in file.parent.iterdir()] == [file.name]


@pytest.mark.parametrize(
    ("cloud", "bucket", "local"),
    [
        ("http://127.0.0.1:1/x", "https://s3.example.com", True),
        ("https://api.softlayer.com/x", "http://localhost:9000", False),
    ],
)
def test_the_endpoint_of_the_backups_does_not_select_the_backend(checkout, cloud, bucket, local):
    log_in(checkout / "home")
    backup = f"  galera-swarm:backup:\n    to:\n      endpoint: {bucket}\n"
    (checkout / "Pulumi.mine.yaml").write_text(
        f"config:\n{backup}  galera-swarm:cloud:\n    endpoint: {cloud}\n"
    )
    assert environment.is_local("mine") is local
    assert (environment.backend_url("mine") == environment.checkout_backend()) is local


@pytest.mark.parametrize(
    ("endpoint", "local"),
    [
        ("http://127.0.0.1:1/x", True),
        ("http://127.8.9.1:1/x", True),
        ("http://[::1]:1/x", True),
        ("http://localhost:1/x", True),
        ("http://10.0.0.1/x", False),
        ("https://api.softlayer.com/x", False),
        ("http://localhost.example.com/x", False),
    ],
)
def test_only_a_loopback_endpoint_is_the_sandbox(checkout: Path, endpoint: str, local: bool) -> None:
    file = checkout / "other.yaml"
    file.write_text(f"config:\n  galera-swarm:cloud:\n    endpoint: {endpoint}\n")
    assert environment.is_local("any", file) is local


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_the_sandbox_is_recognised_in_every_encoding_of_yaml(checkout: Path, encoding: str) -> None:
    text = "# für alle\rconfig:\r  galera-swarm:cloud:\r    endpoint: http://127.0.0.1:1/x\r"
    (checkout / "other.yaml").write_bytes(text.encode(encoding))
    assert environment.is_local("any", checkout / "other.yaml")


@pytest.mark.parametrize(("stack", "local"), [("dev", True), ("nothing", False)])
def test_without_a_config_only_dev_is_local(checkout: Path, stack: str, local: bool) -> None:
    (checkout / "Pulumi.dev.yaml").unlink()
    assert environment.is_local(stack) is local


def test_pulumi_gets_no_other_docker_host_and_no_dead_ssh_agent() -> None:
    """Its plugins would use whatever is set."""
    shell = {
        "DOCKER_CONTEXT": "elsewhere",
        "DOCKER_HOST": "ssh://elsewhere",
        "DOCKER_TLS_VERIFY": "1",
        "DOCKER_CERT_PATH": "/certificates",
        "DOCKER_KEY_MATERIAL": "key",
        "SSH_AUTH_SOCK": "/ended",
    }
    assert environment.for_the_engine(shell | {"PATH": "/bin", "SL_API_KEY": "k"}) == {
        "PATH": "/bin",
        "SL_API_KEY": "k",
    }


@pytest.mark.parametrize(
    ("shell", "kept"),
    [
        ({}, set()),
        ({"DOCKER_TLS_VERIFY": "1", "DOCKER_CERT_PATH": "/nonexistent"}, set()),
        ({"DOCKER_HOST": "", "DOCKER_TLS_VERIFY": "1"}, {"DOCKER_HOST"}),
        ({"DOCKER_HOST": "unix:///run/mine.sock", "DOCKER_TLS_VERIFY": "1"}, {"DOCKER_HOST"}),
        ({"DOCKER_HOST": "tcp://far", "DOCKER_TLS_VERIFY": "1"}, {"DOCKER_HOST", "DOCKER_TLS_VERIFY"}),
        ({"DOCKER_CONTEXT": "mine"}, {"DOCKER_CONTEXT"}),
        ({"DOCKER_CONTEXT": "gone"}, set()),
        ({"DOCKER_CONTEXT": ""}, {"DOCKER_CONTEXT"}),
    ],
)
def test_the_sandbox_stays_on_the_users_own_docker_daemon(
    tmp_path: Path, shell: dict[str, str], kept: set[str]
) -> None:
    client = tmp_path / "docker"
    client.write_text('#!/bin/sh\ntest "$*" = "context inspect mine"\n')
    client.chmod(0o755)
    found = environment.for_the_sandbox({**shell, "PATH": f"{tmp_path}:/bin"})
    assert found.keys() - {"PATH"} == kept


def test_without_a_docker_client_nothing_is_known_of_contexts(tmp_path: Path) -> None:
    shell = {"DOCKER_CONTEXT": "mine", "PATH": str(tmp_path)}
    assert environment.for_the_sandbox(shell) == shell


@pytest.mark.parametrize("file", [ROOT / "Pulumi.yaml", *ROOT.glob("examples/*/Pulumi.yaml")])
def test_a_lock_file_above_a_project_cannot_choose_its_toolchain(file: Path) -> None:
    assert yaml.safe_load(file.read_text())["runtime"]["options"]["toolchain"] == "pip"
