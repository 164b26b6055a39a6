"""The member's own metrics for Prometheus (docs/reference/alerts.md)."""

import subprocess
import time
from pathlib import Path

from galera_swarm.services.supervisor.run_files import RunFiles, first_line

#: An SST counts as working for this long after its last progress.
_WORKING_SECONDS = 60


def metrics(files: RunFiles, program_dir: Path) -> str:
    """Return them as text. An age, unlike a timestamp, needs no agreement between clocks."""
    now, instance = int(time.time()), f'instance="{files.name}"'
    failures = first_line(files.keep_dir / "sst-failures").partition(" ")[0] or 0
    lines = [line for script in ("consistency", "ddl") for line in _printed_by(program_dir / script)]
    lines.append(f"galera_swarm_sst_failures{{{instance}}} {failures}")
    if (files.data_dir / "sst_in_progress").exists() and now - int(
        files.read("worked") or 0
    ) <= _WORKING_SECONDS:
        lines.append(f"galera_swarm_sst_working{{{instance}}} 1")
    ended, _, account = files.read("ended_for_memory").partition(" ")
    if ended:
        label = account.replace("\\", "\\\\").replace('"', '\\"')
        lines.append(
            f'galera_swarm_memory_short_age_seconds{{{instance},account="{label}"}} {now - int(ended)}'
        )
    return "\n".join([*lines, f"galera_swarm_clock_seconds{{{instance}}} {now}"])


def _printed_by(script: Path) -> list[str]:
    done = subprocess.run([script, "metrics"], capture_output=True, encoding="utf-8", timeout=20, check=False)
    return [line for line in done.stdout.split("\n") if line]
