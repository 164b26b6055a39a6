"""Finds the server-wide limits that are used up, so that new work fails, and the account that uses each."""

from collections.abc import Iterator, Mapping

from galera_swarm.services.agent_common.login import AGENT_USER

from .report import UsedUp
from .sql import Connection, rows

#: For each limit: the status variable with its use, and the measure of an account's share. The server does
#: not count prepared statements by session, so their measure is the memory beyond a plain session's 200 kB.
_LIMITS = {
    "max_connections": ("threads_connected", "COUNT(*)"),
    "max_prepared_stmt_count": ("prepared_stmt_count", "SUM(GREATEST(memory_used - 200000, 0))"),
}
COUNTERS = "|".join(counter for counter, _ in _LIMITS.values())
VARIABLES = ", ".join(f"@@{limit}" for limit in _LIMITS)
_LARGEST = f"""SELECT user FROM information_schema.processlist
    WHERE user NOT IN ('system user', 'event_scheduler', '{AGENT_USER}')
    GROUP BY user ORDER BY {{}} DESC, MAX(memory_used) DESC LIMIT 1"""


def used_up(
    session: Connection, member: str, status: Mapping[str, str], values: list[int]
) -> Iterator[UsedUp]:
    """Yield the limits that are used up.

    `values` are those of VARIABLES. A limit of 0 switches a feature off on purpose.
    """
    for (limit, (counter, share)), value in zip(_LIMITS.items(), values, strict=True):
        if 0 < value <= int(status[counter]):
            account = next((user for (user,) in rows(session, _LARGEST.format(share))), "unknown")
            yield UsedUp(member=member, limit=limit, value=value, account=account)
