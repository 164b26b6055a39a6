"""The base error of this package. Each message names the service, the cause and the remedy."""


class WordPressError(Exception):
    """The site is not installed, or does not answer."""
