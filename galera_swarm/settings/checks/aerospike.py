"""Checks of section `aerospike`: nodes, replication factors, memory and disk space.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid.
"""

import re
from collections.abc import Iterator

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.images import IMAGE
from galera_swarm.settings.memory import SYSTEM_MB
from galera_swarm.settings.model import smallest_memory_mb
from galera_swarm.settings.model.aerospike import Aerospike
from galera_swarm.settings.problems import Problem, show

#: Limits of Community Edition.
COMMUNITY_NODES = 8
COMMUNITY_NAMESPACES = 2
#: The server's memory use in MB, without in-memory records.
SERVER_MB = 256
#: The oldest server that accepts the configuration file that we write.
OLDEST_SERVER = (7, 0)

_CLUSTER_NAME = re.compile(r"[a-z]([a-z0-9\-]{0,30}[a-z0-9])?")
_NAMESPACE = re.compile(r"[A-Za-z][A-Za-z0-9_\-]{0,30}")


def _section(context: Context) -> Aerospike | None:
    """Return the section, or None if Aerospike is disabled."""
    section = context.config.aerospike
    return section if section.enabled else None


def images(context: Context) -> Iterator[Problem]:
    """Reject an image whose tag names a version that is too old."""
    section = _section(context)
    if section is None:
        return
    match = IMAGE.fullmatch(section.image)
    if match is not None and _is_too_old(match["tag"] or ""):
        yield Problem(key="aerospike.image", value=show(section.image), text="must be Aerospike 7.0 or newer")


def _is_too_old(tag: str) -> bool:
    version = re.search(r"(\d+)\.(\d+)", tag)
    return version is not None and (int(version[1]), int(version[2])) < OLDEST_SERVER


def cluster_name(context: Context) -> Iterator[Problem]:
    """Require a cluster name that is valid as a prefix of service names."""
    section = _section(context)
    if section is None:
        return
    given = section.cluster_name
    if not _CLUSTER_NAME.fullmatch(given):
        text = "must begin with a letter and hold a-z, 0-9 and dashes inside, 32 at most"
        yield Problem(key="aerospike.clusterName", value=show(given), text=text)


def replicas(context: Context) -> Iterator[Problem]:
    """Require a server for each node, and no more nodes than the edition allows."""
    section = _section(context)
    if section is None:
        return
    count = context.config.servers.count
    if section.replicas > count:
        text = f"must be {count} or less, the number of servers (servers.count): each node has its own"
        yield Problem(key="aerospike.replicas", value=show(section.replicas), text=text)
    elif section.replicas > COMMUNITY_NODES and _is_community(section):
        text = f"must be {COMMUNITY_NODES} or less in Community Edition; Enterprise Edition takes more"
        yield Problem(key="aerospike.replicas", value=show(section.replicas), text=text)


def _is_community(section: Aerospike) -> bool:
    return not re.search(r"enterprise|federal|(?<![a-z])ee-", section.image)


def namespaces(context: Context) -> Iterator[Problem]:
    """Require valid, unique namespace names, and no more namespaces than the edition allows."""
    section = _section(context)
    if section is None:
        return
    seen: set[str] = set()
    for index, namespace in enumerate(section.namespaces):
        key, name = f"aerospike.namespaces[{index}].name", namespace.name
        if not name:
            continue
        if not _NAMESPACE.fullmatch(name) or name == "null":
            text = "must begin with a letter and hold letters, digits, _ and - (31 at most), and not be null"
            yield Problem(key=key, value=show(name), text=text)
        elif name in seen:
            yield Problem(key=key, value=show(name), text="is named twice")
        seen.add(name)
    if len(section.namespaces) > COMMUNITY_NAMESPACES and _is_community(section):
        text = f"must be {COMMUNITY_NAMESPACES} or fewer in Community Edition, not {len(section.namespaces)}"
        yield Problem(key="aerospike.namespaces", text=text)


def copies(context: Context) -> Iterator[Problem]:
    """Reject more copies than nodes, and warn of a single copy on several nodes."""
    section = _section(context)
    if section is None:
        return
    for index, namespace in enumerate(section.namespaces):
        key, factor = f"aerospike.namespaces[{index}].replicationFactor", namespace.replication_factor
        if factor > section.replicas:
            text = f"must be {section.replicas} or less, the number of nodes (aerospike.replicas)"
            yield Problem(key=key, value=show(factor), text=text)
        elif factor == 1 and section.replicas > 1:
            text = "keeps one copy of each record, so losing a server loses its records"
            yield Problem(key=key, value=show(factor), text=text, is_warning=True)


def memory(context: Context) -> Iterator[Problem]:
    """Require in-memory namespaces to fit into the container's limit, or else into the server."""
    section = _section(context)
    if section is None:
        return
    carrying = context.config.servers.expanded[: section.replicas]
    server, limit = smallest_memory_mb(carrying), section.memory_mb
    room = limit if limit is not None else server - SYSTEM_MB if server is not None else None
    wanted = sum(
        namespace.size_mb for namespace in section.effective_namespaces if namespace.storage == "memory"
    )
    if room is not None and wanted and wanted + SERVER_MB > room:
        whose = "aerospike.memoryMb allows" if limit is not None else "the smallest server leaves"
        text = f"need {wanted} MB of memory and the server {SERVER_MB} MB, but {whose} {room} MB"
        yield Problem(key="aerospike.namespaces", text=text)


def disk(context: Context) -> Iterator[Problem]:
    """Require the namespaces' files to fit on the disk that holds the volumes."""
    section = _section(context)
    if section is None or context.config.servers.existing:
        return
    wanted = sum(
        namespace.size_mb for namespace in section.effective_namespaces if namespace.storage == "device"
    )
    carrying = context.config.servers.expanded[: section.replicas]
    for server in carrying:
        # With host.dataDisk.filesystem none, Docker's data is on the first disk, otherwise on the second.
        first = context.config.host.data_disk.filesystem == "none" or len(server.disks_gb) < 2
        room = server.disks_gb[0 if first else 1] * 1024
        if wanted > room:
            text = f"need {wanted} MB on each node, but the disk for volumes of {server.name} has {room} MB"
            yield Problem(key="aerospike.namespaces", text=text)
            return


_ON = "aerospike.enabled"
_SPACES = "aerospike.namespaces"
_SERVERS = ("servers.memoryMb", "servers.flavor", "servers.count", "servers.overrides")

CHECKS = (
    Check(reads=(_ON,), find=images),
    Check(reads=(_ON, "aerospike.clusterName"), find=cluster_name),
    Check(reads=(_ON, "aerospike.replicas", "aerospike.image", "servers.count"), find=replicas),
    Check(reads=(_ON, _SPACES, "aerospike.image"), find=namespaces),
    Check(reads=(_ON, _SPACES, "aerospike.replicas"), find=copies),
    Check(reads=(_ON, _SPACES, "aerospike.memoryMb", "aerospike.replicas", *_SERVERS), find=memory),
    Check(reads=(_ON, _SPACES, "aerospike.replicas", "servers.disks", *_SERVERS), find=disk),
)
