"""20 ms ± 5 ms between three datacenters: no failover without a cause, and one when a datacenter is lost."""

import re
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import pytest

from bench.results import Figure
from tests.e2e.balancer_clients import balancer_ports, behind, writers
from tests.e2e.ledger import Ledger, ask
from tests.e2e.stack import await_condition
from tests.e2e.wan import DELAY_MS, JITTER_MS
from tests.faults.datacenters.conftest import Sites

pytestmark = [pytest.mark.faults, pytest.mark.timeout(2700)]
PAUSE = "no write acknowledged"
LOAD_SECONDS = 600
#: A megabyte that does not compress.
BULK = "REPLACE INTO bulk.rows_ SELECT seq, RANDOM_BYTES(1024) FROM bulk.seq_1_to_1024"


@contextmanager
def writing(sites: Sites, lost: str = "") -> Iterator[list[Ledger]]:
    """Write through the load balancer of each datacenter but the lost one, and assert that no row is lost."""
    password = sites.cluster.password
    ports = zip(balancer_ports(sites.outputs, "writer"), sites.hosts.values(), strict=True)
    with ExitStack() as clients:
        ledgers = [
            clients.enter_context(Ledger([port], password, name=host.site))
            for port, host in ports
            if host.site != lost
        ]
        await_writes(ledgers)
        for ledger in ledgers:
            ledger.longest_pause_seconds = 0.0
        yield ledgers
        await_writes(ledgers)
    for ledger in ledgers:
        assert [ledger.lost_on(member) for member in sites.cluster.endpoints] == [set()] * len(sites.hosts)


def await_writes(ledgers: list[Ledger]) -> None:
    enough = [(ledger, len(ledger.acknowledged) + 20) for ledger in ledgers]
    await_condition(
        "writes", lambda: all(len(ledger.acknowledged) >= rows for ledger, rows in enough), timeout=120
    )


def failovers(sites: Sites) -> dict[str, object]:
    """Return what changes with a new view, a new writer, a restart, or a load balancer that gives up a
    member.
    """
    cluster = sites.cluster
    found: dict[str, object] = {"writers": writers(sites.outputs), "containers": cluster.containers()}
    for member in cluster.members:
        balancer = cluster.on(member, "docker logs $(docker ps -q --filter name=load-balancer) 2>&1")
        found[member.name] = (
            dict(cluster.ask(member, "SHOW STATUS LIKE 'wsrep_cluster_conf_id'")),
            re.findall(r"galera-swarm: .*(?:the writer|stopped applying).*", cluster.log(member)),
            re.findall(r"Server writer/\w+ is DOWN.*", balancer),
        )
    return found


def test_ten_minutes_under_load(sites: Sites, measured: list[Figure]) -> None:
    cluster, (first, second, _) = sites.cluster, sites.hosts.values()
    round_trip = sites.wan.round_trip_ms(first, second, 8404)
    assert round_trip >= 2 * (DELAY_MS - JITTER_MS)
    writer = balancer_ports(sites.outputs, "writer")[0]
    ask(writer, cluster.password, "CREATE DATABASE bulk")
    ask(writer, cluster.password, "CREATE TABLE bulk.rows_ (n INT PRIMARY KEY, b BLOB)")
    with writing(sites) as ledgers:
        before, end = failovers(sites), time.monotonic() + LOAD_SECONDS
        readers = Counter[tuple[str, ...]]()
        while time.monotonic() < end:
            ask(writer, cluster.password, BULK)
            readers[
                tuple(behind(port, cluster.password) for port in balancer_ports(sites.outputs, "reader"))
            ] += 1
            time.sleep(5)
        after = failovers(sites)
    rows, errors = (
        sum(len(ledger.acknowledged) for ledger in ledgers),
        sum(len(ledger.refusals) for ledger in ledgers),
    )
    note = f"round trip {round_trip:.0f} ms; {rows} rows, none lost; {errors} errors"
    pause = max(ledger.longest_pause_seconds for ledger in ledgers)
    measured.append(Figure(step="three datacenters, ten minutes", what=PAUSE, value=pause, note=note))
    assert after == before
    (writing_member,) = writers(sites.outputs)
    for reached in readers:
        for own, member in zip(sites.hosts, reached, strict=True):
            assert member != writing_member, f"reads went to the writer: {readers}"
            assert own in (member, writing_member), f"reads left a datacenter that has a reader: {readers}"


def test_the_writers_datacenter_is_lost(sites: Sites, measured: list[Figure]) -> None:
    (writer,) = writers(sites.outputs)
    lost = sites.hosts[writer].site
    others = [member for member in sites.cluster.members if member.name != writer]
    with writing(sites, lost) as ledgers:
        with sites.wan.cut_off(lost):
            await_writes(ledgers)
            assert [sites.cluster.status(member)["wsrep_cluster_size"] for member in others] == ["2", "2"]
            pause = max(ledger.longest_pause_seconds for ledger in ledgers)
        took = sites.cluster.await_recovered(timeout=400)
    step, rows = "the writer's datacenter is lost", sum(len(ledger.acknowledged) for ledger in ledgers)
    measured += [
        Figure(step=step, what=PAUSE, value=pause, target=10.0, note="with the client's timeout of 3 s"),
        Figure(step=step, what="back again: all Synced", value=took, note=f"{rows} rows, none lost"),
    ]
