"""Two stacks, as in the manual: a standby, switchovers, restores of each side, and a lost primary."""

import json
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest

from galera_swarm.services.replication.replication_agent.errors import SqlError
from galera_swarm.services.replication.replication_agent.server import Login
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.load_balancer import LoadBalancer
from tests.e2e.cloud import bring_images, docker, node_container
from tests.e2e.galera_service.followers import Shop
from tests.e2e.restore_points import restore_point
from tests.e2e.stack import ROOT, Stack, await_condition, temporary_stack

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]

WRITER, READER = LoadBalancer().writer_port, LoadBalancer().reader_port
PASSWORD = "the-word-of-both"
ACCOUNT = {"name": "standby", "password": PASSWORD, "grants": [{"on": "*.*", "privileges": ["ALL"]}]}


@pytest.fixture(scope="module")
def toronto(running_sandbox: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    backup = Backup()
    bring_images(backup.image, backup.store_image, backup.agent_image, LoadBalancer().image, timeout=2700)
    with temporary_stack(
        "toronto",
        tmp_path_factory.mktemp("toronto"),
        servers__hostnamePrefix="toronto",
        servers__count=1,
        network__subnet="172.16.91.0/24",
        database__users=[ACCOUNT],
        loadBalancer__enabled=True,
        backup__enabled=True,
    ) as made:
        made.up(timeout=1800)
        run(made, "sql", "-e", ";".join(Shop.SCHEMA))
        yield made


@pytest.fixture(scope="module")
def montreal(toronto: Stack, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    with temporary_stack(
        "montreal",
        tmp_path_factory.mktemp("montreal"),
        servers__hostnamePrefix="montreal",
        network__subnet="172.16.92.0/24",
        database__users=[ACCOUNT],
        database__replicateFrom=source_setting(toronto),
        loadBalancer__enabled=True,
    ) as made:
        made.up(timeout=1800)
        yield made


@pytest.fixture(scope="module")
def points() -> dict[str, str]:
    """Return a time that Toronto can be restored to, for each role that it has had."""
    return {}


def balancers(stack: Stack) -> list[str]:
    return [endpoint["host"] for endpoint in stack.outputs()["loadBalancer"]["writer"]]


def source_setting(stack: Stack) -> dict[str, Any]:
    authority = stack.outputs()["databaseAuthority"]
    return {
        "host": balancers(stack),
        "user": "standby",
        "password": PASSWORD,
        "authority": authority,
    }


def run(stack: Stack, *words: str, status: int | None = 0) -> str:
    command = [str(ROOT / "tools/cli"), "--stack", stack.name, *words]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=900, check=False)
    print(f"$ galera-swarm --stack {stack.name} {' '.join(words)}\n{done.stdout[:3000]}{done.stderr}")
    assert status in (None, done.returncode)
    return done.stdout


def awaited(stack: Stack, state: str, problem: str = "") -> dict[str, Any]:
    found: dict[str, Any] = {}

    def is_there() -> bool:
        found.update(json.loads(run(stack, "status", "--json", status=None)))
        return found["replication"]["state"] == state and problem in str(found["replication"]["problems"])

    await_condition(f"{stack.name} is {state}", is_there, timeout=240, every=3)
    return found


def restorable(stack: Stack) -> str:
    run(stack, "backup")
    return restore_point()


def refuses_writes(stack: Stack) -> bool:
    """Check that writes are refused, even those of an account with all privileges."""
    with Login(
        hosts=balancers(stack), port=WRITER, user="root", password=stack.outputs()["databaseRootPassword"]
    ).connect(20) as server:
        try:
            server.rows("DELETE FROM shop.orders WHERE id = 'none'")
        except SqlError as exc:
            return exc.code == 1290
    return False


def switch(old: Stack, new: Stack) -> None:
    before, after = Shop.at(*balancers(old), port=WRITER), Shop.at(*balancers(new), port=WRITER)
    with Shop(before, after) as shop:
        # On a starved machine a cutover runs out of time and is undone, as it should be.
        assert any("accepts writes." in run(new, "cutover", "--yes", status=None) for _ in range(5))
        shop.progresses(on=1)
    print(f"longest write pause: {shop.longest_pause:.1f} s")
    sides = [write[1] for write in shop.acknowledged]
    assert sides == sorted(sides)
    shop.verify(after)
    assert (refuses_writes(old), refuses_writes(new)) == (True, False)


def test_the_standby_follows_through_a_rolling_restart(toronto: Stack, montreal: Stack) -> None:
    assert awaited(montreal, "following")["cluster"]["readOnly"]
    assert refuses_writes(montreal)
    montreal.set("database.maxConnections", 160)
    with Shop(Shop.at(*balancers(toronto), port=WRITER)) as shop:
        montreal.up()
        awaited(montreal, "following")
        assert "is equal to" in run(montreal, "check-consistency", "--source")
    shop.verify(Shop.at(*balancers(montreal), port=READER))
    assert "following" in run(montreal, "status")
    assert montreal.changes() == {}


def test_after_a_switchover_the_old_primary_follows_without_a_copy(toronto: Stack, montreal: Stack) -> None:
    switch(toronto, montreal)
    with Shop(Shop.at(*balancers(montreal), port=WRITER)) as shop:
        toronto.set("database.replicateFrom", source_setting(montreal))
        toronto.up()
        awaited(toronto, "following")
    shop.verify(Shop.at(*balancers(toronto), port=READER))
    log = docker(
        "exec", node_container("toronto-1"), "sh", "-c", "docker logs $(docker ps -qf name=replication-1)"
    )
    assert ("handed over" in log, "Copying" in log) == (True, False)


def test_a_restored_standby_receives_the_later_transactions_again(
    toronto: Stack, montreal: Stack, points: dict[str, str]
) -> None:
    with Shop(Shop.at(*balancers(montreal), port=WRITER)) as shop:
        points["standby"] = restorable(toronto)
        shop.progresses()
        run(toronto, "restore", "--to", points["standby"], "--yes")
        awaited(toronto, "following")
    shop.verify(Shop.at(*balancers(toronto), port=READER))
    assert refuses_writes(toronto)


def test_switching_back_needs_no_deployment(toronto: Stack, montreal: Stack) -> None:
    switch(montreal, toronto)
    awaited(montreal, "following")
    run(montreal, "check-consistency", "--source")
    run(toronto, "verify-backup")


def test_a_restored_primary_stops_the_standby_until_a_new_copy(
    toronto: Stack, montreal: Stack, points: dict[str, str]
) -> None:
    with Shop(Shop.at(*balancers(toronto), port=WRITER)) as shop:
        points["primary"] = restorable(toronto)
        shop.progresses()
    run(toronto, "restore", "--to", points["primary"], "--yes")
    awaited(montreal, "error", "restored from a backup")
    run(montreal, "recopy", "--yes")
    awaited(montreal, "following")
    run(montreal, "check-consistency", "--source")


def test_a_lost_primary_turns_the_status_red_and_can_be_replaced(toronto: Stack, montreal: Stack) -> None:
    docker("pause", node_container("toronto-1"))
    try:
        assert "replication" in awaited(montreal, "error")["problems"]
        run(montreal, "cutover", "--yes", status=1)
        assert "Last transaction received: 1-1-" in run(montreal, "cutover", "--force", "--yes")
    finally:
        docker("unpause", node_container("toronto-1"))
    assert not refuses_writes(montreal)


def test_the_old_primary_is_rebuilt_as_the_standby(toronto: Stack, montreal: Stack) -> None:
    with Shop(Shop.at(*balancers(toronto), port=WRITER)):
        pass  # it was not fenced
    with Shop(Shop.at(*balancers(montreal), port=WRITER)) as shop:
        run(toronto, "recopy", "--yes")
        awaited(toronto, "following")
    shop.verify(Shop.at(*balancers(toronto), port=READER))
    run(toronto, "check-consistency", "--source")


@pytest.mark.parametrize(
    ("role", "state", "problem"),
    [("standby", "error", "has lost by a restore"), ("primary", "refused", "when it did not replicate")],
)
def test_a_standby_restored_to_before_a_switchover_turns_red(
    toronto: Stack, points: dict[str, str], role: str, state: str, problem: str
) -> None:
    run(toronto, "restore", "--to", points[role], "--yes")
    assert "replication" in awaited(toronto, state, problem)["problems"]


def test_a_cluster_that_no_longer_replicates_is_opened_by_force(toronto: Stack) -> None:
    toronto.set("database.replicateFrom", None)
    toronto.up()
    assert refuses_writes(toronto)
    run(toronto, "cutover", "--force", "--yes")
    await_condition("Toronto accepts writes", lambda: not refuses_writes(toronto), timeout=30)
