"""The advice that users get when no Docker daemon is available."""

from pathlib import Path

import pytest

from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import docker_engine


@pytest.mark.parametrize(("absent", "words"), [(["dockerd"], "missing: dockerd"), ([], "none runs")])
def test_an_unprivileged_user_gets_one_command_that_does_everything(
    monkeypatch: pytest.MonkeyPatch, absent: list[str], words: str
) -> None:
    monkeypatch.setattr(docker_engine, "answers", lambda: False)
    monkeypatch.setattr(docker_engine, "missing", lambda _programs: absent)
    monkeypatch.delenv("DOCKER_HOST", raising=False)
    monkeypatch.setattr(docker_engine.os, "geteuid", lambda: 1000)
    with pytest.raises(ToolError, match=words) as raised:
        docker_engine._require_permission()
    assert raised.value.remedy.startswith("sudo make up; or deploy to your own servers")


@pytest.mark.parametrize("host", ["", "unix:///var/run/docker.sock"])
def test_root_may_install_and_start_it(monkeypatch: pytest.MonkeyPatch, host: str) -> None:
    monkeypatch.setenv("DOCKER_HOST", host)
    monkeypatch.setattr(docker_engine, "answers", lambda: False)
    monkeypatch.setattr(docker_engine.os, "geteuid", lambda: 0)
    docker_engine._require_permission()


@pytest.mark.parametrize("client", [None, "exit 1"])
@pytest.mark.parametrize("host", ["tcp://127.0.0.1:1", "unix:///nowhere/docker.sock"])
def test_an_unreachable_docker_host_is_reported_before_anything_is_installed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, client: str | None, host: str
) -> None:
    if client:
        (tmp_path / "docker").write_text(f"#!/bin/sh\n{client}\n")
        (tmp_path / "docker").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("DOCKER_HOST", host)
    monkeypatch.setattr(docker_engine.os, "geteuid", lambda: 0)
    with pytest.raises(ToolError, match=f"answers at {host}") as raised:
        docker_engine._require_permission()
    assert raised.value.remedy == "unset DOCKER_HOST"


@pytest.mark.parametrize(("program", "stays"), [("dockerd", True), ("bash", False), (None, False)])
def test_a_pid_file_that_a_killed_daemon_left_is_removed(
    tmp_path: Path, program: str | None, stays: bool
) -> None:
    file = tmp_path / "docker.pid"
    file.write_text("77")
    if program:
        (tmp_path / "77").mkdir()
        (tmp_path / "77" / "comm").write_text(f"{program}\n")
    docker_engine.clear_stale(file, "dockerd", proc=tmp_path)
    assert file.exists() is stays


def test_no_pid_file_is_no_trouble(tmp_path: Path) -> None:
    docker_engine.clear_stale(tmp_path / "docker.pid", "dockerd")
