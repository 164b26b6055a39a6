import os

import pytest


@pytest.fixture(autouse=True)
def fake_losetup(tmp_path_factory, monkeypatch) -> None:
    """Simulate a machine without loop devices. The real losetup is not on an ordinary user's PATH."""
    program = tmp_path_factory.mktemp("bin") / "losetup"
    program.write_text("#!/bin/sh\n")
    program.chmod(0o755)
    monkeypatch.setenv("PATH", str(program.parent), prepend=os.pathsep)
