"""MariaDB's global transaction IDs.

A member logs three kinds of domains. The cluster's domain orders the logs of all members. The
local domain holds a member's unreplicated writes. All others are foreign: their transactions came by
asynchronous replication and keep the source's GTIDs, which may have gaps and change their server ID.
"""

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

_GTID = re.compile(r"(\d+)-(\d+)-(\d+)")


class Gtid(NamedTuple):
    """One transaction."""

    domain: int
    server: int
    number: int

    def __str__(self) -> str:
        return f"{self.domain}-{self.server}-{self.number}"


#: The last transaction of each domain.
Position = Mapping[int, Gtid]


def parse_gtid(text: str) -> Gtid | None:
    """Parses exactly one GTID; None for any other text."""
    match = _GTID.fullmatch(text)
    return Gtid(*map(int, match.groups())) if match else None


def parse_gtids(text: str) -> tuple[Gtid, ...]:
    """Parses a list such as `1-1-4711,2-1-3`, with any separator."""
    return tuple(Gtid(*map(int, numbers)) for numbers in _GTID.findall(text))


def position_of(gtids: Iterable[Gtid]) -> dict[int, Gtid]:
    """Return the last GTID of each domain. A domain's newest must come last in the input."""
    return {gtid.domain: gtid for gtid in gtids}


def parse_position(text: str) -> dict[int, Gtid]:
    """Parses a list of GTIDs into a position."""
    return position_of(parse_gtids(text))


def without(gtids: Iterable[Gtid], *domains: int) -> tuple[Gtid, ...]:
    """Return the GTIDs outside the given domains."""
    return tuple(gtid for gtid in gtids if gtid.domain not in domains)


def number_in(position: Position, domain: int) -> int:
    """Return the last sequence number of a domain; 0 if it has no transaction yet."""
    return position[domain].number if domain in position else 0
