"""Removes what the retention policy no longer wants, and frees its space."""

import re
import time
from collections.abc import Callable

from .agent import Agent
from .catalogue import parse_keep
from .retention import expired
from .system import now

#: In the spool: a backup has succeeded since the repository was tidied.
UNTIDY = "untidy"
#: Seconds for which the archive may have to wait for the lock, unless a run without repacking is slow, too.
_PORTION_SECONDS = 30
_IDS_AT_ONCE = 500


def tidy(
    agent: Agent, *, before_backup: bool = False, must_yield: Callable[[], bool] = lambda: False
) -> bool:
    """Whether it is finished. before_backup: brief, and without repacking, which takes space before it frees
    any.

    Repacking takes hours in a large repository, and nobody else writes meanwhile. So it goes in portions.
    """
    repository, patience = agent.repository, 10 if before_backup else 30
    catalogue, since = repository.catalogue(), agent.notebook.read()["born"].at
    running_from = now() if before_backup else max((one.at for one in catalogue.backups), default=0)
    keep = parse_keep(agent.config.keep)
    gone = expired(catalogue, keep, now=now(), since=since, running_from=running_from)
    # A backup goes before its parts: without its end it would count as one that was never finished.
    ids = sorted(gone, key={part.id for part in catalogue.parts}.__contains__)
    for start in range(0, len(ids), _IDS_AT_ONCE):
        repository.exclusively("forget", *ids[start : start + _IDS_AT_ONCE], seconds=patience)

    def prune(mib: int) -> tuple[str, float]:
        began = time.monotonic()
        said = repository.exclusively("prune", f"--max-repack-size={mib}M", seconds=patience)
        return said, time.monotonic() - began

    portion, fixed = 0 if before_backup else 256, None
    while True:
        said, took = prune(portion)
        if before_backup or not has_more_to_prune(said):
            return True
        time.sleep(max(_PORTION_SECONDS, took))  # the archive has the repository for half of the time
        if must_yield():
            return False
        if fixed is None:
            fixed = prune(0)[1] if took > _PORTION_SECONDS / 3 else 0
        portion = next_portion(portion, took, fixed)


def next_portion(mib: int, took: float, fixed: float = 0) -> int:
    """MiB to repack next. fixed: the seconds of a run that repacks nothing; repacking gets twice as many."""
    wanted, repacking = max(_PORTION_SECONDS - fixed, 2 * fixed), took - fixed
    if repacking > wanted:
        return max(32, mib // 2)
    return mib * 2 if repacking < wanted / 2 else mib


def has_more_to_prune(said: str) -> bool:
    """More is unused than the 5 % that restic leaves by itself. `restic prune` has no JSON output."""
    repacked = re.search(r"^to repack: +(\d+)", said, re.MULTILINE)
    unused = re.search(r"^unused size after prune:.*\(([\d.]+)%", said, re.MULTILINE)
    return bool(repacked and unused and int(repacked[1]) > 0 and float(unused[1]) > 5)
