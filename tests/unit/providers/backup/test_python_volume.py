"""The members' Python is copied again when a server has lost it, or the image changes."""

import shlex
import subprocess
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

from providers.backup import PythonVolumeProvider, python_volume, tools
from providers.ssh import SshError, Target

PROPS = {"ssh": {"host": "192.0.2.1"}, "node_id": "1", "image": "python:3", "volume": "v"}


class FakeServer:
    """Its Docker keeps its data in `root`, and runs no container."""

    def __init__(self, root: Path) -> None:
        self.root, self.is_down = root, False
        self.containers: list[list[str]] = []

    def must(self, command: str, **_: Any) -> str:
        if self.is_down:
            message = "no answer"
            raise SshError(message)
        if command.startswith("docker run "):
            self.containers.append(shlex.split(command))
            return ""
        return subprocess.check_output(
            ["sh", "-c", f"docker() {{ echo {self.root}; }}; {command}"], text=True
        )


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeServer:
    made = FakeServer(tmp_path)
    for module in (python_volume, tools):
        monkeypatch.setattr(module, "connect", lambda *_, **__: nullcontext(made))
    monkeypatch.setattr(Target, "from_inputs", lambda _: None)
    return made


def test_the_images_python_copies_itself_into_the_volume(server: FakeServer) -> None:
    PythonVolumeProvider().create(dict(PROPS))
    (container,) = server.containers
    assert {"--volume=v:/tools", "--network=none", "python:3"} <= set(container)


@pytest.mark.parametrize(
    ("file", "is_down", "stays"), [("python", False, True), ("restic", False, False), ("restic", True, True)]
)
def test_it_is_gone_only_if_the_volume_is_seen_to_lack_it(
    server: FakeServer, file: str, *, is_down: bool, stays: bool
) -> None:
    (server.root / "volumes/v/_data").mkdir(parents=True)
    (server.root / "volumes/v/_data" / file).write_text("program")
    server.is_down = is_down
    assert bool(PythonVolumeProvider().read("python-v", dict(PROPS)).id) == stays


@pytest.mark.parametrize(
    ("change", "is_copied"),
    [({"image": "python:4"}, True), ({"node_id": "2"}, True), ({"ssh": {"host": "192.0.2.2"}}, False)],
)
def test_another_image_or_node_needs_a_new_copy(
    server: FakeServer, change: dict[str, Any], *, is_copied: bool
) -> None:
    provider = PythonVolumeProvider()
    if provider.diff("python-v", dict(PROPS), PROPS | change).changes:
        provider.update("python-v", dict(PROPS), PROPS | change)
    assert bool(server.containers) == is_copied
