"""The figures of each server's Docker engine, brought onto the overlay network.

`metrics-addr` would need a restart of the engine, and of the member with it. But every engine serves the same
figures, and nothing else, on a socket for plugins (`metrics.sock` in moby's daemon/daemon.go).
"""

import pulumi

from components.ground import Ground
from components.swarm_service import NO_HEALTH_CHECK, ReadinessCheck, SwarmService, SwarmServiceArgs

SERVICE, PORT = "monitoring-engine", 9323
#: On the server, and in the container. An engine that starts makes a new one, and new containers, too.
SOCKET, INSIDE = "/var/run/docker/metrics.sock", "/run/engine.sock"
#: Root alone may open the socket; what a client says is read by `nobody`.
COMMAND = (
    *("socat", "-T", "60", f"TCP-LISTEN:{PORT},reuseaddr,fork,max-children=8"),
    f"UNIX-CONNECT:{INSIDE},su=nobody",
)


def relay_engines(ground: Ground, image: pulumi.Input[str], parent: pulumi.Resource) -> None:
    """One relay on each server. image: the members', which is there already, and has socat."""
    for host in ground.hosts.values():
        args = SwarmServiceArgs(
            service_name=f"{SERVICE}-{host.number}",
            image=image,
            command=COMMAND,
            user="0",
            server=host.hostname,
            network_id=ground.network.network_id,
            binds={SOCKET: INSIDE},
            health=NO_HEALTH_CHECK,
            memory_mb=32,
            stop_grace="30s",
            proof=ReadinessCheck(managers=ground.managers),
        )
        SwarmService(args.service_name, args, pulumi.ResourceOptions(parent=parent, depends_on=[*host.ready]))
