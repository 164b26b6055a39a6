"""Measures the binary log's replay, and what restore tests and the archive's checks cost the clients.

The setup is the product's: a load balancer, an agent beside each member, and restic's REST server on the
same disk.

Members and their agents are addressed by number. An agent's jobs are `take` (a backup), `fetch` (restore to a
target) and `prove` (a restore test); `look` prints a job's state.
`Stage` collects the results of `make bench`: `note` records one, with its upper limit as `target`.
"""

import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from itertools import pairwise
from pathlib import Path

from bench import cgroup
from bench.database import sysbench
from bench.production import plain_members
from bench.stage import Stage
from bench.timeline import Lines, show, timed_lines
from galera_swarm.settings.model.backup import Backup
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.backups import Agents
from tests.e2e.galera_service.default_cluster import balanced
from tests.e2e.galera_service.members import Members, docker
from tests.e2e.galera_service.random_sql import rows

TABLE_MIB = 200
#: Rows per statement. Each has 2 KiB, which compress to half.
ROWS = 10_240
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
    skips.check(own, path, line.domain, 0, own.config.spool / "bench", is_ddl=False)
    print()
"""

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
def _backed_up() -> Iterator[tuple[Members, Agents, sysbench.Access]]:
    """Yield three members after their first backup and restore test, their agents, and an account."""
    sysbench.build()
    with plain_members() as members, closing(Agents(members)) as agents, rest_store(members) as store:
        members.bootstrap(1, 2, 3)
        agents.secret("repository", f"rest:http://{store}:8000/first/")
        agents.start(1, 2, 3, more=SETTINGS)
        agents.await_first_test()
        with balanced(members) as balancers, sysbench.writer_account(balancers) as access:
            yield members, agents, access


def replay(stage: Stage) -> None:
    """Measure how much longer a restore to the newest transaction takes than one of the backup alone."""
    with _backed_up() as (members, agents, access):
        sysbench.make_tables(access)
        job(agents, 3, "take")
        written = sum(sysbench.write_for(access, seconds) * seconds for seconds in WRITE_SECONDS)
        targets = ("backup", agents.archived())
        alone, whole = (show(to, job(agents, 1, "fetch", members.uuid(1), "-", to)) for to in targets)
    share = (whole - alone) / sum(WRITE_SECONDS)
    note = f"{written:.0f} transactions in {whole - alone:.1f} s: {1 / share:.1f} times as fast as written"
    stage.note("replay", "replay against the time of writing", share, unit="times", target=1 / 8, note=note)
    stage.note("replay", "recovery time per hour of binary log", share * 3600, target=3600 / 8)


def restore_test(stage: Stage) -> None:
    """Measure client throughput with and without a restore test, alternating."""
    with _backed_up() as (members, agents, access):
        sysbench.prepare(access)
        _fill(members, f"{sysbench.ACCOUNT}.filling")
        job(agents, 3, "take")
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
    """Compare the throughput over a whole run with that between the checks.

    Separate runs vary by more than 2 %. `marks` has the time and the commits at each line that _CHECKS
    prints, so the even intervals are the pauses, and the odd ones are the checks.
    """
    with _backed_up() as (members, agents, access):
        agents.remove(1, 2)
        agents.start(3, more=["BACKUP_ARCHIVE_SECONDS=3600"])
        sysbench.prepare(access)
        python = ["docker", "exec", "-w", "/opt/galera-swarm-backup", agents.name(3), "/opt/restic/python"]
        with (
            sysbench.running(access),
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
def rest_store(members: Members) -> Iterator[str]:
    """Runs restic's REST server, and yields its name."""
    name = f"{members.prefix}-store"
    build_image(Backup().store_image)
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


def job(agents: Agents, n: int, *words: str) -> Lines:
    """Runs a job. The agent is not polled meanwhile, since each request would cost it time."""
    script = """/opt/galera-swarm-backup/do start "$@" && cd "/dev/shm/galera-swarm-jobs/$1" || exit
        flock -s alive true & tail -n +1 -f -s 0.1 --pid=$! out; [ "$(cat status)" = 0 ]"""
    return timed_lines(["docker", "exec", agents.name(n), "bash", "-c", script, "bash", *words])


@contextmanager
def watched(*containers: str) -> Iterator[list[float]]:
    """Yields a list that gets the containers' summed peak memory in MiB when the block ends."""
    found: list[float] = []
    watches = {}
    with tempfile.TemporaryDirectory() as room:
        # From outside, since a restore test ends its container.
        for pid in docker("inspect", "--format={{.State.Pid}}", *containers).split():
            words = [
                "sh",
                "-c",
                MOST,
                "sh",
                f"{room}/{pid}",
                *(f"/proc/{pid}/root{path}" for path in cgroup.MEMORY),
            ]
            watches[pid] = subprocess.Popen(words, stdout=subprocess.PIPE)
        try:
            yield found
        finally:
            for pid in watches:
                Path(room, pid).touch()
            peaks = [int(watch.communicate(timeout=30)[0]) for watch in watches.values()]
    assert all(peaks), "a container's memory could not be read"
    found.append(sum(peaks) / 2**20)
