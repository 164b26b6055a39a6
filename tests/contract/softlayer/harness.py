"""Drives the providers as Pulumi does: configured once, then method by method.

Some tests run a provider in another process, which needs neither pytest nor the sandbox.
"""

import json
from collections.abc import Callable, Mapping
from typing import Any

from pulumi.dynamic import ConfigureRequest, ResourceProvider
from pulumi.dynamic.config import Config
lazy import pytest

from providers.softlayer.client import Api, connect
from providers.softlayer.clock import Clock, SystemClock
from providers.softlayer.cloud_provider import CloudProvider
from providers.softlayer.credentials import from_config
from providers.softlayer.guest_provider import VirtualGuestProvider
from providers.softlayer.progress import Progress
from providers.softlayer.ssh_key_provider import SshKeyProvider
from tests.contract.stock import API_KEY, USERNAME
lazy from tests.contract.conftest import RunningCloud

MARK = "galera-swarm:contract"
FQDN = "db-1.example.com"


def configured[P: ResourceProvider](make: Callable[[], P], **cloud: Any) -> P:
    """Return a provider that has read the stack config's `cloud` object, as JSON text."""
    provider = make()
    given = {"username": USERNAME, "apiKey": API_KEY, "timeoutSeconds": 5, "orderDoubtSeconds": 20, **cloud}
    config = Config({"galera-swarm:cloud": json.dumps(given)}, "a-project-of-any-name")
    provider.configure(ConfigureRequest(config))
    return provider


class FakeQuickClock(SystemClock):
    """A clock that runs ten times as fast, since the sandbox finishes long before the provider polls."""

    def monotonic(self) -> float:
        return super().monotonic() * 10

    def sleep(self, seconds: float) -> None:
        super().sleep(seconds / 10)


class FakeFastClock(SystemClock):
    """A clock on which a minute lasts a tenth of a second."""

    def monotonic(self) -> float:
        return super().monotonic() * 600


def quick[P: CloudProvider](make: type[P], clock: type[Clock] = FakeQuickClock, **cloud: Any) -> P:
    """Return a configured provider that has shorter pauses."""

    class Quick(make):
        def connect(self, props: Mapping[str, Any], subject: str = "") -> Api:
            subject = subject or self.SUBJECT.format_map(props)
            return connect(str(props["endpoint"]), from_config(self._cloud), subject, clock())

    return configured(Quick, **cloud)


def guests(**cloud: Any) -> VirtualGuestProvider:
    """Return the provider of guests."""
    return quick(VirtualGuestProvider, **cloud)


def short_deadline_guests() -> VirtualGuestProvider:
    return quick(VirtualGuestProvider, FakeFastClock, orderDoubtSeconds=3600)


def while_waiting(monkeypatch: pytest.MonkeyPatch, action: Callable[[], object], *, after: float = 0) -> None:
    """Runs `action` at each poll of a provider that has waited for `after` seconds on its own clock."""
    report = Progress.report

    def report_and_act(progress: Progress, what: str) -> None:
        is_due = progress.elapsed_seconds >= after
        report(progress, what)
        if is_due:
            action()

    monkeypatch.setattr(Progress, "report", report_and_act)


def keys(**cloud: Any) -> SshKeyProvider:
    """Return the provider of SSH keys."""
    return quick(SshKeyProvider, **cloud)


def guest_props(cloud: RunningCloud, **more: Any) -> dict[str, Any]:
    """Return a guest's inputs as Pulumi delivers them: numbers are floats."""
    return {
        "endpoint": cloud.url,
        "hostname": "db-1",
        "domain": "example.com",
        "datacenter": "tor01",
        "mark": MARK,
        "flavor": "B1_2X4X25",
        "os_code": "DEBIAN_12_64",
        "disks": [25.0, 25.0],
        "nic_speed": 1000.0,
        "tags": ["db"],
        "notes": "a database server",
        "__provider": "pickled",
        **more,
    }


def assert_one_order_one_guest(cloud: RunningCloud, fqdn: str = FQDN) -> None:
    """Assert that exactly one order was ever committed for the name, and one guest lives."""
    orders = cloud.orders()
    assert orders["orderedByName"] == {fqdn: 1}
    assert orders["guests"] == 1
