"""Removes the snapshots that the retention policy has expired, and prunes their data.

A backup agent runs this after each backup, and before one if the last has failed or space is short.
"""

import re
import time
from collections.abc import Callable

from .agent import Agent
from .catalogue import parse_keep
from .retention import expired
from .system import now

#: A file in the volume, which outlasts a killed agent: a backup has succeeded since the last cleanup.
UNTIDY = "untidy"
#: How long one prune may keep the archive waiting for the lock, unless even an empty prune is slow.
_PORTION_SECONDS = 30
_IDS_AT_ONCE = 500


def tidy(
    agent: Agent, *, before_backup: bool = False, must_yield: Callable[[], bool] = lambda: False
) -> bool:
    """Cleans up, and returns whether it finished. before_backup: skip repacking, which needs space first.

    Repacking a large repository takes hours and blocks all writers, so it is done in portions.
    """
    repository, patience = agent.repository, 10 if before_backup else 30
    # `since` is when this stack enabled backups. Older snapshots follow their own stack's policy.
    catalogue, since = repository.owned(), agent.notebook.read()["born"].at
    if agent.clock_skew():
        return False
    running_from = (
        now() if before_backup else max((backup.at for backup in catalogue.backups[-1:]), default=0)
    )
    keep = parse_keep(agent.config.keep)
    gone = expired(
        catalogue, keep, now=now(), since=since, running_from=min(running_from, now()), doubts_clock=True
    )
    # A backup is forgotten before its parts, since without its `end` it would count as unfinished.
    ids = sorted(gone, key={part.id for part in catalogue.parts}.__contains__)
    for start in range(0, len(ids), _IDS_AT_ONCE):
        repository.exclusively("forget", *ids[start : start + _IDS_AT_ONCE], seconds=patience)

    def prune(mib: int) -> tuple[str, float]:
        began = time.monotonic()
        output = repository.exclusively("prune", f"--max-repack-size={mib}M", seconds=patience)
        return output, time.monotonic() - began

    portion, fixed = 0 if before_backup else 256, None
    while True:
        output, took = prune(portion)
        if before_backup or not has_more_to_prune(output):
            return True
        time.sleep(max(_PORTION_SECONDS, took))  # the archive has the repository for half of the time
        if must_yield() or agent.clock_skew():
            return False
        if fixed is None:
            fixed = prune(0)[1] if took > _PORTION_SECONDS / 3 else 0
        portion = next_portion(portion, took, fixed)


def next_portion(mib: int, took: float, fixed: float = 0) -> int:
    """Return the MiB to repack next.

    `fixed` is the seconds of a run that repacks nothing; repacking gets twice as many.
    """
    wanted, repacking = max(_PORTION_SECONDS - fixed, 2 * fixed), took - fixed
    if repacking > wanted:
        return max(32, mib // 2)
    return mib * 2 if repacking < wanted / 2 else mib


def has_more_to_prune(output: str) -> bool:
    """Return whether more than restic's default of 5 % is unused. `restic prune` has no JSON output."""
    repacked = re.search(r"^to repack: +(\d+)", output, re.MULTILINE)
    unused = re.search(r"^unused size after prune:.*\(([\d.]+)%", output, re.MULTILINE)
    return bool(repacked and unused and int(repacked[1]) > 0 and float(unused[1]) > 5)
