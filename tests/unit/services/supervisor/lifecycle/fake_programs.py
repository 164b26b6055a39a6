"""Fakes of the image's programs."""

import os
from pathlib import Path

import pytest


class FakePrograms:
    """They come first on the PATH."""

    def __init__(self, root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.directory = root / "bin"
        self.directory.mkdir()
        monkeypatch.setenv("PATH", f"{self.directory}:{os.environ['PATH']}")

    def add(self, name: str, body: str) -> Path:
        path = self.directory / name
        path.write_text(f"#!/bin/bash\n{body}\n")
        path.chmod(0o755)
        return path
