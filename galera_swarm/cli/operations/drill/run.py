"""Runs `galera-swarm drill`: creates a test database, silences alerts, injects failures, and cleans up."""

import secrets
import signal
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from galera_swarm.cli.client.readiness import Readiness
from galera_swarm.cli.operations.drill.access import Access
from galera_swarm.cli.operations.drill.plan import QUORUM_ALERTS, Step
from galera_swarm.cli.operations.drill.report import FAILED, INCOMPLETE, SKIPPED, Outcome, exit_status
from galera_swarm.cli.operations.drill.steps import ERRORS, Steps
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.planned_work import planned_work
from galera_swarm.workstation.progress import step as progress
from providers.galera.sql import rows
from providers.patience import START_SECONDS, Patience

#: A random suffix follows, so the drill never takes over a database that exists.
PREFIX = "galera_swarm_drill_"


class Signals:
    """Within this context, Ctrl-C, SIGTERM and SIGHUP interrupt only `interruptible` blocks, once each."""

    def __init__(self) -> None:
        self._is_pending = self._is_armed = False

    def __enter__(self) -> Signals:
        # An ignored signal stays ignored, as under `nohup`.
        numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
        handled = [number for number in numbers if signal.getsignal(number) != signal.SIG_IGN]
        self._before = {number: signal.signal(number, self._handle) for number in handled}
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._before.items():
            signal.signal(number, handler)

    @contextmanager
    def interruptible(self) -> Iterator[None]:
        """Let signals interrupt the block. Raises KeyboardInterrupt, also for a signal that came before."""
        self._is_armed = True
        try:
            if self._is_pending:
                self._handle()
            yield
        finally:
            self._is_armed = False

    def _handle(self, *_: object) -> None:
        self._is_pending = True
        if self._is_armed:
            self._is_armed = False
            raise KeyboardInterrupt


class _UnsuccessfulError(Exception):
    """Makes the enclosing block end as failed, so that alerts are no longer silenced or a step is marked."""


@dataclass(frozen=True)
class Result:
    """The outcomes of a drill. is_clean: the drill's databases were dropped."""

    outcomes: list[Outcome]
    is_clean: bool


def drill(stack: str, access: Access, plan: Sequence[Step], readiness: Callable[[], Readiness]) -> Result:
    """Run the drill. Raises one of `ERRORS` if it cannot begin, and KeyboardInterrupt after cleaning up."""
    steps = Steps(stack=stack, access=access, database=PREFIX + secrets.token_hex(6), readiness=readiness)
    stops = any(step.stops for step in plan)
    also = [alert for step in plan for service, alert in QUORUM_ALERTS.items() if service in step.endangers]
    with (
        Signals() as signals,
        suppress(_UnsuccessfulError),
        planned_work(access.outputs, "drill", stops_database=stops, also=also, required=True),
    ):
        try:
            _create(steps)
            # As a decorator, it is entered for each step, so that even a swallowed interrupt stops the next.
            outcomes = run_steps(plan, signals.interruptible()(steps.run))
        finally:
            is_clean = _clean_up(steps)
        if exit_status(outcomes):
            raise _UnsuccessfulError
    return Result(outcomes, is_clean)


def run_steps(plan: Sequence[Step], run: Callable[[Step], Outcome]) -> list[Outcome]:
    """Run the steps in order. No further failure is injected into a stack whose state is in doubt."""
    outcomes: list[Outcome] = []
    for step in plan:
        stopped = [
            f"the drill stopped at {outcome.step}"
            for outcome in outcomes
            if outcome.result in (FAILED, INCOMPLETE)
        ]
        if reason := step.skipped or "".join(stopped):
            outcomes.append(Outcome(step=step.name, result=SKIPPED, detail=reason))
            continue
        with suppress(_UnsuccessfulError), progress(step.name):
            outcomes.append(run(step))
            if exit_status(outcomes):
                raise _UnsuccessfulError
    return outcomes


def _create(steps: Steps) -> None:
    with steps.access.sql_on(next(iter(steps.access.members))) as connection:
        for (name,) in rows(connection, "SHOW DATABASES"):
            if name.startswith(PREFIX):
                _print_notice(
                    f"warning: the database {name!r} may be left from a killed drill; if so, drop it"
                )
        rows(connection, f"CREATE DATABASE {steps.database}")
        rows(connection, f"CREATE TABLE {steps.database}.entries (n INT PRIMARY KEY) ENGINE = InnoDB")


def _clean_up(steps: Steps) -> bool:
    """Drop the drill's databases, waiting for a cluster that is still recovering.

    An absent member drops them when it rejoins.
    """
    names, reason = (steps.database, steps.request.into), ""
    _print_notice(
        f"cleaning up; if the cluster is down, this waits for it for up to {START_SECONDS // 60} minutes"
    )
    try:
        steps.stop_restore()
        for _ in Patience(START_SECONDS).pauses():
            for member in steps.access.members:
                try:
                    with steps.access.sql_on(member) as connection:
                        for name in names:
                            rows(connection, f"DROP DATABASE IF EXISTS {name}")
                        if not {name for (name,) in rows(connection, "SHOW DATABASES")} & {*names}:
                            return True
                except ERRORS as exc:
                    reason = str(exc)
    except OperationError as exc:
        reason = str(exc)
    statements = "; ".join(f"DROP DATABASE IF EXISTS {name}" for name in names)
    _print_notice(
        f'the cleanup failed: {reason}\nrun: galera-swarm sql --stack {steps.stack} -e "{statements}"'
    )
    return False


def _print_notice(text: str) -> None:
    with suppress(OSError):  # after SIGHUP the terminal is gone
        print(text, file=sys.stderr, flush=True)
