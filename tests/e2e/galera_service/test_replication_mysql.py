"""A move in from MySQL whose source is lost before the cutover, and the way out to another server."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.alarms import Diary
from tests.e2e.galera_service.followers import Followers, Shop, cluster
from tests.e2e.galera_service.members import docker, eventually
from tests.e2e.galera_service.sources import Source, source_server
from tests.e2e.galera_service.watching import Watching
from tests.e2e.stack import ROOT

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ALL = (1, 2, 3)


@pytest.fixture(scope="module")
def target(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Followers]:
    with cluster(tmp_path_factory.mktemp("target"), *ALL, server_id=1000) as made:
        yield made


@pytest.fixture(scope="module")
def source(target: Followers) -> Iterator[Source]:
    mode = "--sql-mode=STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION"  # the cluster's
    with source_server("mysql:8", target.members.prefix, "--mysql-native-password=ON", mode) as made:
        made.sql(*Shop.SCHEMA, "ALTER USER app IDENTIFIED WITH mysql_native_password BY 'app-word'")
        yield made


def test_another_member_resumes_exactly_after_a_crash(target: Followers, source: Source) -> None:
    with Shop(Shop.at(source.address)) as shop:
        target.start(source.login, *ALL, databases=["shop"])
        lost = int(target.awaited("following").server)
        source.sql(
            "CREATE DATABASE other",
            "CREATE PROCEDURE other.p() DO 1",
            "CREATE TABLE shop.later (id INT PRIMARY KEY) COMPRESSION = 'zlib'",
            "DROP TABLE shop.later",
            "CREATE TABLE shop.later (id INT PRIMARY KEY)",
        )
        shop.progresses()
        target.members.kill(lost)
        target.awaited("following", not_on=lost)
        target.members.start(lost)
        target.members.synced(*ALL)
        assert target.run("compare")[0] == 0
    shop.verify(target.login(*ALL))
    assert not [n for n in ALL if "Inconsistency" in target.members.log(n)]


def test_lag_and_a_lost_source_fire_alerts(target: Followers, source: Source, tmp_path: Path) -> None:
    holder = int(target.awaited("following").server)
    volume = f"--volume={target.members.scratch}/metrics-{holder}:/run/backup-figures:ro"
    watching = Watching(target.members, tmp_path, metrics=[volume])
    try:
        watching.start(*ALL)
        eventually("everybody up", lambda: watching.up() == {1.0}, 300)
        diary = Diary(watching.alarms)
        assert not diary.notified() & {"ReplicationLagging", "ReplicationStopped"}
        with target.login(holder).connect(20) as session:
            session.rows("LOCK TABLES shop.later READ")
            diary.caused("a replicated table locked", "ReplicationLagging")
            source.sql("SET timestamp = UNIX_TIMESTAMP() - 600", "INSERT INTO shop.later VALUES (1)")
            source.sql("INSERT INTO shop.later VALUES (2)")
            target.awaited("lagging")
            diary.await_came("ReplicationLagging")
            diary.caused("the source killed", "ReplicationStopped")
            source.stop("KILL")
            diary.await_came("ReplicationStopped")
    finally:
        watching.close()


def test_a_forced_cutover_keeps_all_that_was_received(target: Followers) -> None:
    assert target.awaited("error").position.startswith("source-log.")
    assert target.run("cutover")[0] == 1

    status, output = target.run("force")

    assert (status, "NOT made read-only" in output) == (0, True)
    assert target.members.sql(1, "SELECT id FROM shop.later") == ((1,), (2,))
    with Shop(Shop.at(target.members.address(1))) as shop:
        pass
    shop.verify(target.login(*ALL))


def test_a_new_copy_replaces_diverged_data_and_the_cutover_follows(target: Followers, source: Source) -> None:
    source.start()
    assert target.run("recopy")[0] == 0
    target.awaited("copying")
    target.awaited("following")
    assert target.run("compare")[0] == 0

    with Shop(Shop.at(source.address), Shop.at(target.members.address(1))) as shop:
        target.cut_over()
        shop.progresses(on=1)

    print(f"longest write pause: {shop.longest_pause:.1f} s")
    shop.verify(target.login(*ALL))
    source.stop()
    source.start()
    assert source.sql("SELECT @@super_read_only, @@event_scheduler") == [(1, "OFF")]


def test_an_outside_server_follows_the_cluster_as_the_manual_says(target: Followers) -> None:
    page = (ROOT / "docs/how-to/migrate.md").read_text().partition("## Move out")[2]
    account, commands = re.findall(r"```(?:sql|sh)\n(.*?)```", page, re.DOTALL)[:2]
    for statement in filter(str.strip, account.replace("PASSWORD", "way-out").split(";")):
        target.members.sql(1, statement)
    with (
        source_server("mariadb:11.8", target.members.prefix, "--server-id=7") as outside,
        Shop(Shop.at(target.members.address(1))) as shop,
    ):
        files = (
            "printf '[client]\\nuser=mover\\npassword=way-out\\n' >cluster.cnf;"
            " printf '[client]\\nsocket=/tmp/server.sock\\n' >~/.my.cnf"
        )
        script = commands.replace("10.0.0.11", target.members.address(2)).replace("6446", "3306")
        script = script.replace("'PASSWORD'", "'way-out'")
        docker("exec", "--workdir=/tmp", outside.name, "bash", "-euo", "pipefail", "-c", f"{files}; {script}")
        shop.progresses()
        shop.__exit__()
        shop.verify(outside.root)
