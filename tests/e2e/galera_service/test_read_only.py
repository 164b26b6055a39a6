"""A read-only cluster has no SQL role, and the data of 0.5.0 loses its role. The tests run in this order."""

import importlib
from collections.abc import Iterator
from contextlib import nullcontext

import pytest

from galera_swarm.cli.client.accounts import take_inventory
from galera_swarm.cli.operations.consistency import check
from galera_swarm.services.agent_common.login import AGENT_USER
from galera_swarm.services.replication.replication_agent.errors import SqlError
from galera_swarm.services.replication.replication_agent.fence import lower_fence, raise_fence
from galera_swarm.services.replication.replication_agent.server import Login
from galera_swarm.services.replication.replication_agent.stored import Fence
from galera_swarm.settings import binary_log
from galera_swarm.settings.writers import WRITERS_VARIABLE
from providers.galera import DatabaseUserProvider
from providers.members.requests import ask
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.fake_ssh import FakeServer, fake_stack
from tests.e2e.galera_service.members import Members, cut_off, eventually
from tests.e2e.galera_service.script_versions import released
from tests.e2e.galera_service.stalls import health
from tests.e2e.releases import OLDEST_TO_UPDATE
from tests.member_scripts import program_dir

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

IMAGE = "mariadb:11.8"
FENCE: Fence = {"token": "0123abcd", "before": {}}
ROLES = "SELECT COUNT(*) FROM mysql.user WHERE is_role = 'Y' AND User <> 'PUBLIC'"
MARKED = "SELECT GROUP_CONCAT(User ORDER BY User) FROM mysql.db WHERE Db = 'galera-swarm-demoted'"


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Members]:
    build_image(IMAGE)
    made = Members(tmp_path_factory.mktemp("read-only"), image=IMAGE, settings=["GALERA_GCACHE_MB=32"])
    (made.scratch / "user.cnf").write_text(binary_log.server_options("", server_id=1000, is_replica=True))
    made.scripts = dict.fromkeys((1, 2), released("d777852c", made.scratch / "old"))
    for members in closed_at_the_end(made, request):
        members.bootstrap(1, 2)
        with login(members, "root").connect(60) as root:
            root.rows("CREATE DATABASE shop")
            root.rows("CREATE TABLE shop.orders (id SERIAL PRIMARY KEY)")
            root.rows("GRANT ALL ON *.* TO standby IDENTIFIED BY %s", members.password)
        yield members


def login(pair: Members, user: str) -> Login:
    return Login(hosts=[pair.address(1)], user=user, password=pair.password)


def await_answer(pair: Members, query: str, answer: str) -> None:
    eventually(
        f"{query}: {answer}", lambda: {pair.root_client(n, query, check=False) for n in (1, 2)} == {answer}
    )


def write(pair: Members, user: str) -> None:
    with login(pair, user).connect(60) as session:
        session.rows("INSERT INTO shop.orders VALUES ()")


def define(pair: Members, user: str) -> None:
    with login(pair, user).connect(60) as session:
        session.rows("CREATE OR REPLACE PROCEDURE shop.made() DO 0")


def assert_only_agents_write(pair: Members) -> None:
    await_answer(pair, ROLES, "0")
    await_answer(pair, MARKED, "root,standby")
    write(pair, AGENT_USER)
    for user in ("root", "standby"):
        with pytest.raises(SqlError, match="read-only"):
            write(pair, user)
        with pytest.raises(SqlError, match="Galera replication not supported"):
            define(pair, user)


def is_open(pair: Members, n: int) -> bool:
    """Ask as the commands do, since the member may be of 0.7.0."""
    reply = ask(FakeServer(pair, n), pair.name(n), "status")
    return not reply.failure and "read_only" not in reply.content["answer"]


def assert_opens(pair: Members) -> None:
    lower_fence(FENCE, login(pair, "standby"))
    await_answer(pair, MARKED, "NULL")
    eventually("open", lambda: is_open(pair, 1) and is_open(pair, 2))
    write(pair, "standby")
    define(pair, "standby")
    for user in ("root", "standby", AGENT_USER):
        assert "ALL PRIVILEGES" in pair.root_client(2, f"SHOW GRANTS FOR {user}")


def update(pair: Members, n: int) -> None:
    pair.stop(n)
    pair.scripts[n] = program_dir()
    pair.start(n)
    pair.synced(1, 2)


def test_the_role_in_the_data_of_0_5_0_is_replaced(pair: Members) -> None:
    raise_fence(FENCE, login(pair, "standby"), 120)
    await_answer(pair, ROLES, "1")
    for n in (2, 1):
        pair.stop(n)
        pair.scripts[n] = program_dir()
    pair.start(1, 2)
    pair.synced(1, 2)
    assert_only_agents_write(pair)


def test_up_and_other_commands_still_work(pair: Members, monkeypatch: pytest.MonkeyPatch) -> None:
    assert check.check_consistency(fake_stack(pair, monkeypatch, check), pair.password, "t") == 0
    server, provider = FakeServer(pair, 1), DatabaseUserProvider()
    inventory = take_inventory(server, pair.name(1))
    assert (inventory.failure, list(inventory.faults())) == ("", [])
    sql = importlib.import_module("providers.galera.sql")
    monkeypatch.setattr(sql, "connect", lambda *_, **__: nullcontext(server))
    way = {"members": [{"host": "db-1", "privateKey": "p"}], "port": 3306, "root_password": pair.password}
    admin, reader = (
        {
            **way,
            "user": "app",
            "host": "%",
            "password": "word",
            "grants": [{"on": "*.*", "privileges": [privilege]}],
        }
        for privilege in ("ALL", "SELECT")
    )
    provider.create(admin)
    await_answer(pair, MARKED, "app,root,standby")
    assert not provider.diff("app@%", provider.read("app@%", admin).outs or {}, admin).changes
    provider.update("app@%", admin, reader)
    await_answer(pair, MARKED, "root,standby")


def test_only_the_standby_that_closed_the_cluster_opens_it(pair: Members) -> None:
    with login(pair, "root").connect(60) as other:
        for key in (FENCE["token"], None):
            with pytest.raises(SqlError, match="another cutover"):
                other.rows("CALL mysql.galera_swarm_fence(%s, FALSE)", key)
    assert_opens(pair)


def test_a_cluster_becomes_read_only_without_a_role(pair: Members) -> None:
    raise_fence(FENCE, login(pair, "standby"), 120)
    assert_only_agents_write(pair)
    assert_opens(pair)


def test_a_standby_is_updated_from_0_7_0(pair: Members) -> None:
    pair.stop(2)
    pair.scripts[2] = released(OLDEST_TO_UPDATE, pair.scratch / "previous")
    pair.start(2)
    pair.synced(1, 2)
    raise_fence(FENCE, login(pair, "standby"), 120)
    assert_only_agents_write(pair)
    assert_opens(pair)
    raise_fence(FENCE, login(pair, "standby"), 120)
    pair.stop(2)
    pair.scripts[2] = program_dir()
    pair.start(2)
    pair.synced(1, 2)
    await_answer(pair, "SELECT CONCAT(@@read_only) IN ('0', 'OFF')", "0")
    assert_opens(pair)


def test_a_standby_stops_its_replica_without_quorum(pair: Members) -> None:
    def is_replicating() -> bool:
        return pair.sql(1, "SHOW SLAVE STATUS")[0][11] == "Yes"

    raise_fence(FENCE, login(pair, "standby"), 120)
    pair.root_client(1, "CHANGE MASTER TO master_host = '127.0.0.1', master_port = 1; START SLAVE")
    assert is_replicating()
    run = pair.state(1, "epoch")
    pair.restart_on_failure(1, 2)
    with cut_off(pair.name(2)):
        eventually("the replica stops", lambda: not is_replicating())
        assert pair.state(1, "epoch") == run
    pair.synced(1, 2)
    pair.root_client(1, "RESET SLAVE ALL")
    assert_opens(pair)


def test_new_supervisors_close_and_open_a_single_writer(pair: Members) -> None:
    def signal(name: str) -> None:
        for n in (1, 2):
            pair.signal_supervisor(n, name)

    def await_restarts(count: int) -> None:
        eventually(
            "restarts", lambda: all(pair.evidence(n).count("supervisor has died") == count for n in (1, 2))
        )
        pair.synced(1, 2)

    def writable() -> list[int]:
        query = "SELECT CONCAT(@@read_only) IN ('0', 'OFF')"
        return [n for n in (1, 2) if pair.root_client(n, query, check=False) == "1"]

    for n in (2, 1):
        pair.stop(n)
    pair.settings = [*pair.settings, f"{WRITERS_VARIABLE}=one"]
    pair.start(1, 2)
    pair.synced(1, 2)
    eventually("the writer", lambda: writable() == [1])
    with Login(hosts=[pair.address(2)], user="standby", password=pair.password).connect(60) as privileged:
        raise_fence(FENCE, login(pair, "standby"), 120)
        with pytest.raises(SqlError, check=lambda error: error.is_disconnect):
            privileged.rows("INSERT INTO shop.orders VALUES ()")
    signal("KILL")
    await_restarts(1)
    assert_only_agents_write(pair)
    eventually("new supervisors", lambda: all(health(pair.address(n)) == 200 for n in (1, 2)))
    assert writable() == []
    signal("STOP")
    lower_fence(FENCE, login(pair, "standby"))
    signal("KILL")
    await_restarts(2)
    assert_opens(pair)
    assert len(writable()) == 1


def test_the_role_that_a_cutover_has_left_is_dropped_even_without_a_binary_log(pair: Members) -> None:
    pair.root_client(1, "CREATE ROLE galera_swarm_writer")
    await_answer(pair, ROLES, "1")
    (pair.scratch / "user.cnf").write_text("")
    update(pair, 2)
    await_answer(pair, ROLES, "0")
