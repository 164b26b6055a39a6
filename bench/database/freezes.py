"""Freezes members for some seconds, as on an overloaded host, under both values of `failureDetection`."""

import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from bench.stage import Stage
from components.galera.timeouts import galera_environment
from galera_swarm.settings.model.database import Database
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import Ledger, Members, docker, eventually

IMAGE = "mariadb:11.8"
SECONDS = (1, 2, 3, 4, 5, 7, 10)
#: The client writes to the first member.
FROZEN = {"one of three": (3,), "two of three": (2, 3)}


def freezes(stage: Stage) -> None:
    """Measure the longest write pause, and the outcome.

    The two clusters are nearly idle, so they run at once.
    """
    build_image(IMAGE)
    with ThreadPoolExecutor() as pool:
        for series in list(pool.map(_series, ("fast", "tolerant"))):
            for title, pause, outcome in series:
                stage.note("freezes", f"{title}: write pause", pause, note=outcome)


def _series(detection: str) -> list[tuple[str, float, str]]:
    """Return the title, write pause and outcome of each freeze. `Ledger` is the writing client."""
    environment = galera_environment(Database.model_validate({"failureDetection": detection}), wan=False)
    settings, found = [f"{name}={value}" for name, value in environment.items()], []
    with (
        tempfile.TemporaryDirectory() as room,
        closing(Members(Path(room), IMAGE, settings=settings)) as members,
    ):
        members.bootstrap(1, 2, 3)
        with Ledger(members, (1,)) as ledger:
            for who, numbers in FROZEN.items():
                for seconds in SECONDS:
                    title = f"{detection}, {who} frozen for {seconds} s"
                    found.append((title, *_freeze(ledger, numbers, seconds)))
        for n in (2, 3):
            members.sql(n, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1 FROM ledger.rows_ LIMIT 1")
        ledger.verify(1, 2, 3)
    return found


def _freeze(ledger: Ledger, numbers: tuple[int, ...], seconds: int) -> tuple[float, str]:
    """Pause these members' containers. Return the longest write pause, and what happened to the view."""
    members, names = ledger.members, [ledger.members.name(n) for n in numbers]
    view, logged = members.status(1)["wsrep_cluster_conf_id"], len(members.log(1))
    begun = time.monotonic()
    docker("pause", *names)
    time.sleep(seconds)
    docker("unpause", *names)
    thawed = time.monotonic()
    time.sleep(2)  # a change of view may begin only now
    members.synced(1, 2, 3)
    whole = time.monotonic()
    eventually("a write", lambda: ledger.acknowledged[-1][0] > whole)
    if members.status(1)["wsrep_cluster_conf_id"] == view:
        return ledger.longest_gap(begun), "no change of view"
    outcome = "quorum lost" if "NON_PRIM" in members.log(1)[logged:] else "evicted"
    return ledger.longest_gap(begun), f"{outcome}; all Synced within {whole - thawed:.0f} s of the thaw"
