"""The write pause of a client behind a load balancer, when members are killed, cut off or restarted."""

import secrets
import statistics
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass

from bench.database.stock import StockCluster
from bench.promised_times import check_rto
from bench.stage import Stage
from galera_swarm.settings.model.database import Database
from tests.e2e.galera_service.balancers import IMAGE as BALANCER
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.default_cluster import IMAGE, NUMBERS, default_cluster
from tests.e2e.galera_service.members import Members, cut_off, eventually
from tests.e2e.galera_service.stalls import frozen_appliers
from tests.e2e.ledger import Endpoint, Ledger, ask, connect, wsrep

KILLS = 20
#: The stock cluster takes a turn after this many of our kills, since its turns are much longer.
KILLS_PER_STOCK_KILL = 4
#: Attempts at each of the other failures. The slowest counts.
TURNS = 3
PROCESS_DIES = "database process or container dies"
_PATIENCE_SECONDS = 120


@dataclass(frozen=True)
class Site:
    """Three members, their load balancer, and a client that writes through it."""

    members: Members
    balancers: Balancers
    ledger: Ledger

    def writer(self) -> int:
        """Wait until the cluster is whole, and return the number of its writer."""
        self.members.synced(*NUMBERS)
        self.members.await_lifelines(*NUMBERS)
        return int(self.balancers.agreed().removeprefix("galera-"))

    def pause_of(self, failure: Callable[[Site, int], None]) -> float:
        """Return the longest write pause from a failure until the cluster is whole again."""
        failure(self, self.begin_measuring())
        return self.longest_pause()

    def begin_measuring(self) -> int:
        """Forget the pauses so far, once the cluster is whole. Returns the number of its writer."""
        writer = self.writer()
        self.ledger.await_writes()
        self.ledger.longest_pause_seconds = 0.0
        return writer

    def longest_pause(self) -> float:
        """Return the longest write pause since `begin_measuring`, once the cluster is whole again."""
        self.writer()
        self.ledger.await_writes()
        return self.ledger.longest_pause_seconds

    def await_writes(self) -> None:
        self.ledger.await_writes(seconds=_PATIENCE_SECONDS)


@contextmanager
def default_site(detection: str | None = None) -> Iterator[Site]:
    """Yield a default cluster with its client. detection: another `database.failureDetection`."""
    database = Database.model_validate({"failureDetection": detection} if detection else {})
    with default_cluster(database) as balancers, writing_site(balancers) as site:
        yield site


@contextmanager
def writing_site(balancers: Balancers) -> Iterator[Site]:
    """Fails at the end if a member lacks an acknowledged row."""
    members = balancers.members
    with Ledger(balancers.endpoints, members.password) as ledger:
        yield Site(members, balancers, ledger)
    for number in NUMBERS:
        lost = ledger.lost_on(Endpoint(f"galera-{number}", members.address(number), 3306))
        assert not lost, f"galera-{number} lacks {len(lost)} acknowledged rows"


def kill_process(site: Site, writer: int) -> None:
    site.members.kill_server(writer)
    eventually("the container's exit", lambda: not site.members.running(writer))
    site.await_writes()
    site.members.start(writer)


def _kill_container(site: Site, writer: int) -> None:
    site.members.kill(writer)
    site.await_writes()
    site.members.start(writer)


def _lose_server(site: Site, writer: int) -> None:
    """As at a power cut, the member's connections are never closed."""
    with cut_off(site.members.name(writer)):
        site.members.kill(writer)
    site.await_writes()
    site.members.start(writer)


def _hang(site: Site, writer: int) -> None:
    reader = writer % len(NUMBERS) + 1
    stalls = site.members.evidence(reader).count("Restarted this member's server")
    with frozen_appliers(site.members, reader):
        eventually(
            "the restart",
            lambda: site.members.evidence(reader).count("Restarted this member's server") > stalls,
        )
    site.await_writes()
    site.members.start(reader)  # a new container, since a member waits after its second stall


def _restart(site: Site, writer: int) -> None:
    site.members.stop(writer)
    site.members.start(writer)


def _restart_under_transaction(site: Site, writer: int) -> None:
    with closing(connect(site.balancers.endpoints[0], site.members.password)) as session:
        session.begin()
        session.query("SELECT COUNT(*) FROM ledger.entries")
        _restart(site, writer)


def _crash_all(site: Site, _writer: int) -> None:
    site.members.kill(*NUMBERS)
    site.members.start(*NUMBERS)
    site.await_writes()


#: Words of a row of the guarantees page, with the `failureDetection` and the failure that measure it.
FAILURES: dict[str, tuple[str | None, Callable[[Site, int], None]]] = {
    PROCESS_DIES: (None, _kill_container),
    "One server fails, or": (None, _lose_server),
    "One member hangs": (None, _hang),
    "rolling restart or upgrade": (None, _restart),
    "stays in a transaction": (None, _restart_under_transaction),
    "All members crash": (None, _crash_all),
    "failureDetection: fast": ("fast", _lose_server),
}


def recovery_times(stage: Stage) -> None:
    """Compare each RTO of the guarantees page with the longest write pause of its failure."""
    for detection in dict.fromkeys(detection for detection, _ in FAILURES.values()):
        with default_site(detection) as site:
            for words, (needed, failure) in FAILURES.items():
                if needed == detection:
                    check_rto(stage, "rto", words, max(site.pause_of(failure) for _ in range(TURNS)))


def kills(stage: Stage) -> None:
    """Kill the writer's server, in turns with that of a stock cluster behind a plain HAProxy."""
    ours, theirs = [], []
    with default_site() as site, _stock_site() as (stock, stock_ledger):
        for turn in range(KILLS):
            ours.append(site.pause_of(kill_process))
            if turn % KILLS_PER_STOCK_KILL == 0:
                theirs.append(_stock_pause(stock, stock_ledger))
    for name, pauses in (("ours", ours), ("stock", theirs)):
        listed = " ".join(f"{pause:.2f}" for pause in sorted(pauses))
        stage.note("kills", f"{name}: median write pause", statistics.median(pauses), note=listed)
    stage.ratio("kills", "ours against stock", statistics.median(ours), statistics.median(theirs), 0.3)
    check_rto(stage, "kills", PROCESS_DIES, max(ours))


@contextmanager
def _stock_site() -> Iterator[tuple[StockCluster, Ledger]]:
    with closing(StockCluster(IMAGE)) as cluster:
        cluster.start()
        password = secrets.token_hex()
        cluster.run_sql(f"GRANT ALL ON *.* TO root@'%' IDENTIFIED BY '{password}' WITH GRANT OPTION")
        port = Endpoint("stock", cluster.balance(BALANCER), 3306)
        eventually("the load balancer", lambda: bool(wsrep(port, password)))
        with Ledger([port], password) as ledger:
            yield cluster, ledger


def _stock_pause(cluster: StockCluster, ledger: Ledger) -> float:
    """Its load balancer prefers the first member. The pause of that member's return does not count."""

    def has_first_writer() -> bool:
        port, query = ledger.endpoints[0], "SELECT @@wsrep_node_name"
        return ask(port, ledger.password, query) == [(cluster.name(1),)]

    eventually("the first member as the writer", has_first_writer)
    ledger.await_writes()
    ledger.longest_pause_seconds = 0.0
    cluster.kill(1)
    ledger.await_writes()
    pause = ledger.longest_pause_seconds
    cluster.start_member(1, peers=(2, 3))
    return pause
