"""The command line."""

import http.server
import io
import json
import os
import subprocess
import threading
from argparse import Namespace
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

from galera_swarm.sandbox.__main__ import main
from galera_swarm.sandbox.cli import access, control, directory, faults, lifecycle, serving, status
from galera_swarm.sandbox.cli.control import ControlError, NotRunningError
from galera_swarm.sandbox.cli.directory import Server, find
from galera_swarm.sandbox.cli.parser import parse
from galera_swarm.sandbox.nodes.errors import DockerError, HostError
from galera_swarm.sandbox.nodes.image_sources import BOOKWORM, NODES, REGISTRY, TRIXIE, Release
from galera_swarm.sandbox.nodes.images import Images
from galera_swarm.sandbox.nodes.layout import CONTENT_LABEL, Layout
from galera_swarm.sandbox.nodes.progress import Progress
from galera_swarm.sandbox.nodes.registry import Registry
from tests.unit.sandbox_nodes.fakes import FakeDocker

ONE = Server(100001, "db-1.example.org", "10.140.0.10", "10.141.0.10")
TWO = Server(100002, "db-2.example.org", None, "10.141.0.11")
NAMESAKE = Server(100003, "db-1.example.net", "10.140.0.12", "10.141.0.12")
LAYOUT = Layout(Path("/checkout"))

COMMANDS = ["up", "down", "status", "logs", "ssh", "fault", "check", "images", "serve"]
FAULTS = ["add", "list", "clear", "release", "calls", "orders", "node"]


@pytest.mark.parametrize("words", [[], *([name] for name in COMMANDS), *(["fault", name] for name in FAULTS)])
def test_there_is_help_everywhere(words: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as ended:
        main([*words, "--help"])
    assert ended.value.code == 0
    assert "usage: galera-swarm sandbox" in capsys.readouterr().out


@pytest.mark.parametrize("name", ["mariadb:99", "docker.io/library/mariadb:11.8.99"])
def test_an_unavailable_image_fails_up_before_anything_is_built(tmp_path: Path, name: str) -> None:
    docker, layout, progress = FakeDocker(program="false"), Layout(tmp_path), Progress(io.StringIO())
    options = Namespace(image=["haproxy:3.0", name], os=[])
    with pytest.raises(HostError, match=r"only mariadb:11\.8, mariadb:10\.11, .* can be built here"):
        lifecycle.make_images(options, Images(docker, layout, progress), Registry(docker, layout), progress)
    assert docker.called("build") == []


@pytest.mark.parametrize(
    ("is_published", "is_here", "expected"),
    [(True, True, ["ours:1"]), (True, False, []), (False, True, []), (False, False, [])],
)
def test_a_local_image_is_published_again_in_case_it_was_rebuilt(
    tmp_path: Path, is_published: bool, is_here: bool, expected: list[str]
) -> None:
    """The registry has it, and does not run yet."""
    layout, progress = Layout(tmp_path), Progress(io.StringIO())
    tag = layout.registry_store / "docker/registry/v2/repositories/library/ours/_manifests/tags/1/current"
    tag.mkdir(parents=True)
    (tag / "link").write_text("sha256:1")
    layout.published.write_text(json.dumps({"mariadb:11.8": "1"} | ({"ours:1": "1"} if is_published else {})))
    there = [NODES[BOOKWORM], REGISTRY]
    records = {
        ("image", image.tag): {"Config": {"Labels": {CONTENT_LABEL: image.content}}} for image in there
    }
    docker = FakeDocker(program="false", records=records | ({("image", "ours:1"): {}} if is_here else {}))
    options = Namespace(image=["ours:1"], os=[])
    images = Images(docker, layout, progress)
    assert lifecycle.make_images(options, images, Registry(docker, layout), progress)[1] == expected


@pytest.mark.parametrize(
    ("code", "release", "words"),
    [("DEBIAN_LATEST", TRIXIE, ""), ("DEBIAN_13", TRIXIE, ""), ("UBUNTU_22_64", BOOKWORM, "gets Debian 12")],
)
def test_the_system_that_is_made_ready_is_the_one_that_an_order_gets(
    tmp_path: Path, code: str, release: Release, words: str
) -> None:
    layout, output = Layout(tmp_path), io.StringIO()
    layout.state.mkdir()
    layout.published.write_text('{"mariadb:11.8": "1"}')
    there = [NODES[release], REGISTRY]
    records = {
        ("image", image.tag): {"Config": {"Labels": {CONTENT_LABEL: image.content}}} for image in there
    }
    docker, progress = FakeDocker(program="false", records=records), Progress(output)
    options = Namespace(image=[], os=[code])
    node, _ = lifecycle.make_images(
        options, Images(docker, layout, progress), Registry(docker, layout), progress
    )
    assert node == NODES[release].tag
    assert words in output.getvalue()
    assert bool(words) is bool(output.getvalue())


@pytest.mark.parametrize(
    "words",
    [
        ["up", "--provision-seconds", "-1"],
        ["up", "--provision-seconds", "inf"],
        [],
        ["upp"],
        ["plain", "add", "a"],
        ["plain", "remove"],
        ["fault", "node", "cut"],
    ],
)
def test_what_cannot_be_meant_is_a_usage_error(words: list[str]) -> None:
    with pytest.raises(SystemExit) as ended:
        parse(words)
    assert ended.value.code == 2


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (["up", "--image", "a", "--image=b"], {"image": ["a", "b"], "provision_seconds": 0}),
        (
            ["serve", "--revision", "", "--provision-seconds", "0.5"],
            {"revision": "", "provision_seconds": 0.5},
        ),
        (["plain", "add", "a", "--key", "k", "--nat"], {"name": "a", "port": 22, "nat": True, "disk": None}),
        (["fault", "add", "--times", "0", "--body", ""], {"kind": "fault", "times": 0, "body": ""}),
        (["fault", "node", "a", "b", "cut"], {"nodes": ["a", "b"], "action": "cut"}),
        (["images"], {"name": []}),
    ],
)
def test_options(words: list[str], expected: dict[str, Any]) -> None:
    assert {name: getattr(parse(words), name) for name in expected} == expected


def test_a_remote_command_keeps_its_own_options() -> None:
    options = parse(["ssh", "db-1", "ls", "-la", "--color=no"])
    assert options.command == ["ls", "-la", "--color=no"]


@pytest.mark.parametrize("name", ["100002", "db-2", "db-2.example.org"])
def test_a_server_is_found_by_id_and_by_both_names(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(directory, "servers", lambda docker, layout: [ONE, TWO])
    assert find(FakeDocker(), LAYOUT, name) == TWO


@pytest.mark.parametrize(
    ("known", "name", "words"),
    [
        ([ONE, TWO], "db-9", "there are db-1, db-2"),
        ([], "db-9", "the sandbox has none"),
        ([ONE, NAMESAKE], "db-1", "db-1.example.org, db-1.example.net"),
    ],
)
def test_a_name_that_does_not_fit_one_server_shows_what_would(
    known: list[Server], name: str, words: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(directory, "servers", lambda docker, layout: known)
    with pytest.raises(HostError, match=words):
        find(FakeDocker(), LAYOUT, name)


def test_ssh_trusts_only_the_recorded_host_key() -> None:
    words = access.ssh_command(LAYOUT, TWO, Path("/keys/a"), ["uname", "-r"])
    assert "StrictHostKeyChecking=yes" in words
    assert "UserKnownHostsFile=/checkout/.sandbox/known_hosts" in words
    assert words[-4:] == ["root@10.141.0.11", "--", "uname", "-r"]


def made_key(file: Path) -> str:
    """Return a key pair; the private half in a file, the public one as a line of `authorized_keys`."""
    private = Ed25519PrivateKey.generate()
    file.parent.mkdir(parents=True)
    file.write_bytes(private.private_bytes(Encoding.PEM, PrivateFormat.OpenSSH, NoEncryption()))
    public = private.public_key().public_bytes(Encoding.OpenSSH, PublicFormat.OpenSSH)
    return f"{public.decode()} galera-swarm-{file.parent.name}\n"


def test_of_many_stacks_keys_only_the_one_that_the_server_takes_is_offered(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    keys = {name: tmp_path / ".secrets" / name / "ssh_ed25519" for name in "abcdefgh"}
    lines = {name: made_key(file) for name, file in keys.items()}
    keys["b"].write_text("no key")
    docker = FakeDocker(answers={"exec": (0, f"# of the cloud\n{lines['g']}", "")})
    ran: list[list[str]] = []
    monkeypatch.setattr(access, "checkout_layout", lambda: Layout(tmp_path))
    monkeypatch.setattr(access, "Docker", lambda: docker)
    monkeypatch.setattr(access, "find", lambda *_: ONE)
    monkeypatch.setattr(access, "_remember_host_key", lambda *_: None)
    monkeypatch.setattr(access, "_interactive", lambda words: ran.append(words) or 0)
    monkeypatch.setattr(access.shutil, "which", lambda _: "/usr/bin/ssh")
    options = Namespace(node="db-1", command=["true"], identity=None, console=False)
    assert access.ssh(options) == 0
    assert [word for before, word in pairwise(ran[0]) if before == "-i"] == [str(keys["g"])]
    keys["g"].unlink()
    access.ssh(options)
    assert ran[1][:2] == ["docker", "exec"]


def test_the_recorded_host_key_of_an_address_is_replaced(tmp_path: Path) -> None:
    layout = Layout(tmp_path)
    layout.state.mkdir()
    layout.known_hosts.write_text("10.140.0.10 ssh-ed25519 OLD\n10.140.0.1 ssh-ed25519 OTHER\n")
    docker = FakeDocker(answers={"exec": (0, "ssh-ed25519 NEW root@db-1\n", "")})
    access._remember_host_key(docker, layout, ONE)
    assert layout.known_hosts.read_text().splitlines() == [
        "10.140.0.1 ssh-ed25519 OTHER",
        "10.140.0.10 ssh-ed25519 NEW",
    ]


def test_a_pid_file_of_another_process_is_not_ours(tmp_path: Path) -> None:
    layout = Layout(tmp_path)
    layout.state.mkdir()
    assert serving.running(layout) is None
    layout.api_pid.write_text(f"{os.getpid()}\n")
    assert serving.running(layout) is None
    assert serving.stop(layout) is False
    assert not layout.api_pid.exists()


class FakeBusyServer(FakeDocker):
    """A server that starts processes too fast for the first two attempts to freeze it."""

    def attempt(
        self, *arguments: str, purpose: str, stdin: bytes | None = None, timeout_seconds: float = 60.0
    ) -> subprocess.CompletedProcess[bytes]:
        done = super().attempt(*arguments, purpose=purpose, stdin=stdin, timeout_seconds=timeout_seconds)
        caught = len(self.called("pause")) > 2
        return self._done(0, "", "") if caught else done


def test_a_busy_server_is_frozen_in_the_end() -> None:
    busy = (1, "", "Error response from daemon: OCI runtime pause failed: unable to freeze: unknown")
    docker = FakeBusyServer(answers={"pause": busy})
    faults.NODE_ACTIONS["freeze"](docker, LAYOUT, 7)
    assert docker.called("pause") == [["pause", LAYOUT.container(7)]] * 3


def test_a_server_that_cannot_be_frozen_is_named() -> None:
    docker = FakeDocker(answers={"pause": (1, "", "Container 7 is not running")})
    with pytest.raises(DockerError, match="Cannot freeze server 7: Container 7 is not running"):
        faults.NODE_ACTIONS["freeze"](docker, LAYOUT, 7)
    assert len(docker.called("pause")) == 1


def test_processes_with_another_provision_time_serve_differently() -> None:
    assert serving.command(0) == serving.command(0.0)
    assert serving.command(0) != serving.command(20)


class FakeControl(http.server.BaseHTTPRequestHandler):
    """Answers as the control plane: one guest, or what `answer` says."""

    answer: tuple[int, Any] = (200, [])

    def do_GET(self) -> None:
        status_code, value = self.answer
        body = value if isinstance(value, bytes) else json.dumps(value).encode()
        self.send_response(status_code)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args: Any) -> None:
        """Log nothing."""


@pytest.fixture
def api(monkeypatch: pytest.MonkeyPatch) -> Iterator[type[FakeControl]]:
    handler = type("Handler", (FakeControl,), {})
    server = http.server.HTTPServer(("127.0.0.1", 0), handler)
    thread = threading.Thread(target=server.serve_forever, args=(0.01,))
    thread.start()
    monkeypatch.setattr(control, "API_PORT", server.server_address[1])
    yield handler
    server.shutdown()
    thread.join()
    server.server_close()


def test_servers_come_from_the_api(api: type[FakeControl]) -> None:
    guest = {
        "id": 100001,
        "hostname": "db-1",
        "domain": "example.org",
        "publicIp": "10.140.0.10",
        "privateIp": "10.141.0.10",
    }
    api.answer = (200, [guest])
    assert directory.servers(FakeDocker(), LAYOUT) == [ONE]


@pytest.mark.parametrize(
    ("answer", "words"),
    [((400, {"error": "no field 'knd'"}), "no field 'knd'"), ((200, b"<html>"), "does not answer as")],
)
def test_a_refusal_is_reported_with_the_apis_message(
    api: type[FakeControl], answer: tuple[int, Any], words: str
) -> None:
    api.answer = answer
    with pytest.raises(ControlError, match=words):
        control.control("GET", "faults")


def test_without_an_api_the_command_that_starts_it_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(control, "API_PORT", 1)
    with pytest.raises(NotRunningError, match="galera-swarm sandbox up"):
        control.control("GET", "health")


def test_without_an_api_the_servers_come_from_docker(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(control, "API_PORT", 1)
    name = LAYOUT.container(100002)
    record = {
        "Config": {"Labels": {"galera-swarm.guest": "100002", "galera-swarm.fqdn": "db-2.example.org"}},
        "NetworkSettings": {"Networks": {"galera-swarm-private": {"IPAddress": "10.141.0.11"}}},
        "State": {"Status": "exited"},
    }
    docker = FakeDocker(records={("container", name): record}, answers={"ps": (0, f"{name}\n", "")})
    assert directory.servers(docker, LAYOUT) == [TWO]
    report = status.collect(docker, LAYOUT)
    assert report["api"]["answers"] is False
    assert report["guests"] == [
        {"id": 100002, "hostname": "db-2", "domain": "example.org", "powerState": "EXITED"}
    ]
