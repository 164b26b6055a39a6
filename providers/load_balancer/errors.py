"""The base error of this package. Each message names the server, the cause and the remedy."""


class LoadBalancerError(Exception):
    """A server's load balancer does not forward connections to the database."""
