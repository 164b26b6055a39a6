"""Runs commands and jobs against the clock, and counts their tests."""

import contextlib
import os
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace

from tests.ci.plan import LANES, Job, take

#: Only the rotation's jobs start later than this. All limits count from the start of `.ci/run`.
LATEST_START_MINUTES = 58
#: What still runs then is interrupted and has failed. CI itself is ended at 90 minutes, without a report.
DEADLINE_MINUTES = 84
#: A job starts only if it would meet the deadline at this multiple of its expected duration,
MARGIN = 1.5
#: and after building its images, of which Consul's takes longest.
IMAGE_MINUTES = 5
_GRACE_SECONDS = 90

#: What pytest says of a failure: the error, where it was raised, and the test. A name may precede it.
_FAILURE = re.compile(r"^(?:[\w-]+: )?(?:E  +\S|(?:FAILED|ERROR) tests/|tests/\S+\.py:\d+: )")
_SUMMARY = re.compile(r"\b((?:\d+ [a-z]+, )*\d+ [a-z]+) in \d+\.\d+s(?: \([\d:]+\))?[ =]*$")


@dataclass(frozen=True)
class Result:
    """What a command did. One that ends badly has at least one failure."""

    passed: int = 0
    failed: int = 0
    skipped: int = 0
    minutes: float = 0.0
    causes: tuple[str, ...] = ()

    def __str__(self) -> str:
        return f"{self.passed} passed, {self.failed} failed, {self.skipped} skipped"


class Interrupted(KeyboardInterrupt):
    """Ctrl-C ended a command. result: what the command had reported by then."""

    def __init__(self, result: Result) -> None:
        super().__init__()
        self.result = result


def total(results: Sequence[Result]) -> Result:
    return Result(
        passed=sum(result.passed for result in results),
        failed=sum(result.failed for result in results),
        skipped=sum(result.skipped for result in results),
    )


def parse_counts(line: str) -> Result:
    """Return the counts in pytest's closing line, such as `1 failed, 12 passed in 3.45s`; none in any other
    line.
    """
    found = _SUMMARY.search(line)
    parts = re.findall(r"(\d+) ([a-z]+)", found.group(1) if found else "")
    counts = {word: int(number) for number, word in parts}
    failed = sum(counts.get(word, 0) for word in ("failed", "error", "errors"))
    return Result(counts.get("passed", 0), failed, counts.get("skipped", 0))


def execute(command: Sequence[str], *, seconds: float, prefix: str = "") -> Result:
    """Run a command and pass its lines on. After `seconds` it is interrupted, and later killed."""
    begun = time.monotonic()
    process = subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        process_group=0,
    )
    _RUNNING.add(process)
    summaries: list[Result] = []
    causes: list[str] = []

    def relay() -> None:
        for line in process.stdout or ():
            summaries.append(parse_counts(line))
            if _FAILURE.match(line):
                causes.append(line.rstrip())
            print_line(prefix + line.rstrip())

    # In a thread, since a daemon that the command started may keep the pipe open.
    reader = threading.Thread(target=relay, daemon=True)
    reader.start()
    try:
        succeeded = process.wait(max(seconds, 0)) == 0
    except subprocess.TimeoutExpired:
        print_line(f"{prefix}still running at the deadline: interrupted")
        succeeded = False
        _interrupt(process)
    except KeyboardInterrupt:
        succeeded = False
        interrupt_all()
    _RUNNING.discard(process)
    reader.join(10)
    result = replace(total(summaries), minutes=(time.monotonic() - begun) / 60, causes=tuple(causes))
    if process in _INTERRUPTED:
        raise Interrupted(result)
    return replace(result, failed=max(result.failed, int(not succeeded)))


_INTERRUPTED: set[subprocess.Popen[str]] = set()
_RUNNING: set[subprocess.Popen[str]] = set()


def _interrupt(process: subprocess.Popen[str]) -> None:
    """Send Ctrl-C, which lets pytest report and clean up, and kill the process if it does not exit."""
    for how in (signal.SIGINT, signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(process.pid, how)
            process.wait(_GRACE_SECONDS)
            return


def interrupt_all() -> None:
    """Pass a Ctrl-C on: the commands have process groups of their own."""
    for process in list(_RUNNING):
        _INTERRUPTED.add(process)
        _interrupt(process)


def print_line(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


@dataclass
class Schedule:
    """Starts the jobs that can finish in time.

    run: does a job. elapsed: the minutes since CI began.
    slowdown: this machine's duration for a usual one of 1.
    outcomes: each job's result, or why it was left.
    """

    run: Callable[[Job], Result]
    elapsed: Callable[[], float]
    slowdown: float = 1.0
    outcomes: dict[Job, Result | str] = field(default_factory=dict)
    _turn: threading.Lock = field(default_factory=threading.Lock)

    def run_all(self, jobs: Sequence[Job]) -> None:
        """Run the jobs that need the machine alone, then the others in lanes."""
        alone, pending = [job for job in jobs if job.alone], [job for job in jobs if not job.alone]
        self._lane(alone, 0)
        with ThreadPoolExecutor(LANES) as lanes:
            try:
                for lane in [lanes.submit(self._lane, pending, number) for number in range(LANES)]:
                    lane.result()
            except KeyboardInterrupt:
                pending.clear()
                interrupt_all()
                raise

    def _lane(self, pending: list[Job], number: int) -> None:
        while True:
            with self._turn:
                if not pending:
                    return
                job = take(pending, number)
            self.outcomes[job] = self._skip_reason(job) or self.run(job)

    def _skip_reason(self, job: Job) -> str | None:
        now = self.elapsed()
        if now + max(self.slowdown, 1) * (MARGIN * job.minutes + IMAGE_MINUTES) > DEADLINE_MINUTES:
            return f"at minute {now:.0f} it might not have finished by minute {DEADLINE_MINUTES}"
        if now > LATEST_START_MINUTES and not job.due:
            return f"its turn came at minute {now:.0f}, after minute {LATEST_START_MINUTES}"
        return None
