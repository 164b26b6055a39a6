"""The base error of this package. Each message names the node, the cause and the remedy."""


class AerospikeError(Exception):
    """The cluster or one of its nodes is not in the required state."""
