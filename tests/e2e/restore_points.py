"""Times to restore to, and what `galera-swarm backups` shows for them."""

import re
from collections.abc import Callable
from datetime import UTC, datetime

from tests.e2e.stack import await_condition

_RESTORABLE_UNTIL = re.compile(r"^\w+ +[\d-]{10} [\d:]{8} +([\d-]{10} [\d:]{8})", re.MULTILINE)


def next_second() -> str:
    """Wait for the next whole second and return it as `restore --to` takes it."""

    def now() -> str:
        return f"{datetime.now(UTC):%Y-%m-%d %H:%M:%S}"

    before = now()
    await_condition("the next second", lambda: now() > before, timeout=5, every=0.05)
    return now()


def restore_point() -> str:
    """Return a time after all that was committed so far and before all that will be.

    The binary log has seconds.
    """
    point = next_second()
    next_second()
    return point


def await_archived(listing: Callable[[], str], point: str) -> None:
    """Wait until the list of backups says that a restore can go beyond the point.

    Commit something after the point: without a new transaction, the archive advances every five minutes.
    """

    def is_archived() -> bool:
        return any(until > point for until in _RESTORABLE_UNTIL.findall(listing()))

    await_condition("the archiving of the binary log", is_archived, timeout=420, every=2)
