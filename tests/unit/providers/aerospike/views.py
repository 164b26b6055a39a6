"""The view that a healthy Aerospike node has of its cluster."""

from providers.aerospike.nodes import NodeView

VIEW = NodeView(
    node_id="A1", build="8.1", edition="Community", size=2, key="K", is_member=True, remaining=0, seeds=()
)
