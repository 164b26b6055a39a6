"""Inspects a member's data volume from its server, without changing it.

The initial bootstrap (birth_provider.py) uses it to refuse volumes with data, and to follow its progress. A
permit is a file with an ID that lets one member create the cluster.
"""

import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from providers.ssh import Session

NULL_UUID = "00000000-0000-0000-0000-000000000000"
#: The timeout for inspecting a volume.
QUERY_SECONDS = 60.0

#: Sets $m to the member's data directory on its server. Exits with 0 if there is none yet.
_LOCATE = r"""
v={volume} s={service}
if [ -n "$v" ]; then
    found=$(docker volume ls -q --filter "name=^$v\$") || exit 1
    [ -n "$found" ] || exit 0
    m=$(docker volume inspect -f '{{{{.Mountpoint}}}}' "$v") || exit 1
else
    c=$(docker ps -q --filter "label=com.docker.swarm.service.name=$s" | head -n 1) || exit 1
    [ -n "$c" ] || exit 0
    at='{{{{range .Mounts}}}}{{{{if eq .Destination "/var/lib/mysql"}}}}{{{{.Source}}}}{{{{end}}}}{{{{end}}}}'
    m=$(docker inspect -f "$at" "$c") && [ -n "$m" ] || exit 1
fi
"""

_INSPECT = r"""
k=$m/.galera-swarm
echo "mountpoint=$m"
[ -e "$m/ibdata1" ] && echo "ibdata=yes"
[ -d "$m/mysql" ] && echo "system=yes"
[ -r "$m/grastate.dat" ] && sed -n 's/^uuid: */uuid=/p; s/^seqno: */seqno=/p' "$m/grastate.dat"
[ -r "$m/galera-swarm-birth" ] && echo "made_by=$(head -n 1 "$m/galera-swarm-birth")"
[ -r "$k/born" ] && echo "born=$(head -n 1 "$k/born")"
[ -r "$k/birth/permit" ] && echo "permit=$(head -n 1 "$k/birth/permit")"
[ -r "$k/birth/permit" ] && echo "offer=$(sed -n 2p "$k/birth/permit")"
[ -r "$k/view" ] && echo "view=$(head -n 1 "$k/view")"
echo "kilobytes=$(du -sk "$m" | cut -f 1)"
"""


@dataclass(frozen=True, kw_only=True)
class VolumeState:
    """The contents of a data volume. mountpoint: its path on the server; empty if it does not exist.

    uuid, seqno: from grastate.dat; empty without that file. view: the last Primary view.
    made_by, born, permit: the IDs of the bootstrap permits that created the data, whose bootstrap has
    finished, and that is still unused. offer: the digest of the unused permit's init scripts.
    """

    mountpoint: str = ""
    has_tables: bool = False
    uuid: str = ""
    seqno: str = ""
    made_by: str = ""
    born: str = ""
    permit: str = ""
    offer: str = ""
    view: str = ""
    kilobytes: int = 0

    @property
    def history(self) -> str:
        """Return the cluster UUID that the data belongs to, or "" if there is none."""
        if self.uuid and self.uuid != NULL_UUID:
            return self.uuid
        return self.view.split()[0] if self.view else ""

    @property
    def last_members(self) -> set[str]:
        """Return the members of its last Primary view; none unless that view belongs to its data."""
        words = self.view.split()
        return {*words[2].split(",")} if len(words) == 3 and words[0] == self.history else set()

    @property
    def is_blank(self) -> bool:
        """Return whether the volume holds nothing that could be a cluster's data."""
        return not (self.has_tables or self.history or self.made_by or self.born or self.permit)

    def shown(self) -> str:
        """Return a description of the contents, for messages."""
        parts = []
        if self.has_tables:
            parts.append(f"{self.kilobytes} KiB with tables")
        if self.history:
            parts.append(f"cluster UUID {self.history}" + (f" at seqno {self.seqno}" if self.seqno else ""))
        for name, value in (("bootstrapped with permit", self.born), ("created with permit", self.made_by)):
            if value:
                parts.append(f"{name} {value}")
        if self.permit:
            parts.append(f"unused permit {self.permit}")
        return ", ".join(parts) or "no data"


def is_stopped_cluster(first: str, states: Mapping[str, VolumeState]) -> bool:
    """Return whether the volumes, by member, are those of one cluster that has run with these members.

    Each volume with data must have been in that cluster under its present name, because crash recovery goes
    by names. The members that were still there when `first` stopped must have their data.
    """
    holders = {member: state for member, state in states.items() if not state.is_blank}
    return (
        first in holders
        and holders[first].last_members <= holders.keys()
        and all(
            state.has_tables and state.history == holders[first].history and member in state.last_members
            for member, state in holders.items()
        )
    )


def locating(member: Mapping[str, Any]) -> str:
    """Return shell code that sets $m to a `MemberVolume`'s data directory, or exits if there is none yet."""
    service = str(member.get("service") or member["member"])
    return _LOCATE.format(volume=shlex.quote(str(member["volume"])), service=shlex.quote(service))


def read_volume_state(server: Session, member: Mapping[str, Any]) -> VolumeState:
    """Return the state of a member's volume. Raises CommandFailedError if Docker does not answer."""
    output = server.must(
        locating(member) + _INSPECT,
        doing=f"inspecting the volume of {member['member']}",
        timeout_seconds=QUERY_SECONDS,
    )
    return _state(dict(line.split("=", 1) for line in output.splitlines() if "=" in line))


def _state(fields: Mapping[str, str]) -> VolumeState:
    return VolumeState(
        mountpoint=fields.get("mountpoint", ""),
        has_tables="ibdata" in fields or "system" in fields,
        uuid=fields.get("uuid", "").strip(),
        seqno=fields.get("seqno", "").strip(),
        made_by=fields.get("made_by", "").strip(),
        born=fields.get("born", "").strip(),
        permit=fields.get("permit", "").strip(),
        offer=fields.get("offer", "").strip(),
        view=fields.get("view", "").strip(),
        kilobytes=int(fields.get("kilobytes") or 0),
    )
