"""A live database moves in: the tests follow one MariaDB source from its check to the cutover, in order."""

from collections.abc import Iterator

import pytest

from galera_swarm.services.replication.replication_agent.errors import SqlError
from providers.galera.accounts import password_hash
from tests.e2e.galera_service.followers import ONE_WRITER, Followers, Shop, cluster
from tests.e2e.galera_service.members import DEFAULT_TIMEOUTS, docker, eventually
from tests.e2e.galera_service.sources import Source, source_server

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ALL = (1, 2, 3)
READ_ONLY = 1290
ROLES = "SELECT User FROM mysql.user WHERE is_role = 'Y' AND User <> 'PUBLIC'"
AS_DEFINER = "SELECT who, shop.{0}() FROM shop.{0}"


def defined_by(role: str, name: str) -> list[str]:
    create = f"CREATE DEFINER = {role}"
    return [
        f"{create} VIEW shop.{name} AS SELECT CURRENT_USER() AS who FROM shop.counter",
        f"{create} FUNCTION shop.{name}() RETURNS TEXT DETERMINISTIC RETURN CURRENT_USER()",
        f"{create} TRIGGER shop.{name} BEFORE INSERT ON shop.orders FOR EACH ROW SET NEW.id = NEW.id",
        f"{create} EVENT shop.{name} ON SCHEDULE EVERY 1 DAY STARTS '2036-01-01' DO DO 1",
    ]


@pytest.fixture(scope="module")
def target(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Followers]:
    scratch, defaults = tmp_path_factory.mktemp("target"), (ONE_WRITER, *DEFAULT_TIMEOUTS)
    with cluster(scratch, *ALL, server_id=1000, later=True, settings=defaults) as made:
        yield made


@pytest.fixture(scope="module")
def source(target: Followers) -> Iterator[Source]:
    with source_server("mariadb:10.11", target.members.prefix, "--event-scheduler=ON") as made:
        made.sql(
            *Shop.SCHEMA,
            "CREATE TABLE shop.ticks (id INT AUTO_INCREMENT PRIMARY KEY, origin INT)",
            "CREATE EVENT shop.tick ON SCHEDULE EVERY 1 SECOND"
            " DO INSERT INTO shop.ticks (origin) VALUES (@@global.server_id)",
            "GRANT ALL ON shop.* TO root@localhost",
            "CREATE DATABASE other",
            "CREATE ROLE owners",
            "GRANT ALL ON shop.* TO owners",
            *defined_by("owners", "copied"),
        )
        yield made


def equal(target: Followers) -> None:
    target.awaited("following")
    assert target.run("compare")[0] == 0


def test_an_unfit_source_is_refused_and_copied_once_corrected(target: Followers, source: Source) -> None:
    source.sql("CREATE TABLE shop.old (n INT) ENGINE = MyISAM")
    target.start(source.login, *ALL, databases=["shop"])
    target.awaited("refused", containing="shop.old")
    assert target.members.sql(1, "SELECT @@read_only") == ((0,),)

    with Shop(Shop.at(source.address)) as shop:
        source.sql("DROP TABLE shop.old")
        equal(target)
    shop.verify(target.login(*ALL))
    assert ("other",) not in target.members.sql(1, "SHOW DATABASES")


@pytest.mark.parametrize("n", ALL)
def test_members_serve_reads_and_refuse_writes_even_of_root(target: Followers, n: int) -> None:
    application = Shop.at(target.members.address(n))
    eventually(
        "the account is copied",
        lambda: bool(target.members.sql(n, "SELECT 1 FROM mysql.user WHERE user = 'app'")),
    )
    with application.connect(20) as server:
        assert server.value("SELECT COUNT(*) FROM shop.orders") > 0
        assert server.rows(AS_DEFINER.format("copied")) == [("owners@%", "owners@%")]
        with pytest.raises(SqlError) as refusal:
            server.rows("INSERT INTO shop.orders VALUES ('local')")
    assert refusal.value.code == READ_ONLY
    with pytest.raises(Exception, match=str(READ_ONLY)):
        target.members.sql(n, "INSERT INTO shop.orders VALUES ('local')")
    assert " 200 " in target.members.inside(
        n, "printf 'GET / HTTP/1.0\\r\\n\\r\\n' | socat - TCP:127.0.0.1:9200"
    )


def test_other_databases_and_accounts_do_not_stop_it(target: Followers, source: Source) -> None:
    source.sql(
        "CREATE TABLE other.t (id INT PRIMARY KEY)",
        "INSERT INTO other.t VALUES (1)",
        "CREATE PROCEDURE other.p() DO 1",
        "CREATE VIEW other.v AS SELECT 1",
        "CREATE EVENT other.e ON SCHEDULE EVERY 1 DAY DO DO 1",
        "DROP PROCEDURE other.p",
        "CREATE ROLE readers",
        "GRANT readers TO app",
        "SET DEFAULT ROLE readers FOR app",
        "SET PASSWORD FOR root@localhost = PASSWORD('not-for-the-cluster')",
        "CREATE DATABASE third",
        "CREATE TABLE shop.made (PRIMARY KEY (id)) SELECT seq AS id FROM shop.seq_1_to_5",
        "CREATE TABLE shop.empty (PRIMARY KEY (id)) SELECT id FROM shop.made WHERE id = 0",
        "CREATE TABLE shop.large (id INT PRIMARY KEY, a LONGBLOB, b LONGBLOB)",
        "INSERT INTO shop.large VALUES (1, REPEAT('a', 9e6), REPEAT('b', 9e6))",
        "CREATE PROCEDURE shop.p() DO 1",
    )
    eventually("the procedure arrives", lambda: bool(target.members.sql(1, "SHOW PROCEDURE STATUS LIKE 'p'")))
    equal(target)
    for n in ALL:
        assert target.members.root_client(n, "SELECT COUNT(*) FROM shop.made") == "5"
        assert ("third",) not in target.members.sql(n, "SHOW DATABASES")
        assert "Inconsistency" not in target.members.log(n)
    source.sql("DROP TABLE shop.large")


def test_it_needs_no_remote_root_once_it_has_its_own_account(target: Followers, source: Source) -> None:
    members = target.members
    members.root_client(1, "DROP USER galera_swarm_agent")  # as on a stack of 0.4.0
    target.start(source.login, *ALL, databases=["shop"])
    eventually("the agents' complaint", lambda: "refuses the account galera_swarm_agent" in target.logs())
    account = f"galera_swarm_agent IDENTIFIED BY PASSWORD '{password_hash(members.password)}'"
    members.root_client(1, f"GRANT ALL ON *.* TO {account} WITH GRANT OPTION")
    members.root_client(1, "RENAME USER root TO aside")
    try:
        source.sql("CREATE USER late", "GRANT SELECT ON shop.* TO readers", "GRANT readers TO late")
        target.start(source.login, *ALL, databases=["shop"])
        granted = "SELECT Select_priv FROM mysql.db WHERE User = 'late'"
        eventually("the account is copied", lambda: members.root_client(1, granted) == "Y")
        equal(target)
    finally:
        members.root_client(1, "RENAME USER aside TO root")


def test_objects_of_a_role_are_copied_and_followed_without_the_role(
    target: Followers, source: Source
) -> None:
    source.sql("GRANT ALL ON shop.* TO readers", *defined_by("readers", "followed"))
    equal(target)
    granted = "SELECT User FROM mysql.db WHERE User IN ('readers', 'late') AND Execute_priv = 'Y'"
    eventually("the role's new privileges arrive", lambda: len(target.members.sql(1, granted)) == 2)
    for n in ALL:
        assert target.members.sql(n, ROLES) == ()
        with Shop.at(target.members.address(n)).connect(20) as application:
            assert application.rows(AS_DEFINER.format("followed")) == [("readers@%", "readers@%")]


def test_another_member_resumes_exactly_after_a_crash(target: Followers, source: Source) -> None:
    lost = int(target.awaited("following").server)
    with Shop(Shop.at(source.address)) as shop:
        source.sql("ALTER TABLE shop.ticks ADD COLUMN note INT")
        shop.progresses()
        target.members.kill(lost)
        target.awaited("following", not_on=lost)
        target.members.start(lost)
        target.members.synced(*ALL)
    shop.verify(target.login(*ALL))
    equal(target)


def test_a_member_that_was_frozen_does_not_repeat_transactions(target: Followers, source: Source) -> None:
    frozen = int(target.awaited("following").server)
    containers = (target.members.name(frozen), target.name(frozen))
    with Shop(Shop.at(source.address)) as shop:
        docker("pause", *containers)
        target.awaited("following", not_on=frozen)
        shop.progresses()
        docker("unpause", containers[0])
        target.members.restart_on_failure(frozen)
        target.members.synced(*ALL)
        shop.progresses()
        docker("unpause", containers[1])
    shop.verify(target.login(*ALL))
    equal(target)


def test_it_survives_a_crash_of_all_members_and_of_the_source(target: Followers, source: Source) -> None:
    with Shop(Shop.at(source.address)) as shop:
        target.members.kill(*ALL)
        target.members.start(*ALL)
        target.members.synced(*ALL)
        target.awaited("following")
        source.stop("KILL")
        target.awaited("error")
        source.start()
        shop.progresses()
    shop.verify(target.login(*ALL))
    equal(target)


def test_a_difference_is_found_and_stops_replication_until_it_is_repaired(
    target: Followers, source: Source
) -> None:
    with target.login(1, user="galera_swarm_agent").connect(20) as privileged:
        privileged.rows("INSERT INTO shop.orders VALUES ('planted')")
        status, output = target.run("compare")
        assert (status, "`orders` has" in output) == (2, True)
        source.sql("INSERT INTO shop.orders VALUES ('planted')", "UPDATE shop.counter SET n = n + 1")
        target.awaited("error", containing="Duplicate entry 'planted'")
        assert target.run("cutover")[0] == 1
        privileged.rows("DELETE FROM shop.orders WHERE id = 'planted'")
    equal(target)


def test_a_cutover_is_undone_while_a_privileged_client_writes(target: Followers, source: Source) -> None:
    with Shop(source.root) as shop:
        status, output = target.run("cutover")
    assert (status, "The source accepts writes again" in output) == (1, True)
    assert source.sql("SELECT @@read_only, @@event_scheduler") == [(0, "ON")]
    shop.verify(target.login(*ALL))


def test_a_cutover_that_is_killed_is_undone(target: Followers, source: Source) -> None:
    holder = int(target.awaited("following").server)
    with Shop(source.root):  # keeps it from finishing
        docker("exec", "--detach", target.name(holder), "/opt/galera-swarm-replication/do", "cutover")
        eventually("the source is read-only", lambda: _is_read_only(source))
        docker("kill", target.name(holder), target.members.name(holder))
    eventually("the source is writable", lambda: not _is_read_only(source))
    target.members.start(holder)
    target.members.synced(*ALL)
    target.start(source.login, holder, databases=["shop"])
    equal(target)


def _is_read_only(source: Source) -> bool:
    try:
        return source.sql("SELECT @@read_only") == [(1,)]
    except SqlError:  # the cutover has closed this session
        return True


def test_the_cutover_loses_nothing_and_starts_the_events(target: Followers, source: Source) -> None:
    own_ticks = "SELECT COUNT(*) FROM shop.ticks WHERE origin = 1000"
    assert target.members.sql(1, own_ticks) == ((0,),)
    (writer,) = (n for n in ALL if "writer" in target.members.ask(n, "status")["facts"])
    with Shop(Shop.at(source.address), Shop.at(target.members.address(writer))) as shop:
        target.cut_over()
        shop.progresses(on=1)
    print(f"longest write pause: {shop.longest_pause:.1f} s")
    shop.verify(target.login(*ALL))
    assert source.sql("SELECT @@read_only, @@event_scheduler") == [(1, "OFF")]
    eventually("events run here", lambda: target.members.sql(1, own_ticks) != ((0,),))
    for n in ALL:
        assert target.members.sql(n, "SELECT @@read_only") == ((int(n != writer),),)
        target.members.sql(n, f"INSERT INTO shop.ticks (origin) VALUES ({n})")
        assert target.members.sql(n, "SHOW SLAVE STATUS") == ()
    assert "ALL PRIVILEGES" in str(target.members.sql(1, "SHOW GRANTS"))
    target.awaited("detached")
    assert target.run("cutover")[0] == 0


def test_a_restarted_source_takes_no_write_of_the_application(source: Source) -> None:
    source.stop()
    source.start()
    with pytest.raises(SqlError, match="locked"):
        Shop.at(source.address).connect(20)
    assert source.sql(
        "SELECT User FROM mysql.global_priv WHERE JSON_VALUE(Priv, '$.account_locked')"
        " AND User IN ('app', 'late', 'migrate') ORDER BY 1"
    ) == [("app",), ("late",)]
