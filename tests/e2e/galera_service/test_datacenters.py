"""Four members and two load balancers in three datacenters, with 20 ms ± 5 ms between them."""

import re
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass, field, replace

import pymysql
import pytest

from galera_swarm.cli.operations.drill.ledger import is_alive
from galera_swarm.cli.status.balancers import read_statistics
from tests.e2e.balancer_clients import behind
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.conftest import closed_at_the_end
from tests.e2e.galera_service.members import Members, docker, eventually
from tests.e2e.ledger import Endpoint, Ledger, connect
from tests.e2e.wan import DELAY_MS, JITTER_MS, Host, Wan
from tests.unit.settings.config import WAN_ENVIRONMENT

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

#: The segment of each member, and of each load balancer.
SEGMENTS, OF_BALANCERS = {1: 11, 2: 22, 3: 33, 4: 33}, (22, 33)


@dataclass
class Sites:
    members: Members
    balancers: Balancers
    wan: Wan = field(default_factory=Wan)

    def start(self, n: int, permit: str = "") -> None:
        self.members.start(n, permit=permit, more=[f"GALERA_SEGMENT={SEGMENTS[n]}"])
        self.connect()
        self.members.synced(*sorted(self.members.started))

    def connect(self) -> None:
        endpoints = zip(self.balancers.endpoints, OF_BALANCERS, strict=False)
        balancers = [Host(endpoint.member, endpoint.host, str(segment)) for endpoint, segment in endpoints]
        self.wan.connect([*map(self.host, sorted(self.members.started)), *balancers])

    def host(self, n: int) -> Host:
        return Host(self.members.name(n), self.members.address(n), str(SEGMENTS[n]))

    def reader(self, balancer: int) -> Endpoint:
        return replace(self.balancers.endpoints[balancer - 1], port=6447)

    def readers(self, balancer: int) -> set[str]:
        """Return the members that answer twelve connections in a row; none if one of them fails."""
        try:
            return {behind(self.reader(balancer), self.members.password) for _ in range(12)}
        except pymysql.Error:
            return set()

    def await_readers(self, balancer: int, *numbers: int) -> None:
        wanted = {f"galera-{n}" for n in numbers}
        eventually(f"reads on {sorted(wanted)} alone", lambda: self.readers(balancer) == wanted)

    def donor_of(self, n: int) -> str:
        pattern = rf"\(galera-{n}\) requested state transfer from .*Selected \S+ \((galera-\d)\)"
        return str(re.findall(pattern, self.members.log(n))[-1])


@pytest.fixture(scope="module")
def sites(
    database_image: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Sites]:
    scratch = tmp_path_factory.mktemp("datacenters")
    settings = [f"{name}={value}" for name, value in WAN_ENVIRONMENT.items()]
    for members in closed_at_the_end(Members(scratch, settings=settings), request):
        made = Sites(members, Balancers(members, scratch))
        with closing(made.wan), closing(made.balancers):
            for n in SEGMENTS:
                made.start(n, permit="permit-1" if n == 1 else "")
            made.balancers.start(len(OF_BALANCERS), segments=OF_BALANCERS)
            made.connect()
            yield made
            print(f"--- balancer\n{docker('logs', made.balancers.name(1), check=False)[-3000:]}")


def test_the_sites_are_far_apart(sites: Sites) -> None:
    far = sites.wan.round_trip_ms(sites.host(3), sites.host(1), 9200)
    assert sites.wan.round_trip_ms(sites.host(3), sites.host(4), 9200) < 2 * (DELAY_MS - JITTER_MS) <= far


def test_each_server_runs_with_its_segment_and_the_wan_options(sites: Sites) -> None:
    wanted = dict(
        option.split("=") for option in WAN_ENVIRONMENT["GALERA_PROVIDER_OPTIONS"].split(";") if option
    )
    for n, segment in SEGMENTS.items():
        ((text,),) = sites.members.sql(n, "SELECT @@wsrep_provider_options")
        options = dict(re.findall(r"([\w.]+) = ([^;]*)", str(text)))
        assert {**wanted, "gmcast.segment": str(segment)}.items() <= options.items()


def test_sst_and_ist_come_from_the_same_datacenter(sites: Sites) -> None:
    members = sites.members
    assert "SST complete" in members.log(4)
    assert sites.donor_of(4) == "galera-3"
    members.stop(3)
    members.sql(1, "CREATE DATABASE missed")
    sites.start(3)
    eventually("the IST is logged", lambda: "Receiving IST" in members.log(3))
    assert sites.donor_of(3) == "galera-4"


def test_reads_stay_in_the_datacenter_and_are_balanced_there(sites: Sites) -> None:
    sites.await_readers(1, 2)
    sites.await_readers(2, 3, 4)
    assert read_statistics("db-2", sites.balancers.statistics()).readers == sites.members.address(2)
    assert sites.balancers.shown()["Reads"] == [f"galera-{n}" for n in SEGMENTS]


def test_reads_go_elsewhere_while_no_nearby_member_serves(sites: Sites) -> None:
    members = sites.members
    sites.await_readers(1, 2)
    with closing(connect(sites.reader(1), members.password, seconds=30)) as session:
        members.sql(2, "SET GLOBAL wsrep_desync = ON")
        try:
            sites.await_readers(1, 1, 3, 4)
            assert not is_alive(session)
        finally:
            members.sql(2, "SET GLOBAL wsrep_desync = OFF")
    sites.await_readers(1, 2)


def test_writes_continue_when_the_writers_datacenter_is_lost(sites: Sites) -> None:
    members = sites.members
    eventually("galera-1 as the writer", lambda: sites.balancers.writers() == {"galera-1"})
    with Ledger(sites.balancers.endpoints, members.password) as ledger:

        def await_writes() -> None:
            enough = len(ledger.acknowledged) + 30
            eventually("thirty more writes", lambda: len(ledger.acknowledged) >= enough)

        await_writes()
        with sites.wan.cut_off(sites.host(1).site):
            members.synced(2, 3, 4)
            await_writes()
            eventually("galera-2 as the writer", lambda: sites.balancers.writers() == {"galera-2"})
            eventually("no quorum", lambda: members.status(1).get("wsrep_cluster_status") == "non-Primary")
        members.synced(*SEGMENTS)
        await_writes()
    print(f"longest write pause: {ledger.longest_pause_seconds:.1f} s")
    for n in SEGMENTS:
        assert ledger.lost_on(Endpoint(f"galera-{n}", members.address(n), 3306)) == set()
