"""Load balancers as plain containers beside plain members."""

import csv
import re
import time
import urllib.request
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from components.dead_peers import BALANCER_SYSCTLS
from components.load_balancer.client_address import NUMBER_VARIABLE
from components.load_balancer.component import programs
from components.load_balancer.config import BalancerPlan, configuration
from components.load_balancer.credential import secret_section
from components.load_balancer.statistics_page import STATS_IDENTITY, STATS_PORT, STATS_USER, statistics_page
from galera_swarm.settings.model.load_balancer import LoadBalancer
from galera_swarm.settings.writers import WRITERS_VARIABLE
from tests import https
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import (
    DEFAULT_TIMEOUTS,
    RUN_DIR,
    Members,
    address_of,
    docker,
    eventually,
)
from tests.e2e.galera_service.stalls import health
from tests.e2e.ledger import Endpoint, ask

IMAGE = LoadBalancer().image
INSIDE = "/opt/galera-swarm"
PASSWORD = "a-password"


@dataclass
class Balancers:
    """Load balancers beside the members, with the configuration that a stack gives them."""

    members: Members
    scratch: Path
    endpoints: list[Endpoint] = field(default_factory=list)
    reader_balance: str = "leastconn"
    """Not a stack's default, so that one host sees which members are in the pool."""
    files: Mapping[str, str] = field(default_factory=dict)
    """A release's configuration and programs, in place of today's."""

    def start(self, count: int, segments: Sequence[int] = (), *, client_address: bool = False) -> None:
        """Start load balancers. `segments` has the segment of each, for members in several datacenters."""
        build_image(IMAGE)
        for number in range(1, count + 1):
            self.replace(number, segments[number - 1] if segments else None, client_address=client_address)

    def replace(self, number: int, segment: int | None = None, *, client_address: bool = False) -> None:
        """Stop a load balancer gracefully, and start a new container for it."""
        name, peers = self.name(number), f"{self.members.prefix}-peers"
        plan = BalancerPlan(
            members_name=peers,
            members=3,
            image=IMAGE,
            reader_balance=self.reader_balance,
            wan=segment is not None,
            client_address=client_address,
            tolerant=set(DEFAULT_TIMEOUTS) <= set(self.members.settings),
            database_ports=(3306,) if f"{WRITERS_VARIABLE}=one" in self.members.settings else (),
        )
        token = (self.members.scratch / "secrets" / "galera_exchange_token").read_text().strip()
        config = configuration(plan) + statistics_page(PASSWORD, metrics=True)
        files = {**programs(plan), "haproxy.cfg": config + secret_section(token) * plan.needs_credential}
        files["statistics.pem"] = https.identity(name)
        docker("stop", "--time", "60", name, check=False)
        docker("rm", name, check=False)
        place = self.scratch / name
        place.mkdir(exist_ok=True)
        for file, text in (self.files or files).items():
            (place / file).write_text(text)
            (place / file).chmod(0o755)
        docker(
            *("run", "--detach", "--name", name, "--network", self.members.prefix),
            *("--volume", f"{place}:{INSIDE}:ro", f"--env={NUMBER_VARIABLE}={number}"),
            f"--volume={place}/statistics.pem:{STATS_IDENTITY}:ro",
            *(f"--sysctl={key}={value}" for key, value in BALANCER_SYSCTLS.items()),
            *([] if segment is None else [f"--env=GALERA_SEGMENT={segment}"]),
            *(IMAGE, f"{INSIDE}/serve", "haproxy", "-W", "-db", "-f", f"{INSIDE}/haproxy.cfg"),
        )
        self.endpoints[number - 1 : number] = [Endpoint(name, address_of(name, self.members.prefix), 6446)]

    def restart(self, number: int) -> float:
        """Stops one gracefully and restarts it at the same address; returns the seconds of its stop."""
        start = time.monotonic()
        docker("stop", "--time", "60", self.name(number))
        took = time.monotonic() - start
        docker("start", self.name(number))
        return took

    def name(self, number: int) -> str:
        return f"{self.members.prefix}-balancer-{number}"

    def writers(self) -> set[str]:
        """Return the members behind the writer ports; "nobody" for a port that does not answer."""
        found = set()
        for endpoint in self.endpoints:
            try:
                rows = ask(endpoint, self.members.password, "SELECT @@wsrep_node_name")
                found.add(str(rows[0][0]))
            except Exception:  # noqa: BLE001 -- whatever the client says, nobody answered
                found.add("nobody")
        return found

    def agreed(self) -> str:
        """Waits until all load balancers have the same writer, and returns it."""
        found: set[str] = set()

        def agree() -> bool:
            found.clear()
            found.update(self.writers())
            return len(found) == 1 and "nobody" not in found

        eventually("one writer of all", agree)
        return found.pop()

    def lack_writer(self) -> bool:
        """Return whether none has a member for new clients of the writer port."""
        rows = (row for n in range(1, len(self.endpoints) + 1) for row in self._rows("writer", n))
        return not any(row["status"].startswith("UP") for row in rows)

    def await_first_writer(self) -> None:
        """Waits for galera-1. Until its first checks, a load balancer may send clients to any member."""
        eventually("one writer", lambda: sum(self.servers("writer").values()) == 1)
        eventually("the oldest member writes", lambda: self.writers() == {"galera-1"})

    def await_checks(self, number: int, expected: str) -> None:
        """Waits until a member's poll has that text, and every load balancer has had its resulting answer."""
        address, balancers = self.members.address(number), range(1, len(self.endpoints) + 1)
        eventually(expected, lambda: expected in self.members.inside(number, f"cat {RUN_DIR}/serves"))
        since = time.monotonic()

        def have_answer() -> bool:
            rows = (row for n in balancers for row in self._rows("writer", n))
            codes = [row["check_code"] for row in rows if row["addr"].startswith(f"{address}:")]
            # Several checks must agree before a load balancer closes sessions.
            return time.monotonic() > since + 2 and codes == [str(health(address, "/writer"))] * len(
                balancers
            )

        eventually("checks", have_answer)

    def statistics(self, number: int = 1) -> str:
        """Return a load balancer's `show stat`."""
        return self._command("show stat", number)

    def _rows(self, backend: str, number: int = 1) -> list[dict[str, str]]:
        """Return the statistics of the members in a backend."""
        rows = csv.DictReader(self.statistics(number).removeprefix("# ").splitlines())
        return [
            row
            for row in rows
            if row["pxname"] == backend and row["addr"] and not row["status"].startswith("MAINT")
        ]

    def _command(self, text: str, number: int = 1) -> str:
        ask = f"exec 3<>/dev/tcp/127.0.0.1/9999 && echo '{text}' >&3 && cat <&3"
        return docker("exec", self.name(number), "bash", "-c", ask, check=False)

    @contextmanager
    def only_reader(self, number: int) -> Iterator[None]:
        """Make the first load balancer's reader port send new connections only to that member during the
        block.
        """
        address = self.members.address(number)
        eventually("the reader", lambda: self.servers("reader").get(address, False))
        others = [
            row["svname"]
            for row in csv.DictReader(self.statistics().removeprefix("# ").splitlines())
            if row["pxname"] == "reader" and row["addr"] and not row["addr"].startswith(f"{address}:")
        ]
        self._command(";".join(f"set weight reader/{name} 0" for name in others))
        try:
            yield
        finally:
            self._command(";".join(f"set weight reader/{name} 1" for name in others))

    def servers(self, backend: str) -> dict[str, bool]:
        """Return the addresses in a backend of the first one, and whether each is healthy."""
        return {
            row["addr"].partition(":")[0]: row["check_status"].endswith("L7OK") for row in self._rows(backend)
        }

    def shown(self) -> dict[str, list[str]]:
        """Return the first page of the first one's statistics: names under each title."""
        keys = urllib.request.HTTPPasswordMgrWithDefaultRealm()
        page = f"https://{self.endpoints[0].host}:{STATS_PORT}/"
        keys.add_password(None, page, STATS_USER, PASSWORD)
        asks = urllib.request.build_opener(
            urllib.request.ProxyHandler({}),
            urllib.request.HTTPSHandler(context=https.trusting()),
            urllib.request.HTTPBasicAuthHandler(keys),
        )
        with asks.open(page, timeout=10) as answer:
            parts = re.split(r"<h2>(.*?)</h2>", answer.read().decode())
        return {
            title: re.findall(r"<tr><td>(.*?)<td>", rows)
            for title, rows in zip(parts[1::2], parts[2::2], strict=True)
        }

    def close(self) -> None:
        for number in range(1, len(self.endpoints) + 1):
            docker("rm", "-f", self.name(number), check=False)
