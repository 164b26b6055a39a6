"""Swarm errors. Each message names the server, the cause and the remedy."""


class SwarmError(Exception):
    """The swarm, or a server's membership in it, is not in the required state."""


class NoManagerError(SwarmError):
    """None of the given servers is a working manager of the swarm."""


class NoServiceError(SwarmError):
    """The swarm has no service by that name."""
