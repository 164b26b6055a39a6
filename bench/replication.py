"""Measures the copy of a source against `mariadb-dump | mariadb`, and a standby under load.

All servers are plain containers with the binary log options of a stack.

The source is the server that a cluster copies and replicates from, and a standby is a cluster that replicates
from another. `Stage` collects the results of `make bench`: `note` records one, with its upper limit as
`target`.
"""

import json
import os
import resource
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from dataclasses import asdict

from bench.database import sysbench
from bench.database.beside import container_seconds
from bench.stage import Stage
from galera_swarm.services.agent_common.login import AGENT_USER, EXTRA_PORT
from galera_swarm.services.replication.replication_agent.copying import copy_databases
from galera_swarm.services.replication.replication_agent.replica import Replica
from galera_swarm.services.replication.replication_agent.server import Login, Server
from galera_swarm.settings.model.backup import Backup
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.default_cluster import NUMBERS, default_cluster
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.e2e.galera_service.sources import Source, source_server
from tests.e2e.stack import ROOT

STEP = "replication"
TABLES = 4
ROWS_PER_MIB = 1024
LIMIT_SECONDS = 3600
ALONE_SECONDS, HALF_RATE_SECONDS, BACKLOG_SECONDS = 15, 45, 10
_MEMORY = ("innodb_buffer_pool_size=256M", "innodb_log_file_size=256M")
_VALUES = "seq, CRC32(seq) % 100000, NOW() - INTERVAL seq SECOND, seq / 7, MD5(seq), HEX(RANDOM_BYTES(480))"
#: Imports nothing but the agent, so that the peak memory is the copy's. Prints it in KiB.
_COPY = """
import json, re, sys
from galera_swarm.services.replication.replication_agent.copying import copy_databases
from galera_swarm.services.replication.replication_agent.replica import Replica
from galera_swarm.services.replication.replication_agent.server import Login
source, member, database = json.load(sys.stdin)
copy_databases(Login(**source).connect, Login(**member).connect, [database], lambda _: None)
print(re.search(r"VmHWM:\\s*(\\d+)", open("/proc/self/status").read())[1])
"""
#: The same for a comparison with every member. Prints the seconds too.
_COMPARE = """
import json, re, sys, time
from galera_swarm.services.replication.replication_agent.compare import compare
from galera_swarm.services.replication.replication_agent.server import Login
logins, database = json.load(sys.stdin)
source, member, *others = (Login(**one).connect() for one in logins)
begun = time.monotonic()
found = compare(source, member, [database], lambda _: None, lambda: None, lambda _: None, others=others)
assert found.rows and not found.differences, found
print(re.search(r"VmHWM:\\s*(\\d+)", open("/proc/self/status").read())[1], time.monotonic() - begun)
"""
#: Beside the writer, whose root needs TLS. The source's password comes on the standard input.
_DUMP = """
read -r word
MYSQL_PWD=$word mariadb-dump --host="$1" --user=root --skip-ssl --single-transaction --databases whole |
    MYSQL_PWD=$(cat /run/secrets/galera_root_password) mariadb --host=127.0.0.1 --user=root \\
        --ssl --disable-ssl-verify-server-cert
"""


def replication(stage: Stage) -> None:
    """Measure copies into a cluster, which then becomes the standby's primary."""
    sysbench.build()
    with _cluster(1000) as balancers:
        primary = balancers.members
        with source_server("mariadb:11.8", primary.prefix, *(f"--{option}" for option in _MEMORY)) as source:
            _copy(stage, source, primary)
        with sysbench.writer_account(balancers) as access:
            _standby(stage, primary, access)


def _cluster(number: int) -> AbstractContextManager[Balancers]:
    """Return a default cluster whose server id and GTID domain are `number`."""
    own = (f"server_id={number}", f"wsrep_gtid_domain_id={number}", f"gtid_domain_id={number + 1}")
    options = "\n".join(("[mysqld]", *_MEMORY, *own))
    return default_cluster(my_cnf=options + Backup(enabled=True).server_options(options))


def _login(members: Members, n: int = 1) -> Login:
    """Return the replication agent's login. The first member is the writer."""
    return Login(hosts=[members.address(n)], port=EXTRA_PORT, user=AGENT_USER, password=members.password)


def _copy(stage: Stage, source: Source, cluster: Members) -> None:
    """Measure the copy and the comparison of the databases `tenth` and `whole`, and the dump of `whole`.

    `ours` and `floor` are the elapsed and the CPU seconds of our copy and of the dump.
    """
    size, memory = f"{stage.copy_mib} MiB", list[float]()
    comparisons: list[tuple[float, ...]] = []

    def copy(database: str) -> None:
        logins = json.dumps([asdict(source.login), asdict(_login(cluster)), database])
        output = subprocess.check_output([sys.executable, "-c", _COPY], input=logins, text=True, cwd=ROOT)
        memory.append(int(output) / 1024)

    def compare(database: str) -> None:
        logins = [asdict(login) for login in (source.login, *(_login(cluster, n) for n in NUMBERS))]
        given = json.dumps([logins, database])
        output = subprocess.check_output([sys.executable, "-c", _COMPARE], input=given, text=True, cwd=ROOT)
        comparisons.append(tuple(map(float, output.split())))

    def dump(_database: str) -> None:
        command = ("exec", "-i", cluster.name(1), "bash", "-o", "pipefail", "-ec", _DUMP, "bash")
        docker(*command, source.address, stdin=f"{source.root.password}\n", timeout=LIMIT_SECONDS)

    def work() -> float:
        """Return the CPU time, which is more reliable than the clock on a busy machine."""
        servers = (source.name, *map(cluster.name, NUMBERS))
        return sum(map(container_seconds, servers)) + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    def measured(load: Callable[[str], None], database: str) -> tuple[float, float]:
        before, begun = work(), time.monotonic()
        load(database)
        for n in NUMBERS:
            cluster.sql(n, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1")
        spent = time.monotonic() - begun, work() - before
        if load is copy:
            compare(database)
        _check_and_drop(cluster, database, rows[database])
        return spent

    rows = {
        "tenth": _fill(source, "tenth", stage.copy_mib // 10),
        "whole": _fill(source, "whole", stage.copy_mib),
    }
    measured(copy, "tenth")
    ours, floor = measured(copy, "whole"), measured(dump, "whole")
    what = f"{size}: copy against mariadb-dump | mariadb"
    note = (
        f"{ours[0]:.1f} s against {floor[0]:.1f} s; processor time {ours[1]:.1f} s against {floor[1]:.1f} s"
    )
    stage.note(STEP, what, ours[0] / floor[0], unit="times", target=1.0, note=note)
    stage.note(STEP, f"{size}: peak memory of the copy", memory[1], unit="MiB", target=512.0)
    stage.note(STEP, "memory at ten times the data", memory[1] / memory[0], unit="times", target=1.25)
    _note_comparisons(stage, *comparisons)


def _note_comparisons(stage: Stage, tenth: tuple[float, ...], whole: tuple[float, ...]) -> None:
    """Record two comparisons, each given as its peak memory in KiB and its seconds."""
    stage.note(STEP, "comparison of the source with three members", stage.copy_mib / whole[1], unit="MiB/s")
    what, note = "comparison's memory at ten times the data", f"{whole[0] / 1024:.0f} MiB"
    stage.note(STEP, what, whole[0] / tenth[0], unit="times", target=1.25, note=note)


def _fill(source: Source, database: str, mib: int) -> int:
    """Returns the number of rows."""
    count = mib * ROWS_PER_MIB // TABLES
    with source.root.connect() as session:
        session.rows("SET sql_log_bin = 0")
        session.rows(f"CREATE DATABASE {database}")
        session.rows(f"USE {database}")
        for n in range(TABLES):
            session.rows(
                f"CREATE TABLE t{n} (id BIGINT PRIMARY KEY, owner INT, at DATETIME, amount DECIMAL(12,2),"
                " name VARCHAR(40), body VARCHAR(1000), KEY (owner))"
            )
            session.rows(f"INSERT INTO t{n} SELECT {_VALUES} FROM seq_1_to_{count}")  # noqa: S608 -- all ours
    return count * TABLES


def _check_and_drop(cluster: Members, database: str, rows: int) -> None:
    with _login(cluster, NUMBERS[-1]).connect() as last:
        found = sum(last.value(f"SELECT COUNT(*) FROM {database}.t{n}") for n in range(TABLES))  # noqa: S608
    assert found == rows, f"{found} of {rows} rows arrived"
    cluster.sql(1, f"DROP DATABASE {database}", seconds=LIMIT_SECONDS)
    for n in NUMBERS:
        cluster.sql(n, "FLUSH BINARY LOGS")
        cluster.sql(n, "SET GLOBAL slave_connections_needed_for_purge = 0")
        cluster.sql(n, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 HOUR")


def _standby(stage: Stage, primary: Members, access: sysbench.Access) -> None:
    """Measure a standby under load.

    Each cluster has half of the cores, as two sites have equal servers. The clients use any core.
    """
    cores = sorted(os.sched_getaffinity(0))
    half = max(1, len(cores) // 2)
    _confine(primary, cores[:half])
    sysbench.prepare(access)
    alone = sysbench.write_for(access, ALONE_SECONDS)
    with (
        _cluster(2000) as balancers,
        _login(primary).connect() as source,
        _login(standby := balancers.members).connect() as member,
    ):
        _confine(standby, cores[-half:])
        with ThreadPoolExecutor(1, initializer=os.sched_setaffinity, initargs=(0, cores[-half:])) as pool:
            pool.submit(_follow, primary, standby, member).result()  # the relay's thread inherits the cores

        def behind() -> int:
            return _last(source, "gtid_binlog_pos") - _last(member, "gtid_slave_pos")

        lags = []
        with ThreadPoolExecutor(1) as pool:
            writing = pool.submit(sysbench.write_for, access, HALF_RATE_SECONDS, int(alone / 2))
            while not writing.done():
                lags.append(max(0, behind()) / (alone / 2))
                time.sleep(0.5)  # the sampling interval
        note = (
            f"{writing.result():.0f} transactions a second, of {alone:.0f} alone;"
            f" {max(lags[: len(lags) // 3]):.2f} s in the first third"
        )
        last = max(lags[-len(lags) // 3 :])
        stage.note(
            STEP, "standby at half the rate: longest lag in the last third", last, target=2.0, note=note
        )
        Replica(member).pause()
        sysbench.write_for(access, BACKLOG_SECONDS)
        backlog = behind()
        Replica(member).resume()
        rate = backlog / eventually("the standby catches up", lambda: behind() == 0, LIMIT_SECONDS)
        what, note = (
            "primary's write rate against the standby's on a backlog",
            f"{alone:.0f} against {rate:.0f}",
        )
        stage.note(STEP, what, alone / rate, unit="times", target=2.0, note=note)


def _confine(cluster: Members, cores: list[int]) -> None:
    docker("update", f"--cpuset-cpus={','.join(map(str, cores))}", *map(cluster.name, NUMBERS))


def _follow(primary: Members, standby: Members, member: Server) -> None:
    source = _login(primary)
    position = copy_databases(source.connect, _login(standby).connect, [sysbench.ACCOUNT], lambda _: None)
    Replica(member).start(source.connect(), position, [sysbench.ACCOUNT])


def _last(server: Server, variable: str) -> int:
    """Return the number of the primary's last transaction there."""
    (gtid,) = (gtid for gtid in server.value(f"SELECT @@{variable}").split(",") if gtid.startswith("1000-"))
    return int(gtid.rpartition("-")[2])
