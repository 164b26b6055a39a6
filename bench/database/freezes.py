"""Freezes members for some seconds, as on an overloaded host, under both values of `failureDetection`."""

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from bench.database.failover import Site, default_site
from bench.stage import Stage
from tests.e2e.galera_service.default_cluster import NUMBERS
from tests.e2e.galera_service.members import Members, docker

SECONDS = (1, 2, 3, 4, 5, 7, 10)
#: The writer is never among them.
FROZEN = {"one of three": 1, "two of three": 2}


def freezes(stage: Stage) -> None:
    """Measure the longest write pause behind the load balancer, and the outcome.

    The two clusters are nearly idle, so they run at once.
    """
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        sites = {name: stack.enter_context(default_site(name)) for name in ("fast", "tolerant")}
        series = {name: pool.submit(list, _series(site)) for name, site in sites.items()}
        for name, found in series.items():
            for title, pause, outcome in found.result():
                stage.note("freezes", f"{name}, {title}: write pause", pause, note=outcome)


def _series(site: Site) -> Iterator[tuple[str, float, str]]:
    """Yield the title, write pause and outcome of each freeze."""
    site.members.restart_on_failure(*NUMBERS)
    for who, count in FROZEN.items():
        for seconds in SECONDS:
            writer = site.begin_measuring()
            outcome = _freeze(site.members, writer, count, seconds)
            yield f"{who} frozen for {seconds} s", site.longest_pause(), outcome


def _freeze(members: Members, writer: int, count: int, seconds: int) -> str:
    """Pause the containers of that many other members, and return what happened to the view."""
    names = [members.name(n) for n in NUMBERS if n != writer][-count:]
    view, losses = members.status(writer)["wsrep_cluster_conf_id"], members.log(writer).count("NON_PRIM")
    docker("pause", *names)
    time.sleep(seconds)
    docker("unpause", *names)
    thawed = time.monotonic()
    time.sleep(2)  # a change of view may begin only now
    members.synced(*NUMBERS)
    whole = time.monotonic()
    if members.status(writer)["wsrep_cluster_conf_id"] == view:
        return "no change of view"
    outcome = "quorum lost" if members.log(writer).count("NON_PRIM") > losses else "evicted"
    return f"{outcome}; all Synced within {whole - thawed:.0f} s of the thaw"
