"""Publishes an agent's report: a file for `galera-swarm status` (providers/replication.py), and metrics."""

import json
import time
from collections import deque
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:  # the program imports this module too, and needs no PyMySQL for it
    from .config import Config

#: A smaller lag is never a problem.
TOLERATED_LAG_SECONDS = 30
#: A larger lag is a problem unless it has fallen within this time.
_TREND_SECONDS = 15


@dataclass(frozen=True, kw_only=True)
class Report:
    """An agent's current state.

    state: `idle` on all members but one; there `checking`, `refused`, `copying`, `following`, `lagging`,
    `error`, `waiting` (for a cutover at the source) or `detached` (after this cluster's own cutover).
    source, position, lag: the server that is replicated, what was applied of it, and the seconds behind it.
    table, copied, total: during a copy, the table being read, and the bytes done and expected.
    """

    state: str
    source: str = ""
    position: str = ""
    lag: int | None = None
    contact: float | None = None
    """When the source was last known to be connected."""
    table: str = ""
    copied: int = 0
    total: int = 0
    problems: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    checked: float = 0
    """When the source was last checked."""
    protocol: int = 1
    """The version of the agent's command line (commands.py)."""


class LagTrend:
    """Distinguishes a growing lag from one that is being caught up."""

    def __init__(self) -> None:
        self._seen = deque[tuple[float, int]]()

    def is_growing(self, now: float, lag: int) -> bool:
        """Records a sample, and returns whether the lag is growing."""
        self._seen.append((now, lag))
        while len(self._seen) > 1 and now - self._seen[1][0] >= _TREND_SECONDS:
            self._seen.popleft()
        then, before = self._seen[0]
        return lag >= TOLERATED_LAG_SECONDS and now - then >= _TREND_SECONDS and lag >= before


def publish(config: "Config", report: Report) -> None:
    """Writes the report and the metrics. A full disk only makes them stale, which `status` reports."""
    is_failing = report.state in ("refused", "error")
    metrics = [] if report.state == "idle" else [f"galera_swarm_replication_failed {int(is_failing)}"]
    metrics += [] if report.lag is None else [f"galera_swarm_replication_lag_seconds {report.lag}"]
    with suppress(OSError):
        _replace(config.run_dir / "report.json", json.dumps({**asdict(report), "at": time.time()}))
        _replace(
            config.metrics_dir / "replication.prom", "\n".join(["galera_swarm_replication_agent 1", *metrics])
        )


def withdraw(config: "Config") -> None:
    """Delete the metrics file, so that a removed agent leaves no metrics behind."""
    (config.metrics_dir / "replication.prom").unlink(missing_ok=True)


def _replace(path: Path, text: str) -> None:
    draft = path.with_suffix(".new")
    draft.write_text(text + "\n")
    draft.replace(path)
