"""Checks of image references: each must parse, and should name one version.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid. Each
service's section names its image fields in `IMAGES`; `in_use` returns their values while the service is
enabled.
"""

import re
from collections.abc import Iterator
from itertools import starmap

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.collations import NEWEST
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.model.service import Service
from galera_swarm.settings.problems import Problem, show

IMAGE = re.compile(
    r"(?P<repository>(?:[A-Za-z0-9.\-]+(?::\d+)?/)?[a-z0-9]+(?:[._\-/]+[a-z0-9]+)*)"
    r"(?::(?P<tag>\w[\w.\-]{0,127}))?(?P<digest>@sha256:[0-9a-f]{64})?"
)


def version(image: str, repository: str) -> tuple[int, int, int] | None:
    """Return the version in an image's tag.

    A tag without a patch number means the newest release of its series.

    None if the tag has no version, or the image is from another repository.
    """
    match = IMAGE.fullmatch(image)
    if match is None or match["repository"].split("/")[-1] != repository:
        return None
    tagged = re.match(r"(\d+)\.(\d+)(?:\.(\d+))?(?!\d)", match["tag"] or "")
    return (int(tagged[1]), int(tagged[2]), int(tagged[3] or NEWEST[0])) if tagged else None


def reference(key: str, given: str, example: str) -> Iterator[Problem]:
    """Check one image reference."""
    match = IMAGE.fullmatch(given)
    if match is None:
        yield Problem(key=key, value=show(given), text=f"must be an image reference, such as {example}")
    elif not match["tag"] and not match["digest"]:
        yield untagged(key, given, "containers")


def untagged(key: str, given: str, who: str) -> Problem:
    """Return the warning for a reference without a tag or digest."""
    text = f"has no tag: {who} started at different times may run different versions"
    return Problem(key=key, value=show(given), text=text, is_warning=True)


def _of(name: str, default: Service) -> Check:
    """Return the check for one service's images. The database's image has its own, in `database.py`."""
    examples = default.values(*default.IMAGES)

    def find(context: Context) -> Iterator[Problem]:
        service = context.config.services[name]
        for key, image in service.in_use(*service.IMAGES).items():
            yield from reference(f"{name}.{key}", image, examples[key])

    return Check(reads=(f"{name}.enabled",), find=find)


CHECKS = tuple(starmap(_of, StackConfig().services.items()))
