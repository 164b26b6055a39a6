"""The longest pause of a client that writes to the virtual IP."""

import time

import pytest

from bench.results import Figure
from tests.e2e.address.packages import publish
from tests.e2e.address.site import Site

pytestmark = [pytest.mark.faults, pytest.mark.timeout(2700)]
PAUSE = "no write acknowledged"


def test_power_loss(site: Site, measured: list[Figure]) -> None:
    pause = site.lose_power().longest_pause_seconds
    measured.append(Figure(step="virtual IP and writer lose power", what=PAUSE, value=pause, target=10.0))


def test_patch_with_reboots(site: Site, measured: list[Figure]) -> None:
    for member in site.cluster.members:
        publish(site, member, "sample", 1)
        publish(site, member, "sample", 2)
    with site.writing("patch") as ledger:
        begun = time.monotonic()
        assert "3 rebooted" in site.run("patch", "--reboot")
        took = time.monotonic() - begun
    measured += [
        Figure(step="patch --reboot", what=PAUSE, value=ledger.longest_pause_seconds, target=3.0),
        Figure(step="patch --reboot", what="three servers", value=took),
    ]
