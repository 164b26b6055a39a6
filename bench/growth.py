"""Measures SST, backups and `cluster-checks` on two plain members of the production profile, at two sizes."""

import time
from contextlib import closing
from pathlib import Path

import pymysql

from bench.backups import SETTINGS, job, rest_store, watched
from bench.production import Data, require_disk, seeded
from bench.stage import Stage
from bench.timeline import show, timed_lines, timed_log_lines
from galera_swarm.services.backup.backup_agent.notebook import TABLE
from galera_swarm.settings.model.backup import Backup
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import Agents
from tests.e2e.galera_service.default_cluster import balanced
from tests.e2e.galera_service.members import NOTES, RUN_DIR, SERVICE, Members, docker
from tests.e2e.ledger import Ledger

#: The seconds and the peak MiB of each piece of work.
Costs = dict[str, tuple[float, float]]

_PLAIN = f"{NOTES}/plain"
_STREAM = "--backup --datadir=/var/lib/mysql --stream=xbstream --target-dir=/tmp"
_UNPACK = f"mbstream -x -C {_PLAIN}; mariadb-backup --prepare --target-dir={_PLAIN} --use-memory=128M"
_LOGIN = '--defaults-file=/dev/shm/galera-swarm/root.cnf --host="$BACKUP_MEMBER_HOST" --port=3306'
_CIPHER = f"openssl enc -aes-128-ctr -K {'0' * 32} -iv {'0' * 32}"
_DONATE = (
    "MYSQL_PWD=$(cat /run/secrets/galera_root_password)"
    f" mariadb-backup --defaults-file={RUN_DIR}/my.cnf --user=root --parallel=2 {_STREAM}"
)
_SOCAT, _TLS = "socat -b262144 -u", f"cert={RUN_DIR}/tls/members.pem,verify=0,retry=50,interval=0.1"
#: Lower bounds: a backup without repository or checksums, and an SST without Galera or a server's start.
_FLOORS = {
    "backup": f"mariadb-backup {_LOGIN} {_STREAM} | zstd -1 --single-thread | {_CIPHER} >/store/bare",
    "restore": f"{_CIPHER} -d </store/bare | zstd -d | {_UNPACK}",
    "SST": f"{_DONATE} | {_UNPACK}",
    "SST over TLS": f"{_DONATE} | {_SOCAT} - openssl-connect:127.0.0.1:4445,{_TLS} &"
    f" {_SOCAT} openssl-listen:4445,bind=127.0.0.1,reuseaddr,{_TLS} - | {_UNPACK}; wait $!",
}
#: One comparison of all schemas and rows, without the agent's rests. The last line is its peak memory in KiB.
_CHECKS = """
import sys
from galera_swarm.services.checks.checks_agent import comparer, daemon
comparer.REST_FACTOR, comparer._SCHEMA_SECONDS = 0, 86400
login = daemon.Login(name=sys.argv[1], password=open("/run/secrets/galera_root_password").read()[:-1])
sampler, checks, compared = daemon.Sampler(login), comparer.Comparer(login), 0
while not checks.rows.time:
    samples = sampler.sample()
    checks._seen = samples  # ignores its own DDL
    checks.turn(samples)
    assert len(samples) == 2 and checks.failures < 9, checks.failure or sampler.failure
    assert not checks.rows.differences and not checks.rows.skipped, checks.rows
    if compared != (compared := checks.schemas.time):
        print("schemas are compared")
print(open("/proc/self/status").read().partition("VmHWM:")[2].split()[0])
"""


def more_rows(stage: Stage) -> None:
    _tenfold(stage, Data(stage.rows_mib, "MiB"), "backup", "checks")


def more_tables(stage: Stage) -> None:
    _tenfold(stage, Data(stage.tables, "tables"), "backup-tables", "checks-tables")


def _tenfold(stage: Stage, large: Data, backup: str, checks: str) -> None:
    """Measure SST, a backup and the checks at two sizes.

    `backup` and `checks` are the names of those steps.
    """
    parts = {name: part for name, part in ((backup, _backup), (checks, _checks)) if name in stage.wanted}
    small, before = Data(large.count // 10, large.unit), Costs()
    sets = (small, large) if parts else (large,)
    for data in sets:
        data.directory()
    require_disk(13 + 4 * large.gib)  # two members with gcache and redo log, two backups and a restore
    for data in sets:
        by_sst = "sst" in stage.wanted and data == Data(stage.rows_mib, "MiB")
        with seeded(data, *((1,) if by_sst else (1, 2))) as members:
            if by_sst:
                _sst(stage, members, data)
            for name, part in parts.items():
                with stage.attempt():
                    for what, (seconds, mib) in part(stage, members, data).items():
                        stage.note(name, f"{data}: {what}", seconds, note=f"{mib:.0f} MiB at most")
                        if what in before:
                            stage.ratio(name, f"{what}: time at tenfold size", seconds, before[what][0], 12)
                            stage.ratio(name, f"{what}: MiB at tenfold size", mib, before[what][1], 1.25)
                        before[what] = seconds, mib


def _sst(stage: Stage, members: Members, data: Data) -> None:
    """Measure an empty member from its start until it is Synced, between two runs of each floor."""
    targets = {"SST": 1.35, "SST over TLS": 1.2}
    before = {floor: _floor(members.name(1), floor) for floor in targets}
    begun = time.time()
    members.start(2)
    members.synced(1, 2, seconds=900)
    ended = time.time()
    for n, role in ((1, "donor"), (2, "joiner")):
        show(f"SST, {role}", timed_log_lines(docker("logs", "-t", members.name(n)), begun, ended))
    for floor, target in targets.items():
        seconds = (before[floor] + _floor(members.name(1), floor)) / 2
        stage.ratio("sst", f"{data}: against the floor of an {floor}", ended - begun, seconds, target)


def _backup(stage: Stage, members: Members, data: Data) -> Costs:
    """Measure a backup on the second member while a client writes through a load balancer.

    Memory includes the repository's server.
    """
    costs = Costs()
    with closing(Agents(members)) as agents, rest_store(members) as store:

        def run(what: str, container: str, *words: str) -> float:
            """Returns the seconds without the checksums that follow a backup, for its restore test."""
            with watched(container, store) as memory:
                lines = job(agents, 2, *words)
            costs[what] = show(f"{data}: {what}", lines), memory[0]
            return next(at for at, s in lines if s == "end" or "is in the repository" in s) - lines[0][0]

        def compare(what: str, took: float) -> None:
            if data == Data(stage.rows_mib, "MiB"):
                stage.ratio(
                    "backup", f"{data}: {what} against its floor", took, _floor(agents.name(2), what), 1.25
                )

        agents.secret("repository", f"rest:http://{store}:8000/")
        agents.start(1, more=SETTINGS)
        agents.noted()  # creates the table
        # No backup or restore test may start by itself. A date over 120 s ahead counts as a wrong clock.
        for what in ("full", "proof"):
            members.sql(1, f"REPLACE INTO {TABLE} VALUES ('{what}', '', UNIX_TIMESTAMP() + 110, '')")  # noqa: S608
        agents.start(2, more=SETTINGS)
        agents.until("the first archived log", lambda: "\nlog\t1" in agents.do(2, "ask", "health"), 300)
        with balanced(members) as balancers, Ledger(balancers.endpoints, members.password) as client:
            client.await_writes()
            client.longest_pause_seconds = 0.0
            took = run("backup", agents.name(2), "take")
            client.await_writes()
        stage.note("backup", f"{data}: write pause", client.longest_pause_seconds, target=1.0)
        agents.until("the cleanup", lambda: "untidy" not in members.inside(2, f"ls {NOTES}/backup"), 300)
        compare("backup", took)
        took = run("restore", agents.name(2), "fetch", members.uuid(1), "-", "backup")
        agents.do(2, "ask", "settle")
        compare("restore", took)
        run("restore test", agents.prover(2), "prove", "-")
    return costs


def _checks(_: Stage, members: Members, data: Data) -> Costs:
    build_image(image := Backup().agent_image)
    mounts = [
        f"-v{SERVICE.parent}:/opt/galera_swarm/services:ro",
        f"-v{Path(pymysql.__file__).parent}:/opt/pymysql:ro",
    ]
    options = [
        "--rm",
        "-w/opt",
        f"--network={members.prefix}",
        f"-v{members.scratch}/secrets:/run/secrets:ro",
    ]
    lines = timed_lines(
        ["docker", "run", *options, *mounts, image, "python3", "-uc", _CHECKS, f"{members.prefix}-peers"]
    )
    return {"cluster-checks": (show(f"{data}: cluster-checks", lines), int(lines[-2][1]) / 1024)}


def _floor(container: str, what: str) -> float:
    script = f"mkdir {_PLAIN}; {_FLOORS[what]}; sync"
    lines = timed_lines(["docker", "exec", container, "bash", "-o", "pipefail", "-ec", script])
    docker("exec", container, "sh", "-c", f"rm -r {_PLAIN}; sync")
    return show(f"floor of {what}", lines)
