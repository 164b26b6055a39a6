"""Compares the sizes that `database.autoSize` derives with the fixed ones, in alternating slices.

The sizes are server settings such as the redo log and the gcache. `our_cluster` yields the members and a
`Setup`, the access for sysbench. The two clusters' clients run alternately, for half a second (a slice) each.
A turn consists of SLICES such pairs, and its `rate` is in transactions per second.
"""

from collections.abc import Mapping
from dataclasses import replace

from bench.database.contest import Setup, in_sliced_turns, mean_of, our_cluster, ratio_error
from bench.database.sysbench import ACCOUNT, build, make_tables
from bench.stage import Stage
from galera_swarm.settings import sizing
from galera_swarm.settings.model import StackConfig
from tests.e2e.galera_service.members import Members

#: Both sides get this buffer pool instead of the derived one, so that five times as much loads quickly.
POOL_MB = 32
_TABLES, _ROW_BYTES = 4, 240
TURNS, SLICES = 5, 8


def sizes(stage: Stage) -> None:
    """Measure clusters of three members, sized for the default server: 2 cores, 4 GB of memory and a 25 GB
    disk.
    """
    build()
    settings = [f"{name}={value}" for name, value in sizing.environment(StackConfig()).items()]
    pool = f"innodb_buffer_pool_size={POOL_MB}M\n"
    with our_cluster(my_cnf=pool) as fixed, our_cluster(my_cnf=pool, settings=settings) as derived:
        _compare(stage, "data within the buffer pool", {"fixed": fixed[1], "derived": derived[1]})
        large = {"fixed": _enlarged(*fixed), "derived": _enlarged(*derived)}
        _compare(stage, "data five times the buffer pool", large)


def _enlarged(members: Members, setup: Setup) -> Setup:
    members.sql(1, f"DROP TABLE {ACCOUNT}.sbtest1")
    access = replace(setup.access, tables=_TABLES, rows=(5 * POOL_MB << 20) // _ROW_BYTES // _TABLES)
    make_tables(access)
    stored_mb = int(members.inside(1, f"du -sm /var/lib/mysql/{ACCOUNT}").split()[0])
    assert stored_mb >= 5 * POOL_MB, f"the tables have only {stored_mb} MB"
    return replace(setup, access=access)


def _compare(stage: Stage, what: str, setups: Mapping[str, Setup]) -> None:
    turns = in_sliced_turns(setups, TURNS, SLICES)
    error = ratio_error(turns["derived"], turns["fixed"])
    times = mean_of(turns["fixed"]).rate / mean_of(turns["derived"]).rate
    title = f"{what}: writes with fixed sizes relative to derived ones"
    stage.note("sizing", title, times, unit="times", target=1.0, note=error)
