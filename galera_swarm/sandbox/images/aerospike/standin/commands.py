"""The info commands of the sandbox's fake Aerospike, with the replies of the real server (8.1).

server.py passes each line to `Commands.answer`. A line is `name`, `name/argument` or `name:key=value;…`.
"""

import json
import time
from collections.abc import Callable

from .cluster import Cluster
from .conf import Conf, Namespace
from .mesh import Mesh
from .metadata import KINDS, now

#: Aerospike's error codes.
PARAMETER, CLUSTER_KEY_MISMATCH, TIMEOUT, NAMESPACE, ENTERPRISE_ONLY = 4, 7, 9, 20, 25
#: The codes of index types in an index definition.
TYPES = {"numeric": "I", "string": "S", "blob": "B", "geo2dsphere": "G"}


class Commands:
    """What one node answers."""

    def __init__(self, conf: Conf, cluster: Cluster, mesh: Mesh, *, build: str, edition: str) -> None:
        self._conf, self._cluster, self._mesh = conf, cluster, mesh
        self._build, self._edition = build, edition
        self._began = time.monotonic()
        self._alumni: dict[int, str] = {}
        self._stopped: set[str] = set()
        simple: dict[str, Callable[[], str]] = {
            "status": lambda: "ok",
            "node": lambda: f"{cluster.own.node:X}",
            "build": lambda: build,
            "edition": lambda: f"Aerospike {edition} Edition",
            "version": lambda: f"Aerospike {edition} Edition build {build}",
            "release": lambda: f"edition=Aerospike {edition} Edition;version={build};os=fake",
            "cluster-name": lambda: conf.cluster_name,
            "namespaces": lambda: ";".join(one.name for one in conf.namespaces),
            "service-clear-std": lambda: cluster.own.service,
            "service-clear-alt": lambda: f"{conf.alternate}:{conf.alternate_port or conf.service_port}",
            "peers-clear-std": self._peers,
            "alumni-clear-std": self._known,
            "services-alumni-reset": self._forget,
            "statistics": self._statistics,
            "recluster": self._recluster,
            "quiesce": lambda: self._quiesce(is_quiescing=True),
            "quiesce-undo": lambda: self._quiesce(is_quiescing=False),
        }
        taking: dict[str, Callable[[str], str]] = {
            "namespace": self._namespace,
            "get-config": self._config,
            "config-get": self._config,
            "set-config": self._set_config,
            "cluster-stable": self._stable,
            "tip": self._tip,
            "tip-clear": self._tip_clear,
            "sindex-create": self._sindex_create,
            "truncate": self._truncate,
            "udf-put": self._udf_put,
            "smd-show": self._smd_show,
        }
        self._simple, self._taking = simple, taking

    def answer(self, line: str) -> str:
        """Return the reply to one command."""
        cut = min((line.index(mark) for mark in "/:;" if mark in line), default=len(line))
        name, rest = line[:cut], line[cut + 1 :]
        for node, pulse in self._cluster.peers.items():
            self._alumni[node] = pulse.service
        if name in self._simple:
            return self._simple[name]()
        if name in self._taking:
            return self._taking[name](rest)
        return _error(PARAMETER, "unrecognized command")

    def _peers(self) -> str:
        return self._listed({node: pulse.service for node, pulse in self._cluster.peers.items()})

    def _known(self) -> str:
        return self._listed(self._alumni)

    def _listed(self, nodes: dict[int, str]) -> str:
        listed = ",".join(f"[{node:X},,[{nodes[node]}]]" for node in sorted(nodes, reverse=True))
        return f"1,{self._conf.service_port},[{listed}]"

    def _forget(self) -> str:
        self._alumni.clear()
        return "ok"

    def _statistics(self) -> str:
        cluster = self._cluster
        coming, going = cluster.remaining()
        facts = {
            "cluster_size": len(cluster.made.members),
            "cluster_key": f"{cluster.made.key:X}",
            "cluster_principal": f"{max(cluster.made.members, default=0):X}",
            "cluster_integrity": _flag(cluster.has_integrity),
            "cluster_is_member": _flag(cluster.own.node in cluster.made.members),
            "uptime": int(time.monotonic() - self._began),
            "paxos_principal": f"{cluster.principal:X}",
            "migrate_allowed": _flag(self._is_allowed()),
            "migrate_partitions_remaining": coming + going,
            "fake_partitions_held": cluster.own.held.bit_count(),
            "fake_partitions_lost": cluster.lost,
        }
        return ";".join(f"{key}={value}" for key, value in facts.items())

    def _is_allowed(self) -> bool:
        """Return whether migrations are allowed: not between a node's loss and the next cluster."""
        return self._cluster.has_integrity

    def _find(self, name: str) -> Namespace | None:
        return next((one for one in self._conf.namespaces if one.name == name), None)

    def _namespace(self, name: str) -> str:
        found, made = self._find(name), self._cluster.made
        if found is None:
            return "type=unknown"
        coming, going = self._cluster.remaining()
        active = len(made.members) - len(made.quiesced)
        facts = {
            "ns_cluster_size": len(made.members),
            "effective_replication_factor": min(found.replication_factor, max(active, 1)),
            "replication-factor": found.replication_factor,
            "migrate_rx_partitions_remaining": coming,
            "migrate_tx_partitions_remaining": going,
            "dead_partitions": 0,
            "unavailable_partitions": 0,
            "objects": 0,
            "data_used_pct": 0,
            "stop_writes": _flag(name in self._stopped),
            "pending_quiesce": _flag(self._cluster.own.is_quiescing),
            "effective_is_quiesced": _flag(self._cluster.own.node in made.quiesced),
            "nodes_quiesced": len(made.quiesced),
        }
        return ";".join(f"{key}={value}" for key, value in facts.items())

    def _config(self, parameters: str) -> str:
        if _parameter(parameters, "context") != "network":
            return _error(PARAMETER, "this fake knows context=network only")
        conf = self._conf
        lines = [
            f"service.port={conf.service_port}",
            f"service.access-address={conf.access_address}",
            f"service.alternate-access-address={conf.alternate}",
            "heartbeat.mode=mesh",
            f"heartbeat.address={conf.heartbeat_address}",
            f"heartbeat.port={conf.heartbeat_port}",
            *(f"heartbeat.mesh-seed-address-port={seed.host}:{seed.port}" for seed in self._mesh.seeds),
            f"heartbeat.interval={int(conf.interval_seconds * 1000)}",
            f"heartbeat.timeout={conf.timeout_intervals}",
        ]
        return ";".join(lines)

    def _set_config(self, parameters: str) -> str:
        """No namespace has all of its storage available, so a limit of 100 % stops its writes."""
        space, limit = _parameter(parameters, "namespace"), _parameter(parameters, "stop-writes-avail-pct")
        if self._find(space) is None or not limit.isdecimal():
            return _error(PARAMETER, "this fake sets only a namespace's stop-writes-avail-pct")
        (self._stopped.add if limit == "100" else self._stopped.discard)(space)
        return "ok"

    def _stable(self, parameters: str) -> str:
        cluster = self._cluster
        if not self._is_allowed():
            return _error(CLUSTER_KEY_MISMATCH, "unstable cluster")
        size = _parameter(parameters, "size")
        if size and not size.isdecimal():
            return _error(PARAMETER, "bad size")
        if size and int(size) != len(cluster.made.members):
            return _error(CLUSTER_KEY_MISMATCH, "cluster not specified size")
        if _parameter(parameters, "ignore-migrations") != "true" and any(cluster.remaining()):
            return _error(CLUSTER_KEY_MISMATCH, "unstable cluster")
        return f"{cluster.made.key:X}"

    def _recluster(self) -> str:
        if self._cluster.principal != self._cluster.own.node:
            return "ignored-by-non-principal"
        if not self._is_allowed():
            return "ERROR::unknown"
        self._cluster.recluster()
        return "ok"

    def _quiesce(self, *, is_quiescing: bool) -> str:
        if self._edition == "Community":
            return _error(ENTERPRISE_ONLY, "enterprise only")
        self._cluster.quiesce(is_quiescing)
        return "ok"

    def _tip(self, parameters: str) -> str:
        host, port = _parameter(parameters, "host"), _parameter(parameters, "port")
        if not host:
            return _error(PARAMETER, "missing 'host'")
        if not port.isdecimal():
            return _error(PARAMETER, "'port' must be an integer" if port else "missing 'port'")
        return "ok" if self._mesh.tip(host, int(port)) else "ERROR::unknown"

    def _tip_clear(self, parameters: str) -> str:
        cleared = missing = 0
        for item in _parameter(parameters, "host-port-list").split(","):
            host, _, port = item.rpartition(":")
            if not host or not port.isdecimal():
                missing += 1
            elif self._mesh.tip_clear(host, int(port)):
                cleared += 1
            else:
                missing += 1
        return f"ERROR::{cleared} cleared, {missing} not found" if missing else "ok"

    def _sindex_create(self, parameters: str) -> str:
        name, column = _parameter(parameters, "indexname"), _parameter(parameters, "bin")
        type_ = TYPES.get(_parameter(parameters, "type"))
        if not (name and column and type_):
            return _error(PARAMETER, "this fake wants 'indexname', 'bin' and 'type'")
        return self._known_to_all("sindex", parameters, f"|{column}|.|{type_}", name)

    def _truncate(self, parameters: str) -> str:
        if not _parameter(parameters, "set"):
            return _error(PARAMETER, "missing 'set'")
        return self._known_to_all("truncate", parameters, "", str(now()))

    def _udf_put(self, parameters: str) -> str:
        name, content = _parameter(parameters, "filename"), _parameter(parameters, "content")
        if "." not in name.strip("."):
            return "error=invalid_filename"
        value = json.dumps({"content64": content, "type": "LUA", "name": name})
        return "ok" if self._mesh.metadata.put("UDF", name, value) else "error=timeout"

    def _known_to_all(self, kind: str, parameters: str, rest: str, value: str) -> str:
        space = _parameter(parameters, "namespace")
        if self._find(space) is None:
            return _error(NAMESPACE, "namespace not found on node")
        key = f"{space}|{_parameter(parameters, 'set')}{rest}"
        return "ok" if self._mesh.metadata.put(kind, key, value) else _error(TIMEOUT, "timeout")

    def _smd_show(self, parameters: str) -> str:
        wanted = _parameter(parameters, "module").lower()
        kind = next((one for one in KINDS if one.lower() == wanted), None)
        return self._mesh.metadata.show(kind) if kind else _error(PARAMETER, "unknown 'module'")


def _parameter(parameters: str, name: str) -> str:
    for part in parameters.split(";"):
        key, _, value = part.partition("=")
        if key == name:
            return value
    return ""


def _error(code: int, reason: str) -> str:
    return f"ERROR:{code}:{reason}"


def _flag(value: bool) -> str:
    return "true" if value else "false"
