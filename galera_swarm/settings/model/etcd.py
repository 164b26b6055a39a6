"""Section `etcd`: a small, consistent key-value store on the private network."""

from typing import Annotated, ClassVar

from pydantic import Field

from galera_swarm.settings.model.service import Service


class Etcd(Service):
    """The etcd cluster: one member on each of the first servers, clients and peers with TLS."""

    PORTS: ClassVar = ("client_port", "peer_port")
    COUNT: ClassVar = "members"
    VOTERS: ClassVar = "members of etcd"

    enabled: bool = False
    """Run etcd."""

    members: Annotated[int, Field(ge=3, le=5)] = 3
    """3 members tolerate one failure, 5 tolerate two."""

    image: str = "quay.io/coreos/etcd:v3.7.4"
    """etcd 3.6 or 3.7, including `etcdctl` and `etcdutl`."""

    client_port: Annotated[int, Field(ge=1024, le=65535)] = 2379
    """Client port."""

    peer_port: Annotated[int, Field(ge=1024, le=65535)] = 2380
    """Peer port."""

    quota_mb: Annotated[int, Field(ge=64, le=8192)] = 2048
    """Size in MB at which etcd rejects writes (alarm NOSPACE)."""

    compaction_hours: Annotated[int, Field(ge=1, le=720)] = 1
    """Retention of old key revisions."""

    memory_mb: Annotated[int, Field(ge=64)] | None = None
    """Memory limit per member in MB; unlimited by default."""

    @property
    def voters(self) -> int:
        """Every member has a vote."""
        return self.members
