"""The preflight names an image that no source of the servers has. Their curl runs here, on loopback only."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from components.preflight import survey_existing
from providers.ssh import Completed
from tests.unit.components.existing.fake_servers import FakeServer, FakeServers, listed
from tests.unit.providers.swarm.fake_registry import Registry, running_registry
from tests.unit.settings.config import sound, spoil

pytestmark = pytest.mark.skipif(not shutil.which("curl"), reason="needs curl")
PRESENT, ABSENT = "mariadb:11.8", "prom/prometheus:v9"


@dataclass
class FakeServerWithCurl(FakeServer):
    """beyond: curl's exit status for any address outside this machine, such as Docker Hub's."""

    home: Path = Path()
    beyond: int = 7

    def run(self, command: str, *, stdin: str = "", timeout_seconds: float) -> Completed:
        if command == "bash -s":
            return super().run(command, stdin=stdin, timeout_seconds=timeout_seconds)
        if command.startswith("curl") and not stdin.startswith('url = "http://127.0.0.1:'):
            return Completed(exit_status=self.beyond, stdout="HTTP/2 200\r\n\r\n", stderr="")
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.home)}
        done = subprocess.run(
            ["bash", "-c", command], input=stdin, env=environment, capture_output=True, text=True, check=False
        )
        return Completed(exit_status=done.returncode, stdout=done.stdout, stderr=done.stderr)


@pytest.fixture
def mirror() -> Iterator[Registry]:
    with running_registry() as made:
        yield made


@pytest.fixture
def servers(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> FakeServers:
    made = FakeServers().answer(monkeypatch)
    for entry in listed(1, 2, 3):
        made[entry["host"]] = FakeServerWithCurl(facts={"missing-image": [PRESENT, ABSENT]}, home=tmp_path)
    return made


def settings_with(mirror: Registry):
    return sound(
        spoil({"host.registryMirrors": [mirror.address]}, {"servers": {"existing": listed(1, 2, 3)}})
    )


def problems(settings, **options) -> list[str]:
    found = survey_existing(settings, settings.config.servers.existing, **options).problems
    return [finding.text for finding in found if finding.check == "image"]


@pytest.mark.parametrize("wants_token", [False, True])
def test_an_image_that_the_mirror_lacks_is_named_once(servers, mirror, wants_token) -> None:
    mirror.realm = f"{mirror.address}/token" * wants_token
    servers["192.0.2.2"].facts = {}
    assert problems(settings_with(mirror)) == [
        f"db-1, db-3 cannot pull {ABSENT}: {mirror.address} does not have it,"
        " and https://registry-1.docker.io is unreachable"
    ]


@pytest.mark.parametrize("beyond", [0, 60, 127], ids=["Docker Hub has it", "another CA", "no curl"])
def test_an_image_that_may_come_from_elsewhere_stops_nothing(servers, mirror, beyond) -> None:
    for server in servers.values():
        server.beyond = beyond
    assert problems(settings_with(mirror)) == []


@pytest.mark.usefixtures("servers")
def test_an_image_that_may_need_the_servers_own_login_stops_nothing(mirror, tmp_path) -> None:
    (tmp_path / ".docker").mkdir()
    (tmp_path / ".docker" / "config.json").write_text('{"auths": {"https://index.docker.io/v1/": {}}}')
    assert problems(settings_with(mirror)) == []


@pytest.mark.parametrize("runs_it", [False, True])
def test_up_asks_a_deployed_server_only_for_new_images(servers, mirror, runs_it) -> None:
    settings, lacking = settings_with(mirror), {host: server.facts for host, server in servers.items()}
    for server in servers.values():
        server.facts = {}
    first = survey_existing(settings, settings.config.servers.existing).servers
    for name, found in first.items():
        host = found.login.address
        servers.claim({"stack": "dev", "name": name, "server_id": found.server_id, "ssh": {"host": host}})
        servers[host].facts |= lacking[host]
    pin = {"urn": "::monitoring-image", "type": "pulumi-python:dynamic/swarm:PinnedImage"}
    records = {name: found.record for name, found in first.items()}
    settings = replace(settings, records=records, deployed=[pin | {"outputs": {"image": ABSENT}}] * runs_it)
    assert len(problems(settings)) == (0 if runs_it else 1)
    assert len(problems(settings, diagnose=lambda _: [])) == 1
