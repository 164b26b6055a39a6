"""Shows where a measurement's time went: the longest intervals between the lines of a log."""

import subprocess
import time
from collections.abc import Sequence
from datetime import datetime
from itertools import pairwise
from pathlib import Path

Lines = list[tuple[float, str]]


def timed_lines(command: Sequence[str], cwd: Path | None = None) -> Lines:
    """Runs a command. Returns its start, its lines and its end, each with its time."""
    lines = [(time.time(), "start")]
    with subprocess.Popen(
        command, cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    ) as process:
        lines += [(time.time(), line.decode(errors="replace").strip()) for line in process.stdout or ()]
    assert process.returncode == 0, "\n".join([f"{' '.join(command)} failed:", *(s for _, s in lines[-60:])])
    return [*lines, (time.time(), "end")]


def timed_log_lines(log: str, begun: float, ended: float) -> Lines:
    """Return the lines of `docker logs --timestamps` between two times."""
    parts = (line.partition(" ") for line in log.split("\n") if line[30:31] == " " and line[29] == "Z")
    lines = [(datetime.fromisoformat(stamp).timestamp(), text) for stamp, _, text in parts]
    return [(begun, "start"), *sorted(line for line in lines if begun < line[0] < ended), (ended, "end")]


def show(title: str, lines: Lines) -> float:
    """Prints each interval of at least 2 % with the lines around it, and returns the whole time."""
    whole = lines[-1][0] - lines[0][0]
    print(f"  {title}: {whole:.1f} s", flush=True)
    for (at, before), (until, after) in pairwise(line for line in lines if line[1]):
        if until - at >= max(whole / 50, 0.3):
            print(
                f"    at {at - lines[0][0]:5.1f} for {until - at:5.1f} s: {before:.100} → {after:.100}",
                flush=True,
            )
    return whole
