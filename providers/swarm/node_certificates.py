"""How long the certificates of the swarm's nodes last.

Docker renews a certificate only while the node runs and the swarm has a leader, and a node with an expired
certificate never starts again. With Docker's 90 days, 18 days without power can end a swarm.
"""

from providers.ssh import Session

_DOCKER_DEFAULT_NANOSECONDS = 90 * 86400 * 10**9
#: Ten years. `swarm init` and `swarm update` take the same option, but replace no certificate, and the leader
#: reads the lifetime again only when the CA changes (swarmkit, UpdateRootCA).
LENGTHEN = "docker swarm ca --rotate --quiet --cert-expiry 87600h"


def are_short_lived(manager: Session, seconds: float) -> bool:
    """Whether the swarm has Docker's default lifetime. Any other lifetime is an operator's choice."""
    command = "docker info --format '{{json .Swarm.Cluster.Spec.CAConfig.NodeCertExpiry}}'"
    shown = manager.run(f"timeout {seconds:.0f} {command}", timeout_seconds=2 * seconds).stdout
    return shown.strip() == str(_DOCKER_DEFAULT_NANOSECONDS)
