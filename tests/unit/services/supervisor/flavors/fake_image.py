"""An image in a directory, whose database programs are small fakes."""

from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.flavors import options
from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.flavors.choice import flavor_of
from tests.unit.services.image import system_programs
from tests.unit.services.supervisor.data.volumes import SETTINGS, IdleMember, paths_below

PERCONA = "percona-xtradb-cluster"


class FakeImage:
    """It has the system's programs and a Galera library. Its fakes find the directory `run` in $RUN."""

    def __init__(self, root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.root, self.paths, self.library = root, paths_below(root), root / "libgalera_smm.so"
        self.library.touch()
        monkeypatch.setattr(options, "_LIBRARY_DIRECTORIES", (root / "elsewhere", root))
        monkeypatch.setenv("PATH", f"{self.paths.program}:{system_programs()}")
        monkeypatch.setenv("RUN", str(self.paths.run))

    def program(self, name: str, body: str) -> None:
        (path := self.paths.program / name).write_text(f"#!/bin/sh\n{body}\n")
        path.chmod(0o755)

    def written(self, name: str) -> str:
        """Return a file in $RUN."""
        return (self.paths.run / name).read_text()

    def flavor(self, version: str = "10.11.19", **settings: object) -> Flavor:
        return flavor_of(replace(SETTINGS, **settings), self.paths, version)

    def member(self, version: str = "10.11.19", **settings: object) -> IdleMember:
        return IdleMember(self.root, self.flavor(version, **settings))
