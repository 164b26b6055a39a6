"""Every service at once, as Pulumi.dev-full.yaml has them: up, clean diffs, one server lost, two replaced.

Every optional key that reaches an object in the swarm is set.

The tests of this module share one stack and run in order.
"""

import re
import time
from collections.abc import Iterator
from typing import Any

import pytest

from galera_swarm.sandbox.nodes.layout import PRIVATE_GATEWAY
from tests.e2e.cloud import boot_servers, kill_servers, node_container
from tests.e2e.cluster import Cluster
from tests.e2e.docker_keys import REACHING
from tests.e2e.fake_receivers import fake_receivers
from tests.e2e.figures import Figures
from tests.e2e.full_stack import DEGRADED, full_stack, is_whole, status
from tests.e2e.ledger import Ledger, endpoints_of, synced
from tests.e2e.neighbour import only_published_ports_answer
from tests.e2e.stack import Stack, await_condition

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

SECONDS_FOR_EVERYTHING = 720.0
"""Longest first `up` on a busy machine; a quiet one has 360 s (`make bench`)."""
SERVICES = ("etcd", "consul", "loadBalancer", "wordpress", "aerospike", "monitoring")


@pytest.fixture(scope="module")
def stack(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    with (
        fake_receivers(PRIVATE_GATEWAY) as receivers,
        full_stack("dev-full-test", tmp_path_factory.mktemp("dev-full"), keys=REACHING) as made,
    ):
        # `status` fails once an alert cannot be delivered.
        made.set("monitoring.alerts.webhook", receivers.keys["webhook"])
        yield made


@pytest.fixture(scope="module")
def outputs(stack: Stack) -> dict[str, Any]:
    """Return the stack's outputs after its first `up`."""
    begun = time.monotonic()
    stack.up(timeout=1800)
    took = time.monotonic() - begun
    print(f"everything from nothing: {took:.0f} s")
    assert took < SECONDS_FOR_EVERYTHING
    return stack.outputs()


def await_whole(stack: Stack) -> None:
    await_condition("every service healthy", lambda: is_whole(status(stack)), timeout=300, every=5)


def test_everything_is_up_and_on_one_screen(stack: Stack, outputs: dict[str, Any]) -> None:
    assert set(SERVICES) <= set(outputs)
    assert synced(endpoints_of(outputs), outputs["databaseRootPassword"])
    await_whole(stack)  # the first backup of the uploads follows the site's start
    shown = status(stack)
    assert is_whole(shown), shown.stdout + shown.stderr
    assert "3 of 3 members Synced" in shown.stdout
    for heading in ("MEMBER", "ETCD", "CONSUL", "LOAD BALANCER", "WORDPRESS", "AEROSPIKE"):
        assert f"{heading} " in shown.stdout, shown.stdout


def test_everything_has_its_metrics(outputs: dict[str, Any]) -> None:
    figures = Figures.of_stack(outputs)
    await_condition("everybody answers", lambda: set(figures.of("up").values()) == {1.0}, timeout=60)
    chosen = {"member": "shop-1", "server": "full-1"}
    await_condition("an answer to every query", lambda: not figures.unanswered(**chosen), timeout=90)


def test_neighbours_reach_only_published_ports(outputs: dict[str, Any]) -> None:
    wanted = {"etcd", "load-balancer", "wordpress"}
    wanted |= {REACHING[section]["clusterName"] for section in ("database", "aerospike")}
    site = REACHING["wordpress"]["port"]
    assert (
        only_published_ports_answer(outputs, public=[site], closed=[REACHING["aerospike"]["port"]]) >= wanted
    )


def test_a_second_preview_and_one_after_refresh_show_no_change(stack: Stack, outputs: dict[str, Any]) -> None:
    assert stack.changes() == {}
    stack.run("refresh", "--yes", "--skip-preview", timeout=900)
    assert stack.changes() == {}


def test_a_server_killed_with_all_that_runs_on_it_comes_back_to_all_of_it(
    stack: Stack, outputs: dict[str, Any]
) -> None:
    cluster = Cluster.of(outputs)
    endpoints, password = endpoints_of(outputs), outputs["databaseRootPassword"]
    container = node_container(cluster.members[1].hostname)
    with Ledger([endpoints[0], endpoints[2]], password) as ledger:
        kill_servers(container)
        await_condition("a hundred rows without it", lambda: len(ledger.acknowledged) >= 100, timeout=120)
        boot_servers(container)
        cluster.await_synced(timeout=300)
    for endpoint in endpoints:
        assert ledger.lost_on(endpoint) == set()
    await_whole(stack)
    assert stack.changes() == {}


def replace_server(stack: Stack, outputs: dict[str, Any], number: int, *, start_empty: bool) -> None:
    """Replace a server under writes, and check that only that server changed and no row is lost."""
    before, password = stack.outputs(), outputs["databaseRootPassword"]
    hostname = before["servers"][number - 1]["hostname"]
    kept = [endpoint for index, endpoint in enumerate(endpoints_of(before)) if index != number - 1]
    stack.set(f"servers.overrides.{hostname}", {"datacenter": "dal13"})
    stack.set("wordpress.uploads.startEmpty", start_empty)
    with Ledger(kept, password, name=f"replaced_{number}") as ledger:
        stack.up(timeout=1800)
    print(f"{hostname} replaced: {ledger.longest_pause_seconds:.1f} s without a write")
    now = stack.outputs()
    ids = [[server["id"] for server in snapshot["servers"]] for snapshot in (before, now)]
    assert [old != new for old, new in zip(*ids, strict=True)] == [at == number - 1 for at in range(3)]
    assert len(ledger.acknowledged) > 100
    for endpoint in endpoints_of(now):
        assert ledger.lost_on(endpoint) == set()
    # The second server held the backups. The new repository gets a backup, and then a restore test.
    shown = status(stack).stdout
    assert "3 of 3 members Synced" in shown, shown
    if re.search(r"(?m)^backup +none ", shown):
        assert "but unhealthy: backup;" in shown, shown
    # The agents have restarted, and may not have archived the log or updated the mirror yet.
    expected = r"(?m)^(backup|restore test|log|mirror) +none |but unhealthy: backup;"
    assert not DEGRADED.search(re.sub(expected, "", shown)), shown


def test_a_replaced_server_gets_all_that_ran_on_it(stack: Stack, outputs: dict[str, Any]) -> None:
    replace_server(stack, outputs, 2, start_empty=False)
    await_whole(stack)
    assert stack.changes() == {}


def test_a_replaced_first_server_gets_its_uploads_back(stack: Stack, outputs: dict[str, Any]) -> None:
    """The first server is the hardest: Pulumi reaches the swarm through it, and it holds the uploads."""
    # The repository is new since the second server was replaced.
    assert "the uploads are in backup" in stack.make("backup").stderr
    replace_server(stack, outputs, 1, start_empty=True)
    await_condition(
        "the advice to restore", lambda: "restore --uploads" in status(stack).stdout, timeout=120, every=5
    )
    restored = stack.make("restore", "UPLOADS=1")
    assert restored.returncode == 0, restored.stderr
    await_whole(stack)
    assert stack.changes() == {}


def test_everything_also_works_with_several_writers(stack: Stack, outputs: dict[str, Any]) -> None:
    assert outputs["database"]["writers"] == "one"
    stack.set("database.writers", "all")
    stack.up(timeout=1800)
    await_whole(stack)
    cluster = Cluster.of(stack.outputs())
    assert {cluster.ask(member, "SELECT @@read_only")[0][0] for member in cluster.members} == {0}
    assert stack.changes() == {}
