"""A running sandbox cloud for contract tests: the real server over loopback, servers in memory, no Docker."""

import json
import os
import tempfile
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
import SoftLayer
import SoftLayer.config
from click.testing import CliRunner
from SoftLayer.auth import BasicAuthentication
from SoftLayer.CLI import core, environment
from SoftLayer.transports import XmlRpcTransport

from galera_swarm.sandbox.api import Server, rest, serve
from galera_swarm.sandbox.api.memory import MemoryDriver
from tests.contract.stock import API_KEY, USERNAME
from tests.memory import keep_temporary_files_in_memory

keep_temporary_files_in_memory()

PUBLIC_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGgnXFLbR0sIDRyKvxBqYXMVYYFrMGTRBCIbkzaMVpLf contract"
#: One for all requests, since each opener loads the system's certificates.
_DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class RunningCloud:
    """A server with the memory driver. `url`, `username` and `api_key` are what a client needs.

    `restart()` closes it, with whatever was under way left in the database, and starts another on the same
    database and driver, at a new `url`.
    """

    username = USERNAME
    api_key = API_KEY

    def __init__(self, database: Path, *, provision_seconds: float = 0) -> None:
        self.database = database
        self.driver = MemoryDriver()
        self._seconds = provision_seconds
        self._stack = ExitStack()
        self._server = self._start()

    def _start(self) -> Server:
        return self._stack.enter_context(
            serve(
                host="127.0.0.1",
                port=0,
                database=self.database,
                driver=self.driver,
                provision_seconds=self._seconds,
                username=USERNAME,
                api_key=API_KEY,
            )
        )

    @property
    def url(self) -> str:
        """Return the XML-RPC endpoint."""
        return self._server.url

    @property
    def rest_url(self) -> str:
        """Return the REST endpoint."""
        return f"{self._server.base_url}{rest.ROOT}"

    def client(self, *, timeout: float = 10) -> SoftLayer.API.BaseClient:
        """Return a stock client that reads no configuration of the machine."""
        transport = XmlRpcTransport(endpoint_url=self.url, timeout=timeout)
        transport.client.trust_env = False
        return SoftLayer.API.BaseClient(
            auth=BasicAuthentication(USERNAME, API_KEY), transport=transport, config_file=os.devnull
        )

    def control(self, verb: str, path: str, value: Any = None) -> Any:
        """Return a request to the control plane, for example `control("GET", "orders")`."""
        body = None if value is None else json.dumps(value).encode()
        url = f"{self._server.base_url}/control/{path}"
        request = urllib.request.Request(url, data=body, method=verb)
        with _DIRECT.open(request, timeout=10) as answer:
            return json.load(answer)

    def fault(self, **script: Any) -> dict[str, Any]:
        """Put a fault script in force; fields as in `sandbox.api.faults.FaultScript`."""
        added: list[dict[str, Any]] = self.control("POST", "faults", script)
        return added[0]

    def orders(self) -> dict[str, Any]:
        """Return the counters of committed orders; `orderedByName` counts guests ever ordered by FQDN."""
        found: dict[str, Any] = self.control("GET", "orders")
        return found

    def call_count(self, service: str, method: str) -> int:
        """Return how often a method was called, in whatever way the call ended."""
        counts: dict[str, int] = self.control("GET", "calls")["counts"]
        return counts.get(f"SoftLayer_{service.removeprefix('SoftLayer_')}::{method}", 0)

    def restart(self) -> None:
        """Stop the server and start it again on the same database."""
        self._stack.close()
        self._server = self._start()

    def close(self) -> None:
        """Stop the server."""
        self._stack.close()


@pytest.fixture(autouse=True)
def own_temporary_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Keeps the provider's lock and rate limit files in the test's own directory."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setenv("TMPDIR", str(tmp_path))


@pytest.fixture
def start_cloud(tmp_path: Path) -> Iterator[Callable[..., RunningCloud]]:
    """Start clouds with options, for example `start_cloud(provision_seconds=0.5)`."""
    with ExitStack() as stack:

        def start(*, provision_seconds: float = 0, database: Path | None = None) -> RunningCloud:
            cloud = RunningCloud(database or tmp_path / "cloud.sqlite", provision_seconds=provision_seconds)
            stack.callback(cloud.close)
            return cloud

        yield start


@pytest.fixture
def cloud(start_cloud: Callable[..., RunningCloud]) -> RunningCloud:
    """Return a running cloud in which provisioning takes no time."""
    return start_cloud()


@pytest.fixture
def client(cloud: RunningCloud) -> SoftLayer.API.BaseClient:
    """Return a stock client of `cloud`."""
    return cloud.client()


@pytest.fixture
def public_key() -> str:
    """Return an SSH public key."""
    return PUBLIC_KEY


@pytest.fixture
def slcli(cloud: RunningCloud, tmp_path: Path) -> Callable[..., Any]:
    """Run the stock slcli in this process; returns its JSON output."""
    return slcli_on(cloud, tmp_path)


def slcli_on(cloud: RunningCloud, place: Path, api_key: str = API_KEY) -> Callable[..., Any]:
    """Return the stock slcli of one user; a refusal is raised as the stock package raises it."""
    config = place / "slcli.conf"
    config.write_text(
        f"[softlayer]\nusername = {USERNAME}\napi_key = {api_key}\nendpoint_url = {cloud.url}\ntimeout = 60\n"
    )

    def run(*words: str, answer: str | None = None) -> Any:
        settings = SoftLayer.config.get_client_settings(config_file=str(config))
        assert settings["endpoint_url"] == cloud.url
        arguments = ["--config", str(config), "--format", "json", "-y", *words]
        clean = {"SL_USERNAME": None, "SL_API_KEY": None, "https_proxy": None, "HTTPS_PROXY": None}
        result = CliRunner().invoke(
            core.cli,
            arguments,
            obj=environment.Environment(),
            env=clean,
            input=answer,
            catch_exceptions=False,
        )
        assert result.exit_code == 0, f"{result.output}{result.exception!r}"
        try:
            return json.loads(result.output)
        except json.JSONDecodeError:
            return result.output

    return run
