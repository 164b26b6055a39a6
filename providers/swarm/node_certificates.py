"""The lifetime of the swarm's node certificates. `SwarmInit` and a repair of `up` lengthen it.

Docker renews a certificate only while the node runs and the swarm has a leader, and a node with an expired
certificate never starts again. With Docker's 90 days, 18 days without power can end a swarm.
"""

from collections.abc import Mapping
from typing import Any

from providers.ssh import Session

_DOCKER_DEFAULT_NANOSECONDS = 90 * 86400 * 10**9
#: `CN=swarm-ca` in DER and base64, the subject of every CA that Docker generates.
_DOCKER_AUTHORITY = "MBMxETAPBgNVBAMTCHN3YXJtLWNh"
#: Ten years. `swarm init` and `swarm update` take the same option, but replace no certificate, and the leader
#: reads the lifetime again only when the CA changes (swarmkit, UpdateRootCA).
_ROTATE = "docker swarm ca --rotate --quiet --cert-expiry 87600h"


def are_short_lived(cluster: Mapping[str, Any]) -> bool:
    """Return whether the swarm has Docker's default lifetime and CA. Anything else is an operator's choice.

    cluster: `.Swarm.Cluster` of `docker info`.
    """
    config = (cluster.get("Spec") or {}).get("CAConfig") or {}
    return bool(
        config.get("NodeCertExpiry") == _DOCKER_DEFAULT_NANOSECONDS
        and not config.get("ExternalCAs")
        and (cluster.get("TLSInfo") or {}).get("CertIssuerSubject") == _DOCKER_AUTHORITY
    )


def lengthen(manager: Session) -> None:
    """Replace the swarm's CA, certificates and join tokens. No container restarts. Raises SshError.

    It ends only when every node has its new certificate. Until then the old CA stays valid, and after a
    timeout the leader continues by itself.
    """
    # Refused as "out of sequence" if the leader changes the swarm's object at the same moment.
    manager.must(f"{_ROTATE} || {_ROTATE}", doing="issuing the swarm's certificates", timeout_seconds=180)
