"""Tests what automatic updates may not do, and when a server needs a reboot."""

import configparser
from pathlib import Path

import pytest

from tests.unit.components.host.bash import RECORD, calls, run_functions

OURS = "docker* containerd* runc moby-*"


@pytest.mark.parametrize(
    ("before", "excluded"),
    [
        (None, OURS),
        ("[commands]\napply_updates = yes\nreboot = when-needed\n[base]\ndebuglevel = 1\n", OURS),
        ("[commands]\napply_updates = yes\n[base]\nexclude=kernel*\n", f"kernel* {OURS}"),
    ],
)
def test_dnf_automatic_keeps_its_settings_but_leaves_docker_and_reboots_alone(
    tmp_path: Path, before: str | None, excluded: str
) -> None:
    path = tmp_path / "dnf" / "automatic.conf"
    if before:
        path.parent.mkdir()
        path.write_text(before)
    texts = []
    for _ in range(2):
        done = run_functions(
            tmp_path, files=["automatic_updates"], values={"etc": str(tmp_path)}, call="restrain_dnf"
        )
        assert done.returncode == 0, done.stderr
        texts.append(path.read_text())
    assert texts[0] == texts[1]
    config = configparser.ConfigParser(strict=False)
    config.read(path)
    assert config["base"]["excludepkgs"] == excluded
    assert not config.has_option("commands", "reboot")
    assert config.has_option("commands", "apply_updates") == bool(before)


@pytest.mark.parametrize(
    ("file", "processes", "reason"),
    [
        ("config-6.1", "", ""),
        ("vmlinuz-6.1", "", "a new kernel is installed"),
        ("reboot-required", "", "a package asks for it"),
        ("config-6.1", "dockerd sshd", "replaced files are in use by dockerd sshd"),
    ],
)
def test_why_a_server_needs_a_reboot(tmp_path: Path, file: str, processes: str, reason: str) -> None:
    (tmp_path / file).touch()
    done = run_functions(
        tmp_path,
        files=["patch"],
        values={"boot_dir": str(tmp_path), "reboot_flag": str(tmp_path / "reboot-required")},
        overrides=f"outdated_processes() {{ printf '%s\\n' {processes}; }}",
        call="reboot_reason",
    )
    assert (done.returncode, done.stdout.strip()) == (0, reason)


@pytest.mark.parametrize(
    ("owned", "planned", "recommended", "client", "release"),
    [
        (
            "docker",
            "docker.io [20.10.24+dfsg1-1] (26.1.5+dfsg1-9 Debian:13)",
            "docker-cli, git",
            True,
            "26.1.5",
        ),
        ("docker", "docker.io [28.2.2-0ubuntu1] (29.1.3-0ubuntu3~24.04.2 Ubuntu)", "git", False, "29.1.3"),
        ("docker", "bash [5.2] (5.3 Debian:13)", "docker-cli", False, "20.10.24"),
        (
            "docker-init",
            "docker-ce [5:28.5.1-1~debian] (5:29.2.1-1~debian Docker)",
            "docker-cli",
            False,
            "29.2.1",
        ),
    ],
    ids=["the client moves", "Ubuntu", "Docker is held", "Docker's own packages"],
)
def test_an_upgrade_keeps_the_client_and_names_the_next_release(
    tmp_path: Path, owned: str, planned: str, recommended: str, client: bool, release: str
) -> None:
    done = run_functions(
        tmp_path,
        files=["packages", "patch"],
        overrides="os_family() { echo debian; }; dpkg_repair() { :; }; reboot_reason() { :; }",
        fakes={
            "apt-get": f"""if [ "$1" = --simulate ]; then echo 'Inst {planned}'; else {RECORD}; fi""",
            "apt-cache": f"echo 'Recommends: {recommended}'",
            "dpkg": f"echo /usr/bin/{owned}",
            "docker": "echo 20.10.24",
            "dockerd": "echo 'Docker version 20.10.24, build 5d6db84'",
        },
        call="download_updates; install_updates; tell_updates",
    )
    assert done.returncode == 0, done.stderr
    assert [call.endswith(" docker-cli") for call in calls(tmp_path)] == [client, client]
    assert done.stdout.splitlines()[:2] == ["docker 20.10.24", f"next-docker {release}"]
