"""Where Pulumi and its plugins come from: the published ones, and ours only if those are unreachable."""

import hashlib
import platform
import socket
import ssl
import tarfile
import urllib.error
import urllib.request
from collections.abc import Callable
from email.message import Message
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from galera_swarm.workstation.checkout import engine_version
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.install import engine_install, plugin_install


class FakeWorld:
    """Which sources are reachable, and what was done to install from them."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
        self.on_path: Path | None = None
        self.is_reachable, self.trouble = True, None  # type: bool, Exception | None
        self.done: list[str] = []
        self.engine_words: list[tuple[str, ...]] = []
        monkeypatch.setattr(engine_install, "usable_on_path", lambda: self.on_path)
        monkeypatch.setattr(engine_install, "reachable", lambda _url: self.is_reachable)
        monkeypatch.setattr(engine_install, "_download", lambda: self._released("the official release"))
        monkeypatch.setattr(engine_install, "_build", lambda: self._noted("built"))
        monkeypatch.setattr(engine_install, "require_go", lambda: self._noted("asked for Go"))
        monkeypatch.delenv(engine_install.BUILD_REQUEST, raising=False)
        monkeypatch.setattr(plugin_install, "build", lambda *_: self._noted("built"))
        monkeypatch.setattr(plugin_install, "BUILT_PLUGINS", tmp_path)
        monkeypatch.setattr(plugin_install, "_engine", self._engine)

    def _noted(self, what: str) -> str:
        self.done.append(what)
        return what

    def _released(self, what: str) -> str:
        if self.trouble is not None:
            raise self.trouble
        return self._noted(what)

    def _engine(self, *words: str) -> None:
        if self.trouble is not None and "--file" not in words:
            raise self.trouble
        self.engine_words.append(words)


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> FakeWorld:
    return FakeWorld(monkeypatch, tmp_path)


@pytest.mark.parametrize(
    ("on_path", "is_reachable", "done"),
    [(Path("/opt/pulumi"), True, []), (None, True, ["the official release"]), (None, False, ["built"])],
)
def test_the_source_of_pulumi(
    world: FakeWorld, on_path: Path | None, is_reachable: bool, done: list[str]
) -> None:
    world.on_path, world.is_reachable = on_path, is_reachable
    assert engine_install._install()
    assert world.done == done


@pytest.mark.parametrize(
    ("install", "trouble"),
    [
        (engine_install._install, tarfile.ReadError("no archive")),
        (engine_install._install, urllib.error.URLError("certificate verify failed")),
        (engine_install._install, TimeoutError("slow")),
        (plugin_install._install, ToolError("rate limit")),
    ],
)
def test_a_failed_download_stops_setup_until_a_build_is_requested(
    world: FakeWorld, monkeypatch: pytest.MonkeyPatch, install: Callable[[], str], trouble: Exception
) -> None:
    world.trouble = trouble
    with pytest.raises(ToolError, match="GALERA_SWARM_BUILD_PULUMI=1") as caught:
        install()
    assert str(trouble) in str(caught.value)
    assert (world.done, world.engine_words) == ([], [])

    monkeypatch.setenv("GALERA_SWARM_BUILD_PULUMI", "1")
    install()
    assert world.done == ["built"]


@pytest.mark.parametrize(
    ("failure", "answers"),
    [
        (urllib.error.HTTPError("", 404, "", Message(), None), True),
        (urllib.error.HTTPError("", 503, "", Message(), None), True),
        (urllib.error.URLError(ssl.SSLCertVerificationError("a company's proxy")), True),
        (urllib.error.HTTPError("", 403, "", Message(), None), False),
        (urllib.error.URLError(OSError("Tunnel connection failed: 403 Forbidden")), False),
        (urllib.error.URLError(socket.gaierror("Name or service not known")), False),
        (TimeoutError(), False),
    ],
)
def test_a_site_that_answers_with_an_error_is_reachable(
    monkeypatch: pytest.MonkeyPatch, failure: Exception, answers: bool
) -> None:
    monkeypatch.setattr(urllib.request, "urlopen", Mock(side_effect=failure))
    assert engine_install.reachable.__wrapped__("https://downloads.example") is answers


@pytest.mark.parametrize(
    ("on_path", "is_reachable", "asked"),
    [(None, False, True), (None, True, False), (Path("/opt/pulumi"), False, False)],
)
def test_go_is_required_only_if_pulumi_has_to_be_built(
    world: FakeWorld, on_path: Path | None, is_reachable: bool, asked: bool
) -> None:
    world.on_path, world.is_reachable = on_path, is_reachable
    needs = engine_install.step().needs
    assert needs is not None
    needs()
    assert (world.done == ["asked for Go"]) is asked


def installed(words: list[tuple[str, ...]]) -> dict[str, Any]:
    return {name: "--file" in more for _, _, _, name, _, *more in words}


@pytest.mark.parametrize(("is_reachable", "ours"), [(True, False), (False, True)])
def test_the_source_of_the_plugins(world: FakeWorld, is_reachable: bool, ours: bool) -> None:
    world.is_reachable = is_reachable
    output = plugin_install._install()
    assert installed(world.engine_words) == {"command": ours, "docker": ours}
    assert world.done == (["built"] if ours else [])
    assert ("NOT the published plugins" in output) is ours


@pytest.mark.parametrize(("content", "ours"), [(b"#!/bin/sh\n", True), (b"\x7fELF", False), (None, False)])
def test_installed_substitutes_are_recognised(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, content: bytes | None, ours: bool
) -> None:
    monkeypatch.setattr(plugin_install, "_program", lambda *_: tmp_path / "plugin")
    if content:
        (tmp_path / "plugin").write_bytes(content)
    assert plugin_install.are_substitutes() is ours


def test_our_command_plugin_is_started_by_name_and_place(world: FakeWorld, tmp_path: Path) -> None:
    world.is_reachable = False
    plugin_install._install()
    script = tmp_path / "command" / "pulumi-resource-command"
    assert script.stat().st_mode & 0o111
    head, line = script.read_text().splitlines()
    assert head == "#!/bin/sh"
    assert line.startswith("exec ")
    assert line.endswith('tools/plugins/command/__main__.py "$@"')


@pytest.mark.parametrize(
    ("system", "machine", "suffix"),
    [
        ("Linux", "x86_64", "linux-x64"),
        ("Linux", "aarch64", "linux-arm64"),
        ("Darwin", "arm64", "darwin-arm64"),
    ],
)
def test_the_release_is_downloaded_and_verified_without_any_program(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, system: str, machine: str, suffix: str
) -> None:
    (tmp_path / "releases/sdk").mkdir(parents=True)
    names = [engine_install.ENGINE, engine_install.LANGUAGE_HOST, *engine_install.COMPANIONS]
    with tarfile.open(
        tmp_path / f"releases/sdk/pulumi-v{engine_version()}-{suffix}.tar.gz", "w:gz"
    ) as archive:
        for name in names:
            archive.add(__file__, f"pulumi/{name}")
    monkeypatch.setenv("PATH", "")
    monkeypatch.setattr(platform, "system", lambda: system)
    monkeypatch.setattr(platform, "machine", lambda: machine)
    monkeypatch.setattr(engine_install, "reachable", lambda _url: True)
    monkeypatch.setattr(engine_install, "_DOWNLOADS", tmp_path.as_uri())
    monkeypatch.setattr(engine_install, "BIN", tmp_path / "bin")
    monkeypatch.setattr(engine_install, "_RELEASES", tmp_path.as_uri())
    (packed,) = (tmp_path / "releases/sdk").iterdir()
    digest = hashlib.sha256(packed.read_bytes()).hexdigest()
    sums = tmp_path / f"v{engine_version()}/pulumi-{engine_version()}-checksums.txt"
    sums.parent.mkdir()
    for wrong in ("", f"{'0' * 64}  {packed.name}\n{digest}  other.zip\n"):
        sums.write_text(wrong)
        with pytest.raises(ToolError, match="does not match"):
            engine_install._install()
        assert not (tmp_path / "bin").exists()

    sums.write_text(f"{'0' * 64}  other.zip\n{digest}  {packed.name}\n")
    assert engine_install._install() == "the official release"
    assert sorted(path.name for path in (tmp_path / "bin").iterdir()) == sorted(names)
    assert engine_install.step().present()


def test_githubs_rate_limit_does_not_make_the_plugins_need_go(
    world: FakeWorld, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(engine_install, "reachable", lambda url: "github" not in url)
    assert (plugin_install._install(), world.done) == ("the published plugins", [])
