"""What the supervisor observes of its own member."""

import functools
import re
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Literal

UUID = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
NULL_UUID = "00000000-0000-0000-0000-000000000000"
#: UUID/NAME/ADDRESS:PORT. The UUID is of version 1, and begins with the time of joining, low field first.
_VIEW_ENTRY = re.compile(f"({UUID})/([^/]*)/([^:]*)")
NO_ANSWER = "no answer over SQL"

#: A member's state, as it reports it to its peers (data/own_answer.py).
Answer = Mapping[str, str]
#: `failed`: it cannot recover its position. `parked`: it runs no server, and takes part in elections.
#: `birth`: it creates the cluster. `nonprimary`: its server was in a Primary component, and no longer is.
Phase = Literal[
    "recovering", "failed", "parked", "birth", "joining", "bootstrapping", "primary", "nonprimary", "stopping"
]


@dataclass(frozen=True, kw_only=True)
class Notified:
    """What the server has last reported. status: such as `synced`. uuid: the cluster's."""

    status: str = ""
    is_primary: bool | None = None
    uuid: str = ""

    def __str__(self) -> str:
        return f"{self.status} {'yes' if self.is_primary else 'no'} {self.uuid}"


class Mark(StrEnum):
    """How far a member has come in refusing writes for a standby."""

    NEW = "new"  # A new writer has seen the table first.
    SWITCHING = "switching"
    STARTED = "starting"  # The server has started read-only.
    CLOSED = "on"


class Health(StrEnum):
    """Whether the server can serve clients, according to the polls (polling/rules.py)."""

    YES = "yes"
    SPARE = "spare"  # It serves only as a last resort.
    BEHIND = "behind"  # It keeps its sessions, but takes no new ones.
    NO = "no"


@dataclass(frozen=True)
class Result:
    health: Health
    reason: str


@dataclass(frozen=True)
class Peer:
    """A member of a view. uuid: Galera's, of one run of its server."""

    uuid: str
    name: str
    address: str


@dataclass(frozen=True, kw_only=True)
class Transitions:
    """What Galera has logged about its state.

    changes: each from one state to another.
    has_donor_failed: since this member, as a joiner, first lost quorum.
    exchange: the last line that began or ended a state exchange.
    place_in_exchange: this member's index and the number of members, while one in a Primary component lasts.
    """

    changes: tuple[tuple[str, str], ...]
    has_donor_failed: bool
    exchange: str
    place_in_exchange: tuple[int, int] | None

    @property
    def state(self) -> str:
        return self.changes[-1][1] if self.changes else ""

    @property
    def is_in_primary(self) -> bool:
        return self.state in ("PRIMARY", "JOINER", "DONOR/DESYNCED", "JOINED", "SYNCED")

    @property
    def is_cut_off(self) -> bool:
        """It is OPEN without quorum, and then PRIMARY until it can request the transactions that it lacks.

        It is CLOSED once it has left the group, as after an eviction.
        """
        return self.state in ("OPEN", "PRIMARY", "CLOSED")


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

    phase: Phase = "primary"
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


def refine_phase(activity: Phase, notified: Notified, *, was_primary: bool) -> Phase:
    """Return the phase that peers see: what the member does, refined by its server's last notification."""
    if activity in ("joining", "bootstrapping"):
        if notified.is_primary and notified.status in ("synced", "donor"):
            return "primary"
        if was_primary:  # It catches up like any joiner, even if it has bootstrapped the cluster.
            return "nonprimary" if notified.is_primary is False else "joining"
    return activity


@functools.lru_cache(maxsize=1)
def members_by_age(members: str) -> tuple[Peer, ...]:
    """Return them by the time of joining, on which all agree. A returning member is last."""
    peers = (Peer(*entry.groups()) for entry in map(_VIEW_ENTRY.match, members.split(",")) if entry)
    return tuple(sorted(peers, key=lambda peer: (peer.uuid[15:18], peer.uuid[9:13], peer.uuid)))


@functools.lru_cache(maxsize=1)
def parse_view(members: str, own_name: str) -> View:
    by_age = members_by_age(members)
    names, addresses = [peer.name for peer in by_age], tuple(peer.address for peer in by_age)
    own = names.index(own_name) if own_name in names else len(names)
    return View(older=addresses[:own], younger=addresses[own + 1 :])
