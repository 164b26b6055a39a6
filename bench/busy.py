"""Measures busy servers and the load balancers' restart, on the dev stack.

A server is busy while a neighbouring container uses all its cores. RELEASE is the commit of 0.5.0, whose
stack is measured first. `witnessed` runs a writing client. `Stage` collects the results of `make bench`:
`note` records one, with its upper limit as `target`.
"""

import socket
import statistics
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from bench import stage as stages
from bench.failures import Deployed
from bench.stage import Stage
from bench.timeline import show, timed_log_lines
from providers.containers import list_containers, require_container
from tests.e2e.balancer_clients import balancer_ports
from tests.e2e.cloud import bring_images, sandbox_up
from tests.e2e.cluster import Cluster
from tests.e2e.full_stack import images_of
from tests.e2e.ledger import Endpoint, Ledger, connect
from tests.e2e.releases import checkout_of
from tests.e2e.stack import ROOT, dev_config
from tests.e2e.witness import witnessed

RELEASE = "d777852c"
KILLS = 3
POOL_SIZE = 10
#: One loop for each core. They end by themselves if the benchmark is killed.
LOOPS = 'for _ in $(seq $(nproc)); do timeout 600 sh -c "while :; do :; done" & done; wait'


def busy(bare: Stage) -> None:
    """Measure a stack of 0.5.0, and then a new one, since an update keeps some of the former defaults."""
    with sandbox_up():
        bring_images(*images_of(dev_config() | {"backup": {"enabled": True}}))
        before = _kills_of_release()
        bare.note("busy", "killed member back, busy servers, 0.5.0", before)
        with stages.stage() as stage:
            stage.figures, stage.failures = bare.figures, bare.failures
            stage.stack.up()
            with stage.attempt():
                _killed_member(stage, before)
            for part in (_balancer_restarts, _rolling_restart, _restarts_with_backup_services):
                with stage.attempt():
                    part(stage)


def _kills_of_release() -> float:
    with tempfile.TemporaryDirectory() as place, stages.stage() as stage:
        stage.stack.program = checkout_of(RELEASE, Path(place, RELEASE))
        stage.stack.up()
        stage.stack.program = ROOT  # which destroys it
        with _neighbours(stage.cluster):
            return _kills(stage.cluster, "0.5.0, busy", KILLS)


@contextmanager
def _neighbours(cluster: Cluster) -> Iterator[None]:
    """Runs one busy container on each server."""
    with ExitStack() as started:
        for member in cluster.members:
            image = "$(docker inspect -f '{{.Image}}' \"$c\")"
            run = f"docker run -d --name busy --network none --entrypoint sh {image} -c '{LOOPS}'"
            cluster.on(member, f"{require_container(member.service)}; {run}")
            started.callback(cluster.on, member, "docker rm -fv busy")
        yield


def _kills(cluster: Cluster, title: str, count: int) -> float:
    """Return the median time until a killed member is Synced, while a client writes."""
    victim, times = cluster.members[-1], []
    with witnessed(cluster) as witness:
        for _ in range(count):
            begun = time.time()
            times.append(cluster.crash(victim, timeout=600))
            ended = time.time()
            log = cluster.on(victim, f'{require_container(victim.service)}; docker logs -t "$c" 2>&1')
            show(title, timed_log_lines(log, begun, ended))
            witness.await_writes()
    return statistics.median(times)


def _killed_member(stage: Stage, before: float) -> None:
    stage.note("busy", "killed member back, idle servers", _kills(stage.cluster, "today, idle", 1))
    with _neighbours(stage.cluster):
        now = _kills(stage.cluster, "today, busy", KILLS)
    stage.ratio("busy", "killed member back, busy servers, relative to 0.5.0", now, before, target=0.5)


def _rolling_restart(stage: Stage) -> None:
    cluster, begun = stage.cluster, int(time.time())
    stage.stack.set("backup.enabled", True)  # the binary log restarts the members
    with _neighbours(cluster), witnessed(cluster) as witness:
        stage.stack.up()
    losses = 0
    for member in cluster.members:
        containers = cluster.on(member, list_containers(member.service, stopped=True)).split()
        logs = [
            cluster.on(member, f"docker logs --since {begun} {container} 2>&1") for container in containers
        ]
        assert any("Normal shutdown" in log for log in logs), f"{member.name} logged no graceful restart"
        losses += any(map(lost_quorum, logs))
    stage.note("busy", "rolling restart: write pause", witness.longest_pause_seconds)
    stage.note("busy", "rolling restart: lost the quorum", losses, unit="members", target=0)


def lost_quorum(log: str) -> bool:
    """Return whether a member was ever non-Primary, except in the last view that every shutdown logs."""
    return "Received NON-PRIMARY" in log.partition("Normal shutdown")[0]


def _balancer_restarts(stage: Stage) -> None:
    """Restart the three load balancers, each with different clients (`cases`), by changing a setting."""
    stack, password = stage.stack, stage.cluster.password
    ports = balancer_ports(stack.outputs(), "writer")
    stack.set("loadBalancer.maxConnections", 1000)
    cases = ("no client (the floor)", "a pool and a writer", "a pool and an endless transaction")
    with _closed_times(stage, ports, cases), ExitStack() as clients:
        *_, held = [
            clients.enter_context(connect(port, password, seconds=30)) for port in POOL_SIZE * ports[1:]
        ]
        clients.enter_context(Ledger(ports[1:2], password, pings=True))
        held.query("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        stack.up()


def _restarts_with_backup_services(stage: Stage) -> None:
    stack, password, outputs = stage.stack, stage.cluster.password, stage.stack.outputs()
    ports = balancer_ports(outputs, "writer")
    Deployed("busy", outputs)  # waits for the first backup and its restore test
    stack.set("loadBalancer.maxConnections", 1500)
    stack.set("backup.memoryMb", 640)
    with _closed_times(stage, ports[:1], ["a pool, while backup services restart"]), ExitStack() as clients:
        for port in POOL_SIZE * ports[:1]:
            clients.enter_context(connect(port, password, seconds=30))
        stack.up()


@contextmanager
def _closed_times(stage: Stage, ports: Sequence[Endpoint], cases: Sequence[str]) -> Iterator[None]:
    """Records the longest time in which each port led to no member."""
    stop = threading.Event()
    with ThreadPoolExecutor(len(ports)) as pool:
        watches = [pool.submit(_gaps, port, stop) for port in ports]
        try:
            yield
        finally:
            stop.set()
    for case, watch in zip(cases, watches, strict=True):
        gaps = watch.result()
        assert gaps, f"the load balancer with {case} did not restart"
        each = " + ".join(f"{gap:.1f}" for gap in gaps) + f" = {sum(gaps):.1f} s in all"
        stage.note("busy", f"load balancer's port closed, {case}", max(gaps), target=3.0, note=each)


def _gaps(port: Endpoint, stop: threading.Event) -> list[float]:
    """Return the times between two greetings of a member, wherever a connection failed in between."""
    gaps, last, has_failed = [], time.monotonic(), False
    while not stop.wait(0.05):
        if not _greets(port):
            has_failed = True
            continue
        if has_failed:
            gaps.append(time.monotonic() - last)
        last, has_failed = time.monotonic(), False
    return [*gaps, time.monotonic() - last] if has_failed else gaps


def _greets(port: Endpoint) -> bool:
    try:
        with socket.create_connection((port.host, port.port), timeout=0.5) as client:
            return bool(client.recv(1))
    except OSError:
        return False
