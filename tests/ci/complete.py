"""`make test-all`: runs every part of the test suite that has not yet passed on the current source."""

import argparse
import hashlib
import math
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from tests.ci.modules import MODULES
from tests.ci.plan import Job, jobs_of
from tests.ci.runner import Result, Schedule, execute, interrupt_all, say

ROOT = Path(__file__).resolve().parents[2]
#: Make targets that run after the end-to-end modules, with nothing beside them.
LAST = ("make faults", "make test-vm")
PARTS = ("make test", *(module.path for module in MODULES), *LAST)
#: Ends a part that hangs.
_PART_SECONDS = 3 * 3600
_WITH_SKIPS = "passed WITH SKIPS"


def source_digest() -> str:
    """Identifies the tracked files as they are on disk, without the changelog: it is dated after the run."""
    digest = hashlib.sha256()
    for name in subprocess.check_output(["git", "ls-files", "-z"], text=True).split("\0"):
        if Path(name).is_file() and name != "CHANGELOG.md":
            digest.update(name.encode() + hashlib.sha256(Path(name).read_bytes()).digest())
    return digest.hexdigest()[:16]


class Results:
    """The latest result of each part on the current source, one file each."""

    def __init__(self) -> None:
        self._digest = source_digest()

    def _file(self, part: str) -> Path:
        return Path(".test-results", self._digest, part.replace("/", "_"))

    def read(self, part: str) -> str:
        return self._file(part).read_text() if self._file(part).exists() else "not run"

    def passed(self, part: str) -> bool:
        return self.read(part).startswith("passed")

    def run(self, parts: Sequence[str], command: Sequence[str], prefix: str = "") -> Result:
        result = execute(command, seconds=_PART_SECONDS, prefix=prefix)
        outcome = "FAILED" if result.failed else "passed" if result.passed else "skipped"
        if outcome == "passed" and result.skipped:
            outcome = _WITH_SKIPS
        if source_digest() != self._digest:
            outcome = "void, since the source changed meanwhile"
        for part in parts:
            self._file(part).parent.mkdir(parents=True, exist_ok=True)
            self._file(part).write_text(f"{outcome} ({result}; {result.minutes:.0f} min)")
        return result


def run_missing(results: Results) -> None:
    def run_job(job: Job) -> Result:
        return results.run([module.path for module in job.modules], job.command, f"{job.name}: ")

    if not results.passed("make test") and results.run(["make test"], ["make", "test"]).failed:
        return
    missing = [module for module in MODULES if not results.passed(module.path)]
    # CI's deadlines do not apply.
    Schedule(run_job, elapsed=lambda: -math.inf).work_off(jobs_of(missing))
    for target in LAST:
        if not results.passed(target):
            results.run([target], target.split())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--status", action="store_true", help="show the results and run nothing")
    options = parser.parse_args()
    os.chdir(ROOT)
    results = Results()
    try:
        if not options.status:
            run_missing(results)
    except KeyboardInterrupt:
        interrupt_all()
    for part in PARTS:
        say(f"{part}: {results.read(part)}")
    passed = sum(map(results.passed, PARTS))
    partly = sum(results.read(part).startswith(_WITH_SKIPS) for part in PARTS)
    say(f"{passed} of {len(PARTS)} parts have passed on this source, {partly} of them with skipped tests")
    return 0 if passed == len(PARTS) else 1


if __name__ == "__main__":
    sys.exit(main())
