"""Debian's minimal system, on which images are built."""

import io
import shutil
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.sandbox.nodes import apt, base_system
from galera_swarm.sandbox.nodes.apt import AptConfig, Source
from galera_swarm.sandbox.nodes.base_system import BaseSystems, mmdebstrap_command
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.image_sources import BOOKWORM, TRIXIE
from galera_swarm.sandbox.nodes.layout import Layout
from galera_swarm.sandbox.nodes.progress import Progress
from tests.unit.sandbox_nodes.fakes import FakeDocker

CONFIG = AptConfig(sources=(Source("http://me:secret@mirror.example.com/debian", "trixie"),))


@pytest.fixture
def layout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Layout:
    monkeypatch.setattr(apt, "config_for", lambda release: CONFIG)
    layout = Layout(tmp_path)
    layout.state.mkdir()
    return layout


def bases(docker: FakeDocker, layout: Layout) -> BaseSystems:
    return BaseSystems(docker, layout, Progress(io.StringIO()))


def test_the_stock_image_gets_the_machines_apt_configuration_once(layout: Layout) -> None:
    records: dict[tuple[str, str], dict[str, Any]] = {("image", "debian:trixie-slim"): {}}
    docker = FakeDocker(records=records)
    tag, _ = bases(docker, layout).ensure(TRIXIE)
    (command,) = docker.called("build")
    assert {"--build-arg=BASE=debian:trixie-slim", f"--tag={tag}"} <= set(command)
    records["image", tag] = {}
    assert bases(docker, layout).ensure(TRIXIE)[0] == tag
    assert len(docker.called("build")) == 1


def test_another_mirror_makes_another_base(layout: Layout, monkeypatch: pytest.MonkeyPatch) -> None:
    docker = FakeDocker(records={("image", "debian:trixie-slim"): {}})
    first, _ = bases(docker, layout).ensure(TRIXIE)
    monkeypatch.setattr(
        apt, "config_for", lambda release: AptConfig(sources=(Source("http://x/debian", "trixie"),))
    )
    assert bases(docker, layout).ensure(TRIXIE)[0] != first


def test_without_registry_and_mmdebstrap_the_one_command_is_named(
    layout: Layout, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(base_system.shutil, "which", lambda name: None)
    with pytest.raises(HostError, match="apt-get install mmdebstrap"):
        bases(FakeDocker(program="false"), layout).ensure(BOOKWORM)


def test_mmdebstrap_is_installed_once_a_pull_has_failed_and_apts_error_is_shown(
    layout: Layout, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (tmp_path / "apt-get").write_text('#!/bin/sh\necho "E: cannot $3" >&2; exit 100\n')
    (tmp_path / "apt-get").chmod(0o755)
    failing = FakeDocker(program=shutil.which("false"))
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(HostError, match="E: cannot install"):
        bases(failing, layout).ensure(BOOKWORM)


@pytest.mark.parametrize(
    ("stderr", "words"),
    [
        (
            "W: GPG error: http://x trixie InRelease: the public key is not available: NO_PUBKEY 6ED0E7",
            "run 'apt-get install debian-archive-keyring'",
        ),
        (
            "  Sub-process /usr/bin/sqv returned an error code (1), error message is: Missing key 4158, which"
            " is needed to verify signature.\nE: The repository 'http://x trixie InRelease' is not signed.",
            "run 'apt-get install debian-archive-keyring'",
        ),
        (
            "E: Failed to fetch http://x/InRelease  Could not connect\nE: apt-get update failed",
            "from mirror.example.com (Failed to fetch http://x/InRelease  Could not connect); check",
        ),
    ],
)
def test_what_mmdebstrap_lacks_is_named_with_its_remedy(
    layout: Layout, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, stderr: str, words: str
) -> None:
    program = tmp_path / "mmdebstrap"
    program.write_text(
        "#!/bin/sh\ncat >&2 <<'END'\nI: running apt-get update...\n"
        f"{stderr}\nE: mmdebstrap failed to run\nEND\nexit 25\n"
    )
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    with pytest.raises(HostError) as caught:
        bases(FakeDocker(program="false"), layout).ensure(TRIXIE)
    assert words in str(caught.value)
    assert "secret" not in str(caught.value)


@pytest.mark.parametrize("is_installed", [True, False])
def test_mmdebstrap_is_given_debians_keyring_if_it_is_installed(
    layout: Layout, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_installed: bool
) -> None:
    keys, program = tmp_path / "debian.gpg", tmp_path / "mmdebstrap"
    if is_installed:
        keys.touch()
    program.write_text(f'#!/bin/sh\nfor last; do :; done\ncp "$last" {tmp_path}/given\n')
    program.chmod(0o755)
    monkeypatch.setattr(base_system, "KEYS", keys)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    bases(FakeDocker(program="false"), layout).ensure(TRIXIE)
    option = f"[signed-by={keys}] " if is_installed else ""
    assert (tmp_path / "given").read_text() == f"deb {option}{CONFIG.sources[0].uri} trixie main\n"


def test_a_mirror_that_apt_reaches_directly_is_reached_so(
    layout: Layout, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    program = tmp_path / "mmdebstrap"
    program.write_text(f'#!/bin/sh\necho "$http_proxy" >{tmp_path}/proxy\n')
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    monkeypatch.setenv("http_proxy", "http://outwards:3128")
    bases(FakeDocker(program="false"), layout).ensure(TRIXIE)
    assert (tmp_path / "proxy").read_text() == "\n"


def test_the_base_system_leaves_documentation_out_but_not_licences() -> None:
    words = mmdebstrap_command(TRIXIE, Path("/out.tar"), Path("/sources"))
    assert "--dpkgopt=path-exclude=/usr/share/man/*" in words
    assert words.index("--dpkgopt=path-include=/usr/share/doc/*/copyright") > words.index(
        "--dpkgopt=path-exclude=/usr/share/doc/*"
    )
    assert words[-3:] == ["trixie", "/out.tar", "/sources"]
