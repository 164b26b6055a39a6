"""The discovery agent, which introduces the Aerospike nodes to each other and serves their metrics."""

from collections.abc import Callable
from pathlib import Path

import pulumi

from components.aerospike.args import AerospikeArgs
from components.swarm_file import SwarmFile
from components.swarm_service import Health, ReadinessCheck, SwarmService, SwarmServiceArgs

_ROOT = Path(__file__).resolve().parents[2]
_AGENT = _ROOT / "galera_swarm" / "services" / "aerospike" / "discovery"
_PROTOCOL = _ROOT / "providers" / "aerospike" / "info_protocol.py"
#: Where containers find their secret files.
SECRETS = "/run/secrets"
#: Where the discovery agent serves the nodes' metrics, on the overlay network.
METRICS_PORT = 9145

#: Declares a secret file from its resource name, its file name in `SECRETS`, its content and its mode.
SecretFile = Callable[[str, str, str, int], SwarmFile]


def declare_discovery(args: AerospikeArgs, secret_file: SecretFile, parent: pulumi.Resource) -> SwarmService:
    """Declare the agent's service, which may run on any server."""
    name = f"{args.cluster_name}-discovery"
    script = f"{SECRETS}/discovery"
    return SwarmService(
        name,
        SwarmServiceArgs(
            service_name=name,
            image=args.agent_image,
            command=[script, "--name", args.cluster_name, "--interval", str(args.discovery_seconds)],
            arguments=["--metrics-port", str(METRICS_PORT)],
            network_id=args.network_id,
            search_domains=args.search_domains,
            files=[
                secret_file(name, "discovery", _AGENT.read_text("utf-8"), 0o755),
                secret_file(f"{name}-protocol", "info_protocol.py", _PROTOCOL.read_text("utf-8"), 0o444),
            ],
            health=Health(command=[script, "--health"], interval="10s", start_period="15s"),
            stop_grace="20s",
            readiness=ReadinessCheck(managers=args.managers, timeout_seconds=args.timeout_seconds),
        ),
        pulumi.ResourceOptions(
            parent=parent, depends_on=[resource for host in args.hosts for resource in host.ready]
        ),
    )
