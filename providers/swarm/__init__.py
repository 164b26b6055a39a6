"""Docker Swarm resources: creating, joining, labelling and leaving a swarm with the Docker CLI over SSH."""

from typing import TYPE_CHECKING

from providers import lazy

if TYPE_CHECKING:
    from providers.swarm.docker_view import CLUSTER_LABEL, SERVER_LABEL
    from providers.swarm.errors import SwarmError
    from providers.swarm.heartbeat import SwarmHeartbeat, SwarmHeartbeatArgs, SwarmHeartbeatProvider
    from providers.swarm.host_network import HostNetwork, HostNetworkArgs, HostNetworkProvider
    from providers.swarm.init_provider import SwarmInit, SwarmInitArgs, SwarmInitProvider
    from providers.swarm.node_provider import SwarmNode, SwarmNodeArgs, SwarmNodeProvider
    from providers.swarm.peers_provider import SwarmPeers, SwarmPeersArgs, SwarmPeersProvider
    from providers.swarm.pinned_image import PinnedImage, PinnedImageArgs, PinnedImageProvider
    from providers.swarm.running_service import (
        Proof,
        ReadinessCheck,
        RunningService,
        RunningServiceArgs,
        RunningServiceProvider,
    )
    from providers.swarm.silence import SILENT_ARE_GONE, SILENT_VARIABLE, silent_are_gone
    from providers.swarm.task_count import TaskCount, TaskCountArgs, TaskCountProvider
else:
    __getattr__ = lazy.exports(__name__)
