"""A member whose server has exited is evicted at once. A member that is only silent is not.

The logs tell the two apart: Galera writes "suspecting node" only when its suspect timeout has passed.
"""

import contextlib
import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from tests.e2e.cloud import build_image
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import (
    DEFAULT_TIMEOUTS,
    Ledger,
    Members,
    cut_off,
    docker,
    eventually,
)
from tests.e2e.galera_service.script_versions import released

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

EVICTED, SUSPECTED, INSTALL_TIMEOUT = "galera-swarm: Evicted", "suspecting node", "install timer expired"
#: Lists the open connections to the port 4569 of this container.
HELD = "grep ':11D9 [0-9A-F:]* 01 ' /proc/net/tcp"
#: The default timeouts, and a period that an eviction has to shorten and restore, as across datacenters.
SETTINGS = tuple(
    setting.replace("PROVIDER_OPTIONS=", "PROVIDER_OPTIONS=evs.join_retrans_period=PT0.3S;")
    for setting in DEFAULT_TIMEOUTS
)


@pytest.fixture(
    scope="module", params=["mariadb:11.8", pytest.param("mariadb:10.11", marks=pytest.mark.long)]
)
def trio(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    """The releases differ in how they set Galera's options."""
    build_image(request.param)
    members = Members(tmp_path_factory.mktemp("trio"), request.param, settings=SETTINGS)
    yield from closed_at_the_end(members, request)


@pytest.fixture
def cluster(trio: Members) -> Members:
    trio.bootstrap(1, 2, 3)
    trio.await_lifelines(1, 2, 3)
    return trio


def has_galeras_settings(members: Members, number: int) -> bool:
    ((options,),) = members.sql(number, "SELECT @@wsrep_provider_options")
    is_restored = "evs.join_retrans_period = PT0.3S;" in str(options)
    return is_restored and members.status(number).get("wsrep_evs_evict_list") == ""


@contextlib.contextmanager
def surviving(members: Members, *survivors: int) -> Iterator[Callable[[int], str]]:
    """Write through the survivors, and check that they end whole and without a trace of an eviction.

    Yields a function that returns what a survivor has logged since the block began.
    """
    starts = {number: len(log_of(members, number)) for number in survivors}

    def logged(number: int) -> str:
        return log_of(members, number)[starts[number] :]

    everybody = sorted(members.started)
    with Ledger(members, survivors) as ledger:
        ledger.await_writes(10)
        yield logged
        for number in survivors:
            eventually("an empty list of evicted members", partial(has_galeras_settings, members, number))
        for number in everybody:
            if not members.running(number):
                members.start(number)
                eventually(
                    "the restarted member", lambda n=number: members.status(n).get("wsrep_ready") == "ON"
                )
        members.synced(*everybody)
        ledger.await_writes(10)
    for number in everybody:
        members.sql(number, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1 FROM ledger.rows_ LIMIT 1")
    ledger.verify(*everybody)
    assert not [number for number in survivors if INSTALL_TIMEOUT in logged(number)]


def log_of(members: Members, number: int) -> str:
    """Only stdout, which grows at its end."""
    return docker("logs", members.name(number))


def await_exit(members: Members, *numbers: int) -> None:
    eventually("the containers' exit", lambda: not any(map(members.running, numbers)))


def await_logged(logged: Callable[[int], str], text: str, *numbers: int) -> None:
    eventually(f"{text!r} in a log", lambda: any(text in logged(number) for number in numbers))


DEATHS = {
    "crash": lambda members: members.kill_server(3, "SEGV"),
    "kill -9": lambda members: members.kill_server(3),
    "docker kill": lambda members: members.kill(3),
}


@pytest.mark.parametrize("death", DEATHS)
def test_a_dead_member_is_evicted_before_it_is_suspected(cluster: Members, death: str) -> None:
    with surviving(cluster, 1, 2) as logged:
        DEATHS[death](cluster)
        cluster.synced(1, 2)
        await_logged(logged, f"{EVICTED} galera-3", 1, 2)
        assert SUSPECTED not in logged(1) + logged(2)
        await_exit(cluster, 3)


def test_one_survivor_is_enough_and_the_other_clears_its_list_too(cluster: Members) -> None:
    with surviving(cluster, 1, 2) as logged:
        with cut_off(cluster.name(2), f"-p tcp -s {cluster.address(3)} --sport 4569"):
            cluster.kill(3)
            cluster.synced(1, 2)
            await_logged(logged, "unevicting", 2)
        assert (EVICTED in logged(1), EVICTED in logged(2)) == (True, False)
        assert SUSPECTED not in logged(1) + logged(2)


@contextlib.contextmanager
def frozen(members: Members, number: int) -> Iterator[None]:
    docker("pause", members.name(number))
    try:
        yield
    finally:
        docker("unpause", members.name(number))


SILENCES = {"frozen": lambda members: frozen(members, 3), "cut off": lambda members: cut_off(members.name(3))}


@pytest.mark.parametrize("silence", SILENCES)
def test_a_silent_member_gets_the_whole_timeout(cluster: Members, silence: str) -> None:
    with surviving(cluster, 1, 2) as logged, SILENCES[silence](cluster):
        cluster.synced(1, 2)
        await_logged(logged, SUSPECTED, 1, 2)
    assert EVICTED not in logged(1) + logged(2) + log_of(cluster, 3)


def test_lifelines_that_close_while_the_server_runs_evict_nobody(cluster: Members) -> None:
    view = cluster.status(1)["wsrep_cluster_conf_id"]
    with surviving(cluster, 1, 2) as logged:
        with cut_off(
            cluster.name(3),
            "-p tcp --dport 4569 ! -s " + cluster.address(3),
            "REJECT --reject-with tcp-reset",
        ):
            eventually("a closed lifeline", lambda: cluster.lifelines(1) < 2)
        cluster.await_lifelines(1, 2, 3)
    assert EVICTED not in logged(1) + logged(2)
    assert cluster.status(1)["wsrep_cluster_conf_id"] == view


def test_a_member_that_dies_during_ddl_is_evicted(cluster: Members) -> None:
    """The survivors' appliers are busy, so they learn of the new view only after the statement."""
    cluster.sql(1, "CREATE OR REPLACE DATABASE altered")
    cluster.sql(
        1, "CREATE TABLE altered.t (id INT PRIMARY KEY) SELECT seq AS id FROM altered.seq_1_to_200000"
    )
    slow = "ALTER TABLE altered.t ADD c CHAR(64) AS (SHA2(REPEAT(id, 500), 256)) STORED"
    running = "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'ALTER%'"
    with surviving(cluster, 1, 2) as logged, ThreadPoolExecutor() as pool:
        pool.submit(cluster.sql, 3, slow, 300)
        eventually("the statement", lambda: all(cluster.sql(number, running) for number in (1, 2)))
        cluster.kill(3)
        await_logged(logged, EVICTED, 1, 2)
        cluster.synced(1, 2)
        assert SUSPECTED not in logged(1) + logged(2)
    for number in (1, 2, 3):
        assert cluster.sql(number, "SELECT COUNT(c) FROM altered.t") == ((200000,),)
    cluster.sql(1, "DROP DATABASE altered")


def test_a_joiner_that_dies_during_its_sst_is_evicted(cluster: Members) -> None:
    with surviving(cluster, 1, 2) as logged:
        cluster.stop(3)
        cluster.wipe(3)
        cluster.start(3)
        with cut_off(cluster.name(3), "-p tcp --dport 4444"):
            eventually(
                "lifelines to the joiner", lambda: len(cluster.inside(3, HELD, False).splitlines()) >= 2
            )
            await_logged(logged, "DONOR", 1, 2)
            cluster.kill(3)
        cluster.synced(1, 2)
        await_logged(logged, EVICTED, 1, 2)
        assert SUSPECTED not in logged(1) + logged(2)


def assert_no_quorum(members: Members, *numbers: int) -> None:
    """Galera makes the members that are not evicted Primary, however few they are."""
    for number in numbers:
        is_alone = partial(has_status, members, number, wsrep_cluster_size=str(len(numbers)))
        eventually("a view without the dead members", is_alone)
        eventually("an empty list of evicted members", partial(has_galeras_settings, members, number))
        assert members.status(number)["wsrep_cluster_status"] == "non-Primary"


def has_status(members: Members, number: int, **expected: str) -> bool:
    return members.status(number).items() >= expected.items()


def test_two_deaths_of_three_cost_the_quorum_as_before(cluster: Members) -> None:
    """The survivor is frozen while the others go on and die, so it lacks acknowledged rows."""
    with Ledger(cluster, (2,)) as ledger, frozen(cluster, 1):
        cluster.synced(2, 3)
        ledger.await_writes(10)
        cluster.kill(2, 3)
    assert_no_quorum(cluster, 1)
    cluster.start(2, 3)
    cluster.restart_on_failure(1)
    cluster.synced(1, 2, 3)
    ledger.verify(1, 2, 3)
    docker("update", "--restart", "no", *map(cluster.name, (1, 2, 3)))


def test_survivors_that_lose_each_other_wait_for_the_evicted_member(cluster: Members) -> None:
    """They may have dropped its last commits, which it alone knew to have reached everybody."""
    with Ledger(cluster, (3,)) as ledger:
        ledger.await_writes(10)
        evictions = log_of(cluster, 1).count(EVICTED)
        with cut_off(cluster.name(2), "-p tcp -m multiport --ports 4567"):
            cluster.kill(3)
            eventually("the eviction", lambda: log_of(cluster, 1).count(EVICTED) > evictions)
            assert_no_quorum(cluster, 1)
            assert_no_quorum(cluster, 2)
        assert_no_quorum(cluster, 1, 2)
    cluster.start(3)
    cluster.synced(1, 2, 3)
    ledger.verify(1, 2, 3)


@pytest.mark.long
def test_two_and_five_members(members: Members) -> None:
    members.settings = SETTINGS
    members.bootstrap(1, 2, 3, 4, 5)
    members.await_lifelines(1, 2, 3, 4, 5)
    with surviving(members, 1, 2, 3) as logged:
        members.kill(4, 5)
        members.synced(1, 2, 3)
    members.await_lifelines(1, 2, 3, 4, 5)
    with surviving(members, 1, 2) as logged:
        for size in (5, 4, 3):
            members.kill(size)
            members.synced(*range(1, size))
        await_logged(logged, f"{EVICTED} galera-3", 1, 2)
        assert set(re.findall(f"{EVICTED} galera-(.)", logged(1) + logged(2))) == set("345")
        assert SUSPECTED not in logged(1) + logged(2)
    for number in (5, 4, 3):
        members.stop(number)
    members.synced(1, 2)
    members.await_lifelines(1, 2)
    evictions = log_of(members, 1).count(EVICTED)
    members.kill(2)
    assert_no_quorum(members, 1)
    assert log_of(members, 1).count(EVICTED) == evictions


def test_no_member_is_evicted_beside_an_earlier_release(members: Members, tmp_path: Path) -> None:
    """Its list of evicted members would stay for a day, and delay every join."""
    members.settings, members.scripts = SETTINGS, {2: released("22ad1f6f", tmp_path / "released")}
    members.bootstrap(1, 2, 3)
    eventually("the lifeline to galera-3", lambda: members.lifelines(1) == 1)
    with surviving(members, 1, 2) as logged:
        members.kill(3)
        members.synced(1, 2)
        await_logged(logged, SUSPECTED, 1, 2)
    assert EVICTED not in logged(1)
