"""Lint, the unit tests, the story, the soak, the README and the last release, then the selected modules."""

import argparse
import os
import subprocess
import sys
import time
from collections.abc import Callable, Mapping
from pathlib import Path

from tests.ci import history
from tests.ci.modules import LAST_RELEASE, MODULES, README, SHIFTS, SOAK
from tests.ci.plan import PYTEST, Job, Plan, choose, minutes
from tests.ci.runner import DEADLINE_MINUTES, Result, Schedule, execute, interrupt_all, print_line, total

ROOT = Path(__file__).resolve().parents[2]
#: The usual duration of these targets together. Their duration here tells how slow this machine is.
TEST_TARGETS, TEST_MINUTES = ("make test", "make test-scripts", "make test-story"), 12
_CAUSE_LINES = 8


def main(arguments: list[str] | None = None) -> int:
    """Run CI, and return the exit status."""
    options = _parser().parse_args(arguments)
    os.chdir(ROOT)
    begun = time.monotonic() - options.elapsed
    try:
        plan = choose(history.read(ROOT, options.revision))
        describe(plan)
        if options.plan:
            return 0
        counts = run(plan, lambda: (time.monotonic() - begun) / 60, selected_only=options.selected)
    except (OSError, subprocess.CalledProcessError) as error:
        print_line(f"CI cannot go on: {error}")
        counts = Result(failed=1)
    except KeyboardInterrupt:
        interrupt_all()
        counts = Result(failed=1)
    print_line(str(counts))
    return 1 if counts.failed else 0


def run(plan: Plan, elapsed: Callable[[], float], *, selected_only: bool) -> Result:
    """Run everything and report it; returns the counts of all tests."""

    def command(*words: str, prefix: str = "") -> Result:
        return execute(words, seconds=(DEADLINE_MINUTES - elapsed()) * 60, prefix=prefix)

    def pytest(job: Job) -> Result:
        return command(*job.command, prefix=f"{job.name}: ")

    always = [
        "make lint",
        *TEST_TARGETS,
        *(" ".join([*PYTEST, path]) for path in (SOAK, README, LAST_RELEASE)),
    ]
    steps = [] if selected_only else always
    if any(module.browser for module in plan.modules):
        steps.append("tools/setup --only browser --quiet")
    done: dict[str, Result] = {}
    schedule = Schedule(pytest, elapsed)
    for step in steps:
        done[step] = command(*step.split())
        if done[step].failed:
            schedule.outcomes = dict.fromkeys(plan.jobs, f"{step} failed")
            break
    else:
        schedule.slowdown = sum(done.get(target, Result()).minutes for target in TEST_TARGETS) / TEST_MINUTES
        schedule.run_all(plan.jobs)
    report(plan, done, schedule.outcomes)
    print_line(f"{elapsed():.0f} min in all")
    return total(
        [*done.values(), *(outcome for outcome in schedule.outcomes.values() if isinstance(outcome, Result))]
    )


def describe(plan: Plan) -> None:
    print_line(
        f"After make test, about {minutes(plan.jobs)} min (shift {plan.turn % SHIFTS} of the rotation):"
    )
    for job in plan.jobs:
        print_line(f"  {job.name}: {job.minutes} min{', alone' if job.alone else ''}")
        for module in job.modules:
            print_line(f"    {module.path} ({plan.reason(module)})")


def report(plan: Plan, steps: Mapping[str, Result], outcomes: Mapping[Job, Result | str]) -> None:
    print_line("")
    waiting = [module for module in MODULES if module not in plan.modules]
    waiting.sort(key=lambda module: (module.shift - plan.turn) % SHIFTS)
    print_line(f"left   to later shifts, the next first: {' '.join(module.path for module in waiting)}")
    for step, result in steps.items():
        print_line(f"{'FAILED' if result.failed else 'ran':6} {step}: {result.minutes:.1f} min")
    for job in plan.jobs:
        outcome, paths = outcomes[job], " ".join(module.path for module in job.modules)
        if isinstance(outcome, str):
            print_line(f"left   {paths}: {outcome}")
        else:
            took = f"{outcome.minutes:.1f} min (usually {job.minutes})"
            print_line(f"{'FAILED' if outcome.failed else 'ran':6} {paths}: {outcome}; {took}")
    # Last, since a CI server may keep only the end of the output.
    for outcome in (*steps.values(), *outcomes.values()):
        if isinstance(outcome, Result) and outcome.failed:
            for line in (*outcome.causes[:-3][:_CAUSE_LINES], *outcome.causes[-3:]):
                print_line(f"cause  {line[:200]}")


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog=".ci/run", description=__doc__)
    parser.add_argument("--plan", action="store_true", help="print the selected modules and run nothing")
    parser.add_argument("--selected", action="store_true", help="run only them, without lint and make test")
    parser.add_argument("--revision", default="HEAD", help="select as for this commit (default: HEAD)")
    parser.add_argument("--elapsed", type=float, default=0, help=argparse.SUPPRESS)
    return parser


if __name__ == "__main__":
    sys.exit(main())
