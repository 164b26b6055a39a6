"""Measures what the binary log of backups costs, how much of that is its sync, and what safe tuning gains.

A `Setup` is a cluster to measure with sysbench, and its `meanwhile` is a context that is active during its
turns. Each turn yields a `rate` (transactions per second) and `work` (CPU seconds per transaction).
"""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from bench.database.contest import Setup, in_turns, mean_of, our_cluster, with_variables
from bench.database.sysbench import build
from bench.stage import Stage
from galera_swarm.settings.model.backup import Backup
from tests.e2e.galera_service.members import Members

TURNS = 4
_PLAIN = "without the binary log"
#: Global variables to try. The last two lose transactions in a power cut, and only show the cost of a sync.
_VARIANTS = {
    "with the binary log": {},
    "with 16 appliers": {"wsrep_slave_threads": 16},
    "waiting 0.5 ms for a group commit": {"binlog_commit_wait_count": 4, "binlog_commit_wait_usec": 500},
    "without the binary log's sync (unsafe)": {"sync_binlog": 0},
    "without any sync (unsafe)": {"sync_binlog": 0, "innodb_flush_log_at_trx_commit": 2},
}
_COUNTERS = ("wsrep_last_committed", "Innodb_data_fsyncs", "Binlog_group_commits")


def binary_log(stage: Stage) -> None:
    """Measure throughput, and for each transaction the CPU time and the syncs of three members."""
    build()
    options = Backup(enabled=True).server_options("")
    counts = {name: Counter[str]() for name in (_PLAIN, *_VARIANTS)}
    with our_cluster() as (unlogged, plain), our_cluster(my_cnf=options) as (members, logged):
        setups = {_PLAIN: _counted(plain, unlogged, counts[_PLAIN])}
        for name, variables in _VARIANTS.items():
            setups[name] = _counted(with_variables(logged, members, **variables), members, counts[name])
        turns = in_turns(setups, TURNS)
    base = mean_of(turns[_PLAIN])
    for name, count in counts.items():
        found = mean_of(turns[name])
        commits, syncs, groups = (count[counter] for counter in _COUNTERS)
        each = [turn.rate / other.rate for turn, other in zip(turns[name], turns[_PLAIN], strict=True)]
        note = (
            f"{min(each):.2f} to {max(each):.2f}; CPU {found.work / base.work:.2f} times; for each commit"
            f" {syncs / commits:.2f} InnoDB syncs and {groups / commits:.2f} binary log writes"
        )
        stage.note("binary-log", f"writes {name}", found.rate / base.rate, unit="times", note=note)


def _counted(setup: Setup, members: Members, count: Counter[str]) -> Setup:
    """Return the same setup, which also adds the increase of the members' counters to `count`."""

    def read() -> Counter[str]:
        found = Counter[str]()
        for n in members.started:
            for name, value in members.sql(n, f"SHOW GLOBAL STATUS WHERE Variable_name IN {_COUNTERS}"):
                found[str(name)] += int(str(value))
        return found

    @contextmanager
    def meanwhile() -> Iterator[None]:
        with setup.meanwhile():
            before = read()
            yield
            count.update(read() - before)

    return replace(setup, meanwhile=meanwhile)
