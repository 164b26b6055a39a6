"""Sessions do not keep the ports of a stopping load balancer closed. `make bench` measures the times."""

from collections.abc import Iterator
from contextlib import ExitStack, closing

import pytest

from galera_swarm.cli.operations.drill.ledger import is_alive
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, Members, docker, eventually
from tests.e2e.ledger import connect

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]

CUT = "Cutting the sessions"


@pytest.fixture
def balancers(lasting: Members) -> Iterator[Balancers]:
    lasting.settings = DEFAULT_TIMEOUTS
    lasting.bootstrap(1)
    lasting.sql(1, "CREATE OR REPLACE DATABASE app")
    lasting.sql(1, "CREATE TABLE app.t (id INT PRIMARY KEY)")
    with closing(Balancers(lasting, lasting.scratch)) as made:
        made.start(1)
        eventually("a checked writer", lambda: any(made.servers("writer").values()))
        yield made
        print(docker("logs", "--timestamps", made.name(1)))


def test_an_idle_pool_does_not_delay_the_stop(balancers: Balancers) -> None:
    with ExitStack() as pool:
        for _ in range(10):
            pool.enter_context(connect(balancers.endpoints[0], balancers.members.password, seconds=30))
        docker("kill", "--signal", "USR1", balancers.name(1))
        assert docker("wait", balancers.name(1)) == "0"
    assert CUT not in docker("logs", balancers.name(1))


@pytest.mark.parametrize("commits", [True, False])
def test_new_clients_are_served_while_a_transaction_is_awaited(balancers: Balancers, commits: bool) -> None:
    members, name, port = balancers.members, balancers.name(1), balancers.endpoints[0]
    in_app = "SELECT id FROM information_schema.processlist WHERE db = 'app' AND user = 'root'"
    with (
        connect(port, members.password, seconds=30) as held,
        connect(port, members.password, "app", seconds=30),
    ):
        held.begin()
        held.query("INSERT INTO app.t VALUES (1)")
        docker("kill", "--signal", "USR1", name)
        eventually("the end of the idle session", lambda: not members.sql(1, in_app))
        eventually("open ports", lambda: "open again" in docker("logs", name))
        with connect(port, members.password, seconds=30) as late:
            members.sql(1, "DO SLEEP(2)")  # a member that still closed new sessions would do so by now
            late.query("INSERT INTO app.t VALUES (2)")
        if commits:
            held.commit()
        assert docker("wait", name) == "0"
        assert not is_alive(held)
    assert (CUT in docker("logs", name)) != commits
    assert members.sql(1, "SELECT id FROM app.t") == (((1,), (2,)) if commits else ((2,),))
