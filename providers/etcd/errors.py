"""The base error of this package. Each message names the member, the cause and the remedy."""


class EtcdError(Exception):
    """The cluster or one of its members is not in the required state."""
