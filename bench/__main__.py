"""`make bench`: measures each command on a stack of its own, prints a table and writes JSON."""

import argparse
import os
import signal
import sys
from collections.abc import Sequence

from rich.console import Console

from bench import results
from bench.by_hand import by_hand
from bench.machine import describe_machine, machine
from bench.results import Figure
from bench.stage import Stage, full_stage, stage
from bench.steps import ALONE, EXISTING, FULL, STEPS, UP
from galera_swarm.workstation.terminal.layout import Table, show
from tests.e2e.cloud import sandbox_up
from tests.e2e.stack import EngineFailedError, Stack

BASELINE = "baseline"
_SIZES = {
    "copy_mib": "the size that the step replication copies",
    "rows_mib": "the larger size of sst, backup and checks",
    "stack_mib": "the size of failures and gcache",
    "tables": "the larger size of checks-tables and backup-tables, which needs as many open files",
}
NAMES = (
    *(step.name for step in ALONE),
    UP.name,
    *(step.name for step in STEPS),
    EXISTING.name,
    BASELINE,
    FULL.name,
)


def main(arguments: Sequence[str] | None = None) -> int:
    """Measure; a missed target does not fail the run, since the machine may be busy. An exceeded RTO does."""
    options = _options(arguments)
    os.environ.setdefault("GALERA_SWARM_BACKEND", "file")
    # A script's background job ignores SIGINT, and every run of Pulumi would wait 5 s for a plugin to end.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    wanted = set(options.only or NAMES) - ({BASELINE} if options.skip_baseline else set())
    console, facts = Console(stderr=True), machine()
    console.print(f"[bold]galera-swarm bench[/]  {describe_machine(facts)}", highlight=False)
    figures: list[Figure] = []
    seen: list[Stage] = []
    sizes = {name: getattr(options, name) for name in _SIZES}
    bare = Stage(Stack(name="none", config_file=results.DIRECTORY), figures, wanted=wanted, **sizes)
    try:
        for turn in range(options.repeat):
            if options.repeat > 1:
                console.print(f"run {turn + 1} of {options.repeat}", highlight=False)
            _measure(bare, seen, console)
    except (EngineFailedError, AssertionError, RuntimeError) as exc:
        bare.failures.append(str(exc))
    finally:
        _report(figures, seen, facts, "\n".join(bare.failures))
    return 1 if bare.failures else 0


def _measure(bare: Stage, seen: list[Stage], console: Console) -> None:
    """Run all selected steps once. Results are recorded as they arrive, so a failure loses none.

    bare: a stage without a deployed stack, for the steps in ALONE, which set up what they need. The STEPS
    share the stack that the step UP deploys. seen: gets that stack's stage, for the tables of its first `up`.
    """
    wanted, figures = bare.wanted, bare.figures
    stacked = [step for step in STEPS if step.name in wanted]
    for run in dict.fromkeys(step.run for step in ALONE if step.name in wanted):
        with bare.attempt():
            run(bare)
    up: float | None = None
    if wanted - {step.name for step in ALONE}:
        with sandbox_up():
            if stacked or UP.name in wanted:
                with stage() as made:
                    made.figures = figures
                    for step in (UP, *stacked):
                        with console.status(step.what):
                            step.run(made)
                        console.print(f"done: {step.what}", highlight=False)
                        if step is UP:
                            seen.append(made)
                            up = figures[-1].value
            if EXISTING.name in wanted:
                with console.status(EXISTING.what):
                    EXISTING.run(bare)
                console.print(f"done: {EXISTING.what}", highlight=False)
            if BASELINE in wanted:
                figures.extend(by_hand(up))
            if FULL.name in wanted:
                with full_stage() as whole, console.status(FULL.what):
                    whole.figures = figures
                    FULL.run(whole)
                console.print(f"done: {FULL.what}", highlight=False)


def _report(figures: list[Figure], seen: list[Stage], facts: dict[str, object], failure: str) -> None:
    found = results.rows(figures)
    if seen:
        show("phases of the first up (seconds)", _phase_table(seen[-1]), "")
        show("critical path of the first up (seconds)", _path_table(seen[-1]), "")
    show("figures", results.table(found))
    more = {
        "phases": [vars(phase) for phase in seen[-1].phases] if seen else [],
        "criticalPath": [vars(link) for link in seen[-1].critical_path] if seen else [],
        "resources": [vars(span) for span in seen[-1].spans] if seen else [],
        "failure": failure,
    }
    file = results.write(results.document(found, facts, **more))
    show(f"\nwritten to {file}")
    if failure:
        print(f"\nbench: stopped: {failure}", file=sys.stderr)


def _phase_table(measured: Stage) -> Table:
    titles = ("resources", "start", "end", "busy")
    made = Table("phase", *titles, "waited for", right=titles, wrapped="waited for")
    for phase in measured.phases:
        numbers = (f"{value:.1f}" for value in (phase.started, phase.ended, phase.busy))
        made.add_row(phase.name, str(phase.resources), *numbers, phase.waited_for)
    return made


def _path_table(measured: Stage) -> Table:
    titles = ("gap before", "took", "end")
    made = Table("phase", "resource", *titles, right=titles)
    for link in measured.critical_path:
        numbers = (f"{value:.1f}" for value in (link.gap, link.seconds, link.ended))
        made.add_row(link.phase, f"{link.name} ({link.kind})", *numbers)
    return made


def _options(arguments: Sequence[str] | None) -> argparse.Namespace:
    steps = "\n".join(f"  {step.name:13} {step.what}" for step in (*ALONE, UP, *STEPS, EXISTING, FULL))
    parser = argparse.ArgumentParser(
        prog="make bench",
        description=__doc__,
        epilog=f"steps:\n{steps}\n  {BASELINE:13} the same by a plain sequential shell script",
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "--only", metavar="STEP", choices=NAMES, action="append", help="only this step; may be given again"
    )
    parser.add_argument("--skip-baseline", action="store_true", help="leave the shell script out")
    parser.add_argument(
        "--repeat", metavar="N", type=_count, default=1, help="take N runs; the medians count"
    )
    for name, what in _SIZES.items():
        option, default = f"--{name.replace('_', '-')}", getattr(Stage, name)
        parser.add_argument(option, metavar="N", type=int, default=default, help=f"{what} ({default})")
    return parser.parse_args(arguments)


def _count(text: str) -> int:
    if not text.isdigit() or int(text) < 1:
        message = f"{text} is no number of runs; at least 1"
        raise argparse.ArgumentTypeError(message)
    return int(text)


if __name__ == "__main__":
    sys.exit(main())
