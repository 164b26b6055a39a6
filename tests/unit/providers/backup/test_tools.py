"""Installing the backup tools leaves a server's existing directories unchanged."""

import subprocess
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

from providers.backup import BackupToolsProvider
from providers.backup import tools as module


class FakeServer:
    """Runs what needs no Docker."""

    def must(self, command: str, **_: Any) -> str:
        if not command.startswith("docker "):
            subprocess.run(["sh", "-c", command], check=True)
        return ""


def test_a_new_directory_is_private_and_an_existing_one_is_unchanged(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "connect", lambda *_, **__: nullcontext(FakeServer()))
    monkeypatch.setattr(module.Target, "from_inputs", lambda _: None)
    (tmp_path / "there").mkdir(mode=0o755)
    for name in ("there", "new/one"):
        props = {
            "ssh": {},
            "image": "restic",
            "python_image": "python",
            "volume": "tools",
            "directory": str(tmp_path / name),
        }
        BackupToolsProvider().create(props)
    assert [(tmp_path / name).stat().st_mode & 0o777 for name in ("there", "new/one")] == [0o755, 0o700]
