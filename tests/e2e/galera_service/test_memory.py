"""A job that needs too much memory loses its sessions, and a server that thrashes all the same is killed."""

import contextlib
import re
import time
from collections.abc import Iterator

import pymysql
import pytest

from components.host.script import shell
from galera_swarm.settings.model.backup import Backup
from providers.galera.reports import Report, parse_report
from tests.e2e.cloud import build_image
from tests.e2e.galera_service import hungry_jobs
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.hungry_jobs import ACCOUNT, JOBS, limit_memory
from tests.e2e.galera_service.members import (
    DEFAULT_TIMEOUTS,
    IMAGE,
    RUN_DIR,
    Ledger,
    Members,
    docker,
    eventually,
)
from tests.e2e.ledger import Connection

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

NUMBERS = (1, 2, 3)
LIMIT_MB = 600
#: Keeps reading pages of a file that does not fit into its memory.
FAKE_THRASHING_SERVER = """
import mmap, random, time
with open("/program", "w+b") as file:
    file.truncate(1 << 30)
    pages = mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ)
pages.madvise(mmap.MADV_RANDOM)
while True:
    pages[random.randrange(1 << 30)]
    time.sleep(0.002)
"""


@pytest.fixture(scope="module")
def cluster(
    database_image: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Members]:
    made = Members(tmp_path_factory.mktemp("memory"), settings=DEFAULT_TIMEOUTS)
    (made.scratch / "user.cnf").write_text(f"[mysqld]\ninnodb_buffer_pool_size={LIMIT_MB // 2}M\n")
    for members in closed_at_the_end(made, request):
        members.bootstrap(*NUMBERS)
        hungry_jobs.create_account(members)
        for n in NUMBERS:
            limit_memory(members, n, LIMIT_MB)
        yield members


#: Those of the tests before. Each begins with its time.
EARLIER_INCIDENTS = set[str]()


@pytest.fixture
def members(cluster: Members) -> Members:
    cluster.synced(*NUMBERS)
    EARLIER_INCIDENTS.add(cluster.state(1, "incident"))
    hungry_jobs.await_guard(cluster, 1)
    return cluster


def incident(members: Members) -> Report:
    last = members.state(1, "incident")
    return parse_report("" if last in EARLIER_INCIDENTS else last)


def used_mb(members: Members) -> int:
    statistics = members.inside(1, "cd /sys/fs/cgroup; cat memory.stat || cat memory/memory.stat")
    return int(re.findall(r"^(?:anon|total_rss) (\d+)", statistics, re.MULTILINE)[0]) >> 20


def test_the_buffer_pool_and_the_page_cache_count_against_no_session(members: Members) -> None:
    """The session fills the pool until the reserve is in use, and the page cache takes the rest."""
    limit_memory(members, 1, used_mb(members) + 150)
    try:
        with members.connection(1, 120) as session, session.cursor() as cursor:
            cursor.execute(f"USE {ACCOUNT}")
            cursor.execute("CREATE TEMPORARY TABLE wide (text BINARY(250)) ENGINE = InnoDB")

            def is_short() -> bool:
                cursor.execute("INSERT INTO wide SELECT seq FROM seq_1_to_20000")
                return bool(members.inside(1, f"cat {RUN_DIR}/memory_short"))

            eventually("memory is short", is_short)
            is_short()
            is_short()
    finally:
        limit_memory(members, 1, LIMIT_MB)
    assert not incident(members).code


@pytest.mark.parametrize("job", JOBS)
def test_a_retried_job_loses_its_sessions_and_nobody_else_does(members: Members, job: str) -> None:
    view = members.status(1)["wsrep_cluster_conf_id"]
    with Ledger(members, (1,)) as ledger, members.connection(1, 60) as bystander:
        since = time.monotonic()
        for _ in range(10):
            assert hungry_jobs.run(JOBS[job], members.address(1)), "the job should not fit"
        bystander.ping(reconnect=False)
        print(f"{job}: no write for {ledger.longest_gap(since):.1f} s; {used_mb(members)} MB in use")
    eventually("the report", lambda: incident(members).code == "memory-short")
    assert f"of the account {ACCOUNT} " in incident(members).text
    assert "other account" not in members.evidence(1)
    assert members.status(1)["wsrep_cluster_conf_id"] == view
    ledger.verify(1)


@pytest.mark.parametrize("statements", [1, 4])
def test_a_burst_of_sessions_that_fit_loses_none(members: Members, statements: int) -> None:
    """After a failover, a whole pool takes the 4 MB that the sizing grants each connection."""
    count = 85
    pool = [Connection(host=members.address(1), user=ACCOUNT, password="word") for _ in range(count)]
    limit = used_mb(members) + count * 4 + 160  # The reserve takes about 75 MB.
    limit_memory(members, 1, limit)
    try:
        for number in range(statements):
            for session in pool:
                session.query(f"SET @v{number} = REPEAT('x', {(4 << 20) // statements})")
        print(f"{used_mb(members)} of {limit} MB in use")
        for session in pool:
            session.ping(reconnect=False)
    finally:
        for session in pool:
            session.close()
        eventually("free memory", lambda: used_mb(members) < LIMIT_MB - 140)
        limit_memory(members, 1, LIMIT_MB)
    assert not incident(members).code


def test_the_guard_outranks_clients_and_the_server_has_no_capability(members: Members) -> None:
    ((thread,),) = members.sql(1, hungry_jobs.GUARD_SESSION.replace("SELECT 1", "SELECT tid"))
    assert members.inside(1, f"cut -d ' ' -f 19 /proc/{thread}/task/{thread}/stat") == "-20"
    supervisor = members.inside(1, f"cat /proc/{members.supervisor(1)}/task/*/status")
    assert set(re.findall(r"Cap(?:Prm|Eff):\s0*(\w+)", supervisor)) == {"800002"}  # SYS_NICE, DAC_OVERRIDE
    server = members.inside(1, f"cat /proc/{thread}/status")
    assert set(re.findall(r"Cap(?:Prm|Eff):\s(\w+)", server)) == {"0" * 16}


def test_an_idle_session_answers_for_its_memory_table(members: Members) -> None:
    """The guard renews its baseline before another session takes the last memory."""
    hoarder = Connection(host=members.address(1), user=ACCOUNT, password="word", database=ACCOUNT)
    with hoarder, members.connection(1, 60) as latecomer:
        hoarder.query("SET max_heap_table_size = 4 << 30")
        hoarder.query("CREATE TEMPORARY TABLE copy (text BINARY(250)) ENGINE = MEMORY")
        while used_mb(members) < LIMIT_MB - 140:
            hoarder.query("INSERT INTO copy SELECT seq FROM seq_1_to_60000")
        idle_seconds = f"SELECT time FROM information_schema.processlist WHERE id = {hoarder.thread_id()}"
        eventually("two more baselines", lambda: int(str(members.sql(1, idle_seconds)[0][0])) > 11)
        for number in range(20):
            latecomer.query(f"SET @v{number} = REPEAT('x', 5000000)")
        eventually("the report", lambda: incident(members).code == "memory-short")
        assert f"1 session(s) of the account {ACCOUNT} " in incident(members).text
        latecomer.ping(reconnect=False)


def test_a_server_that_is_killed_for_memory_rejoins_and_says_why(members: Members) -> None:
    """Sessions of our own accounts are spared, so the kernel or the watch has to kill the server."""
    members.await_lifelines(*NUMBERS)
    with Ledger(members, (2,)) as ledger, watched_from_outside(members.name(1)):
        session = Connection(
            host=members.address(1), user="galera_swarm_agent", password=members.password.encode()
        )
        with session, session.cursor() as cursor, pytest.raises(pymysql.OperationalError):
            list(map(cursor.execute, hungry_jobs.variables(1200)))
        eventually("the report", lambda: incident(members).code == "memory-killed")
        print(f"Synced after {members.synced(*NUMBERS):.0f} s")
    ledger.verify(*NUMBERS)
    assert "Evicted galera-1" in members.evidence(2) + members.evidence(3)


def test_a_server_that_thrashes_is_killed_from_outside(members: Members) -> None:
    """The kernel kills a real server at once on some file systems, so a fake produces the page faults."""
    name, image = f"{members.prefix}-thrashing", Backup().agent_image
    build_image(image)
    start = f'mkdir {RUN_DIR}; : >{RUN_DIR}/was_primary; ln -s "$(command -v python3)" /mariadbd'
    start += '; /mariadbd -c "$0"; echo $?'
    docker("run", "--detach", "--name", name, "--memory=32m", image, "sh", "-c", start, FAKE_THRASHING_SERVER)
    try:
        with watched_from_outside(name) as watch:
            eventually("the kill", lambda: docker("logs", name) == "137")
            assert "killing the database server" in docker("logs", watch)
    finally:
        docker("rm", "--force", name)


@contextlib.contextmanager
def watched_from_outside(container: str) -> Iterator[str]:
    """Runs the watch of galera-swarm-priority where it sees only that container, outside its memory limit."""
    name, script = f"{container}-watch", f"{shell('thrashing')}\nwatch_for_thrashing 2>&1"
    docker(
        *("run", "--detach", "--name", name, f"--pid=container:{container}", "--cap-add=SYS_PTRACE"),
        *("--memory=64m", "--entrypoint=bash", IMAGE, "-c", script),
    )
    try:
        yield name
    finally:
        docker("rm", "--force", "--volumes", name)
