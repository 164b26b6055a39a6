"""Relays the metrics of each server's Docker daemon to the overlay network.

Setting `metrics-addr` would restart the daemon, and the member with it. But every daemon serves the same
metrics, and nothing else, on a socket for plugins (`metrics.sock` in moby's daemon/daemon.go).
"""

import pulumi

from components.infrastructure import Infrastructure
from components.swarm_service import NO_HEALTH_CHECK, ReadinessCheck, SwarmService, SwarmServiceArgs

SERVICE, PORT = "monitoring-engine", 9323
#: The socket on the server and in the container. A daemon restart recreates both socket and containers.
SOCKET, INSIDE = "/var/run/docker/metrics.sock", "/run/engine.sock"
#: Only root may open the socket. socat then drops to `nobody` before it reads from a client.
COMMAND = (
    *("socat", "-T", "60", f"TCP4-LISTEN:{PORT},reuseaddr,fork,max-children=8"),
    f"UNIX-CONNECT:{INSIDE},su=nobody",
)


def relay_engines(infra: Infrastructure, image: pulumi.Input[str], parent: pulumi.Resource) -> None:
    """Declare one relay on each server. `image` is the members' image, which is already pulled and contains
    socat.
    """
    for host in infra.hosts.values():
        args = SwarmServiceArgs(
            service_name=f"{SERVICE}-{host.number}",
            image=image,
            command=COMMAND,
            user="0",
            server=host.hostname,
            network_id=infra.network.network_id,
            binds={SOCKET: INSIDE},
            health=NO_HEALTH_CHECK,
            memory_mb=32,
            stop_grace="30s",
            readiness=ReadinessCheck(managers=infra.managers),
        )
        SwarmService(args.service_name, args, pulumi.ResourceOptions(parent=parent, depends_on=[*host.ready]))
