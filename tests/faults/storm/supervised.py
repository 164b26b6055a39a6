"""Members that are restarted whenever they exit, as in a swarm, and whose logs are followed."""

import contextlib
import random
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.e2e.galera_service.members import NOTES, Members, docker, eventually
from tests.faults.storm.attendance import Attendance

NUMBERS = (1, 2, 3)


class MemberLogs:
    """Writes each member's container logs to a file, and wakes whoever waits for a line."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self._changed = threading.Condition()
        self._lines: list[str] = []
        self._followers: list[subprocess.Popen[bytes]] = []

    def follow(self, member: int, container: str) -> None:
        """Follows a container's log from its first line to its last."""
        follower = subprocess.Popen(
            ["docker", "logs", "--follow", "--timestamps", container],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        self._followers.append(follower)
        threading.Thread(target=self._listen, args=(member, follower), daemon=True).start()

    def _listen(self, member: int, follower: subprocess.Popen[bytes]) -> None:
        assert follower.stdout is not None
        with (self.directory / f"galera-{member}.log").open("ab") as kept:
            kept.write(b"---- a new container\n")
            for line in follower.stdout:
                kept.write(line)
                kept.flush()
                with self._changed:
                    self._lines.append(f"galera-{member}: {line.decode(errors='replace')}")
                    self._changed.notify_all()

    def note(self, text: str) -> None:
        """Add a line of the test's own to every log file, with the time in the containers' format."""
        now = time.time()
        stamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(now)) + f".{int(now % 1 * 1e6):06d}Z"
        for member in NUMBERS:
            with (self.directory / f"galera-{member}.log").open("ab") as kept:
                kept.write(f"{stamp} #### {text}\n".encode())
        with (self.directory / "storm.log").open("a") as kept:
            kept.write(f"{stamp} {text}\n")

    def await_word(self, pattern: str, seconds: float) -> bool:
        """Waits until any member logs a new line that matches the pattern."""
        wanted, until = re.compile(pattern), time.monotonic() + seconds
        with self._changed:
            seen = len(self._lines)
            while (left := until - time.monotonic()) > 0:
                if any(wanted.search(line) for line in self._lines[seen:]):
                    return True
                seen = len(self._lines)
                self._changed.wait(left)
        return False

    def count(self, pattern: str) -> int:
        """Return how many lines so far the pattern finds."""
        wanted = re.compile(pattern)
        with self._changed:
            return sum(1 for line in self._lines if wanted.search(line))

    def close(self) -> None:
        for follower in self._followers:
            follower.kill()
            follower.wait()


class Supervised:
    """Restarts each member in a new container soon after its last one ended, unless it is held down."""

    def __init__(self, members: Members, logs: MemberLogs, chance: random.Random, permit: str = "") -> None:
        self.members, self.logs = members, logs
        self.starts = 0
        self._chance = chance
        self._permit = permit
        self._down: set[int] = set(NUMBERS)
        self._over = threading.Event()
        self._threads = [threading.Thread(target=self._supervise, args=(n, chance.random())) for n in NUMBERS]
        self._processes: dict[int, int] = {}
        self.attendance = Attendance(NUMBERS, self._processes)

    def __enter__(self) -> Supervised:
        self.attendance.__enter__()
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *exc: object) -> None:
        self._over.set()
        for thread in self._threads:
            thread.join()
        self.attendance.__exit__()

    def release(self, *numbers: int) -> None:
        self._down -= set(numbers)

    def bootstrap(self, seconds: float) -> None:
        """Bootstraps a cluster of all members, one after the other."""
        for n in NUMBERS:
            self.release(n)
            self.members.synced(n, size=n, seconds=seconds)

    def await_log(self, n: int, text: str, seconds: float) -> None:
        """Waits until the member has logged the text, in any of its containers."""
        eventually(
            f"galera-{n} says {text!r}",
            lambda: self.logs.count(rf"^galera-{n}: .*galera-swarm: .*{re.escape(text)}") > 0,
            seconds,
        )

    @contextlib.contextmanager
    def held_down(self, *numbers: int) -> Iterator[None]:
        """Delay the restart of members that exit until the block ends."""
        self._down |= set(numbers)
        try:
            yield
        finally:
            self.release(*numbers)

    def _supervise(self, n: int, seed: float) -> None:
        chance = random.Random(seed)  # noqa: S311 - a seed to repeat is what is wanted
        permit = self._permit if n == 1 else ""
        while not self._over.wait(0.1):
            if n in self._down or self.running(n):
                continue
            if self._over.wait(chance.choice((0.0, 0.3, 1.0, 3.0))) or n in self._down:
                continue
            self.members.start(n, permit=permit)
            self._processes[n] = self.process(n)
            self.starts += 1
            permit = ""
            self.logs.follow(n, self.members.name(n))

    def running(self, n: int) -> bool:
        shown = docker("inspect", "--format", "{{.State.Running}}", self.members.name(n), check=False)
        return shown.endswith("true")

    def process(self, n: int) -> int:
        """Return the host PID of the member's first process; 0 if it does not run."""
        shown = docker("inspect", "--format", "{{.State.Pid}}", self.members.name(n), check=False)
        return int(shown) if shown.isdigit() else 0

    def together(self, act: Callable[[int], object], *numbers: int) -> None:
        """Does something to several members at the same moment, as far as one machine can."""
        threads = [threading.Thread(target=act, args=(n,)) for n in numbers]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def notes(self, n: int) -> str:
        """Return the state files in the member's volume, for a failure report."""
        command = (
            f"cd {NOTES} && for f in view lineage vote born operator/*; do"
            ' [ ! -f $f ] || echo "$f: $(cat $f)"; done; cat ../grastate.dat; df -h . | tail -n 1'
        )
        return docker("exec", self.members.name(n), "bash", "-c", command, check=False)
