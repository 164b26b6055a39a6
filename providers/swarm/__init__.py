"""Docker Swarm resources: creating, joining, labelling and leaving a swarm with the Docker CLI over SSH."""

# Resources import Pulumi's SDK, which takes longer than most commands that use this package.
lazy from providers.swarm.docker_view import CLUSTER_LABEL, SERVER_LABEL
lazy from providers.swarm.errors import SwarmError
lazy from providers.swarm.heartbeat import SwarmHeartbeat, SwarmHeartbeatArgs, SwarmHeartbeatProvider
lazy from providers.swarm.host_network import HostNetwork, HostNetworkArgs, HostNetworkProvider
lazy from providers.swarm.init_provider import SwarmInit, SwarmInitArgs, SwarmInitProvider
lazy from providers.swarm.node_provider import SwarmNode, SwarmNodeArgs, SwarmNodeProvider
lazy from providers.swarm.peers_provider import SwarmPeers, SwarmPeersArgs, SwarmPeersProvider
lazy from providers.swarm.pinned_image import PinnedImage, PinnedImageArgs, PinnedImageProvider
lazy from providers.swarm.running_service import (
    Proof,
    ReadinessCheck,
    RunningService,
    RunningServiceArgs,
    RunningServiceProvider,
)
lazy from providers.swarm.silence import SILENT_ARE_GONE, SILENT_VARIABLE, silent_are_gone
lazy from providers.swarm.task_count import TaskCount, TaskCountArgs, TaskCountProvider
