"""Galera's own state file. Its zero UUID forces an SST."""

import re
from dataclasses import dataclass

from galera_swarm.services.supervisor.member import NULL_UUID, UUID
from galera_swarm.services.supervisor.volume import Volume

GRASTATE = "../grastate.dat"


@dataclass(frozen=True)
class Saved:
    """uuid: empty if there is no such file."""

    uuid: str = ""
    seqno: int = -1
    safe: str = ""

    @property
    def has_uuid(self) -> bool:
        return self.uuid not in ("", NULL_UUID)


def read_grastate(volume: Volume) -> Saved:
    """The whole file is ignored if the UUID or seqno is malformed, since a power cut can leave it empty."""
    lines = volume.lines(GRASTATE)

    def value(key: str, pattern: str) -> str:
        found = [match[1] for line in lines if (match := re.fullmatch(rf"{key}:\s*({pattern})\s*", line))]
        return found[0] if len(found) == 1 else ""

    uuid, seqno = value("uuid", UUID), value("seqno", "-1|[0-9]{1,18}")
    return Saved(uuid, int(seqno), value("safe_to_bootstrap", "[01]")) if uuid and seqno else Saved()


def write_grastate(volume: Volume, uuid: str = NULL_UUID, seqno: int = -1, *, is_safe: bool = False) -> None:
    fields = f"uuid:    {uuid}\nseqno:   {seqno}\nsafe_to_bootstrap: {is_safe:d}"
    volume.write_durably(GRASTATE, f"# GALERA saved state\nversion: 2.1\n{fields}")
