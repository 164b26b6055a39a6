"""Backup and restore against a bare pipeline that compresses and encrypts, and the binary log's replay.

The setup is the product's: an agent beside each member, and restic's REST server on the same disk.
"""

import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from itertools import pairwise
from pathlib import Path

from bench.database import sysbench
from bench.database.beside import container_seconds
from bench.stage import Stage, timed
from settings.model.backup import Backup
from settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import BESIDE, Agents
from tests.e2e.galera_service.members import Ledger, Members, docker, eventually
from tests.e2e.galera_service.random_sql import rows

#: The numbers of tables at which to measure. Memory must not grow with them.
TABLES = (1, 10)
TABLE_MIB = 200
#: Rows per statement. Each has 2 KiB, which compress to half.
ROWS = 10_240
LIMIT_SECONDS = 1800
#: As in a stack.
SETTINGS = ("BACKUP_ARCHIVE_SECONDS=20",)
#: Ten minutes of writes, in runs of sysbench.
WRITE_SECONDS = (200, 200, 200)
TURN_SECONDS = 25
CHECK_ROUNDS = 7
#: The archiver's checks without its uploads, with a line before and after each round. Members are compared
#: once, which is twice as often as in a stack.
_CHECKS = """
import os, sys, time
from backup_agent import agent, config, member_log, peers, skips, timeline
own = agent.connect(config.read_config(os.environ))
line = timeline.present(own, own.notebook.read())
member_log.MemberLog(own, line)
print()
for turn in range(int(sys.argv[1])):
    time.sleep(20)  # the archiver's interval
    path = member_log.log_directory(own) / member_log.MemberLog(own, line).names[-2]
    print()
    assert turn or list(peers.agreement(own).values()) == [True, True]
    peers.write_marker(own)
    skips.check(own, path, line.domain, 0, own.config.spool / "bench", lambda: False)
    print()
"""

_LOGIN = '--defaults-file=/dev/shm/galera-swarm/root.cnf --host="$BACKUP_MEMBER_HOST" --port=3306'
_PLAIN = "/var/lib/mysql/.galera-swarm/plain"
#: The lower bound: no repository, no checksums, and a fixed key.
_CIPHER = f"openssl enc -aes-128-ctr -K {'0' * 32} -iv {'0' * 32}"
_FLOORS = {
    "backup": f"mariadb-backup {_LOGIN} --backup --datadir=/var/lib/mysql --stream=xbstream --target-dir=/tmp"
    f" | zstd -1 --single-thread | {_CIPHER} >/store/bare; sync",
    "restore": f"mkdir {_PLAIN}; {_CIPHER} -d </store/bare | zstd -d | mbstream -x -C {_PLAIN};"
    f" mariadb-backup --prepare --target-dir={_PLAIN} --use-memory=128M; sync",
}

_ENOUGH = "/run/bench-has-seen-enough"
#: A container's memory statistics, under cgroup v1 and v2.
_MEMORY = ("/sys/fs/cgroup/memory/memory.stat", "/sys/fs/cgroup/memory.stat")
#: ENOUGH FILE...: prints the peak anonymous memory in bytes, once the file ENOUGH exists.
MOST = """
enough=$1 most=0; shift
while :; do
    for file; do
        [ -e "$file" ] || continue
        while read -r name value; do
            case $name in anon | total_rss) [ "$value" -le "$most" ] || most=$value ;; esac
        done <"$file"
    done
    [ ! -e "$enough" ] || break
    sleep 0.2
done
rm -f "$enough"; echo "$most"
"""


@contextmanager
def _backed_up() -> Iterator[tuple[Members, Agents, str]]:
    """Three members after their first backup and restore test, their agents, and restic's server."""
    image = Database().effective_image
    for one in (image, Backup().store_image):
        build_image(one)
    # /tmp may be in memory.
    with tempfile.TemporaryDirectory(dir="/var/tmp") as room, ExitStack() as stack:
        members = Members(Path(room), image=image, entrypoint="/opt/beside", mounts=[BESIDE])
        stack.callback(members.close)
        (members.scratch / "user.cnf").write_text(Backup(enabled=True).server_options(""))
        agents = Agents(members)
        stack.callback(agents.close)
        store = stack.enter_context(_store(members))
        members.bootstrap(1, 2, 3)
        agents.secret("repository", f"rest:http://{store}:8000/first/")
        agents.start(1, 2, 3, more=SETTINGS)
        agents.await_first_test()
        yield members, agents, store


def backups(stage: Stage) -> None:
    """Each size has its own repository, since a shared one would deduplicate their common data."""
    with _backed_up() as (members, agents, store):
        members.sql(1, "CREATE DATABASE bench")
        made, memory = 0, []
        for tables in TABLES:
            agents.remove(1, 2, 3)  # they would archive the inserts
            for number in range(made, tables):
                _fill(members, f"bench.t{number}")
            made = tables
            _forget_logs(members)
            agents.secret("repository", f"rest:http://{store}:8000/{tables}/")
            agents.start(1, 2, 3, more=SETTINGS)
            eventually("the first archived log", lambda: "\nlog\t1" in agents.do(3, "ask", "health"))
            memory.append(_measure(stage, members, agents, store, tables * TABLE_MIB))
        ratio = memory[-1] / memory[0]
        stage.note("backup", "memory at ten times the data", ratio, unit="times", target=1.25)


def replay(stage: Stage) -> None:
    """How much longer a restore to the newest transaction takes than one of the backup alone."""
    sysbench.build()
    with (
        _backed_up() as (members, agents, _),
        sysbench.account(lambda statement: members.sql(1, statement), members.address(1), 3306) as access,
    ):
        sysbench.make_tables(access)
        _job(agents, 3, "take")
        written = sum(sysbench.write_for(access, seconds) * seconds for seconds in WRITE_SECONDS)
        targets = ("backup", agents.archived())
        alone, whole = (_job(agents, 1, "fetch", members.uuid(1), "-", target)[1] for target in targets)
    share = (whole - alone) / sum(WRITE_SECONDS)
    note = f"{written:.0f} transactions in {whole - alone:.1f} s: {1 / share:.1f} times as fast as written"
    stage.note("replay", "replay against the time of writing", share, unit="times", target=1 / 8, note=note)
    stage.note("replay", "recovery time per hour of binary log", share * 3600, target=3600 / 8)


def restore_test(stage: Stage) -> None:
    """Client throughput with and without a restore test, alternating."""
    sysbench.build()
    with (
        _backed_up() as (members, agents, _),
        sysbench.account(lambda statement: members.sql(1, statement), members.address(1), 3306) as access,
    ):
        sysbench.prepare(access)
        _fill(members, f"{sysbench.ACCOUNT}.filling")
        _job(agents, 3, "take")
        alone, beside = 0.0, 0.0
        for _ in range(3):
            alone += sysbench.write_for(access, TURN_SECONDS)
            agents.do(3, "start", "prove", "-")
            beside += sysbench.write_for(access, TURN_SECONDS)
            assert agents.do(3, "look", "prove", "1").startswith("running"), "the test was over too soon"
            agents.do(3, "stop", "prove")
            time.sleep(3)  # its container starts again
    stage.note(
        "restore-test", "throughput lost to a restore test", 100 - 100 * beside / alone, unit="%", target=10.0
    )


def continuity(stage: Stage) -> None:
    """Throughput over a whole run against that between the checks. Separate runs vary by more than 2 %."""
    sysbench.build()
    with (
        _backed_up() as (members, agents, _),
        sysbench.account(lambda statement: members.sql(1, statement), members.address(1), 3306) as access,
    ):
        agents.remove(1, 2)
        agents.start(3, more=["BACKUP_ARCHIVE_SECONDS=3600"])
        sysbench.prepare(access)
        python = ["docker", "exec", "-w", "/opt/galera-swarm-backup", agents.name(3), "/opt/restic/python"]
        with (
            sysbench.writing(access),
            members.connection(1, 60) as session,
            subprocess.Popen([*python, "-Suc", _CHECKS, str(CHECK_ROUNDS)], stdout=subprocess.PIPE) as checks,
        ):
            commits = "SHOW GLOBAL STATUS LIKE 'wsrep_local_commits'"
            marks = [(time.monotonic(), int(str(rows(session, commits)[0][1]))) for _ in checks.stdout or ()]
    assert checks.returncode == 0, "the checks failed"
    seconds, counts = ([b - a for a, b in pairwise(column)] for column in zip(*marks, strict=True))
    lost = 100 - 100 * (sum(counts) / sum(seconds)) / (sum(counts[::2]) / sum(seconds[::2]))
    note = f"they run {sum(seconds[1::2]) / sum(seconds):.1%} of the time; {sum(counts)} commits"
    stage.note("continuity", "throughput lost to the archive's checks", lost, unit="%", target=2.0, note=note)


@contextmanager
def _store(members: Members) -> Iterator[str]:
    """Runs restic's REST server, and yields its name."""
    name = f"{members.prefix}-store"
    docker(
        *("run", "--detach", "--name", name, "--network", members.prefix),
        *(f"--volume={members.scratch}/store:/data", Backup().store_image),
        *("rest-server", "--no-auth", "--path=/data", "--listen=:8000"),
    )
    try:
        yield name
    finally:
        docker("rm", "-f", "-v", name)


def _fill(members: Members, table: str) -> None:
    members.sql(
        1, f"CREATE TABLE {table} (id BIGINT AUTO_INCREMENT PRIMARY KEY, word VARCHAR(2048)) CHARSET ascii"
    )
    numbers = f"bench.seq_1_to_{ROWS}"
    for _ in range(TABLE_MIB * 512 // ROWS):
        rows = f"SELECT HEX(RANDOM_BYTES(1024)) FROM {numbers}"  # noqa: S608 -- both names are ours
        members.sql(1, f"INSERT INTO {table} (word) {rows}", seconds=300)


def _forget_logs(members: Members) -> None:
    """Purges the binary logs, which hold a second copy of all rows."""
    for n in (1, 2, 3):
        members.sql(n, "FLUSH BINARY LOGS")
        members.sql(n, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 HOUR")


def _measure(stage: Stage, members: Members, agents: Agents, store: str, mib: int) -> float:
    """Backs up the third member, as the youngest, and restores on the first. Returns the peak MiB."""
    size = f"{mib / 1024:.1f} GiB"

    def work() -> float:
        """CPU time, which is more reliable than the clock on a busy machine."""
        return sum(map(container_seconds, (agents.name(3), agents.name(1), store)))

    before = work()
    with Ledger(members, (1,)) as client, watched(agents.name(3), store) as memory:
        begun = time.monotonic()
        backup, counted = _job(agents, 3, "take", awaited="is in the repository")
        pause = client.longest_gap(begun)
    spent = [work() - before]
    _plain(agents, 3, "while [ -e /var/lib/mysql/.galera-swarm/backup/untidy ]; do sleep 0.5; done")
    before = work()
    with watched(agents.name(1), store) as further:
        _, restore = _job(agents, 1, "fetch", members.uuid(1), "-", "backup")
    spent.append(work() - before)
    agents.do(1, "ask", "settle")
    most = max(*memory, *further)
    stage.note("backup", f"{size}: memory of agent and store", most, unit="MiB", target=512.0)
    if mib < TABLES[-1] * TABLE_MIB:
        return most
    stage.note("backup", f"{size}: no write acknowledged", pause, target=1.0)
    stage.note("backup", f"{size}: checksums after the backup, for its restore test", counted - backup)
    for index, (what, n, took) in enumerate((("backup", 3, backup), ("restore", 1, restore))):
        before, floor = work(), _plain(agents, n, _FLOORS[what])
        used = f"processor time {spent[index]:.1f} s against {work() - before:.1f} s"
        note = f"{took:.1f} s against {floor:.1f} s; {used}"
        stage.note(
            "backup",
            f"{size}: {what} against zstd and openssl",
            took / floor,
            unit="times",
            target=1.3,
            note=note,
        )
    return most


def _job(agents: Agents, n: int, *words: str, awaited: str = "") -> tuple[float, float]:
    """The seconds until a job prints `awaited`, and until it ends.

    The agent is not polled meanwhile, since each request would cost it time.
    """
    job = f"/dev/shm/galera-swarm-jobs/{words[0]}"  # noqa: S108 -- in the container
    begun = time.monotonic()
    agents.do(n, "start", *words)
    took = [
        _plain(agents, n, script)
        for script in (
            f"until grep -qs '{awaited}' {job}/out || [ -e {job}/status ]; do sleep 0.2; done",
            f"until [ -e {job}/status ]; do sleep 0.2; done",
        )
    ]
    whole = time.monotonic() - begun
    status, _, output = agents.do(n, "look", words[0], "1").partition("\n")
    assert status == "0", f"{words[0]} failed: {output}"
    return whole - took[1], whole


def _plain(agents: Agents, n: int, script: str) -> float:
    """The duration of a script in an agent's container."""
    return timed(
        lambda: docker("exec", agents.name(n), "bash", "-o", "pipefail", "-ec", script, timeout=LIMIT_SECONDS)
    )


@contextmanager
def watched(*containers: str) -> Iterator[list[float]]:
    """Yields a list that gets the containers' summed peak memory in MiB when the block ends."""
    found: list[float] = []
    watches = [
        subprocess.Popen(
            ["docker", "exec", one, "sh", "-c", MOST, "sh", _ENOUGH, *_MEMORY],
            stdout=subprocess.PIPE,
            text=True,
        )
        for one in containers
    ]
    yield found
    for one in containers:
        docker("exec", one, "touch", _ENOUGH)
    found.append(sum(int(watch.communicate(timeout=30)[0]) for watch in watches) / 2**20)
