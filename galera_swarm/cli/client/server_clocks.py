"""Compares the servers' clocks with each other and with this machine's, for `status` and `doctor`."""

from collections.abc import Iterator, Sequence
from datetime import timedelta
from typing import NamedTuple

from galera_swarm.services.backup.backup_agent.clocks import RUNBOOK, TOLERANCE


class Clock(NamedTuple):
    """One server's clock. ahead: the seconds by which a server's clock is ahead of this machine's."""

    server: str
    ahead: float

    def __str__(self) -> str:
        how = "ahead" if self.ahead >= 0 else "behind"
        return f"{self.server} is {timedelta(seconds=round(abs(self.ahead)))} {how}"


def skew(clocks: Sequence[Clock]) -> Iterator[str]:
    """Yield a fault if the servers disagree, whatever this machine's clock shows."""
    if any(clock.ahead - other.ahead > TOLERANCE for clock in clocks for other in clocks):
        yield f"The servers' clocks differ. {_described(clocks)}"


def common_offset(clocks: Sequence[Clock]) -> Iterator[str]:
    """Yield a warning if all servers share an offset. It is no fault: this machine's clock may be wrong."""
    if not any(skew(clocks)) and any(abs(clock.ahead) > TOLERANCE for clock in clocks):
        yield f"A clock is wrong, here or on every server. {_described(clocks)}"


def _described(clocks: Sequence[Clock]) -> str:
    return f"Compared with this machine, {', '.join(map(str, clocks))}. See {RUNBOOK}"
