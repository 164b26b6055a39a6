"""Declares what changing each key does to a running stack. The manual's references are generated from it.

Every key is listed by name, under the worst that a change of it can do. The list is by path and not on the
fields, because sections share fields whose effects differ, such as `backup.to` and `backup.restoreFrom`.
"""

from dataclasses import dataclass
from enum import StrEnum


class Effect(StrEnum):
    """What changing a key does, from the mildest effect to the most severe."""

    LIVE = "live"
    RESTART = "restart"
    DELETES = "deletes data"
    REFUSED = "refused"


@dataclass(frozen=True)
class Rule:
    """Keys with the same effect. text: the details, in Markdown relative to docs/reference."""

    effect: Effect
    text: str
    keys: tuple[str, ...]


def _rule(effect: Effect, text: str, *groups: str) -> Rule:
    """Return a rule for groups of keys. Each group is a section, a colon, and names in that section."""
    parts = [group.split(":") for group in groups]
    return Rule(effect, text, tuple(f"{above}.{name}" for above, names in parts for name in names.split()))


_LIVE = (
    _rule(
        Effect.LIVE,
        "Changes only how galera-swarm connects, waits or decides.",
        "cloud: endpoint username apiKey timeoutSeconds orderDoubtSeconds provisionTimeoutMinutes",
        "cloud: maxMonthlyCost sshKeyFile sshOver",
        "servers: fallbackDatacenters protect",
        "servers.existing[]: port user keyFile jumpHost hostKey",
        "host.registryAuth[]: registry username password",
        "database: upgradePast sstMethod databases[].allowDrop",
        "aerospike: timeoutSeconds",
        "wordpress.uploads: startEmpty",
        "backup: passwordStored",
    ),
    _rule(
        Effect.LIVE,
        "Applies only when the swarm, disk, cluster or site is created.",
        "swarm: dataPathPort addressPool addressPoolMask",
        "host: dataDisk.device",
        "database: initScripts monitorPassword",
        "wordpress: title adminUser adminEmail adminPassword",
    ),
    _rule(
        Effect.LIVE,
        "Changed in place. A security group is effective after each server's next reboot. A public SQL port"
        " makes `database.tls.clients` default to `required`.",
        "servers: tags notes userData nicSpeed securityGroup",
        "host: updatePackages labels registryMirrors ntpServers firewall trustedSubnets",
        "host.publicPorts[]: port sources",
        "loadBalancer: public",
        "consul: resolver",
    ),
    _rule(Effect.LIVE, "Servers are promoted, or demoted one at a time.", "swarm: managers"),
    _rule(
        Effect.LIVE,
        "Applied by SQL.",
        "database.databases[]: charset collation",
        "database.users[]: password previousPassword requireTls maxConnections",
        "database.users[].grants[]: on privileges grantOption",
        "wordpress: privileges",
    ),
)

_RESTART = (
    _rule(
        Effect.RESTART,
        "Rolling restart of the Docker daemons and all their containers.",
        "host: dns searchDomains logMaxSize logMaxFiles",
    ),
    _rule(
        Effect.RESTART,
        "Rolling restart of the members, and of the agents and load balancers that use the value.",
        "database: myCnf port memoryMb bufferPoolMb gcacheMb maxConnections slowLog auditLog queryStatistics",
        "database: rootPassword autoSize failureDetection groups[].port",
    ),
    _rule(
        Effect.RESTART,
        "Rolling restart of the members and load balancers, in which `database.port` moves between them. Load"
        " balancers that hold this port can be switched off only after a run with `database.writers: all`.",
        "database: writers",
        "loadBalancer: enabled",
    ),
    _rule(
        Effect.RESTART,
        "Members and load balancers restart if their [segment](../how-to/datacenters.md#what-changes)"
        " changes.",
        "database: datacenterAware",
        "servers.existing[]: datacenter",
    ),
    _rule(
        Effect.RESTART,
        "Members or nodes join or leave, as far as their quorum or copies allow. Services that list them"
        " restart.",
        "database: members groups[].name groups[].servers",
        "etcd: members",
        "consul: servers",
        "aerospike: replicas",
        "wordpress: replicas",
    ),
    _rule(
        Effect.RESTART,
        "The stack's own clients may restart. Members restart only if `clients` changes from or to `none`.",
        "database.tls: clients certificate serverName key authority",
    ),
    _rule(
        Effect.RESTART,
        "The replication agents restart. Adding or removing the source also restarts the members, unless"
        " backups are on. A new copy overwrites nothing without `galera-swarm recopy`.",
        "database.replicateFrom: host port user password databases authority",
    ),
    _rule(
        Effect.RESTART,
        "The service's containers restart one at a time.",
        "etcd: clientPort peerPort quotaMb compactionHours memoryMb",
        "consul: recursors ports.dns ports.http ports.https ports.rpc ports.gossip",
        "aerospike: image agentImage port memoryMb discoverySeconds namespaces[].replicationFactor",
        "loadBalancer: image writerPort readerPort statsPort virtualIp readerBalance clientAddress",
        "loadBalancer: maxConnections statsPassword",
    ),
    _rule(
        Effect.RESTART,
        "WordPress restarts; with new `nfsOptions`, all replicas at once.",
        "wordpress: image port public url memoryMb reachesOut extraConfig",
        "wordpress.uploads: nfsOptions s3Region s3PublicUrl s3Acl s3AccessKey s3SecretKey",
    ),
    _rule(
        Effect.RESTART,
        "The backup services that use the value restart. A running backup is retried.",
        "backup: schedule verify password image storeImage memoryMb",
        "backup.to: accessKey secretKey region caCertificate",
        "backup.restoreFrom: kind server path endpoint bucket prefix accessKey secretKey region",
        "backup.restoreFrom: caCertificate password clusterName",
    ),
    _rule(
        Effect.RESTART,
        "`cluster-checks` and the backup and replication agents restart. A running backup is retried. Each"
        " member uses the new Python from its next restart.",
        "backup: agentImage",
    ),
    _rule(
        Effect.RESTART,
        "The monitoring services that use the value restart.",
        "monitoring: port password rules memoryMb image memberImage serverImage alertImage grafanaImage",
        "monitoring.alerts: webhook slack discord teams pagerDuty port",
        "monitoring.alerts.mail: to sender server user password tls",
        "monitoring.grafana: port memoryMb",
    ),
)

_DELETES = (
    _rule(
        Effect.DELETES,
        "**The server is replaced,** and its member receives an SST. Refused for more servers than a quorum"
        " can lose, so [change one at a time](../how-to/servers.md#resize-or-replace-a-server).",
        "servers: datacenter datacenters os image billing localDisk privateOnly publicVlan privateVlan",
        "servers: publicSubnet privateSubnet placementGroup spread dedicatedHost transient postInstallUri",
    ),
    _rule(
        Effect.DELETES,
        "Cores, memory, a flavor with the same family and boot disk, and further disks at the end of the list"
        " are changed in place, possibly with a reboot. Any other change, and any resize with local disks,"
        " **replaces the server,** because the cloud may swap in an empty disk.",
        "servers: cpus memoryMb flavor disks",
    ),
    _rule(Effect.DELETES, "A lower number cancels servers, as far as the quorums allow.", "servers: count"),
    _rule(
        Effect.DELETES,
        "That server [joins, leaves or is"
        " replaced](../how-to/existing-servers.md#add-replace-and-remove-servers)."
        " The other members restart only if a [derived size](sizing.md) or their segment changes.",
        "servers.existing[]: name host privateIp",
    ),
    _rule(
        Effect.DELETES,
        "The former user is deleted. The former database is dropped only if it had `allowDrop: true`.",
        "database: users[].name databases[].name",
    ),
    _rule(
        Effect.DELETES,
        "The former account is deleted. If only one host of that user changes, the new account keeps the"
        " password and takes over the views, routines, triggers and events. If one cannot be moved exactly,"
        " as on Percona, `up` names it and leaves the user as it is.",
        "database: users[].host",
    ),
    _rule(Effect.DELETES, "Transactions that only these members hold are given up.", "database: absent"),
    _rule(
        Effect.DELETES,
        "Rolling restart with an SST for each member; `ephemeral` abandons the volumes. Refused for a single"
        " member.",
        "database: storage",
    ),
    _rule(
        Effect.DELETES,
        "Switching a service off leaves its data unused until it is switched on again. Consul's keys and"
        " Aerospike's in-memory records are deleted. Switching Consul or backups restarts the members;"
        " switching monitoring restarts load balancers and agents. Members also restart if the service's"
        " memory changes a [derived size](sizing.md).",
        *(
            f"{section}: enabled"
            for section in ("etcd", "consul", "aerospike", "wordpress", "backup", "monitoring")
        ),
        "monitoring.grafana: enabled",
    ),
    _rule(
        Effect.DELETES,
        "The nodes restart. A removed or renamed namespace loses its records, another storage starts empty on"
        " each node, and a shorter TTL expires the records that are written afterwards.",
        "aerospike.namespaces[]: name storage defaultTtlSeconds",
    ),
    _rule(
        Effect.DELETES,
        "The service restarts in the new place. The site, backups or metrics stay behind in the old place.",
        "wordpress: database",
        "backup.to: kind server path endpoint bucket prefix",
        "monitoring: server",
    ),
    _rule(
        Effect.DELETES,
        "The service restarts. A lower value deletes older backups or metrics.",
        "backup.keep: last daily weekly monthly",
        "monitoring: keepDays keepGb",
    ),
)

_REFUSED = (
    _rule(
        Effect.REFUSED,
        "Create another stack, and move the data there.",
        "servers: hostnamePrefix domain",
        "network: name subnet gateway attachable encrypted mtu",
        "database: clusterName mode flavor",
    ),
    _rule(
        Effect.REFUSED,
        "A prepared server keeps its disk and filesystem. If that disk has become larger, its"
        " [filesystem grows](../how-to/existing-servers.md#grow-a-disk) without a restart.",
        "host: dataDisk.filesystem",
        "servers.existing[]: dataDisk",
    ),
    _rule(
        Effect.REFUSED,
        "Only for a version that upstream cannot reach in one step. Otherwise a rolling restart.",
        *(f"{section}: image" for section in ("database", "etcd", "consul")),
    ),
    _rule(
        Effect.REFUSED,
        "Only between `none` and `required`. Each step through `optional` is a rolling restart.",
        "database.tls: members",
    ),
    _rule(
        Effect.REFUSED,
        "Switch the service off first. It starts empty under the new name.",
        "consul: datacenter domain",
        "aerospike: clusterName",
    ),
    _rule(
        Effect.REFUSED,
        "Only for a smaller `device` namespace, whose file would be truncated. A smaller `memory` namespace"
        " needs confirmation. Otherwise the nodes restart.",
        "aerospike.namespaces[]: sizeMb",
    ),
    _rule(
        Effect.REFUSED,
        "Unless `startEmpty` is set: [uploads are never moved](../how-to/wordpress.md#store-uploads).",
        "wordpress.uploads: kind server nfsServer nfsPath s3Bucket s3Endpoint",
    ),
    _rule(
        Effect.REFUSED,
        "The first replica does not start unless the database has a site with that prefix, or is empty.",
        "wordpress: tablePrefix",
    ),
)

RULES = (*_LIVE, *_RESTART, *_DELETES, *_REFUSED)
_BY_KEY = {key: rule.effect for rule in RULES for key in rule.keys}


def effect_of(key: str) -> Effect | None:
    """Return the effect of a key such as `database.users[].host`. An override has that of its common key."""
    return _BY_KEY.get(key.replace("overrides.<name>.", ""))
