"""What it costs readers to see every acknowledged write: sysbench with wsrep_sync_wait on and off."""

import statistics
from contextlib import nullcontext
from dataclasses import replace

from bench.database.contest import TURNS, Setup, our_cluster, with_variables
from bench.database.sysbench import build, reading_transactions, writing
from bench.stage import Stage
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.balancers import IMAGE as BALANCER

IMAGE = "mariadb:11.8"


def current_reads(stage: Stage) -> None:
    """Record the throughput of a reader, relative to that of reads that do not wait."""
    build()
    for image in (IMAGE, BALANCER):
        build_image(image)
    with our_cluster(IMAGE) as (members, writer):
        reader = replace(writer, access=replace(writer.access, host=members.address(3), port=3306))
        current, lagging = (with_variables(reader, members, wsrep_sync_wait=mask) for mask in (1, 0))
        for what, load in (("without writes", nullcontext()), ("beside writes", writing(writer.access))):
            with load:
                ratios = [_rate(current) / _rate(lagging) for _ in range(TURNS)]
            spread = f"{min(ratios):.2f} to {max(ratios):.2f} in {TURNS} turns"
            title = f"current reads for one that does not wait, {what}"
            stage.note("reads", title, statistics.median(ratios), unit="times", note=spread)


def _rate(setup: Setup) -> float:
    with setup.meanwhile():
        return reading_transactions(setup.access)
