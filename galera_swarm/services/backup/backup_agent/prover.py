"""Runs each restore test in a container of its own, the prover, which then exits and is replaced by Swarm.

Partial restores run there too, so a job that exhausts its memory kills neither a backup nor the archiver.
Agent and prover share a directory for each job in the member's volume:

- wish: the job as JSON, removed when it starts. out, status: its output and result.
- asking: locked while the agent waits for the result. working: locked while the prover lives.

The code calls that directory `test`, whatever the job. The spool is a container's own temporary directory.
"""

import json
import os
import shutil
import signal
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from galera_swarm.services.agent_common.waiting import wait_for

from .agent import Agent
from .config import Config
from .errors import BackupError
from .server import client_of
from .space import SPARE_BYTES
from .sql import SqlError
from .system import bytes_read, is_locked, locked, log_line, new_id, note, remove, remove_if_empty, text_of
from .throttle import Throttle

#: Space that a test leaves free in the volume. Tests are unattended, and a full disk stops the member.
TEST_SPARE_BYTES = 1 << 30
_START_SECONDS = 90
_SLICE_SECONDS = 0.1
#: A test that does no work for this long is ended, since nothing is pruned while it runs.
_HUNG_SECONDS = 3600
_PAGES = "SHOW GLOBAL STATUS WHERE Variable_name REGEXP '_read_requests$|^Innodb_data_(read|written)$'"
#: Locks in the spool. The volume may have room for only one more copy of the data, and a restore comes first.
_VOLUME, _RESTORING = "volume.lock", "restoring.lock"


def _tests(config: Config) -> Path:
    return config.backup_dir / "proof"


def is_busy(config: Config) -> bool:
    """Return whether a test or a restore is under way beside this member."""
    return is_locked(config.spool / _VOLUME) or (config.keep_dir / "restore" / "data").exists()


@contextmanager
def volume_for_restore(config: Config) -> Iterator[None]:
    """Reserves the volume for a restore: cancels a running test, and keeps the next one waiting."""
    if is_locked(config.spool / _RESTORING):
        log_line(f"waits for the restore that is running beside {config.member}")
    with locked(config.spool / _RESTORING), locked(config.spool / _VOLUME):
        for working in _tests(config).glob("*/working"):
            wait_for(lambda: not is_locked(working), 60)  # noqa: B023 -- called at once
        remove(
            *(directory for directory in _tests(config).glob("[!.]*") if not is_locked(directory / "asking"))
        )
        remove_if_empty(_tests(config))
        yield


@contextmanager
def scratch_directory(config: Config) -> Iterator[Path]:
    """Yield a directory in the volume for the block. The prover removes it if this process is killed."""
    name = new_id()
    draft, directory = _tests(config) / f".{name}", _tests(config) / name
    draft.mkdir(parents=True)
    for path in (config.backup_dir, _tests(config), draft):
        path.chmod(0o711)
    with locked(draft / "asking"):
        draft.rename(directory)
        try:
            yield directory
        finally:
            remove(directory)


def request(agent: Agent, wanted: str) -> bool:
    """Has the prover test a backup, and relays its output. Returns whether the test passed."""
    config = agent.config
    if is_locked(config.spool / _VOLUME):
        log_line(f"waits for the restore or restore test that is running beside {config.member}")
    with locked(config.spool / _VOLUME):
        status = delegate(config, ["prove", wanted], lambda: is_locked(config.spool / _RESTORING))
    if status.isdecimal():
        return status == "0"
    if status != "stopped":
        with suppress(SqlError):
            agent.notebook.write("untested" if status == "full" else "unproven", failure(config, status))
    raise BackupError(failure(config, status))


def failure(config: Config, status: str) -> str:
    """Return why a job ended without an exit status."""
    return {
        "absent": f"no container for restore tests and partial restores runs beside {config.member}:"
        " `galera-swarm status` names its service",
        "stopped": "the job was ended by a restore, or because its container was stopped",
        "hung": "it made no progress for an hour, and was ended",
        "full": f"the job was ended because the volume of {config.member} was nearly full",
    }.get(
        status,
        f"its container ended early: if it lacked memory, raise backup.memoryMb (now {config.memory_mb})",
    )


def delegate(config: Config, words: Sequence[str], is_displaced: Callable[[], bool] = lambda: False) -> str:
    """Has the prover run a job, and relays its output. Returns its exit status, or a key for `failure`."""
    tests = _tests(config)
    draft, test = tests / ".new", tests / new_id()
    remove(draft)
    draft.mkdir(parents=True)
    for directory in (config.backup_dir, tests, draft):
        directory.chmod(0o711)
    for name in ("out", "working"):
        (draft / name).touch()
    with locked(draft / "asking"):  # the prover removes jobs that nobody waits for
        note(draft / "wish", json.dumps(words))
        draft.rename(test)
        try:
            return _follow(test, is_displaced)
        finally:
            if (test / "status").exists() or not is_locked(test / "working"):
                remove(test)


def _follow(test: Path, is_displaced: Callable[[], bool]) -> str:
    """Print the job's output until it ends or a restore displaces it. Return its status."""
    if not wait_for(lambda: not (test / "wish").exists() or is_displaced(), _START_SECONDS):
        return "absent"
    with (test / "out").open(errors="replace") as out:
        while not (test / "status").exists() and is_locked(test / "working") and not is_displaced():
            print(out.read(), end="", flush=True)
            time.sleep(0.3)
        print(out.read(), end="", flush=True)
    return text_of(test / "status") or ("stopped" if is_displaced() else "lost")


def serve_one(agent: Agent, run: Callable[[Sequence[str], Path], int]) -> None:
    """Wait for a request, and run the job for as long as the agent waits for it.

    This is the prover's main function. `run` gets the job's words and a directory for the data, and returns
    an exit status.
    """
    while not (test := _next_job(agent.config)):
        time.sleep(0.5)
    with locked(test / "working"):
        words = json.loads(text_of(test / "wish"))
        (test / "wish").unlink()
        if not (worker := os.fork()):
            try:
                os.setpgid(0, 0)
                with (test / "out").open("a") as out:
                    for stream in (sys.stdout, sys.stderr):
                        os.dup2(out.fileno(), stream.fileno())
                note(test / "status", str(run(words, test / "data")))
            finally:
                os._exit(0)
        os.setpgid(worker, worker)
        signal.signal(signal.SIGTERM, lambda *_: _end(test, worker, "stopped"))
        _end(test, worker, _supervise(agent, test, worker, is_test=words[0] == "prove"))


def _supervise(agent: Agent, test: Path, worker: int, *, is_test: bool) -> str:
    """Waits until the job ends or must be ended. Returns the status for a job that has written none."""
    throttle, spare = Throttle(agent.cluster.own), TEST_SPARE_BYTES if is_test else SPARE_BYTES
    done, sampled = dict[str, float](), time.monotonic()
    while not os.waitpid(worker, os.WNOHANG)[0] and is_locked(test / "asking"):
        if is_test and time.monotonic() - sampled > _HUNG_SECONDS:
            before, done, sampled = done, _work_done(agent.config, test, worker), time.monotonic()
            if done.keys() == before.keys() and all(abs(done[key] - before[key]) < 1 for key in done):
                return "hung"
        if (test / "data").exists() and shutil.disk_usage(test).free < spare:
            return "full"
        time.sleep(_SLICE_SECONDS)
        if is_test and (share := throttle.share()) < 1:
            os.killpg(worker, signal.SIGSTOP)
            time.sleep(_SLICE_SECONDS * (1 / share - 1))
            os.killpg(worker, signal.SIGCONT)
    return "lost"


def _work_done(config: Config, test: Path, worker: int) -> dict[str, float]:
    """Return the counters of a job's work, in units that an hour of waiting and polling does not reach."""
    done = dict[str, float]()
    for pid in (int(path.name) for path in Path("/proc").glob("[0-9]*")):
        with suppress(OSError):
            fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2]
            if os.getpgid(pid) == worker:
                done[f"CPU minutes of {pid}"] = sum(map(int, fields.split()[11:13])) / 6000
                done[f"MiB read by {pid}"] = 0 if pid == worker else bytes_read(pid) / 2**20
    with suppress(OSError):
        done["write times"] = sum(int(path.stat().st_mtime) for path in test.glob("data/**/*"))
    with suppress(SqlError):  # /proc hides the reads of the server, which has another user
        done |= {counter: float(value) for counter, value in client_of(config).query(_PAGES)}
    return done


def _end(test: Path, worker: int, status: str) -> None:
    """Kills the job, records a status if it has none, and exits. `stopped` (an update) is no failure."""
    with suppress(ProcessLookupError):
        os.killpg(worker, signal.SIGKILL)
    with suppress(OSError):  # the agent has removed the directory
        if not (test / "status").exists():
            remove(test / "data")
            note(test / "status", status)
    os._exit(0)


def _next_job(config: Config) -> Path | None:
    """Return the next requested job. Removes abandoned ones, which may be as large as the database."""
    for test in _tests(config).glob("[!.]*"):
        if not is_locked(test / "asking"):
            remove(test)
        elif (test / "wish").exists():
            return test
    return None
