"""Runs restic. The repository's address and password are passed in files, never arguments or variables."""

import os
import re
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import IO, Any

from galera_swarm.services.agent_common.masking import without_secrets

from .config import Config
from .errors import BackupError, last_errors
from .system import bytes_read, cores, killed_for_memory, text_of

#: restic's exit statuses ("Scripting" in its manual), and ours for one that was ended for taking too long.
MISSING, LOCKED, WRONG_PASSWORD, TIMED_OUT = 10, 11, 12, 124
#: What counts as progress: more than the answers to a few failed requests.
_PROGRESS_BYTES = 32 << 10


class ResticError(BackupError):
    """A failed restic command. output: what it printed until then."""

    def __init__(self, message: str, status: int, output: str = "") -> None:
        super().__init__(message)
        self.status, self.output = status, output


def last_retry(errors: str) -> str:
    """Return the reason for restic's last retry of a request. It retries for a quarter of an hour."""
    return without_secrets(["", *re.findall(r"retrying after [^:]*: (.*)", errors)][-1])


class Restic:
    """The stack's own repository."""

    _SETTING = "backup.password"

    def __init__(self, config: Config, password: Path | None = None) -> None:
        """Prepare the calls. `password` is a file with another password than the agent's."""
        self._config, self._region, self._password = config, config.s3_region, password

    def _secret(self, name: str) -> Path:
        return self._config.secret(name)

    def start(self, words: Sequence[str], **streams: Any) -> "subprocess.Popen[bytes]":
        """Starts restic with limits, since Go would size its heap and workers by the whole server."""
        config, authority = self._config, self._secret("repository_authority")
        command = [
            *(str(config.restic), f"--repository-file={self._secret('repository')}"),
            *(
                f"--password-file={self._password or self._secret('password')}",
                f"--cache-dir={config.spool}/cache",
                "--cleanup-cache",
            ),
            *([f"--option=s3.region={self._region}"] if self._region else []),
            *([f"--cacert={authority}"] if authority.exists() else []),
        ]
        environment = {
            "AWS_SHARED_CREDENTIALS_FILE": str(self._secret("s3")),
            "GOMEMLIMIT": f"{config.memory_mb // 2}MiB",
            "GOMAXPROCS": str(min(cores(), max(2, config.memory_mb // 128))),
            "RESTIC_PROGRESS_FPS": "0.1",
        }
        return subprocess.Popen([*command, *words], env={**os.environ, **environment}, **streams)

    def run(
        self,
        *words: str,
        seconds: float = float("inf"),
        stdin: bytes | Path = b"",
        while_: Callable[[], bool] = lambda: True,
        errors: Path | None = None,
    ) -> tuple[str, str]:
        """Returns restic's output and warnings, or raises ResticError.

        seconds: how long it may make no progress. errors: a file in which others can follow the warnings.
        """
        with (
            stdin.open("rb") if isinstance(stdin, Path) else tempfile.TemporaryFile() as given,
            tempfile.TemporaryFile() as out,
            errors.open("w+b") if errors else tempfile.TemporaryFile() as err,
        ):
            if isinstance(stdin, bytes):
                given.write(stdin)
            given.seek(0)
            process = self.start(words, stdin=given, stdout=out, stderr=err)
            status = _await(process, seconds, while_)
            output, warnings = _read(out), _read(err)
        if status:
            raise self.fault(status, warnings, output)
        return output, warnings

    def fault(self, status: int, errors: str, output: str = "") -> ResticError:
        """Return why a command failed, in one sentence."""
        place = text_of(self._secret("place")).partition(" ")[2]
        message = {
            MISSING: f"there is no backup repository{f' in {place}' if place else ''} yet",
            LOCKED: f"the backup repository is locked: {last_errors(errors, 4)}",
            WRONG_PASSWORD: f"the backup repository has another password: set {self._SETTING} to that one",
            TIMED_OUT: f"the backup repository did not answer in time: {last_retry(errors) or 'no reply'}",
            -9: str(killed_for_memory("restic", self._config.memory_mb)),
        }.get(status, f"restic failed: {last_errors(errors, 2)}")
        return ResticError(message, status, output)


class SourceRestic(Restic):
    """Another stack's repository (`backup.restoreFrom`). Nothing is written there, not even a lock."""

    _SETTING = "backup.restoreFrom.password"

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self._region = config.source_s3_region

    def _secret(self, name: str) -> Path:
        return self._config.secret(f"source_{name}")

    def start(self, words: Sequence[str], **streams: Any) -> "subprocess.Popen[bytes]":
        """Raises BackupError for a command that could change the repository."""
        if words[0] not in ("snapshots", "dump", "restore") or "--no-lock" not in words:
            message = f"the repository of backup.restoreFrom is read-only: `restic {words[0]}` is refused"
            raise BackupError(message)
        return super().start(words, **streams)


def end(process: "subprocess.Popen[bytes]") -> None:
    """Terminates a program, giving it time to remove its lock."""
    process.terminate()
    try:
        process.wait(10)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


def _await(process: "subprocess.Popen[bytes]", seconds: float, may_go_on: Callable[[], bool]) -> int:
    read, moved = 0, time.monotonic()
    while time.monotonic() - moved < seconds and may_go_on():
        if (more := bytes_read(process.pid)) >= read + _PROGRESS_BYTES:
            read, moved = more, time.monotonic()
        try:
            return process.wait(1)
        except subprocess.TimeoutExpired:
            continue
    end(process)
    return TIMED_OUT


def _read(file: IO[bytes]) -> str:
    file.seek(0)
    return file.read().decode(errors="replace")
