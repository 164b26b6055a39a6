"""Hatchling's build hooks, which put only the repository's own files into a wheel."""

import sys
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

sys.path.insert(0, str(Path(__file__).resolve().parent))

from galera_swarm.launcher import carried, packing


class CarriedFiles(BuildHookInterface):  # type: ignore[misc]
    """Lists each file of a wheel or source archive, so that a checkout's local files stay out."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Add the files, except for an editable install, which uses them in place."""
        if version == "editable":
            return
        root = Path(self.root)
        files = {path: path for path in carried.own_files(root)}
        if self.target_name == "wheel":
            files = {path: carried.place_in_a_wheel(path) for path in carried.project_files(root)}
            for path, content in packing.PROXY_EXCEPTION.items():
                build_data["force_include"][self._write(path, content)] = path
        build_data["force_include"].update({self._source(path): place for path, place in files.items()})

    #: Holds the files that are generated for this build.
    _written: tempfile.TemporaryDirectory[str] | None = None

    def _source(self, path: str) -> str:
        """Return the file to pack for a path: the file itself, or a temporary copy of what git tracks."""
        content = carried.as_tracked(Path(self.root), path)
        return str(Path(self.root) / path) if content is None else self._write(path, content)

    def _write(self, path: str, content: bytes) -> str:
        self._written = self._written or tempfile.TemporaryDirectory()
        file = Path(self._written.name) / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        return str(file)


class Pieces(MetadataHookInterface):  # type: ignore[misc]
    """Defines the extra `pieces`, for users' own Pulumi programs."""

    def update(self, metadata: dict[str, Any]) -> None:
        """Derive the optional dependencies from requirements.txt."""
        requirements = (Path(self.root) / "requirements.txt").read_text()
        metadata["optional-dependencies"] = {"pieces": packing.version_ranges(requirements)}
