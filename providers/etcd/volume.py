"""Inspects an etcd member's volume, and writes its configuration file there.

- etcd.yaml: written by `AddedMember`. etcd needs it to start, so an empty volume never becomes a cluster.
- data/: etcd's data directory.
"""

import shlex
from dataclasses import dataclass

from providers.ssh import Session

#: Where the volume is inside the container.
INSIDE = "/var/lib/etcd"
CONFIG = "etcd.yaml"
DATA = "data"
#: Where the data of a removed member is moved. Only the latest is kept.
REMOVED = "data.removed"
INSPECT_SECONDS = 30.0

_INSPECT = r"""
v={volume}
found=$(docker volume ls -q --filter "name=^$v\$") || exit 1
[ -n "$found" ] || exit 0
m=$(docker volume inspect -f '{{{{.Mountpoint}}}}' "$v") || exit 1
[ ! -s "$m/{config}" ] || echo config
[ ! -d "$m/{data}/member" ] || echo data
"""
_WRITE = """
set -e
v={volume}
docker volume create "$v" >/dev/null
m=$(docker volume inspect -f '{{{{.Mountpoint}}}}' "$v")
umask 077
cat >"$m/{config}.new"
sync "$m/{config}.new"
{aside}
mv "$m/{config}.new" "$m/{config}"
sync "$m"
"""
_ASIDE = """rm -rf "$m/{removed}"
[ ! -e "$m/{data}" ] || mv "$m/{data}" "$m/{removed}"
"""


@dataclass(frozen=True, kw_only=True)
class VolumeState:
    """What a member's volume contains.

    has_config: the volume holds etcd.yaml. has_data: etcd has begun to write into it.
    """

    has_config: bool = False
    has_data: bool = False


def inspect_volume(session: Session, volume: str) -> VolumeState:
    """Return the state of the volume; one that does not exist is empty.

    Raises CommandFailedError without Docker.
    """
    command = _INSPECT.format(volume=shlex.quote(volume), config=CONFIG, data=DATA)
    output = session.must(
        command, doing=f"inspecting the volume {volume}", timeout_seconds=INSPECT_SECONDS
    ).split()
    return VolumeState(has_config="config" in output, has_data="data" in output)


def write_config(session: Session, volume: str, config: str, *, put_data_aside: bool) -> None:
    """Create the volume if necessary, and write the member's configuration file atomically."""
    aside = _ASIDE.format(removed=REMOVED, data=DATA) if put_data_aside else ""
    command = _WRITE.format(volume=shlex.quote(volume), config=CONFIG, aside=aside)
    session.must(
        command, doing=f"writing into the volume {volume}", stdin=config, timeout_seconds=INSPECT_SECONDS
    )
