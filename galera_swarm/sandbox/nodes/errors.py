"""The errors of the code that runs the sandbox's servers, images and networks on this machine's Docker."""

from galera_swarm.sandbox.api.driver import NodeError


class HostError(NodeError):
    """The sandbox's host machine cannot do what was asked. The message names the cause and the remedy."""


class DockerError(HostError):
    """A docker command failed; the message has its purpose and Docker's error."""
