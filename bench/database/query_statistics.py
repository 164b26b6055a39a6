"""The overhead of `database.queryStatistics`: alternating sysbench runs with the setting on and off."""

import statistics
from collections.abc import Callable

from bench.database.beside import SERVER, server_seconds
from bench.database.contest import TURNS, Setup, Turn, our_cluster
from bench.database.sysbench import SECONDS, Access, build, reading_transactions, writing_transactions
from bench.stage import Stage
from galera_swarm.settings.model.database import Database
from tests.e2e.galera_service.members import docker


def query_statistics(stage: Stage) -> None:
    """Record memory, throughput and CPU time per transaction; the last is least affected by other load.

    Memory and CPU time are the writer's, since the other members run no statements.
    """
    build()
    with (
        our_cluster() as (_, off),
        our_cluster(Database.model_validate({"queryStatistics": True})) as (_, on),
    ):
        more = _memory(on.members[0]) - _memory(off.members[0])
        stage.note("queries", "more memory for each member", more, unit="MiB")
        for what, measure in (("reading", reading_transactions), ("writing", writing_transactions)):
            throughput_lost, cpu_added = [], []
            for turn in range(TURNS):
                order = (off, on) if turn % 2 else (on, off)
                found = {setup is on: _turn(setup, measure) for setup in order}
                throughput_lost.append(100 * (1 - found[True].rate / found[False].rate))
                cpu_added.append(100 * (found[True].work / found[False].work - 1))
            for title, each in (
                ("throughput lost", throughput_lost),
                ("more CPU for each transaction", cpu_added),
            ):
                spread = f"{min(each):.0f} to {max(each):.0f} in {TURNS} turns"
                stage.note("queries", f"{what}: {title}", statistics.median(each), unit="%", note=spread)


def _turn(setup: Setup, measure: Callable[[Access], float]) -> Turn:
    before, rate = server_seconds(setup.members[0]), measure(setup.access)
    return Turn(rate, (server_seconds(setup.members[0]) - before) / (rate * SECONDS))


def _memory(container: str) -> float:
    """Return the resident memory of the container's database server, in MiB."""
    rows = [line.split() for line in docker("top", container, "-eo", "pid,rss,comm").splitlines()]
    return next(int(row[1]) for row in rows if row[2] == SERVER) / 1024
