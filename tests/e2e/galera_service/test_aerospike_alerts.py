"""Two Aerospike nodes with Docker 29's limit of open files, their agent and Prometheus, as plain containers.

The server is the fake in `sandbox/images/aerospike`, unless a registry gives the real image.
"""

import json
import secrets
import urllib.request
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest

from components.aerospike.component import NODE_COMMAND
from components.aerospike.conf import NamespaceConf, NodeConf, aerospike_conf
from components.aerospike.discovery import METRICS_PORT
from components.monitoring import config
from galera_swarm.settings.model.aerospike import Aerospike
from galera_swarm.settings.model.monitoring import Monitoring
from tests.e2e.alarms import hasty_rules
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import address_of, docker
from tests.e2e.stack import await_condition
from tests.unit.services.aerospike.agent import PROTOCOL, SCRIPT

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]

IMAGE, NAME = Aerospike().image, f"as-{secrets.token_hex(3)}"
NODES, AGENT, PROMETHEUS = (f"{NAME}-1", f"{NAME}-2"), f"{NAME}-discovery", f"{NAME}-prometheus"
LIMIT = "set-config:context=namespace;namespace=shop;stop-writes-avail-pct={}"


def start(directory: Path, name: str, files: Mapping[str, str], *words: str) -> None:
    mounts = []
    for path, text in files.items():
        (here := directory / f"{name}-{Path(path).name}").write_text(text)
        mounts.append(f"--volume={here}:{path}:ro")
    docker("run", "--detach", f"--name={name}", f"--hostname={name}", f"--network={NAME}", *mounts, *words)


def start_nodes(directory: Path) -> None:
    shop = NamespaceConf(name="shop", replication_factor=2, storage="device", size_mb=512)
    for number, node in enumerate(NODES, 1):
        conf = NodeConf(
            cluster_name=NAME,
            node=node,
            number=number,
            seeds=[],
            private_ip="127.0.0.1",
            port=3000,
            namespaces=[shop],
        )
        options = (f"--network-alias={NAME}", "--ulimit=nofile=1024:16000")
        start(directory, node, {NODE_COMMAND[-1]: aerospike_conf(conf)}, *options, IMAGE, *NODE_COMMAND)
    files = {f"/{path.name}": path.read_text() for path in (SCRIPT, PROTOCOL)}
    command = ("python3", "/discovery", f"--name={NAME}", f"--metrics-port={METRICS_PORT}")
    start(directory, AGENT, files, Aerospike().agent_image, *command)


def start_prometheus(directory: Path) -> None:
    """Start Prometheus with only the stack's job for Aerospike."""
    targets = config.Targets(
        members=[],
        members_alias="",
        exporter="",
        place="",
        servers=[],
        aerospike=[config.Target(name=node, server=node, address=node) for node in NODES],
        aerospike_agent=f"{AGENT}:{METRICS_PORT}",
    )
    whole = json.loads(config.configuration(targets, ""))
    jobs = [config for config in whole["scrape_configs"] if config["job_name"] == "aerospike"]
    files = {
        config.CONFIG: json.dumps(whole | {"alerting": {}, "scrape_configs": jobs}),
        config.ALERTS: hasty_rules(),
    }
    arguments = (f"--config.file={config.CONFIG}", "--storage.tsdb.path=/prometheus")
    start(directory, PROMETHEUS, files, Monitoring().image, *arguments)


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[None]:
    for image in (IMAGE, Aerospike().agent_image, Monitoring().image):
        build_image(image)
    docker("network", "create", NAME)
    try:
        start_nodes(tmp_path)
        start_prometheus(tmp_path)
        yield
    finally:
        docker("rm", "--force", "--volumes", *NODES, AGENT, PROMETHEUS, check=False)
        docker("network", "rm", NAME)


def await_series(what: str, query: str, *expected: tuple[str, str]) -> None:
    """Waits until the query returns exactly these alert names and instances."""
    url = f"http://{address_of(PROMETHEUS, NAME)}:{config.PAGE_PORT}/api/v1/query?query={query}"

    def holds() -> bool:
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=10) as answer:
                found = [sample["metric"] for sample in json.load(answer)["data"]["result"]]
        except OSError:
            return False
        return {(labels.get("alertname", ""), labels.get("instance")) for labels in found} == set(expected)

    await_condition(f"{what}: {expected}", holds, timeout=240, every=2)


@pytest.mark.usefixtures("cluster")
def test_a_full_namespace_and_a_lost_node_fire_alerts() -> None:
    firing, (first, second) = "ALERTS{alertstate='firing'}", NODES
    await_series("one cluster", "galera_swarm_aerospike_cluster_size==2", ("", first), ("", second))
    await_series("no alert", "ALERTS")
    docker("exec", first, "asinfo", "-v", LIMIT.format(100))
    await_series("a namespace reaches its limit", firing, ("AerospikeFillsUp", first))
    docker("stop", second)
    await_series("a node stopped", firing, ("AerospikeFillsUp", first), ("AerospikeNodeDown", second))
    docker("exec", first, "asinfo", "-v", LIMIT.format(5))
    docker("start", second)
    await_series("no alert", firing)
