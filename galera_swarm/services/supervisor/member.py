"""What the supervisor observes of its own member."""

import functools
import re
from dataclasses import dataclass
from enum import StrEnum

#: UUID/NAME/ADDRESS:PORT. The UUID is of version 1, and begins with the time of joining, low field first.
_VIEW_ENTRY = re.compile(r"([0-9a-f]{8})-([0-9a-f]{4})-[0-9a-f]([0-9a-f]{3})-([0-9a-f-]{17})/([^/]*)/([^:]*)")


class Health(StrEnum):
    """The result of the last poll of the server (services/galera/supervision/poll.sh)."""

    YES = "yes"
    SPARE = "spare"  # It serves only as a last resort.
    BEHIND = "behind"  # It keeps its sessions, but takes no new ones.
    NO = "no"


class Drain(StrEnum):
    """Which new sessions the member turns away before a stop or a backup."""

    NONE = ""
    READERS = "handing-over"
    ALL = "leaving"


@dataclass(frozen=True)
class View:
    """The addresses of the other members in the last Primary view, oldest first."""

    older: tuple[str, ...] = ()
    younger: tuple[str, ...] = ()

    @property
    def others(self) -> tuple[str, ...]:
        return self.older + self.younger


@dataclass(frozen=True, kw_only=True)
class Member:
    """One observation.

    phase: `primary` while the server is Synced or a donor in a Primary component.
    has_quorum: also true while the server catches up in such a component.
    has_lost_quorum: that happened while this member had reserved the writer role, and may be over by now.
    stall_status: the best HTTP status that the member may answer while it applies no transactions.
    is_locked: a client's lock has stalled this member while it was the writer.
    is_different: DDL has left it different from the member that answered the client.
    """

    phase: str = "primary"
    has_quorum: bool = True
    has_lost_quorum: bool = False
    view: View = View()
    health: Health = Health.YES
    reason: str = "Synced"
    stall_status: int = 200
    stall_cause: str = ""
    is_locked: bool = False
    drain: Drain = Drain.NONE
    is_different: bool = False


def refine_phase(phase: str, status: str, *, was_primary: bool) -> str:
    """Return the entrypoint's phase, refined by the server's last notification: STATE IS_PRIMARY UUID."""
    if phase in ("joining", "bootstrapping"):
        if status.startswith(("synced yes ", "donor yes ")):
            return "primary"
        if " no " in status and was_primary:
            return "nonprimary"
    return phase


@functools.lru_cache(maxsize=1)
def members_by_age(members: str) -> tuple[tuple[str, str], ...]:
    """Return each name and address by the time of joining, on which all agree. A returning member is last."""
    entries = (entry.groups() for entry in map(_VIEW_ENTRY.match, members.split(",")) if entry)
    by_age = sorted(entries, key=lambda entry: (entry[2], entry[1], entry[0], entry[3]))
    return tuple((entry[4], entry[5]) for entry in by_age)


@functools.lru_cache(maxsize=1)
def parse_view(members: str, own_name: str) -> View:
    by_age = members_by_age(members)
    names, addresses = [name for name, _ in by_age], tuple(address for _, address in by_age)
    own = names.index(own_name) if own_name in names else len(names)
    return View(older=addresses[:own], younger=addresses[own + 1 :])
