"""Compares the throughput of our members with the same image in its stock configuration.

They run in short alternating turns, so that other load on the machine affects all of them alike.
In a sliced turn, the setups' clients alternate every half second. Helpers are a container's processes other
than the database server. `Stage.note` records a result, with its upper limit as `target`.
"""

import functools
import math
import signal
import statistics
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from dataclasses import dataclass, replace

import pymysql

from bench.database.beside import helper_cpu_percent, helper_pids, helpers_paused, send, server_seconds
from bench.database.slices import Side, in_slices
from bench.database.stock import StockCluster
from bench.database.sysbench import (
    ACCOUNT,
    CLIENTS,
    SECONDS,
    Access,
    SysbenchError,
    account,
    build,
    make_tables,
    running,
    writer_account,
    writing_transactions,
)
from bench.stage import Stage
from galera_swarm.settings.model.database import Database
from tests.e2e.galera_service.balancers import IMAGE as BALANCER
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.default_cluster import DEFAULTS, NUMBERS, default_cluster
from tests.e2e.galera_service.members import Members, eventually
from tests.e2e.ledger import Endpoint, ask

#: Two long-term release series of MariaDB.
IMAGES = ("mariadb:10.11", "mariadb:11.8")
#: Turns for each setup.
TURNS = 7
#: For ours against stock, which are measured as a pair so that both have had the same load. Whole turns vary
#: by up to a quarter, and the target is a twentieth, so these turns are cut into slices.
PAIRED_TURNS, SLICES = 14, 16
#: Attempts at one turn.
ATTEMPTS = 3
UNIT = "a second"
#: The names of the setups in the results.
OURS, THEIRS = "through the writer's port", "as shipped upstream, through a load balancer"
DIRECT = "at the member itself"
LAZY = "with innodb_flush_log_at_trx_commit=2"


@dataclass(frozen=True)
class Setup:
    """A setup to measure: access to a writing member, and the containers whose servers do the work.

    beside: containers that also run other processes. meanwhile: a context that is active only while this
    setup is measured.
    """

    access: Access
    members: Sequence[str]
    beside: Sequence[str] = ()
    meanwhile: Callable[[], AbstractContextManager[None]] = nullcontext


@dataclass(frozen=True)
class Turn:
    """Transactions per second, and the CPU seconds of all servers per transaction."""

    rate: float
    work: float


def contest(stage: Stage) -> None:
    """Measure the write transactions of 8 clients for each release series, and the cost of full
    durability.
    """
    build()
    for image in IMAGES:
        with our_cluster(Database.model_validate({"image": image})) as (members, ours):
            beside = helper_cpu_percent(ours.members)
            stage.note(
                "sql",
                f"{image}: what a member does beside its server",
                beside,
                unit="% of a core",
                target=5.0,
            )
            with _stock_cluster(image) as theirs:
                _note_pair(stage, image, in_sliced_turns({OURS: ours, THEIRS: theirs}))
            others = {
                DIRECT: replace(ours, access=replace(ours.access, host=members.address(1), port=3306)),
                LAZY: with_variables(ours, members, innodb_flush_log_at_trx_commit=2),
            }
            turns = in_turns({OURS: ours, **others})
        for what in others:
            times = mean_of(turns[what]).rate / mean_of(turns[OURS]).rate
            stage.note("sql", f"{image}: transactions {what}, for one {OURS}", times, unit="times")


def _note_pair(stage: Stage, image: str, turns: Mapping[str, list[Turn]]) -> None:
    ours, theirs = mean_of(turns[OURS]), mean_of(turns[THEIRS])
    for what, found in ((OURS, ours), (THEIRS, theirs)):
        stage.note("sql", f"{image}: writing transactions {what}", found.rate, unit=UNIT)
    error = ratio_error(turns[THEIRS], turns[OURS])
    for what, times, note in (
        ("their transactions for one of ours", theirs.rate / ours.rate, error),
        ("our servers' work for one against theirs", ours.work / theirs.work, ""),
    ):
        stage.note("sql", f"{image}: {what}", times, unit="times", target=1.05, note=note)


def ratio_error(dividends: Sequence[Turn], divisors: Sequence[Turn]) -> str:
    """Return the standard error of the ratio of two setups' rates."""
    each = [one.rate / other.rate for one, other in zip(dividends, divisors, strict=True)]
    return f"± {statistics.stdev(each) / math.sqrt(len(each)):.3f} in {len(each)} turns"


def mean_of(turns: Sequence[Turn]) -> Turn:
    """Return the mean of the turns. A median would ignore a turn in which the server flushes its pages."""
    rates = [turn.rate for turn in turns]
    return Turn(statistics.fmean(rates), statistics.fmean([turn.work for turn in turns], weights=rates))


def in_turns(setups: Mapping[str, Setup], turns: int = TURNS) -> dict[str, list[Turn]]:
    """Return each setup's results, turn by turn; every second turn runs them in reverse order.

    Of the other setups, only the servers run meanwhile. An extra first turn warms up, and does not count.
    """
    beside = {container for setup in setups.values() for container in setup.beside}
    order, found = list(setups), {name: list[Turn]() for name in setups}
    for turn in range(turns + 1):
        for name in order if turn % 2 else order[::-1]:
            setup = setups[name]
            with helpers_paused(sorted(beside - {*setup.beside})), setup.meanwhile():
                found[name].append(_measured(setup))
    return {name: all_turns[1:] for name, all_turns in found.items()}


def in_sliced_turns(
    setups: Mapping[str, Setup], turns: int = PAIRED_TURNS, slices: int = SLICES
) -> dict[str, list[Turn]]:
    """Return results as `in_turns` does, but let the setups share each turn, slice by slice."""
    found = []
    for turn in range(turns + 1):
        ordered = dict(setups.items() if turn % 2 else reversed([*setups.items()]))
        found.append(_attempted(functools.partial(_sliced_turn, ordered, slices), *setups.values()))
    return {name: [turn[name] for turn in found[1:]] for name in setups}


def _sliced_turn(setups: Mapping[str, Setup], slices: int) -> dict[str, Turn]:
    with ExitStack() as stack:
        sides = {}
        for name, setup in setups.items():
            enough = _committed(setup.access) + CLIENTS
            clients = stack.enter_context(running(setup.access))
            eventually("transactions", functools.partial(_has_committed, setup.access, enough))
            send([clients], signal.SIGSTOP)
            sides[name] = Side(clients, helper_pids(setup.beside))
        before = {name: _done(setup) for name, setup in setups.items()}
        seconds = in_slices(sides, slices)
        after = {name: _done(setup) for name, setup in setups.items()}
    turns = {}
    for name in setups:
        count, work = (now - then for now, then in zip(after[name], before[name], strict=True))
        turns[name] = Turn(count / seconds[name], work / count)
    return turns


def _done(setup: Setup) -> tuple[float, float]:
    """Return the transactions and the servers' CPU seconds so far."""
    _await_access(setup)
    return _committed(setup.access), sum(map(server_seconds, setup.members))


def _has_committed(access: Access, count: int) -> bool:
    return _committed(access) >= count


def _committed(access: Access) -> int:
    query = "SHOW GLOBAL STATUS LIKE 'wsrep_last_committed'"
    return int(ask(Endpoint("", access.host, access.port), access.password, query, user=ACCOUNT)[0][1])


def _measured(setup: Setup) -> Turn:
    def turn() -> Turn:
        before = sum(map(server_seconds, setup.members))
        rate = writing_transactions(setup.access)
        return Turn(rate, (sum(map(server_seconds, setup.members)) - before) / (rate * SECONDS))

    return _attempted(turn, setup)


def _attempted[Found](measure: Callable[[], Found], *setups: Setup) -> Found:
    """Measures with retries, since members of an overloaded machine lose each other and drop clients."""
    reason = SysbenchError("not measured")
    for _ in range(ATTEMPTS):
        for setup in setups:
            _await_access(setup)
        try:
            return measure()
        except SysbenchError as exc:
            reason = exc
    raise reason


def _await_access(setup: Setup) -> None:
    eventually("a way to the database", functools.partial(_answers, setup.access))


def _answers(access: Access) -> bool:
    try:
        ask(Endpoint("", access.host, access.port), access.password, "SELECT 1", user=ACCOUNT)
    except pymysql.Error, OSError:
        return False
    return True


def with_variables(setup: Setup, members: Members, **variables: int) -> Setup:
    """Return the same setup, with these global variables set on all members while it is measured."""

    def assign(values: Mapping[str, object]) -> None:
        for n in members.started:
            for name, value in values.items():
                members.sql(n, f"SET GLOBAL {name} = {value}")

    @contextmanager
    def meanwhile() -> Iterator[None]:
        before = {name: members.sql(1, f"SELECT @@GLOBAL.{name}")[0][0] for name in variables}
        try:
            assign(variables)
            yield
        finally:
            assign(before)

    return replace(setup, meanwhile=meanwhile)


@contextmanager
def our_cluster(
    database: Database = DEFAULTS, *, my_cnf: str = "", settings: Sequence[str] = ()
) -> Iterator[tuple[Members, Setup]]:
    """Yield the members of a `default_cluster` with the tables, and access through their load balancer."""
    with (
        default_cluster(database, settings=settings, my_cnf=my_cnf) as balancers,
        with_tables(balancers) as setup,
    ):
        yield balancers.members, setup


@contextmanager
def with_tables(balancers: Balancers) -> Iterator[Setup]:
    """Yield access to new tables through the writer port."""
    with writer_account(balancers) as access:
        make_tables(access)
        names = [balancers.members.name(n) for n in NUMBERS]
        yield Setup(access, names, beside=[*names, balancers.name(1)])


@contextmanager
def _stock_cluster(image: str) -> Iterator[Setup]:
    """Yield the same setup with stock members."""
    cluster = StockCluster(image)
    with ExitStack() as stack:
        stack.callback(cluster.close)
        cluster.start()
        access = stack.enter_context(account(cluster.run_sql, cluster.balance(BALANCER), 3306))
        make_tables(access)
        yield Setup(access, [cluster.name(n) for n in (1, 2, 3)])
