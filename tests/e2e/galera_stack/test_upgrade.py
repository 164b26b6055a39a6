"""A new MariaDB release series rolls through a stack while a client writes; a downgrade is refused."""

import signal
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from galera_swarm.settings.model.etcd import Etcd
from tests.e2e.cloud import bring_images, kill_database, on_node
from tests.e2e.ledger import Endpoint, Ledger, ask, endpoints_of, synced
from tests.e2e.stack import Stack, await_condition, temporary_stack

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(3600)]

OLD, NEW = "mariadb:10.11", "mariadb:11.8"
#: Seconds without a write, on a machine that may be busy.
PAUSE_SECONDS = 30.0
HOSTNAMES = ("next-1", "next-2", "next-3")
#: Kills a member whose server runs from the new image, and reports that.
_TRIP = f"""
c=$(docker ps --filter label=com.docker.swarm.service.name --format '{{{{.Image}}}} {{{{.ID}}}}' |
    sed -n 's/^{NEW} //p')
[ -z "$c" ] || ! docker exec "$c" pidof mariadbd >/dev/null || docker kill "$c" || :
"""


def refused(stack: Stack, image: str | None) -> str:
    """Return the output of an `up` that must be refused without touching any member."""
    stack.set("database.image", image)
    done = stack.up(check=False)
    assert done.returncode != 0
    return " ".join(done.stdout.split())


def containers(endpoints: list[Endpoint], password: str) -> list[object]:
    """Return the IDs that change with each start of a member."""
    return [ask(endpoint, password, "SELECT @@hostname, @@version") for endpoint in endpoints]


def trip_the_first() -> None:
    """Kills the first upgraded member. The swarm pauses the update of a service whose task ends like that."""
    await_condition("a new server", lambda: any(on_node(name, _TRIP) for name in HOSTNAMES), 900, every=1.0)


def crash_in_the_middle(stack: Stack) -> None:
    """Kills a run and the first member, while that member's system tables are half upgraded."""
    run = stack.start("up", "--yes", "--skip-preview")
    end = "! pidof mariadb-upgrade || kill -9 $(pidof mariadbd)"

    def is_ended() -> bool:
        assert run.process.poll() is None, "\n".join(run.lines)
        return any(on_node(name, end) for name in HOSTNAMES)

    try:
        await_condition("mariadb-upgrade", is_ended, 600)
    finally:
        run.kill(signal.SIGKILL)


@pytest.mark.parametrize(
    ("mode", "interrupt"),
    [("ordered", lambda _: None), ("ordered", crash_in_the_middle), ("homogeneous", lambda _: None)],
    ids=["ordered", "ordered-killed", "homogeneous-killed"],
)
def test_one_line_up_and_no_way_back(
    running_sandbox: None,
    tmp_path: Path,
    request: pytest.FixtureRequest,
    mode: str,
    interrupt: Callable[[Stack], None],
) -> None:
    way = request.node.callspec.id
    is_equal = mode == "homogeneous"
    bring_images(OLD, NEW, *([Etcd().image] if is_equal else []))
    changes = {"database__mode": mode, "database__image": OLD, "etcd__enabled": is_equal}
    with temporary_stack(f"upgrade-{mode[0]}", tmp_path, servers__hostnamePrefix="next", **changes) as stack:
        begun = time.monotonic()
        stack.up(timeout=1800)
        print(f"{way}: up with {OLD} in {time.monotonic() - begun:.0f} s")
        outputs = stack.outputs()
        endpoints, password = endpoints_of(outputs), outputs["databaseRootPassword"]
        before = containers(endpoints, password)
        assert "upgrade to mariadb:11.4 first" in refused(stack, NEW)
        assert containers(endpoints, password) == before

        stack.set("database.upgradePast", ["11.4"])
        with Ledger(endpoints, password) as ledger, ThreadPoolExecutor() as beside:
            tripped = beside.submit(trip_the_first) if is_equal else None
            begun = time.monotonic()
            interrupt(stack)
            done = stack.up(timeout=1800)
            seconds = time.monotonic() - begun
            if tripped:
                tripped.result()
        assert ("the swarm is updating the next one" in done.stdout + done.stderr) == is_equal
        pause, rows = ledger.longest_pause_seconds, len(ledger.acknowledged)
        print(f"{way}: {seconds:.0f} s, {pause:.1f} s of them without a write, {rows} rows")
        assert pause < PAUSE_SECONDS
        assert synced(endpoints, password)
        for endpoint in endpoints:
            assert str(ask(endpoint, password, "SELECT @@version")[0][0]).startswith("11.8.")
            assert ask(endpoint, password, "SHOW TABLES FROM mysql LIKE 'galera_swarm_upgrade'") == []
            assert ledger.lost_on(endpoint) == set()
        assert stack.changes() == {}

        for hostname in HOSTNAMES:
            kill_database(hostname)
        await_condition("the fall", lambda: not synced(endpoints, password), timeout=30)
        took = await_condition("three Synced members", lambda: synced(endpoints, password), timeout=180)
        print(f"{way}: all killed, three Synced after {took:.1f} s")
        assert ledger.lost_on(endpoints[0]) == set()

        after = containers(endpoints, password)
        assert "a downgrade is not possible" in refused(stack, OLD)
        assert containers(endpoints, password) == after
