"""Measures what the scheduled comparison of rows costs writing clients, while it always has work."""

import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise

from bench.database.contest import our_cluster
from bench.database.sysbench import build, write_for
from bench.stage import Stage
from tests.e2e.galera_service.checks import checked
from tests.e2e.galera_service.members import Members

#: More than the agent reads in the time of the measurement.
_ROWS, _BATCH = 3_000_000, 100_000
_SECONDS, _SAMPLE_SECONDS = 200, 0.25
#: The commits so far, and whether the agent of `cluster-checks` is comparing. Idle, it has only one session.
_SAMPLE = """SELECT variable_value,
    (SELECT COUNT(*) > 1 FROM information_schema.processlist WHERE user = 'galera_swarm_agent')
    FROM information_schema.global_status WHERE variable_name = 'wsrep_local_commits'"""


def row_comparison(stage: Stage) -> None:
    """Compare the throughput of the whole run with that while the agent is idle.

    Separate runs vary too much.
    """
    build()
    with our_cluster() as (members, setup):
        members.sql(1, "CREATE DATABASE big")
        members.sql(1, "CREATE TABLE big.t (id INT PRIMARY KEY, text CHAR(32))")
        for first in range(1, _ROWS, _BATCH):
            numbers = f"big.seq_{first}_to_{first + _BATCH - 1}"
            members.sql(1, f"INSERT INTO big.t SELECT seq, MD5(seq) FROM {numbers}")  # noqa: S608
        with checked(members, is_hasty=False) as checks, ThreadPoolExecutor() as pool:
            clients = pool.submit(write_for, setup.access, _SECONDS + 10)
            rates = _rates(members)
            clients.result()
            note = "the pass ended early" if checks.report().rows.time else ""
    resting = [rate for rate, is_working in rates if not is_working]
    lost = 100 * (1 - statistics.mean(rate for rate, _ in rates) / statistics.mean(resting))
    stage.note("rows", "share of the time that it works", 100 * (1 - len(resting) / len(rates)), unit="%")
    stage.note("rows", "write throughput lost", lost, unit="%", target=5, note=note)


def _rates(members: Members) -> list[tuple[float, bool]]:
    """Return the commits per second of each interval, and whether the agent worked at either end of it."""
    time.sleep(5)  # the clients start
    samples = []
    with members.connection(1, 60) as session, session.cursor() as cursor:
        for _ in range(int(_SECONDS / _SAMPLE_SECONDS)):
            cursor.execute(_SAMPLE)
            ((commits, is_working),) = cursor.fetchall()
            samples.append((time.monotonic(), int(commits), bool(is_working)))
            time.sleep(_SAMPLE_SECONDS - time.monotonic() % _SAMPLE_SECONDS)
    return [((b[1] - a[1]) / (b[0] - a[0]), a[2] or b[2]) for a, b in pairwise(samples)]
