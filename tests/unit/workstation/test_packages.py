"""Installing the distribution's packages with an apt that is new, busy or partly broken."""

import os
from pathlib import Path

import pytest

from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import packages, steps


class FakeApt:
    """Programs on the PATH. `apt-get update` prints the next of its errors, and fails, while any is left."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.offer()
        self.fail_updates()
        self._program("apt-cache", 'if grep -qx "$2" offered; then echo "  Candidate: 1.0"; fi')
        self._program(
            "apt-get",
            'echo "$*" >>calls; [ "$1" != update ] || [ ! -s errors ] ||'
            " { head -n 1 errors; sed -i 1d errors; exit 100; }",
        )

    def _program(self, name: str, script: str) -> None:
        (self._directory / name).write_text(f"#!/bin/sh\ncd {self._directory}\n{script}\n")
        (self._directory / name).chmod(0o755)

    def offer(self, *names: str) -> None:
        (self._directory / "offered").write_text("".join(f"{name}\n" for name in names))

    def fail_updates(self, *errors: str) -> None:
        (self._directory / "errors").write_text("".join(f"{error}\n" for error in errors))

    def fail_everything(self, error: str) -> None:
        self._program("apt-get", f"echo '{error}'; exit 100")

    @property
    def calls(self) -> list[list[str]]:
        return [line.split() for line in (self._directory / "calls").read_text().splitlines()]


@pytest.fixture
def apt(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> FakeApt:
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setattr(steps, "LOGS", tmp_path)
    monkeypatch.setattr(packages, "_RETRY_SECONDS", 0)
    monkeypatch.setattr(packages, "_APPARMOR", tmp_path / "apparmor")
    return FakeApt(tmp_path)


@pytest.mark.parametrize(
    ("offered", "apparmor", "expected"),
    [
        pytest.param([], "N", ["docker.io"], id="Debian 12"),
        pytest.param(["docker-cli"], "N", ["docker-cli", "docker.io"], id="Debian 13"),
        pytest.param(["docker-cli"], "Y", ["apparmor", "docker-cli", "docker.io"], id="with AppArmor"),
    ],
)
def test_docker_is_installed_with_what_it_only_recommends(
    apt: FakeApt, tmp_path: Path, offered: list[str], apparmor: str, expected: list[str]
) -> None:
    apt.offer(*offered)
    (tmp_path / "apparmor").write_text(f"{apparmor}\n")
    packages.install("docker", ["docker", "dockerd"])
    assert [word for word in apt.calls[-1] if not word.startswith("-")] == ["install", *expected]


def test_a_dead_source_is_reported_and_does_not_stop_the_installation(
    apt: FakeApt, capsys: pytest.CaptureFixture[str]
) -> None:
    apt.fail_updates("E: The repository 'http://dead.example' does not have a Release file.")
    assert packages.install("ssh", ["ssh"]) == ["openssh-client"]
    assert [call[0] for call in apt.calls] == ["update", "install"]
    assert "dead.example" in "".join(capsys.readouterr())


def test_both_of_apts_locks_are_awaited(apt: FakeApt) -> None:
    apt.fail_updates(*2 * ["E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7"])
    packages.install("ssh", ["ssh"])
    assert [call[0] for call in apt.calls] == ["update", "update", "update", "install"]
    assert "-oDPkg::Lock::Timeout=300" in apt.calls[-1]


def test_a_failed_installation_shows_apts_error(apt: FakeApt) -> None:
    apt.fail_everything("E: dpkg was interrupted")
    with pytest.raises(ToolError, match="dpkg was interrupted"):
        packages.install("ssh", ["ssh"])
