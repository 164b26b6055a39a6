"""A dependency without one of its packages, as Go itself sees it."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from galera_swarm.workstation.install.pruned_module import LeftOut, pruned

OURS = """package main

import (
	_ "example.com/large/heavy"
	"example.com/large/light"
)

func main() { light.Do() }
"""


def module(directory: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
    return directory


@pytest.mark.skipif(shutil.which("go") is None, reason="Go reads the module")
def test_what_only_the_package_brings_in_is_not_compiled(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(module(tmp_path / "a place", {"x": ""})))
    large = module(
        tmp_path / "large",
        {
            "go.mod": "module example.com/large\n\ngo 1.21\n",
            "light/light.go": "package light\n\nfunc Do() {}\n",
            "heavy/heavy.go": 'package heavy\n\nimport _ "example.com/large/heavy/weight"\n',
            "heavy/weight/weight.go": "package weight\n",
        },
    )
    go_mod = "module example.com/ours\n\ngo 1.21\n\nrequire example.com/large v1.0.0\n"
    ours = module(tmp_path / "ours", {"go.mod": go_mod, "go.sum": "", "main.go": OURS})

    with pruned(ours, {LeftOut("example.com/large", "heavy"): large}) as modfile:
        done = subprocess.run(
            [
                "go",
                "list",
                "-mod=readonly",
                modfile,
                "-deps",
                "-f",
                "{{if not .Standard}}{{.ImportPath}}{{end}}",
                ".",
            ],
            cwd=ours,
            env={**os.environ, "GOWORK": "off", "GOFLAGS": "", "GOCACHE": str(tmp_path / "cache")},
            capture_output=True,
            text=True,
            check=False,
        )
    assert done.stderr == ""
    assert done.stdout.split() == ["example.com/large/heavy", "example.com/large/light", "example.com/ours"]
    assert (large / "heavy" / "heavy.go").exists()
    assert list((tmp_path / "a place").iterdir()) == [tmp_path / "a place" / "x"]
