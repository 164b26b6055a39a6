"""Release lines at their end, and releases with a hole that the stack is open to."""

from collections.abc import Iterator

from settings import release_series, running
from settings.checks.check import Check, Context
from settings.problems import Problem, show


def maintained(context: Context) -> Iterator[Problem]:
    """Every image that runs is one that its maker still mends.

    Nothing is said of what new stacks get on a stand-in cloud on this machine: nothing newer can be built
    for it.
    """
    config = context.config
    newest = running.newest_images(config) if config.cloud.is_on_this_machine else {}
    for key, image in config.images.items():
        found = release_series.runs(image)
        if found is None or image == newest.get(key):
            continue
        is_new = context.running is not None and key not in context.running
        for text in release_series.concerns(*found, context.today, is_new=is_new):
            yield Problem(key=key, value=show(image), text=text, severity="warning")


CHECKS = (Check(reads=(), find=maintained),)
