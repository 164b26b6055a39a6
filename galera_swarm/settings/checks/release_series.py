"""Warnings for images that are end-of-life or have a vulnerability that affects the stack.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid.
`context.running` has the deployed images by key. `release_series.runs` returns an image's product and
release.
"""

from collections.abc import Iterator

from galera_swarm.settings import release_series, running
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.problems import Problem, show


def maintained(context: Context) -> Iterator[Problem]:
    """Warn of each image that upstream no longer maintains, or that is vulnerable.

    The default images are exempt in the sandbox, for which nothing newer can be built.
    """
    config = context.config
    newest = running.newest_images(config) if config.cloud.is_on_this_machine else {}
    for key, image in config.images.items():
        found = release_series.runs(image)
        if found is None or image == newest.get(key):
            continue
        is_new = context.running is not None and key not in context.running
        for text in release_series.concerns(*found, context.today, is_new=is_new):
            yield Problem(key=key, value=show(image), text=text, is_warning=True)


CHECKS = (Check(reads=(), find=maintained),)
