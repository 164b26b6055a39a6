"""`make test-all`: runs every part of the test suite that has not yet passed on the current source."""

import argparse
import hashlib
import math
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from tests.ci.modules import MODULES, Module
from tests.ci.plan import Job, jobs_of
from tests.ci.runner import Interrupted, Result, Schedule, execute, interrupt_all, print_line

ROOT = Path(__file__).resolve().parents[2]
#: Make targets that run first, with nothing beside them. If one fails, the run ends.
FIRST = ("make test", "make test-scripts", "make test-story")
#: Make targets that run after the end-to-end modules, with nothing beside them.
LAST = ("make faults", "make test-vm")
#: CI always runs these modules, so they have no place in the rotation.
_ALWAYS = (Module("readme", 14, 0, "", alone=True), Module("last_release", 8, 0, "", alone=True))
#: Percona's image cannot be built locally, so its module belongs to `make test-stock`.
_MODULES = [module for module in (*_ALWAYS, *MODULES) if module.name != "galera_service/percona"]
PARTS = (*FIRST, *(module.path for module in _MODULES), *LAST)
#: Ends a part that hangs.
_PART_SECONDS = 3 * 3600
_WITH_SKIPS = "passed WITH SKIPS"
_CAUSE = "cause: "
_ERROR_LINES = 8


def source_digest() -> str:
    """Return a digest of the tracked files and any new code.

    It omits the changelog, which is dated after the run.
    """
    digest = hashlib.sha256()
    names = "".join(
        subprocess.check_output(["git", "ls-files", "-z", *options], text=True)
        for options in ([], ["--others", "--exclude-standard", "*.py", "*.sh"])
    )
    for name in sorted(names.split("\0")):
        if Path(name).is_file() and name != "CHANGELOG.md":
            digest.update(name.encode() + hashlib.sha256(Path(name).read_bytes()).digest())
    return digest.hexdigest()[:16]


class Results:
    """Every attempt of each part on the current source. A part has a file, and an attempt a line in it."""

    def __init__(self) -> None:
        self._digest = source_digest()

    def _file(self, part: str) -> Path:
        return Path(".test-results", self._digest, part.replace("/", "_"))

    def history(self, part: str) -> list[str]:
        """Return the attempts, each followed by its indented errors, and the causes that were recorded."""
        return self._file(part).read_text().splitlines() if self._file(part).exists() else []

    def attempts(self, part: str) -> list[str]:
        return [line for line in self.history(part) if not line.startswith((" ", _CAUSE))]

    def read(self, part: str) -> str:
        return (self.attempts(part) or ["not run"])[-1]

    def passed(self, part: str) -> bool:
        return self.read(part).startswith("passed")

    def is_flaky(self, part: str) -> bool:
        """Return whether it has passed after a failure whose cause nobody has recorded."""
        marks = [line for line in self.history(part) if line.startswith(("FAILED", _CAUSE))]
        return self.passed(part) and bool(marks) and marks[-1].startswith("FAILED")

    def add(self, part: str, *lines: str) -> None:
        self._file(part).parent.mkdir(parents=True, exist_ok=True)
        with self._file(part).open("a") as file:
            file.writelines(f"{line}\n" for line in lines)

    def run(self, parts: Sequence[str], command: Sequence[str], prefix: str = "") -> Result:
        try:
            return self._record(parts, execute(command, seconds=_PART_SECONDS, prefix=prefix))
        except Interrupted as interrupted:
            if interrupted.result.failed:
                self._record(parts, interrupted.result)
            raise

    def _record(self, parts: Sequence[str], result: Result) -> Result:
        outcome = "FAILED" if result.failed else "passed" if result.passed else "skipped"
        if outcome == "passed" and result.skipped:
            outcome = _WITH_SKIPS
        if source_digest() != self._digest:
            outcome = "void, since the source changed meanwhile"
        errors = [f"  {line[:200]}" for line in result.causes[-_ERROR_LINES:]]
        for part in parts:
            self.add(part, f"{outcome} ({result}; {result.minutes:.0f} min)", *errors)
        return result


def run_missing(results: Results) -> None:
    def run_job(job: Job) -> Result:
        return results.run([module.path for module in job.modules], job.command, f"{job.name}: ")

    for target in FIRST:
        if not results.passed(target) and results.run([target], target.split()).failed:
            return
    missing = [module for module in _MODULES if not results.passed(module.path)]
    # CI's deadlines do not apply.
    Schedule(run_job, elapsed=lambda: -math.inf).run_all(jobs_of(missing))
    for target in LAST:
        if not results.passed(target):
            results.run([target], target.split())


def report(results: Results) -> bool:
    """Show every part. Returns whether all have passed and none is flaky."""
    for part in PARTS:
        print_line(f"{part}: {'FLAKY' if results.is_flaky(part) else results.read(part)}")
        if len(results.history(part)) > 1:
            print_line("\n".join(f"  {line}" for line in results.history(part)))
    flaky = [part for part in PARTS if results.is_flaky(part)]
    if flaky:
        print_line(
            "fix each flaky part, or record why it failed: python3 -m tests.ci.complete --cause PART TEXT"
        )
    passed = [part for part in PARTS if results.passed(part) and part not in flaky]
    at_once = sum(len(results.attempts(part)) == 1 for part in passed)
    partly = sum(results.read(part).startswith(_WITH_SKIPS) for part in passed)
    print_line(
        f"{len(passed)} of {len(PARTS)} parts have passed on this source, {at_once} at the first attempt,"
        f" {partly} with skipped tests"
    )
    return len(passed) == len(PARTS)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--status", action="store_true", help="show the results and run nothing")
    parser.add_argument("--cause", nargs=2, metavar=("PART", "TEXT"), help="record why a flaky part failed")
    options = parser.parse_args()
    os.chdir(ROOT)
    results = Results()
    try:
        if options.cause:
            part, text = options.cause
            if not (results.is_flaky(part) and text.strip()):
                parser.error("--cause needs a part that is shown as FLAKY, and a text")
            results.add(part, _CAUSE + " ".join(text.split()))
        elif not options.status:
            if os.environ.get("E2E") or os.environ.get("PYTEST_ADDOPTS"):
                parser.error("a selection would count as a whole part; unset E2E and PYTEST_ADDOPTS")
            run_missing(results)
    except KeyboardInterrupt:
        interrupt_all()
    return 0 if report(results) else 1


if __name__ == "__main__":
    sys.exit(main())
