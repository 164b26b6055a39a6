"""The first `pulumi up` is killed at every stage, and the stack still comes up as if nothing had happened.

It begins on the older release series. An upgrade, which is killed too, takes it to that of the other modules.
"""

import functools
import signal
from pathlib import Path

import pytest

from tests.e2e.cloud import bring_images, control, guests, on_node, ordered
from tests.e2e.cluster import Cluster
from tests.e2e.ledger import Endpoint, Ledger, ask, endpoints_of, synced
from tests.e2e.stack import Stack, await_condition
from tests.e2e.upgrades import OLD, upgraded_with_no_way_back

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]


def test_an_up_killed_at_every_stage_is_finished_by_the_next(stack: Stack, tmp_path: Path) -> None:
    bring_images(OLD)
    stack.set("database.image", OLD)
    before = ordered("spine-")
    assert set(stack.changes()) == {"create"}, "nothing is known yet, and nothing is there to be replaced"

    run = stack.start("up", "--yes", "--skip-preview")
    run.wait_for("an order", lambda: ordered("spine-") != before)
    run.kill(signal.SIGKILL)

    # Ctrl-C lets Pulumi finish its running steps, so it comes second.
    for how in (signal.SIGKILL, signal.SIGINT):
        run = stack.start("up", "--yes", "--skip-preview")
        run.wait_for("host preparation", functools.partial(run.has_printed, "-preparation", "packages"))
        run.kill(how)

    _fixed_after_its_refusal(stack, tmp_path / "10 shop.sql")
    _up_until_synced(stack, "galera-1", signal.SIGKILL)
    with Ledger([_endpoint_of_the_first()], _root_password()) as ledger:
        _up_until_synced(stack, "galera-2", signal.SIGINT)
        stack.up()
    made = {name: count - before.get(name, 0) for name, count in ordered("spine-").items()}
    assert made == {"spine-1": 1, "spine-2": 1, "spine-3": 1}
    assert guests("spine-") == ["spine-1", "spine-2", "spine-3"]
    outputs = stack.outputs()
    assert synced(endpoints_of(outputs), outputs["databaseRootPassword"])
    assert ledger.acknowledged, "no row was written between two members"
    for endpoint in endpoints_of(outputs):
        assert ledger.lost_on(endpoint) == set()
        assert ask(endpoint, outputs["databaseRootPassword"], "SELECT n FROM by_script.t") == [(1,)]
    assert stack.changes() == {}


def test_an_upgrade_is_finished_after_its_run_and_a_member_are_killed(stack: Stack) -> None:
    cluster = Cluster.of(stack.outputs())
    output = upgraded_with_no_way_back(stack, cluster, lambda: _crash_in_the_middle(stack, cluster))
    assert "the swarm is updating the next one" not in output


def _crash_in_the_middle(stack: Stack, cluster: Cluster) -> None:
    """Kill a run and the first member, while that member's system tables are half upgraded."""
    run = stack.start("up", "--yes", "--skip-preview")
    end = "! pidof mariadb-upgrade || kill -9 $(pidof mariadbd)"

    def is_ended() -> bool:
        assert run.process.poll() is None, "\n".join(run.lines)
        return any(cluster.on(member, end) for member in cluster.members)

    try:
        await_condition("mariadb-upgrade", is_ended, 600)
    finally:
        run.kill(signal.SIGKILL)


def _fixed_after_its_refusal(stack: Stack, script: Path) -> None:
    """Check that a run with a faulty script fails at once with the server's error, and that the next run
    continues.
    """
    text = "CREATE DATABASE by_script; USE by_script;\nCREATE TABLE t (n INT);\nINSERT INTO t VALUES (1{});\n"
    script.write_text(text.format(", 2"))
    stack.set("database.initScripts", str(script.parent))
    refused = stack.up(check=False)
    assert refused.returncode != 0
    assert "the init script 10 shop.sql failed: ERROR 1136 (21S01) at line 3: " in refused.stdout
    script.write_text(text.format(""))


def _up_until_synced(stack: Stack, member: str, how: signal.Signals) -> None:
    run = stack.start("up", "--yes", "--skip-preview")
    run.wait_for(member, functools.partial(run.has_printed, f"{member}-synced", "created"))
    run.kill(how)


def _endpoint_of_the_first() -> Endpoint:
    """Return the first member's own address. There are no outputs or load balancers yet."""
    (guest,) = [guest for guest in control("guests") if guest["hostname"] == "spine-1"]
    return Endpoint("galera-1", guest["privateIp"], 13306)


def _root_password() -> str:
    """Return root's password, read from the member."""
    container = "$(docker ps -q --filter label=com.docker.swarm.service.name=galera-1)"
    return on_node("spine-1", f"docker exec {container} cat /run/secrets/galera_root_password")
