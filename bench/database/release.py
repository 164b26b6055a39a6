"""Today's defaults beside 0.7.0 with load balancers: what one writer and current reads cost.

Both clusters run throughout, and take turns.
"""

import functools
import signal
import statistics
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import replace

from bench.database.beside import helper_pids, send
from bench.database.contest import Setup, in_sliced_turns, mean_of, ratio_error, with_tables
from bench.database.failover import kill_process, writing_site
from bench.database.slices import Side, in_slices
from bench.database.sysbench import build, running
from bench.stage import Stage
from components.load_balancer.config import READER_PORT
from tests.e2e.galera_service.default_cluster import NUMBERS, default_cluster
from tests.e2e.galera_service.members import Members, eventually

STEP, OURS, RELEASED = "release", "today", "0.7.0"
WRITE_TURNS, READ_SLICES, KILLS = 10, 20, 15
#: sysbench's workloads. A reader waits once for each transaction, so single reads are its worst case.
_READS = {"single reads": "oltp_point_select", "transactions of 14 reads": "oltp_read_only"}


def beside_release(stage: Stage) -> None:
    build()
    with ExitStack() as stack:
        clusters = {
            name: stack.enter_context(default_cluster(is_release=name == RELEASED))
            for name in (OURS, RELEASED)
        }
        setups = {name: stack.enter_context(with_tables(cluster)) for name, cluster in clusters.items()}
        _compare_writes(stage, setups)
        sides = {name: (clusters[name].members, setup) for name, setup in setups.items()}
        for what, work in _READS.items():
            for load, has_writer in (("idle", False), ("beside a writer", True)):
                rates = _read_rates(sides, work, has_writer=has_writer)
                title, note = f"{what}, {load}: ours for one of {RELEASED}", _listed(rates)
                stage.note(STEP, title, rates[OURS] / rates[RELEASED], unit="times", note=note)
        sites = {name: stack.enter_context(writing_site(cluster)) for name, cluster in clusters.items()}
        turns = [{name: site.pause_of(kill_process) for name, site in sites.items()} for _ in range(KILLS)]
        _note_pauses(stage, {name: sorted(turn[name] for turn in turns) for name in sites})


def _compare_writes(stage: Stage, setups: Mapping[str, Setup]) -> None:
    """A target is an upper limit, so the ratio is the inverse of our share."""
    turns = in_sliced_turns(setups, WRITE_TURNS)
    rates = {name: mean_of(found).rate for name, found in turns.items()}
    share, error = rates[OURS] / rates[RELEASED], ratio_error(turns[OURS], turns[RELEASED])
    note = f"ours is {share:.3f} times {error}; {_listed(rates)}"
    stage.note(
        STEP, f"writes of {RELEASED} for one of ours", 1 / share, unit="times", target=1 / 0.95, note=note
    )


def _read_rates(
    clusters: Mapping[str, tuple[Members, Setup]], work: str, *, has_writer: bool
) -> dict[str, float]:
    """Return the reads per second through each reader port. A writer runs only in its own side's slices."""
    with ExitStack() as stack:
        sides = {}
        for name, (members, setup) in clusters.items():
            writers = [stack.enter_context(running(setup.access, clients=1))] if has_writer else []
            enough = _reads(members) + 1000
            readers = stack.enter_context(running(replace(setup.access, port=READER_PORT), work))
            eventually("reads", functools.partial(_has_read, members, enough))
            send([readers, *writers], signal.SIGSTOP)
            sides[name] = Side(readers, [*helper_pids(setup.beside), *writers])
        before = {name: _reads(members) for name, (members, _) in clusters.items()}
        seconds = in_slices(sides, READ_SLICES)
        return {
            name: (_reads(members) - before[name]) / seconds[name] for name, (members, _) in clusters.items()
        }


def _reads(members: Members) -> int:
    """The writing workload has no SELECT, and the members' own are a few in a second."""
    return sum(int(str(members.sql(n, "SHOW GLOBAL STATUS LIKE 'Com_select'")[0][1])) for n in NUMBERS)


def _has_read(members: Members, count: int) -> bool:
    return _reads(members) >= count


def _note_pauses(stage: Stage, pauses: Mapping[str, list[float]]) -> None:
    medians = {name: statistics.median(found) for name, found in pauses.items()}
    for name, found in pauses.items():
        listed = " ".join(f"{pause:.2f}" for pause in found)
        stage.note(STEP, f"{name}: median write pause of a kill", medians[name], note=listed)
    stage.ratio(STEP, f"our write pause against that of {RELEASED}", medians[OURS], medians[RELEASED], 1.25)


def _listed(rates: Mapping[str, float]) -> str:
    return ", ".join(f"{name}: {rate:.0f} a second" for name, rate in rates.items())
