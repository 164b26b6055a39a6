"""A local command's output files."""

from pathlib import Path

import pytest

from galera_swarm.workstation.plugins.command.errors import CommandError
from galera_swarm.workstation.plugins.command.files import gather


@pytest.mark.parametrize(
    ("globs", "names"),
    [
        (["*.txt"], {"a.txt"}),
        (["**.txt"], {"a.txt", "sub/b.txt", "sub/deep/c.txt"}),
        (["**/*.txt"], {"sub/b.txt", "sub/deep/c.txt"}),
        (["sub/**"], {"sub/b.txt", "sub/d.log", "sub/deep/c.txt"}),
        (["**", "!**.txt"], {"sub/d.log"}),
        (["!**.txt", "a.*"], {"a.txt"}),
        (["sub/{b,d}.*", "?.txt"], {"a.txt", "sub/b.txt", "sub/d.log"}),
        (["sub/[c-d].log", "sub/[!d].*"], {"sub/b.txt", "sub/d.log"}),
        ([r"\a.txt", "a+txt"], {"a.txt"}),
        (["nothing"], set()),
        ([], set()),
    ],
)
def test_globs_choose_assets(tmp_path: Path, globs: list[str], names: set[str]) -> None:
    for name in ("a.txt", "sub/b.txt", "sub/d.log", "sub/deep/c.txt"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name)
    outputs = gather({"dir": str(tmp_path), "assetPaths": globs, "archivePaths": globs})
    assert set(outputs["assets"]) == names
    assert outputs["archive"]["assets"] == outputs["assets"]
    assert all(Path(asset["path"]).read_text() == name for name, asset in outputs["assets"].items())


def test_without_globs_there_are_no_assets() -> None:
    assert gather({}) == {}


def test_an_open_brace_is_named(tmp_path: Path) -> None:
    with pytest.raises(CommandError, match=r"'\{a,b' has an open brace"):
        gather({"dir": str(tmp_path), "assetPaths": ["{a,b"]})


@pytest.mark.parametrize(
    ("files", "digest"),
    [
        ({}, "5f70bf18a086007016e948b04aed3b82103a36bea41755b6cddfaf10ace3c6ef"),
        ({"s/y.txt": "2"}, "d21cefa84c492312fcc74625708d48d33520db703885ac52617c7eccd1696ca5"),
        ({"x.txt": "1"}, "7b14eff6895390974eb92affc569ff6fa6c80410f6d22ceb3a864316c621fb6d"),
    ],
)
def test_an_archive_has_the_hash_that_the_published_plugin_gives(
    tmp_path: Path, files: dict[str, str], digest: str
) -> None:
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    assert gather({"dir": str(tmp_path), "archivePaths": ["**"]})["archive"]["hash"] == digest


def test_a_name_that_needs_another_header_leaves_the_hash_to_pulumi(tmp_path: Path) -> None:
    (tmp_path / "grün").touch()
    archive = gather({"dir": str(tmp_path), "archivePaths": ["**"]})["archive"]
    assert set(archive["assets"]) == {"grün"}
    assert "hash" not in archive
