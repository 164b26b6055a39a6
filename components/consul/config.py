"""A Consul agent's configuration, its secrets, and the ACL rules of its tokens."""

import base64
import hashlib
import hmac
import json
import uuid
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from galera_swarm.settings.model.consul import DATABASE_SERVICE

#: How many Consul servers elect the first leader, even if there are five.
FIRST_SERVERS = 3
#: Where the files appear in the container.
INSIDE = "/opt/galera-swarm"
SECRETS_FILE = "/run/secrets/consul.json"
KEY_FILE = "/run/secrets/consul-key.pem"
#: Interval and timeout of a database member's health check.
CHECK_INTERVAL, CHECK_TIMEOUT = "2s", "4s"


@dataclass(frozen=True, kw_only=True)
class Ports:
    """An agent's ports: `http` on the loopback address, the others on the server's private address."""

    dns: int
    http: int
    https: int
    rpc: int
    gossip: int


@dataclass(frozen=True, kw_only=True)
class DatabaseMember:
    """The database member on the agent's server.

    balancer_port: the statistics port of the server's load balancer, if `port` is that load balancer's.
    """

    name: str
    cluster: str
    port: int
    health_port: int
    balancer_port: int | None = None


@dataclass(frozen=True, kw_only=True)
class AgentFacts:
    """The settings that differ between agents."""

    node: str
    address: str
    is_server: bool
    member: DatabaseMember | None


def agent_config(
    facts: AgentFacts, *, expected: int, datacenter: str, domain: str, ports: Ports, metrics: bool = False
) -> str:
    """Return the agent's configuration without its secrets, as canonical JSON.

    It names no peers: they are stored in the agent's volume (`AgentVolume`).
    metrics: also serve Prometheus. Without it the text is as in earlier releases, so that no agent restarts.
    """
    config: dict[str, Any] = {
        "node_name": facts.node,
        "datacenter": datacenter,
        "domain": domain,
        "server": facts.is_server,
        "bind_addr": facts.address,
        "advertise_addr": facts.address,
        "client_addr": "127.0.0.1",
        "addresses": {"dns": facts.address, "https": facts.address},
        "ports": {
            "dns": ports.dns,
            "http": ports.http,
            "https": ports.https,
            "server": ports.rpc,
            "serf_lan": ports.gossip,
            "serf_wan": -1,
            "grpc": -1,
            "grpc_tls": -1,
        },
        "retry_interval": "2s",
        "rejoin_after_leave": True,
        "leave_on_terminate": False,
        "skip_leave_on_interrupt": True,
        "performance": {"raft_multiplier": 3, "leave_drain_time": "1s"},
        # DNS answers may be stale, so that they continue without a leader.
        "dns_config": {"only_passing": True, "allow_stale": True, "enable_truncate": True},
        "acl": {"enabled": True, "default_policy": "deny", "down_policy": "extend-cache"},
        "tls": _tls(),
        "connect": {"enabled": False},
        "peering": {"enabled": False},
        "ui_config": {"enabled": False},
        "disable_update_check": True,
    }
    if facts.is_server:
        config["bootstrap_expect"] = expected
        config["autopilot"] = {"cleanup_dead_servers": True}
    if metrics:
        # Retention is at least twice the scrape interval. Metric names leave out the hostname.
        config["telemetry"] = {"prometheus_retention_time": "1m", "disable_hostname": True}
    if facts.member is not None:
        config["services"] = [_database(facts.member, facts.address)]
    return json.dumps(config, indent=1, sort_keys=True) + "\n"


def agent_secrets(*, gossip_key: str, agent_token: str, dns_token: str) -> str:
    """Return the secret part of the agent's configuration."""
    tokens = {
        "agent": agent_token,
        "config_file_service_registration": agent_token,
        "dns": dns_token,
    }
    return json.dumps({"encrypt": gossip_key, "acl": {"tokens": tokens}}, sort_keys=True) + "\n"


def agent_rules(node: str) -> str:
    """Return the ACL rules for an agent: write its own node and the database service, and read the others."""
    return (
        f'node "{node}" {{ policy = "write" }}\n'
        f'agent "{node}" {{ policy = "write" }}\n'
        f'service "{DATABASE_SERVICE}" {{ policy = "write" }}\n' + dns_rules()
    )


def metrics_rules() -> str:
    """Return the ACL rules for Prometheus: read each agent's metrics."""
    return 'agent_prefix "" { policy = "read" }\n'


def dns_rules() -> str:
    """Return the ACL rules for DNS queries: read all nodes and services."""
    return 'node_prefix "" { policy = "read" }\nservice_prefix "" { policy = "read" }\n'


def certificate_names(datacenter: str, domain: str, *, is_server: bool) -> list[str]:
    """Return the names in an agent's certificate. Peers recognise a Consul server by the first."""
    return [f"{'server' if is_server else 'client'}.{datacenter}.{domain}", "localhost"]


def derived_uuid(seed: str, purpose: str) -> str:
    """Return a token or accessor ID, determined by seed and purpose. It does not reveal the seed."""
    return str(uuid.UUID(bytes=_derived(seed, purpose)[:16], version=4))


def derived_gossip_key(seed: str) -> str:
    """Return the gossip key: 32 bytes in base64."""
    return base64.b64encode(_derived(seed, "gossip")).decode()


def _derived(seed: str, purpose: str) -> bytes:
    return hmac.new(seed.encode(), purpose.encode(), hashlib.sha256).digest()


def _tls() -> Mapping[str, Any]:
    return {
        "defaults": {
            "ca_file": f"{INSIDE}/tls/ca.pem",
            "cert_file": f"{INSIDE}/tls/agent.pem",
            "key_file": KEY_FILE,
            "verify_incoming": True,
            "verify_outgoing": True,
        },
        "internal_rpc": {"verify_server_hostname": True},
        # HTTPS clients need a token and the CA certificate, but no client certificate.
        "https": {"verify_incoming": False},
    }


def _database(member: DatabaseMember, address: str) -> Mapping[str, Any]:
    pace = {"interval": CHECK_INTERVAL, "timeout": CHECK_TIMEOUT}
    synced = {
        "id": f"{member.name}-synced",
        "name": "may clients be sent to this member",
        "http": f"http://127.0.0.1:{member.health_port}/",
        **pace,
    }
    # Not the SQL port, where the writer would log each check as an aborted connection.
    balancer = {
        "id": f"{member.name}-load-balancer",
        "name": "does this server's load balancer run",
        "tcp": f"127.0.0.1:{member.balancer_port}",
        **pace,
    }
    return {
        "id": member.name,
        "name": DATABASE_SERVICE,
        "tags": [member.name, member.cluster],
        "address": address,
        "port": member.port,
        **({"checks": [synced, balancer]} if member.balancer_port else {"check": synced}),
    }
