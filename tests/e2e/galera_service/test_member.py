"""One member and its environment: stopping, health, partitions, init scripts, secrets, killed bootstraps."""

import subprocess
import time
import urllib.error
import urllib.request

import pytest

from galera_swarm.settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import (
    NOTES,
    Ledger,
    Members,
    docker,
    eventually,
    reconnect_first_member,
)

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


def lb(members: Members, n: int) -> tuple[int, str]:
    try:
        with urllib.request.urlopen(f"http://{members.address(n)}:9200/", timeout=4) as answer:
            return answer.status, answer.read().decode().strip()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode().strip()
    except OSError as error:
        return 0, str(error)


def health(members: Members, n: int) -> tuple[int, str]:
    done = subprocess.run(
        ["docker", "exec", members.name(n), "/opt/galera-swarm/health"],
        capture_output=True,
        text=True,
        timeout=20,
        check=False,
    )
    return done.returncode, done.stdout.strip()


def test_health_and_stop(members: Members) -> None:
    members.start(1)
    members.parked(1, "no data")
    assert health(members, 1) == (0, "parked")
    # The supervisor starts beside the election, and a refused check counts as down too.
    eventually("the health port", lambda: lb(members, 1)[0] != 0)
    assert lb(members, 1) == (503, "parked")
    assert members.stop(1) < 30, "a parked member has nothing to finish"
    members.start(1, permit="permit-1")
    members.synced(1)
    assert health(members, 1) == (0, "primary")
    eventually("serves", lambda: lb(members, 1) == (200, "Synced"))
    for switch, word, status in (
        ("wsrep_desync=ON", "desynced", 203),
        ("wsrep_reject_queries=ALL", "rejects", 503),
        ("read_only=ON", "read", 503),
    ):
        name = switch.partition("=")[0]
        members.sql(1, f"SET GLOBAL {switch}")
        eventually("the next poll", lambda wanted=status: lb(members, 1)[0] == wanted)
        assert word in lb(members, 1)[1]
        back = "NONE" if name == "wsrep_reject_queries" else "OFF"
        members.root_client(1, f"SET GLOBAL {name}={back}")
        eventually("serves again", lambda: lb(members, 1)[0] == 200)
    members.stop(1)


def test_a_member_cut_off_waits_and_heals(members: Members) -> None:
    members.bootstrap(1, 2, 3)
    started = docker("inspect", "--format", "{{.State.StartedAt}}", members.name(3))
    with Ledger(members, (1, 2)) as ledger:
        docker("network", "disconnect", members.prefix, members.name(3))
        members.synced(1, 2)
        eventually(
            "it has lost the quorum",
            lambda: "nonprimary" in members.inside(3, "/opt/galera-swarm/health"),
        )
        eventually("it shows why it waits", lambda: "may hold newer transactions" in members.evidence(3))
    docker("network", "connect", "--alias", f"{members.prefix}-peers", members.prefix, members.name(3))
    members.synced(1, 2, 3)
    ledger.verify(1, 2, 3)
    assert docker("inspect", "--format", "{{.State.StartedAt}}", members.name(3)) == started


@pytest.fixture
def torn(members: Members) -> Members:
    """Return a split brain: one of three members was promoted while the others were Primary and unreachable.

    The two components have stopped looking for each other. Before that, Galera itself would abort one of
    them, and not always the one that was left behind.
    """
    members.bootstrap(1, 2, 3)
    members.restart_on_failure(1, 2, 3)
    members.sql(1, "CREATE DATABASE app")
    members.sql(1, "CREATE TABLE app.t (i INT PRIMARY KEY)")
    docker("network", "disconnect", members.prefix, members.name(1))
    eventually(
        "it has lost the quorum", lambda: "nonprimary" in members.inside(1, "/opt/galera-swarm/health")
    )
    members.synced(2, 3)
    assert members.ask(1, "promote") == {}
    assert "promoted by the operator" in members.evidence(1)
    for n, gone in ((1, 2), (2, 1), (3, 1)):
        eventually("peers forgotten", lambda n=n, gone=gone: members.log(n).count(" cleaning up ") >= gone)  # type: ignore[misc]
    return members


def test_a_component_left_behind_with_nothing_to_lose_joins(torn: Members) -> None:
    members = torn
    members.root_client(1, "INSERT INTO app.t VALUES (1)")
    reconnect_first_member(members)
    members.synced(1, 2, 3)
    for n in (1, 2, 3):
        assert members.sql(n, "SELECT i FROM app.t") == ((1,),)


def test_a_component_left_behind_parks_with_what_only_it_holds(torn: Members) -> None:
    members = torn
    members.root_client(1, "INSERT INTO app.t VALUES (1)")
    members.sql(2, "INSERT INTO app.t VALUES (2)")
    reconnect_first_member(members)
    for n in (2, 3):
        members.parked(n, "[v1 diverged]")
    members.synced(1, size=1)
    assert members.sql(1, "SELECT i FROM app.t") == ((1,),), "the operator's choice goes on"
    members.kill(1)
    members.start(1)
    members.synced(1, size=1)
    assert members.sql(1, "SELECT i FROM app.t") == ((1,),), "and is the one that comes back"
    for n in (2, 3):
        members.in_volume(n, f"mkdir -p {NOTES}/operator && echo {members.uuid(1)} >{NOTES}/operator/discard")
    members.synced(1, 2, 3)
    for n in (1, 2, 3):
        assert members.sql(n, "SELECT i FROM app.t") == ((1,),)


def test_a_server_that_answers_nothing_is_started_again(members: Members) -> None:
    members.bootstrap(1, 2)
    members.start(3, more=["unresponsive_timeout=5"])
    members.synced(1, 2, 3)
    with Ledger(members, (1, 2)) as ledger:
        members.inside(3, "kill -STOP $(cat /run/mysqld/mysqld.pid)")
        eventually("it is started again", lambda: "[v1 unresponsive]" in members.evidence(3))
        members.synced(1, 2, 3)
    ledger.verify(1, 2, 3)


def test_init_scripts_run_once(members: Members) -> None:
    members.in_volume(
        1,
        f"d={NOTES}/birth/initdb.d && mkdir -p $d &&"
        " echo 'CREATE DATABASE app; CREATE TABLE app.t (i INT)' >$d/1.sql &&"
        " echo 'INSERT INTO app.t VALUES (1)' | gzip >$d/2.sql.gz &&"
        " echo 'mariadb -e \"INSERT INTO app.t VALUES (2)\"' >$d/3.sh",
    )
    members.bootstrap(1, 2)
    assert members.sql(2, "SELECT i FROM app.t ORDER BY i") == ((1,), (2,))
    members.kill(1, 2)
    members.start(1, 2)
    members.synced(1, 2)
    assert members.sql(1, "SELECT COUNT(*) FROM app.t") == ((2,),)


@pytest.mark.parametrize(
    "after",
    [0.4, 1.2, 2.0, 3.4, *(pytest.param(seconds, marks=pytest.mark.long) for seconds in (0.8, 1.6, 2.6))],
)
def test_killed_during_the_initial_bootstrap(members: Members, after: float) -> None:
    members.start(1, permit="permit-1")
    time.sleep(after)
    members.kill(1)
    members.start(1)
    members.synced(1)
    members.start(2)
    members.synced(1, 2)
    # `born` appears before the permit is deleted, and a kill during the deletion leaves an empty `birth`.
    used = f"cat {NOTES}/born; ls {NOTES}/birth 2>/dev/null"
    eventually("the permit is used up", lambda: members.inside(1, used, check=False) == "permit-1")
    optional = {"birth", "lineage", "quiet", "scheduler", "schema-synced", "tzdata"}
    expected = {"born", "lock", "peers", "reserve", "server", "view"}
    eventually("no leftovers", lambda: set(members.inside(1, f"ls {NOTES}").split()) - optional == expected)


def test_no_password_in_sight(members: Members) -> None:
    members.bootstrap(1, 2)
    seen = members.inside(1, "cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ | tr '\\0' '\\n'") + members.log(
        1
    )
    for secret in (members.password, "monitor-word"):
        assert secret not in seen


def test_the_user_cannot_override_our_options(members: Members) -> None:
    (members.scratch / "user.cnf").write_text(
        "[mariadbd]\nwsrep_cluster_name=mine\nwsrep_on=OFF\ndatadir=/tmp\nbinlog_format=STATEMENT\nmax_connections=77\n"
    )
    members.bootstrap(1)
    shown = "SELECT @@wsrep_cluster_name, @@wsrep_on, @@datadir, @@binlog_format, @@max_connections"
    assert members.sql(1, shown) == (("t", 1, "/var/lib/mysql/", "ROW", 77),)


def test_a_binary_log_in_a_directory_that_the_image_lacks(members: Members) -> None:
    """Crash recovery needs the binary log, so a new container has to find it."""
    (members.scratch / "user.cnf").write_text(
        "[mysqld]\nlog_bin = /var/log/mysql/mariadb-bin\nlog_bin_index = /var/log/mysql/mariadb-bin.index\n"
        "expire_logs_days = 10\n"
    )
    members.bootstrap(1, 2)
    members.sql(1, "CREATE DATABASE app")
    logs = "SHOW BINARY LOGS"
    before = {str(row[0]) for row in members.sql(1, logs)}
    members.kill(1, 2)
    members.start(1, 2)
    members.synced(1, 2)
    assert before < {str(row[0]) for row in members.sql(1, logs)}
    assert members.sql(2, "SHOW DATABASES LIKE 'app'") == (("app",),)


def test_a_cluster_created_without_time_zones_loads_them(members: Members) -> None:
    """Clusters of earlier releases have none; each member loads them at its next start.

    A member that has just become Primary may check for them while the test empties the tables. It checks the
    names, so those are emptied last: whenever it loads the zones, all tables are complete afterwards.
    """
    members.bootstrap(1, 2)
    tables = ("time_zone", "time_zone_transition", "time_zone_transition_type", "time_zone_name")
    emptied = "".join(f"TRUNCATE mysql.{table}; " for table in tables)
    for n in (1, 2):
        members.root_client(n, f"SET SESSION wsrep_on = OFF; {emptied}")
    for n in (2, 1):
        members.stop(n)
        members.start(n)
        members.synced(n, size=2)
    zone = "SELECT CAST(CONVERT_TZ('2024-01-15 12:00:00', 'UTC', 'Europe/Berlin') AS CHAR)"
    for n in (1, 2):
        # The server remembers a zone that it has read, even of tables that are half loaded.
        eventually("they are loaded", lambda n=n: has_all_zones(members, n))
        assert members.sql(n, zone) == (("2024-01-15 13:00:00",),)


def test_time_zones_are_updated_when_the_image_has_other_rules(members: Members) -> None:
    members.bootstrap(1)
    eventually("the rules' release is noted", lambda: "tzdata" in members.inside(1, f"ls {NOTES}").split())
    summed = """SELECT COUNT(*), SUM(CRC32(CONCAT(Name, Transition_time)))
        FROM mysql.time_zone_transition LEFT JOIN mysql.time_zone_name USING (Time_zone_id)"""
    complete = members.sql(1, summed, seconds=120)
    locally = "SET wsrep_on = OFF, sql_log_bin = OFF"
    members.root_client(1, f"{locally}; DELETE FROM mysql.time_zone_transition LIMIT 500")
    members.inside(1, f"echo '# version 2020a' >{NOTES}/tzdata")
    members.stop(1)
    members.start(1)
    eventually("the update", lambda: "Updated the time zones" in members.log(1), 300)
    assert members.sql(1, summed, seconds=120) == complete


def test_former_names_of_time_zones_work_in_new_and_in_running_clusters(members: Members) -> None:
    members.image = Database().effective_image  # the older image has files for them
    build_image(members.image)
    user = members.scratch / "user.cnf"
    before = user.read_text()
    user.write_text(f"{before}\n[mysqld]\ndefault_time_zone = US/Eastern\n")
    members.bootstrap(1)
    assert members.sql(1, "SELECT CAST(FROM_UNIXTIME(43200) AS CHAR)") == (("1970-01-01 07:00:00",),)
    assert members.inside(1, "TZ=US/Eastern date -d @43200 +%H").strip() == "07"
    eventually("the rules' release is noted", lambda: "tzdata" in members.inside(1, f"ls {NOTES}").split())
    assert "Updated the time zones" not in members.log(1)

    hours = {"US/Eastern": 7, "Asia/Calcutta": 17, "Europe/Kiev": 14, "CET": 13}
    members.root_client(
        1,
        f"SET wsrep_on = OFF, sql_log_bin = OFF; DELETE FROM mysql.time_zone_name WHERE Name IN {(*hours,)}",
    )
    members.stop(1)
    user.write_text(before)
    members.start(1)
    eventually("the update", lambda: "Updated the time zones" in members.log(1), 300)
    for name, hour in hours.items():
        assert members.sql(1, f"SELECT HOUR(CONVERT_TZ('2024-01-15 12:00', 'UTC', '{name}'))") == ((hour,),)


def has_all_zones(members: Members, n: int) -> bool:
    begun = members.sql(n, "SELECT COUNT(*) FROM mysql.time_zone_name", seconds=120) != ((0,),)
    return begun and "zones" not in members.inside(n, f"ls {NOTES}").split()
