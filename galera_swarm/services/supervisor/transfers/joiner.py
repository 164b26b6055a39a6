"""Watches this member's server while it joins, and reports the progress of its SST."""

import os
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from signal import SIGKILL

from galera_swarm.services.supervisor import server_log
from galera_swarm.services.supervisor.peers import Peers, parse_answer
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.run_files import RunFiles, first_line
from galera_swarm.services.supervisor.transfers import rules
from galera_swarm.services.supervisor.transfers.rules import Join, Joiner


@dataclass
class JoinWatch:
    """Has its own thread."""

    files: RunFiles
    peers: Peers
    clock: Callable[[], float]
    kill: Callable[[int, int], None] = os.kill

    def __post_init__(self) -> None:
        self._run, self._join = "", Join()

    def _joining_server(self) -> str:
        return self.files.running_server() if self.files.phase() == "joining" else ""

    def turn(self) -> None:
        if (run := self._joining_server()) != self._run:
            self._run, self._join = run, Join()
        if not run:
            return
        self._join, retry = rules.follow_join(self._join, self._observe())
        if retry and self._joining_server() == run:  # The query takes time.
            Reports(self.files).say(retry.text)
            self.files.mark_step_down("cancelled" if retry.is_cancelled else "")
            self.kill(int(run.rpartition("/")[2]), SIGKILL)

    def _observe(self) -> Joiner:
        files, answers = self.files, None
        if not (log := server_log.transitions(files.log)).is_in_primary:
            answers = self.peers.ask_all(waited=10 * self._join.checks_without_primary)
            log = server_log.transitions(files.log)
        return Joiner(
            now=self.clock(),
            log=log,
            has_reached_primary=files.has("was_primary") or ("OPEN", "PRIMARY") in log.changes,
            answers=None if log.is_in_primary else answers,
            first_answers=[parse_answer(line) for line in files.lines("answers")],
        )


def report_sst(files: RunFiles, transfer_dir: Path) -> None:
    """transfer_dir: where this flavor receives an SST. It is in the volume, whose disk may hang."""

    def is_receiving() -> bool:
        return files.phase() == "joining" and bool(files.running_server()) and transfer_dir.is_dir()

    kilobytes = 0
    for path in transfer_dir.rglob("*") if is_receiving() else ():
        with suppress(FileNotFoundError):
            kilobytes += path.lstat().st_blocks // 2
    if is_receiving():  # A member that serves must have no reason.
        failures = first_line(files.keep_dir / "sst-failures").partition(" ")[0]
        text = f"SST: {kilobytes} KiB received" + (failures and f"; failed attempts: {failures}")
        Reports(files).set_reason("sst-progress", text)
