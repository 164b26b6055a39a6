"""An Aerospike cluster: a service per node, each pinned to a server, and a discovery agent.

Nodes are created and changed one at a time: the next service waits until the previous node has joined and
migrations have finished. This holds for the first start, updates and scale-ups. `StableCluster` removes nodes
from the cluster before their services are deleted.
"""

from collections.abc import Sequence
from typing import Any

import pulumi

from components.aerospike.args import AerospikeArgs
from components.aerospike.conf import (
    DATA,
    METADATA,
    SERVICE_PORT,
    NamespaceConf,
    NodeConf,
    aerospike_conf,
)
from components.aerospike.discovery import SECRETS, declare_discovery
from components.data_guard import aerospike_nodes
from components.host import KeptDirectory, KeptDirectoryArgs
from components.infrastructure import Infrastructure, ServiceHost
from components.swarm_file import SwarmFile, SwarmFileArgs
from components.swarm_service import Health, Port, SwarmService, SwarmServiceArgs, Volume
from galera_swarm.settings import Settings
from galera_swarm.settings.stored import State, wanted
from providers.aerospike import JoinedNode, JoinedNodeArgs, NodeInputs, StableCluster, StableClusterArgs
from providers.aerospike.joined_node import CLUSTER_LABEL
from providers.aerospike.restart_check import NodeCopies, NodeCopiesArgs, expected_nodes
from providers.secrets import RandomPassword, RandomPasswordArgs
from providers.topology import KeptCopies

#: The first nodes are the mesh seeds. They are removed last, and with two of them one may fail.
SEEDS = 2
_OPTIONS = ("--config-file", f"{SECRETS}/aerospike.conf")
#: The server needs 15,000 open files. Docker 29 allows 1,024 until a process asks for more, and the Docker
#: provider cannot set a service's limits. The image's entrypoint adds `--fgdaemon` only to a bare `asd`.
NODE_COMMAND = ("sh", "-c", 'ulimit -Sn "$(ulimit -Hn)"; exec asd "$@" --fgdaemon', "asd", *_OPTIONS)


class Aerospike(pulumi.ComponentResource):
    """Ready when all nodes form one cluster and migrations have finished."""

    size: pulumi.Output[int]
    cluster_key: pulumi.Output[str]
    edition: pulumi.Output[str]
    nodes: pulumi.Output[list[dict[str, object]]]
    """One of `{node, server, id, version}` for each node."""
    endpoints: pulumi.Output[list[dict[str, object]]]
    """One of `{node, host, port}` for each node, on the private network."""

    def __init__(self, name: str, args: AerospikeArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("galera-swarm:aerospike:Cluster", name, None, opts)
        self._name, self._args = name, args
        self._salt = RandomPassword(
            f"{name}-file-salt", RandomPasswordArgs(), pulumi.ResourceOptions(parent=self)
        ).result
        declare_discovery(args, self._secret, self)
        joined: list[JoinedNode] = []
        triggers: list[pulumi.Input[Any]] = []
        for index, host in enumerate(args.hosts):
            service = self._service(index, joined)
            started: list[pulumi.Input[Any]] = [
                *(service.service_id, service.spec_digest, host.node_id, host.shape)
            ]
            joined.append(self._joined(index, service, started))
            triggers += started
        cluster = self._cluster(joined, triggers)
        self.size, self.cluster_key, self.edition = cluster.size, cluster.cluster_key, cluster.edition
        self.nodes = pulumi.Output.all(cluster.node_ids, cluster.builds).apply(
            lambda known: [
                {"node": self._node(index), "server": host.hostname, "id": id_, "version": build}
                for index, (host, id_, build) in enumerate(zip(args.hosts, *known, strict=True))
            ]
        )
        self.endpoints = pulumi.Output.all(*[host.private_ip for host in args.hosts]).apply(
            lambda addresses: [
                {"node": self._node(index), "host": address, "port": args.port}
                for index, address in enumerate(addresses)
            ]
        )
        self.register_outputs({"size": self.size, "cluster_key": self.cluster_key})

    def _node(self, index: int) -> str:
        return f"{self._args.cluster_name}-{index + 1}"

    def _inputs(self) -> list[NodeInputs]:
        return [{"node": self._node(index), "ssh": host.ssh} for index, host in enumerate(self._args.hosts)]

    def _secret(self, name: str, path: str, content: pulumi.Input[str], mode: int) -> SwarmFile:
        return SwarmFile(
            name,
            SwarmFileArgs(path=f"{SECRETS}/{path}", content=content, mode=mode, salt=self._salt),
            pulumi.ResourceOptions(parent=self),
        )

    def _conf(self, index: int) -> pulumi.Output[str]:
        args, node = self._args, self._node(index)
        seeds = [self._node(seed) for seed in range(SEEDS) if seed != index]
        return pulumi.Output.from_input(args.hosts[index].private_ip).apply(
            lambda address: aerospike_conf(
                NodeConf(
                    cluster_name=args.cluster_name,
                    node=node,
                    number=index + 1,
                    seeds=seeds,
                    private_ip=address,
                    port=args.port,
                    namespaces=args.namespaces,
                    expires_all=args.expires_all,
                )
            )
        )

    def _service(self, index: int, before: Sequence[pulumi.Resource]) -> SwarmService:
        args, host, node = self._args, self._args.hosts[index], self._node(index)
        ready = [*host.ready, *before]
        volumes = [Volume(name=f"{args.cluster_name}-data", target=DATA)]
        if self._has_metadata_volume():
            metadata = Volume(name=f"{args.cluster_name}-metadata", target=METADATA)
            volumes.append(metadata)
            ready = [*ready, self._metadata_directory(index, metadata, ready)]
        spec = SwarmServiceArgs(
            service_name=node,
            image=args.image,
            arguments=self._arguments(node),
            hostname=node,
            server=host.hostname,
            network_id=args.network_id,
            search_domains=args.search_domains,
            aliases=[args.cluster_name],
            files=[self._secret(f"{node}-conf", "aerospike.conf", self._conf(index), 0o440)],
            ports=[Port(target=SERVICE_PORT, published=args.port)],
            volumes=volumes,
            labels={CLUSTER_LABEL: args.cluster_name},
            # A node answers only after loading its records, which can take long. Failed checks count only
            # after the first success or the start period.
            health=Health(
                command=["asinfo", "-v", "status"], interval="5s", timeout="10s", start_period="30m"
            ),
            memory_mb=args.memory_mb,
        )
        check = self._copies_check(host, spec, ready)
        spec = args.watch.guarding(spec, check.repeat)
        return SwarmService(node, spec, pulumi.ResourceOptions(parent=self, depends_on=[*ready, check]))

    def _copies_check(
        self, host: ServiceHost, spec: SwarmServiceArgs, before: Sequence[pulumi.Resource]
    ) -> NodeCopies:
        """Declare the check that the cluster is complete before a node restarts.

        `watch.state` is the last deployment, in which each node that has run has a `JoinedNode`.
        """
        args, node = self._args, spec.service_name
        deployed = args.watch.state.all(":JoinedNode")
        own = deployed.get(f"{node}-joined")
        return NodeCopies(
            f"{node}-copies",
            NodeCopiesArgs(
                service=node,
                ssh=host.ssh,
                port=int(own["port"]) if own else args.port,
                size=expected_nodes(deployed=len(deployed), wanted=len(args.hosts)),
                restarts=args.watch.restarts(spec) if own else False,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(before)),
        )

    def _arguments(self, node: str) -> Sequence[str]:
        """Return the node's command.

        A node that has started without raising its limit of open files is not restarted to raise it.
        """
        state = self._args.watch.state
        has_run = f"{node}-joined" in state.all(":JoinedNode")
        keeps = has_run and tuple(state.container(node).get("args") or ()) == _OPTIONS
        return _OPTIONS if keeps and not self._args.changes_namespaces else NODE_COMMAND

    def _has_metadata_volume(self) -> bool:
        """Return whether the nodes get a volume for their metadata.

        Nodes with in-memory namespaces are not restarted to gain it, but keep it once they have it.
        """
        had_it = bool(self._args.watch.state.last("aerospike").get("hasMetadataVolume"))
        return had_it or all(namespace.storage != "memory" for namespace in self._args.namespaces)

    def _metadata_directory(
        self, index: int, volume: Volume, before: Sequence[pulumi.Resource]
    ) -> KeptDirectory:
        """Declare the copy of a running node's metadata to the volume that it is about to get."""
        host, node = self._args.hosts[index], self._node(index)
        return KeptDirectory(
            f"{node}-metadata",
            KeptDirectoryArgs(
                connection=host.engine.connection,
                server_id=host.server_id,
                hostname=host.hostname,
                service=node,
                directory=volume.target,
                volume=volume.name,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=before),
        )

    def _joined(self, index: int, service: SwarmService, triggers: Sequence[pulumi.Input[Any]]) -> JoinedNode:
        """Declare the readiness check of one node. It runs again whenever one of the `triggers` changes."""
        args, node = self._args, self._node(index)
        return JoinedNode(
            f"{node}-joined",
            JoinedNodeArgs(
                node=node,
                nodes=self._inputs(),
                port=args.port,
                cluster_name=args.cluster_name,
                managers=args.managers,
                triggers=triggers,
                restarts=service.restarts,
                timeout_seconds=args.timeout_seconds,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=[service]),
        )

    def _cluster(
        self, joined: Sequence[pulumi.Resource], triggers: Sequence[pulumi.Input[Any]]
    ) -> StableCluster:
        args = self._args
        return StableCluster(
            f"{self._name}-stable",
            StableClusterArgs(
                cluster_name=args.cluster_name,
                nodes=self._inputs(),
                port=args.port,
                managers=args.managers,
                triggers=triggers,
                timeout_seconds=args.timeout_seconds,
            ),
            pulumi.ResourceOptions(parent=self, depends_on=list(joined)),
        )


def declare_aerospike(infra: Infrastructure, after: Sequence[pulumi.Resource] = ()) -> Aerospike:
    """Declare the Aerospike cluster on the first servers, and export its output."""
    settings = infra.settings
    section, running = settings.aerospike, State(settings.deployed).running.get("aerospike", {})
    changes_namespaces = running.get("namespaces") != wanted(settings)["aerospike"]["namespaces"]
    cluster = Aerospike(
        section.cluster_name,
        AerospikeArgs(
            cluster_name=section.cluster_name,
            image=infra.pinned("aerospike", section.image),
            agent_image=infra.pinned("aerospike-agent", section.agent_image),
            hosts=[*infra.hosts.values()][: section.replicas],
            managers=infra.managers,
            network_id=infra.network.network_id,
            search_domains=infra.search_domains,
            namespaces=[
                NamespaceConf(
                    name=namespace.name,
                    replication_factor=namespace.replication_factor,
                    storage=namespace.storage,
                    size_mb=namespace.size_mb,
                    default_ttl_seconds=namespace.default_ttl_seconds,
                )
                for namespace in section.effective_namespaces
            ],
            watch=aerospike_nodes(settings),
            # Running nodes are not restarted to gain this, since a restart can lose or revive records.
            expires_all=changes_namespaces or running["expiresAll"],
            changes_namespaces=changes_namespaces,
            port=section.port,
            memory_mb=section.memory_mb,
            discovery_seconds=section.discovery_seconds,
            timeout_seconds=section.timeout_seconds,
        ),
        infra.on_swarm_after(after),
    )
    pulumi.export(
        "aerospike",
        {
            "nodes": cluster.nodes,
            "clusterKey": cluster.cluster_key,
            "size": cluster.size,
            "edition": cluster.edition,
            "endpoints": cluster.endpoints,
        },
    )
    return cluster


def kept_copies(settings: Settings) -> dict[str, KeptCopies]:
    """Return the servers with nodes and the smallest replication factor, for the topology guard."""
    section = settings.aerospike
    if not section.enabled:
        return {}
    servers = [server.name for server in settings.servers[: section.replicas]]
    fewest = min(namespace.replication_factor for namespace in section.effective_namespaces)
    return {"aerospike": {"servers": servers, "copies": fewest}}
