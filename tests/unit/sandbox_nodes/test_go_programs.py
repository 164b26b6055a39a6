"""Programs of an image from Go modules."""

from pathlib import Path

import pytest

from galera_swarm.sandbox.nodes import go_programs
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.image_sources import SERVICES, SOURCES, ImageSource


def source(root: Path) -> ImageSource:
    modules = root / "image" / "3.7"
    modules.mkdir(parents=True)
    (modules / "go.mod").write_text("module x\n")
    (root / "image" / "Dockerfile").write_text("FROM scratch\n")
    return ImageSource(str(root / "image"), "image:3.7", modules="3.7")


def fake_go(root: Path, script: str) -> str:
    program = root / "go"
    program.write_text(f"#!/bin/sh\n{script}\n")
    program.chmod(0o755)
    return str(program)


def test_the_context_holds_the_files_and_the_programs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    go = fake_go(
        tmp_path,
        'for w in "$@"; do case "$w" in -o=*)'
        ' echo "$CGO_ENABLED $GOMODCACHE ${PWD##*/} $@" >"${w#-o=}program" ;; esac; done',
    )
    monkeypatch.setenv("GOMODCACHE", "/x/modules")
    monkeypatch.setattr(go_programs.shutil, "which", lambda name: go)
    target = tmp_path / "context"
    go_programs.build_context(source(tmp_path), target)
    assert (target / "Dockerfile").exists()
    cgo, modules, directory, *words = (target / "program").read_text().split()
    assert (cgo, modules, directory) == ("0", "/x/modules", "3.7")
    assert "-modcacherw" in words


def test_a_failed_build_says_why(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    go = fake_go(tmp_path, "echo 'no such module' >&2; exit 1")
    monkeypatch.setattr(go_programs.shutil, "which", lambda name: go)
    with pytest.raises(HostError, match=r"programs of the image image:3.7: no such module"):
        go_programs.build_context(source(tmp_path), tmp_path / "context")


def test_without_go_the_remedy_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(go_programs.shutil, "which", lambda name: None)
    with pytest.raises(HostError, match="install Go"):
        go_programs.build_context(source(tmp_path), tmp_path / "context")


#: The version inside images whose own version cannot be built.
OLDER = {"hashicorp/consul:2.1": "1.14.11", "hashicorp/consul:1.19.2": "1.14.11"}
#: They have no open-source licence.
UNFREE = {f"github.com/hashicorp/consul/{part}" for part in ("envoyextensions", "troubleshoot")}


@pytest.mark.parametrize(
    "image", [service for service in SERVICES if service.modules], ids=lambda image: image.tag
)
def test_an_image_is_made_of_the_modules_of_its_own_version(image: ImageSource) -> None:
    modules = (image.path / str(image.modules) / "go.mod").read_text()
    version = OLDER.get(image.tag, image.tag.rpartition(":")[2].removeprefix("v"))
    assert f"v{version}" in modules.split()
    assert not UNFREE.intersection(modules.split())


def test_every_go_mod_belongs_to_an_image() -> None:
    used = {service.path / service.modules / "go.mod" for service in SERVICES if service.modules}
    assert used == set(SOURCES.rglob("go.mod"))
