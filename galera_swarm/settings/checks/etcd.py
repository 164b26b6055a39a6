"""Checks of section `etcd`.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid.
`context.running` has the deployed images by key, and `release_series.way` lists the images of an upgrade, in
order.
"""

import re
from collections.abc import Iterator

from galera_swarm.settings import release_series
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.problems import Problem, show

#: The oldest release series with the configuration file, learners and commands that the program uses.
OLDEST = (3, 6)

_TAG = re.compile(r":v?(\d+)\.(\d+)[^/]*$")


def members(context: Context) -> Iterator[Problem]:
    """Require an odd number of members, and a server for each."""
    etcd = context.config.etcd
    count = context.config.servers.count
    if etcd.members % 2 == 0:
        text = "must be 3 or 5: an even number of members tolerates no more failures than one fewer"
        yield Problem(key="etcd.members", value=show(etcd.members), text=text)
    elif etcd.enabled and etcd.members > count:
        text = f"must be {count} or less, the number of servers (servers.count)"
        yield Problem(key="etcd.members", value=show(etcd.members), text=text)


def image(context: Context) -> Iterator[Problem]:
    """Reject an image whose tag names a version that is too old."""
    given = context.config.etcd.image
    version = _TAG.search(given)
    if version and (int(version[1]), int(version[2])) < OLDEST:
        yield Problem(key="etcd.image", value=show(given), text="must be etcd 3.6 or newer")


def step(context: Context) -> Iterator[Problem]:
    """Reject an upgrade that skips a required release (etcd.io/docs: "Upgrade etcd")."""
    etcd, runs = context.config.etcd, (context.running or {}).get("etcd.image")
    given = etcd.image
    way = release_series.way(runs, given) if runs and etcd.enabled else []
    if len(way) > 1:
        text = f"cannot follow {runs} in one step: set {way[0]} first, and run `galera-swarm up`"
        yield Problem(key="etcd.image", value=show(given), text=text)


CHECKS = (
    Check(reads=("etcd.members", "etcd.enabled", "servers.count"), find=members),
    Check(reads=("etcd.image",), find=image),
    Check(reads=("etcd.enabled", "etcd.image"), find=step),
)
