"""The process of the service `cluster-checks`, which checks that writes commit and members are equal.

It samples the members' status, compares and repairs their data in a second thread, and probes the clients'
addresses in a third. Its findings go into a file for `galera-swarm status`, and into metrics for Prometheus.
"""

import json
import os
import signal
import threading
import time
import traceback
from collections.abc import Mapping
from contextlib import closing
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from .addresses import failing_addresses
from .comparer import Comparer
from .report import FILE, METRICS_PORT, Compared, Report, metrics
from .samples import Sample, Sampler
from .sql import Login, store
from .writes import BLOCKED_SECONDS, WriteCheck

CONFIG = "/run/secrets/checks"
_SAMPLE_SECONDS = 2.0
_PROBE_SECONDS = 600
#: A member logs a warning for each connection that ends without a login.
_ADDRESS_SECONDS = 120
#: For how long comparisons may fail, or a member of the cluster go without a sample.
_FAILING_SECONDS = 180


class Agent:
    """The threads share `samples` and `report`, which are replaced and never changed."""

    def __init__(self, login: Login) -> None:
        self._login, self._comparer = login, Comparer(login)
        self.samples: Mapping[str, Sample] = {}
        self._addresses_down: list[Mapping[str, str]] = []
        self.report = Report(started=time.time())

    def sample_forever(self) -> None:
        """Samples the members forever, and writes the report after each sample."""
        sampler, writes, reached = Sampler(self._login), WriteCheck(self._probe), time.monotonic()
        worked = reached
        while True:
            self._comparer.watch(samples := sampler.sample())
            self.samples = samples
            reached = time.monotonic() if self.samples else reached
            size = max((sample.cluster_size for sample in self.samples.values()), default=0)
            unseen = f"only {', '.join(self.samples)} can be read" if len(self.samples) < size else ""
            worked = worked if unseen or self._comparer.failure else time.monotonic()
            is_failing = self._comparer.has_died or time.monotonic() - worked > _FAILING_SECONDS
            report = Report(
                time=time.time(),
                started=time.time() if size == 1 else self.report.started,
                size=size,
                blind=sampler.failure if time.monotonic() - reached > BLOCKED_SECONDS else "",
                blockage=writes.judge(self.samples),
                schemas=self._comparer.schemas,
                rows=self._compared_rows(),
                repairs=self._comparer.repairs,
                repaired=self._comparer.repaired,
                failure=self._comparer.failure or unseen * is_failing,
                is_failing=is_failing,
                failures=self._comparer.failures,
                addresses_down=self._addresses_down,
                roles=self._comparer.roles,
                broken_definers=self._comparer.broken_definers,
                used_up=[full for sample in samples.values() for full in sample.used_up],
            )
            for line in sorted(_findings(report) - _findings(self.report)):
                print(line, flush=True)
            self.report = report
            Path(f"{FILE}.new").write_text(report.as_json())
            os.replace(f"{FILE}.new", FILE)
            time.sleep(_SAMPLE_SECONDS if self.samples else 0.5)

    def _compared_rows(self) -> Compared:
        """The comparer queues the touched tables before it counts the DDL as seen, hence this order."""
        is_outdated = self._comparer.has_unseen_ddl(self.samples)
        rows = self._comparer.rows
        return replace(rows, is_outdated=is_outdated or rows.is_outdated)

    def compare_forever(self) -> None:
        """Compares forever, except while writes are blocked. Unexpected errors are only reported."""
        while True:
            try:
                rest = self._comparer.turn({} if self.report.blockage else self.samples)
            except Exception as exc:  # noqa: BLE001
                traceback.print_exc()
                rest = self._comparer.fail(f"internal error: {type(exc).__name__}")
            time.sleep(rest)

    def probe_addresses_forever(self) -> None:
        """Tries the clients' addresses forever, and more often while one fails."""
        answered: set[str] = set()
        while listed := os.environ.get("CHECKS_ADDRESSES"):
            self._addresses_down = failing_addresses(listed, os.environ["CHECKS_NODE"], answered)
            time.sleep(_ADDRESS_SECONDS / (6 if self._addresses_down else 1))

    def _probe(self, member: Sample) -> None:
        with closing(self._login.connect(member.address, _PROBE_SECONDS)) as session:
            store(session, f"probe {member.name}", str(time.time()))


def _findings(report: Report) -> set[str]:
    """Return the findings that deserve a line in the log when they first appear."""
    differences = {**report.schemas.differences, **report.rows.differences}
    lines = {f"The members differ: {name!r} on {', '.join(odd)}" for name, odd in differences.items()}
    if blocked := report.blockage:
        lines.add(f"Writes do not commit. {blocked.member}: {blocked.cause} {blocked.statement!r}")
    problems = {"Cannot check writes": report.blind, "Cannot compare the members": report.failure}
    return lines | {f"{what}: {why!r}" for what, why in problems.items() if why}


def main() -> None:
    """Runs until SIGTERM. The members roll back what its sessions leave."""
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    agent = Agent(Login(**json.loads(Path(CONFIG).read_text())))
    start = f"process_start_time_seconds {int(time.time())}"

    class Metrics(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
            self.end_headers()
            self.wfile.write("".join(f"{line}\n" for line in (start, *metrics(agent.report))).encode())

        def log_message(self, *_: object) -> None:
            """Scrapes are not logged."""

    server = ThreadingHTTPServer(("", METRICS_PORT), Metrics)
    for work in (server.serve_forever, agent.compare_forever, agent.probe_addresses_forever):
        threading.Thread(target=work, daemon=True).start()
    agent.sample_forever()


if __name__ == "__main__":
    main()
