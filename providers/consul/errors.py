"""The errors of this package. Each message names the server, the cause and the remedy."""


class ConsulError(Exception):
    """Base of everything that this package raises."""


class NoAnswerError(ConsulError):
    """An agent's API does not answer, perhaps only for the moment."""
