"""The types of the stack outputs that commands read. docs/reference/outputs.md describes all outputs.

Pulumi stores every number as a float. A key that is not required is missing while its service is off, or in
stacks that an earlier release deployed.
"""

from typing import Any, NotRequired, TypedDict


class Server(TypedDict):
    hostname: str
    id: float
    publicIp: NotRequired[str | None]
    privateIp: str
    datacenter: str


class Swarm(TypedDict):
    managers: list[str]
    workers: list[str]


class HostedMember(TypedDict):
    member: str
    service: str


class SshLogin(TypedDict):
    address: str
    hostKey: str
    port: NotRequired[float]
    user: NotRequired[str]
    keyFile: NotRequired[str]


class AccessHost(SshLogin):
    hostname: str
    jumpHost: NotRequired[SshLogin]
    tunnel: NotRequired[str]
    nodeId: NotRequired[str]
    number: NotRequired[int]
    member: NotRequired[str | None]
    members: NotRequired[list[HostedMember]]


class Access(TypedDict):
    keyFile: NotRequired[str | None]
    hosts: list[AccessHost]


class Address(TypedDict):
    host: str
    port: float


class MemberEndpoint(Address):
    """The clients' address on a member's server. It may lead to another member; see `member_port`."""

    member: str
    memberPort: NotRequired[float]


class ServerEndpoint(Address):
    server: str


class NodeEndpoint(Address):
    node: str


class Database(TypedDict, total=False):
    mode: str
    version: str
    clusterName: str
    clusterUuid: str
    endpoints: list[MemberEndpoint]
    writers: str
    authority: str
    ownCertificate: bool


class LoadBalancer(TypedDict, total=False):
    writer: list[ServerEndpoint]
    reader: list[ServerEndpoint]
    stats: list[ServerEndpoint]
    virtualIp: str


class BackupAgent(HostedMember):
    server: str


class Backup(TypedDict, total=False):
    agents: list[BackupAgent]
    kind: str
    place: str
    ownPassword: bool
    passwordStored: bool
    mirror: dict[str, str]
    uploads: dict[str, str]
    restoreFrom: str


class Replication(TypedDict, total=False):
    source: list[str]
    port: float
    agents: list[BackupAgent]


class Checks(TypedDict):
    service: str


class Monitoring(TypedDict):
    server: str
    alerts: str


class EtcdMember(TypedDict):
    name: str
    server: str
    peerUrl: NotRequired[str]


class Etcd(TypedDict, total=False):
    members: list[EtcdMember]
    endpoints: list[str]
    authority: str
    clientCertificates: dict[str, str]


class Consul(TypedDict, total=False):
    servers: list[str]
    endpoints: list[ServerEndpoint]
    httpPort: float
    authority: str


class AerospikeNode(TypedDict):
    node: str
    server: str


class Aerospike(TypedDict, total=False):
    nodes: list[AerospikeNode]
    endpoints: list[NodeEndpoint]


class WordPress(TypedDict, total=False):
    url: str | None
    endpoints: list[ServerEndpoint]


class Outputs(TypedDict, total=False):
    """The stack's outputs. All are missing before the first successful `up`."""

    servers: list[Server]
    swarm: Swarm
    access: Access
    database: Database
    databaseRootPassword: str
    """Masked unless secrets were asked for."""
    databaseUserPasswords: dict[str, str]
    """By USER@HOST. Masked unless secrets were asked for."""
    loadBalancer: LoadBalancer
    backup: Backup
    replication: Replication
    checks: Checks
    monitoring: Monitoring
    etcd: Etcd
    consul: Consul
    aerospike: Aerospike
    wordpress: WordPress
    topology: dict[str, Any]


def member_port(endpoint: MemberEndpoint) -> int:
    """Return the port that leads to this member and to no other."""
    return int(endpoint.get("memberPort", endpoint["port"]))


def has_one_writer(outputs: Outputs) -> bool:
    """Return whether all members but the writer are read-only, and the clients' port leads to the writer."""
    return outputs.get("database", {}).get("writers") == "one" and "loadBalancer" in outputs
