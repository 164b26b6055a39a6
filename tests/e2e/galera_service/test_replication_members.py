"""A standby follows each member in turn of a primary that got its binary log and its ids while it ran."""

from collections.abc import Iterator

import pytest

from galera_swarm.services.replication.replication_agent.config import Config
from galera_swarm.services.replication.replication_agent.state import State
from galera_swarm.services.replication.replication_agent.upkeep import adopt_domain
from tests.e2e.galera_service.followers import Followers, Shop, cluster
from tests.e2e.galera_service.members import docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ALL = (1, 2, 3)


@pytest.fixture(scope="module")
def primary(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Followers]:
    with cluster(tmp_path_factory.mktemp("primary"), *ALL, server_id=1000, later=True) as made:
        members = made.members
        for statement in Shop.SCHEMA:
            members.sql(1, statement)
        with Shop(Shop.at(members.address(1))) as shop:
            for n in ALL:
                login = made.login(n)
                with login.connect() as member:
                    config = Config(name=f"galera-{n}", member=login, source=login, domain=1000)
                    assert adopt_domain(config, member, State(member))
                shop.progresses()
        for n in ALL:
            members.stop(n)
        members.start(*ALL)
        members.synced(*ALL)
        members.stop(1)
        members.wipe(1)
        members.start(1)
        members.synced(*ALL)
        yield made


@pytest.fixture(scope="module")
def standby(primary: Followers, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Followers]:
    with cluster(tmp_path_factory.mktemp("standby"), 1, server_id=2000) as made:
        yield made


def test_no_transaction_is_lost_or_repeated(primary: Followers, standby: Followers) -> None:
    with Shop(Shop.at(primary.members.address(2))) as shop:
        logged = {str(primary.members.sql(n, "SELECT @@gtid_binlog_pos")).rpartition("-")[0] for n in ALL}
        assert len(logged) > 1, "the members were meant to name transactions differently"
        for n in (1, 2, 3, 2):
            standby.start(primary.login(n), 1)
            docker("network", "connect", primary.members.prefix, standby.name(1))
            standby.awaited("following")
            shop.progresses()
    shop.verify(standby.login(1))
    assert standby.run("compare")[0] == 0


def test_recopy_on_the_primary_deletes_nothing(primary: Followers, standby: Followers) -> None:
    primary.start(standby.login(1), 1)
    docker("network", "connect", standby.members.prefix, primary.name(1))
    refusal = " ".join(primary.awaited("refused", containing="is a read-only standby").problems)
    status, output = primary.run("recopy")
    primary.stop(1)
    assert ("galera-swarm recopy" in refusal, status, "only current copy" in output) == (False, 1, True)
    assert primary.members.sql(1, "SELECT @@read_only") == ((0,),)
    assert primary.members.sql(1, "SELECT COUNT(*) > 0 FROM shop.orders") == ((1,),)


def test_after_a_forced_cutover_that_lost_nothing_the_old_primary_follows_without_a_copy(
    primary: Followers, standby: Followers
) -> None:
    primary.members.sql(1, "CREATE TABLE shop.keyless (a INT)")
    assert standby.run("compare")[0] == 0
    standby.awaited("following")
    with standby.paused(1):
        primary.members.sql(1, "INSERT INTO shop.keyless VALUES (1)")
        assert "has applied the source's last transaction" in standby.run("force")[1]
    assert standby.members.sql(1, "SELECT a FROM shop.keyless") == ((1,),)
    primary.start(standby.login(1), 1)
    docker("network", "connect", standby.members.prefix, primary.name(1))
    assert "without a primary key" in str(primary.awaited("following").warnings)
    assert "Copying" not in primary.logs()


def test_a_forced_cutover_without_the_source_applies_what_a_paused_replica_has_received(
    primary: Followers, standby: Followers
) -> None:
    """The two have changed places."""
    with primary.paused(1):
        standby.members.sql(1, "INSERT INTO shop.keyless VALUES (2)")
        ((gtid,),) = standby.members.sql(1, "SELECT REGEXP_SUBSTR(@@gtid_binlog_pos, '2000-2000-[0-9]+')")
        assert gtid
        eventually("it is received", lambda: str(gtid) in str(primary.members.sql(1, "SHOW SLAVE STATUS")))
        standby.members.kill(1)
        assert "NOT made read-only" in primary.run("force")[1]
    assert primary.members.sql(1, "SELECT MAX(a) FROM shop.keyless") == ((2,),)
