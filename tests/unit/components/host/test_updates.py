"""What automatic updates may not do, and when a server needs a reboot."""

import configparser
from pathlib import Path

import pytest

from tests.unit.components.host.bash import run_functions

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
