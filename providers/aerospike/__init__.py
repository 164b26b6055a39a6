"""Resources of an Aerospike cluster on the swarm: readiness checks, and the safe removal of nodes."""

from providers.aerospike.errors import AerospikeError
from providers.aerospike.joined_node import JoinedNode, JoinedNodeArgs, JoinedNodeProvider
from providers.aerospike.nodes import NodeInputs
from providers.aerospike.stable_cluster import StableCluster, StableClusterArgs, StableClusterProvider
