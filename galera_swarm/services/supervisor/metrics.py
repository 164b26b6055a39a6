"""The member's own metrics for Prometheus (docs/reference/alerts.md)."""

import time
from collections.abc import Callable

from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.findings import BlockingDdl
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.transfers.failures import read_failures

#: An SST counts as working for this long after its last progress.
_WORKING_SECONDS = 60


def metrics(state: State, blocking_ddl: Callable[[], BlockingDdl | None]) -> str:
    """Return them as text. An age, unlike a timestamp, needs no agreement between clocks."""
    now, volume = int(time.time()), state.volume

    def line(name: str, value: int, **labels: str) -> str:
        quoted = {key: text.replace("\\", "\\\\").replace('"', '\\"') for key, text in labels.items()}
        pairs = "".join(f',{key}="{text}"' for key, text in quoted.items())
        return f'galera_swarm_{name}{{instance="{state.name}"{pairs}}} {value}'

    lines = [
        line(
            "voted_out_seconds",
            each.time,
            position=each.position,
            votes=each.votes or "-",
            statement=each.statement or "-",
        )
        for each in KeptData(volume).incidents()
        if each.is_new
    ]
    if ddl := blocking_ddl():
        lines.append(line("blocking_ddl_seconds", ddl.seconds, statement=ddl.statement))
    lines.append(line("sst_failures", read_failures(volume)[0]))
    if volume.has("../sst_in_progress") and now - state.worked <= _WORKING_SECONDS:
        lines.append(line("sst_working", 1))
    if ended := state.ended_for_memory:
        lines.append(line("memory_short_age_seconds", now - ended[0], account=ended[1]))
    return "\n".join([*lines, line("clock_seconds", now)])
