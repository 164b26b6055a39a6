"""The backup directory moves, and the power fails just after the first backup there."""

from collections.abc import Iterator

import pytest

from tests.e2e.stack import await_condition
from tests.faults.soak import checks
from tests.faults.soak.faults import FAULTS, undo
from tests.faults.soak.journal import Journal
from tests.faults.soak.rounds import prepare
from tests.faults.soak.site import PATIENCE_SECONDS, Site

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]


@pytest.fixture(scope="module")
def site(running_sandbox: None) -> Iterator[Site]:
    made = Site("test-moved")
    made.settings["monitoring.enabled"] = False  # its images take longer to build than the test to run
    try:
        assert prepare(made, Journal(made.directory / "rounds.jsonl")) == []
        yield made
    finally:
        made.remove()


def _last_restore_test(site: Site) -> str | None:
    return checks.status_of(site).get("backup", {}).get("restoreTest", {}).get("last")


def test_a_new_repository_survives_a_power_cut(site: Site) -> None:
    await_condition("the first restore test", lambda: _last_restore_test(site), PATIENCE_SECONDS, every=5)
    former = _last_restore_test(site)
    servers = site.servers()
    servers[0].run("mount -o remount,commit=900 /var/lib/docker")  # or chance decides what reaches the disk
    site.stack.set("backup.to.path", "/var/lib/docker/new-repository")
    site.repeat_up(times=1)
    await_condition("the first backup", lambda: bool(checks.offered(site)), PATIENCE_SECONDS, every=2)
    try:
        FAULTS["power-cut"](servers, lambda: None)
    finally:
        undo(servers)
    await_condition("all members Synced", site.cluster.synced, PATIENCE_SECONDS, every=2)
    site.cluster.await_recovered(PATIENCE_SECONDS)
    await_condition("the backup to open", lambda: bool(checks.offered(site)), 120, every=5)
    await_condition(
        "a restore test of the new repository",
        lambda: _last_restore_test(site) not in (None, former),
        PATIENCE_SECONDS,
        every=5,
    )
