"""Builds from Go modules with a fake Go: its arguments, and the advice if Go is missing."""

import errno
import re
import shutil
from pathlib import Path

import pytest

from galera_swarm.workstation import environment
from galera_swarm.workstation.checkout import ROOT
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import go_modules, kept_builds, packages, steps
from galera_swarm.workstation.install.pruned_module import LeftOut

#: The language host is part of an older SDK, and the plugin has the release that its bridge needs.
THEIR_OWN = {"github.com/pulumi/pulumi/sdk/v3", "github.com/pulumi/pulumi/pkg/v3"}
#: Records its arguments and environment, and creates the file that `-o` names.
RECORDING = """
case "$1" in env) echo go1.25.11; exit ;; esac
echo "$*" >>"{log}"
echo "$GOWORK|$GOMODCACHE|$GOCACHE|$GOFLAGS" >>"{log}"
while [ $# -gt 0 ]; do case "$1" in -o) : >"$2" ;; esac; shift; done
echo {modules}
"""


def program(directory: Path, name: str, text: str) -> None:
    directory.mkdir(exist_ok=True)
    (directory / name).write_text(f"#!/bin/sh\n{text}\n")
    (directory / name).chmod(0o755)


@pytest.fixture
def bin_only(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a directory that is the whole PATH, on a machine where nothing of ours is set or installed."""
    for name in ("GOMODCACHE", "GOCACHE", "GOFLAGS"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(environment, "GO_CACHES", tmp_path / "caches")
    monkeypatch.setattr(steps, "LOGS", tmp_path / "logs")
    monkeypatch.setattr(packages.os, "geteuid", lambda: 1000)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (tmp_path / "bin").mkdir()
    return tmp_path / "bin"


@pytest.fixture
def module(tmp_path: Path) -> Path:
    """Return a module like ours, with the files that Go needs."""
    directory = tmp_path / "module"
    directory.mkdir()
    (directory / "go.mod").write_text("module example.com/ours\n")
    (directory / "go.sum").write_text("one")
    return directory


@pytest.fixture
def recording(bin_only: Path, tmp_path: Path) -> Path:
    """Installs the recording Go, and returns its record file. Each dependency has the same source."""
    dependency = tmp_path / "modules" / "a"
    (dependency / "xds" / "googledirectpath").mkdir(parents=True)
    log = tmp_path / "log"
    program(bin_only, "go", RECORDING.format(log=log, modules=dependency))
    return log


@pytest.mark.parametrize(
    ("text", "release"), [("go1.25.11\n", (1, 25)), ("go1.19.8", (1, 19)), ("devel", (0, 0)), ("go", (0, 0))]
)
def test_go_releases_are_read(text: str, release: tuple[int, int]) -> None:
    assert go_modules.go_release(text) == release


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, "off|{root}/caches/modules|{root}/caches/build|"),
        ({"GOMODCACHE": "/m", "GOCACHE": "/c", "GOFLAGS": "-x"}, "off|/m|/c|-x"),
    ],
)
def test_go_caches_in_the_checkout_unless_the_user_has_chosen_a_place(
    recording: Path,
    module: Path,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    given: dict[str, str],
    expected: str,
) -> None:
    for name, value in given.items():
        monkeypatch.setenv(name, value)
    go_modules.build("engine", module, "./x", tmp_path / "out" / "x", "-X a=b")
    assert (tmp_path / "out" / "x").exists()
    assert go_modules.module_directory(module, "example.com/a") == tmp_path / "modules" / "a"
    lines = recording.read_text().splitlines()
    assert [words.split()[0] for words in lines[::2]] == ["mod", "list", "build", "mod", "list"]
    assert set(lines[1::2]) == {expected.format(root=tmp_path)}
    assert all("-modcacherw" in words.split() for words in lines[::2])


def test_what_this_machine_has_built_is_not_built_again_for_another_project(
    recording: Path, module: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def builds(place: str, flags: str = "-X a=b", *left_out: LeftOut) -> int:
        go_modules.build("engine", module, "./x", tmp_path / place / "x", flags, *left_out)
        assert (tmp_path / place / "x").exists()
        return recording.read_text().count("build ")

    assert [builds("first"), builds("second")] == [1, 1]
    assert builds("third", "-X a=c") == 2
    (module / "go.sum").write_text("two")
    assert builds("fourth") == 3
    assert builds("fifth", "-X a=b", LeftOut("example.com/a", "xds")) == 4
    monkeypatch.setattr(kept_builds, "directory", lambda: None)
    assert builds("sixth") == 5


def refused(*_: object) -> None:
    raise PermissionError


def test_another_users_build_is_reused_without_marking_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    (tmp_path / "built").write_text("engine")
    kept_builds.keep("key", tmp_path / "built")
    monkeypatch.setattr(kept_builds.os, "link", refused)
    monkeypatch.setattr(kept_builds.os, "utime", refused)
    monkeypatch.setattr(kept_builds.shutil, "copy2", shutil.copyfile)
    assert kept_builds.take("key", tmp_path / "bin" / "pulumi")
    assert (tmp_path / "bin" / "pulumi").read_text() == "engine"


def test_an_unusable_cache_entry_is_rebuilt_and_leaves_no_partial_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(_source: Path, target: Path) -> None:
        target.write_text("eng")
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    (tmp_path / "built").write_text("engine")
    kept_builds.keep("key", tmp_path / "built")
    monkeypatch.setattr(kept_builds.os, "link", refused)
    monkeypatch.setattr(kept_builds.shutil, "copy2", full)
    assert not kept_builds.take("key", tmp_path / "bin" / "pulumi")
    assert list((tmp_path / "bin").iterdir()) == []


def policy(candidate: str) -> str:
    return f"echo 'golang-go:\n  Installed: (none)\n  Candidate: {candidate}\n  Version table:'"


@pytest.mark.parametrize(
    ("go", "candidate", "remedy"),
    [
        (None, "2:1.24~2", "sudo apt-get install -y golang-go"),
        (None, "2:1.21~1ubuntu3", "sudo apt-get install -y golang-go"),
        (None, "2:1.19~1", "curl -fsSL https://go.dev/dl/go1."),
        (None, "(none)", "curl -fsSL https://go.dev/dl/go1."),
        # The distribution's would come after this one on PATH.
        ("go1.19.8", "2:1.24~2", "curl -fsSL https://go.dev/dl/go1."),
        ("go1.19.8", "2:1.19~1", "curl -fsSL https://go.dev/dl/go1."),
    ],
)
def test_missing_or_old_go_is_named_with_the_command_that_provides_it(
    bin_only: Path, go: str | None, candidate: str, remedy: str
) -> None:
    if go:
        program(bin_only, "go", f"echo {go}")
    for name, text in (("apt-get", "exit 1"), ("apt-cache", policy(candidate)), ("curl", "exit 1")):
        program(bin_only, name, text)
    with pytest.raises(ToolError, match="Go") as caught:
        go_modules.require_go()
    assert str(caught.value.remedy).startswith(remedy)


def test_a_download_needs_its_program_first(bin_only: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program(bin_only, "apt-get", "exit 1")
    monkeypatch.setattr(go_modules, "missing", lambda programs: list(programs))
    with pytest.raises(ToolError) as caught:
        go_modules.require_go()
    assert str(caught.value.remedy).startswith(
        "sudo apt-get install -y curl && curl -fsSL https://go.dev/dl/"
    )


@pytest.mark.parametrize(("status", "remedy"), [(0, "apt-get install -y golang-go"), (1, "curl ")])
def test_missing_package_lists_are_fetched(
    bin_only: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, status: int, remedy: str
) -> None:
    monkeypatch.setattr(packages.os, "geteuid", lambda: 0)
    lists = tmp_path / "lists"
    program(bin_only, "curl", "exit 1")
    program(bin_only, "apt-get", f'[ {status} -eq 0 ] && : >"{lists}"')
    program(bin_only, "apt-cache", f'[ -e "{lists}" ] || exit 0; {policy("2:1.24~2")}')
    with pytest.raises(ToolError) as caught:
        go_modules.require_go()
    assert str(caught.value.remedy).startswith(remedy)


@pytest.mark.parametrize("other", ["tools/language_python", "tools/plugins/docker"])
def test_the_builds_compile_what_they_share_once(other: str) -> None:
    """A module in two versions is compiled twice, and so is all that imports it: two minutes of a setup."""
    engine, own = required(ROOT / "tools/engine/go.mod"), required(ROOT / other / "go.mod")
    shared = {name: (engine[name], own[name]) for name in engine.keys() & own.keys() if name not in THEIR_OWN}
    assert len(shared) > 20
    assert {name: versions for name, versions in shared.items() if versions[0] != versions[1]} == {}


def required(file: Path) -> dict[str, str]:
    """Return each module that a go.mod names, and its version."""
    return dict(
        re.findall(r"^\t?(?:require )?(\S+\.\S+) (v\S+)(?: // indirect)?$", file.read_text(), re.MULTILINE)
    )
