"""A move in from MySQL with the privileges of a managed service: no SET GLOBAL, and no global read lock."""

from collections.abc import Iterator

import pytest

from tests.e2e.galera_service.followers import Followers, Shop, cluster
from tests.e2e.galera_service.sources import Source, source_server

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ALL = (1, 2)


@pytest.fixture(scope="module")
def target(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Followers]:
    with cluster(tmp_path_factory.mktemp("target"), *ALL, server_id=1000, later=True) as made:
        yield made


@pytest.fixture(scope="module")
def source(target: Followers) -> Iterator[Source]:
    with source_server("mysql:8", target.members.prefix, "--mysql-native-password=ON") as made:
        made.sql(
            *Shop.SCHEMA,
            "ALTER USER app IDENTIFIED WITH mysql_native_password BY 'app-word'",
            "REVOKE RELOAD, SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN, SYSTEM_USER ON *.* FROM migrate",
            "GRANT LOCK TABLES ON shop.* TO migrate",
        )
        yield made


def equal(target: Followers) -> None:
    target.awaited("following")
    assert target.run("compare")[0] == 0


def test_a_live_source_is_copied_under_table_locks(target: Followers, source: Source) -> None:
    with Shop(Shop.at(source.address)) as shop:
        target.start(source.login, *ALL, databases=["shop"])
        equal(target)
    shop.verify(target.login(*ALL))


def test_ddl_on_the_cluster_does_not_prevent_resuming(target: Followers, source: Source) -> None:
    holder = int(target.awaited("following").server)
    equal(target)  # leaves a checkpoint as the last write
    target.members.root_client(3 - holder, "CREATE DATABASE other")
    target.stop(holder)
    target.awaited("following", not_on=holder)
    equal(target)


def test_a_table_is_copied_again_after_ddl_in_another_time_zone(target: Followers, source: Source) -> None:
    with Shop(Shop.at(source.address)) as shop:
        source.sql(
            "SET time_zone = '-05:00'",
            "CREATE TABLE shop.booking (id INT PRIMARY KEY, starts DATETIME)",
            "INSERT INTO shop.booking VALUES (1, '2026-01-10 08:00:00')",
            "ALTER TABLE shop.booking MODIFY starts TIMESTAMP NULL",
            "INSERT INTO shop.booking VALUES (2, NOW())",
        )
        target.awaited("error", containing="recopy --table shop.booking`")
        assert target.run("recopy", "--table=shop.booking")[0] == 0
        equal(target)
    shop.verify(target.login(*ALL))


def test_copy_and_cutover_need_no_lock_once_the_owner_has_made_it_read_only(
    target: Followers, source: Source
) -> None:
    status, output = target.run("cutover")
    assert (status, "Set read_only there yourself" in output) == (1, True)

    source.sql("REVOKE LOCK TABLES ON shop.* FROM migrate", "SET GLOBAL read_only = ON")
    assert target.run("recopy")[0] == 0
    target.awaited("copying")
    target.awaited("following")
    status, output = target.run("cutover")
    (line,) = (line for line in output.splitlines() if line.startswith("sql_mode="))
    assert status == 1
    for n in ALL:
        target.members.root_client(n, f"SET GLOBAL {line}")
    output = target.cut_over()

    for part in ("is equal to", "read-only by its own settings", "'root'@'%'"):
        assert part in output
    assert source.sql("SELECT @@read_only, @@super_read_only") == [(1, 0)]
