"""A member's standing: the fields of its answer on which an election rests."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal, cast, get_args

from galera_swarm.services.supervisor.election.lineage import NUMBER, Lineage, parse_lineage
from galera_swarm.services.supervisor.member import UUID, Answer, Phase
from galera_swarm.services.supervisor.settings import NAME

#: What a volume holds:
#:   position  usable data at uuid:seqno          none     no data directory
#:   lost      data that has lost its position    null     half overwritten, discarded or inconsistent data
#:   foreign   data that never was in a cluster   unknown  this is not determined (yet)
Kind = Literal["position", "none", "lost", "null", "foreign", "unknown"]
#: Why data may not match its position:
#:   ddl           a schema change or the last write may be incomplete
#:   inconsistent  Galera found that the data differs from the cluster's
#:   filled        its last schema change was CREATE TABLE ... SELECT, and that table has rows
#:   unfilled      the same, but that table has no rows
Flaw = Literal["no", "ddl", "inconsistent", "filled", "unfilled"]


@dataclass(frozen=True, kw_only=True)
class Data:
    """uuid: the cluster's, also of a running server. seqno: if the position is lost, the last one recorded.

    safe: Galera's safe_to_bootstrap, which is displayed but never used.
    """

    kind: Kind = "unknown"
    uuid: str = ""
    seqno: int | None = None
    flaw: Flaw = "no"
    safe: str = ""

    @property
    def position(self) -> str:
        return f"{self.uuid or '-'}:{'-' if self.seqno is None else self.seqno}"


@dataclass(frozen=True)
class LastView:
    """The members of the cluster when a member last had quorum. seqno: -1 if it is unknown."""

    uuid: str
    seqno: int
    members: tuple[str, ...]


@dataclass(frozen=True, kw_only=True)
class Standing:
    """epoch: two of them mean two containers with one name. address: where it has answered.

    has_permit: its volume has an unused bootstrap permit, and any data was created under that permit.
    discard: what the operator allows it to delete: a UUID, `foreign` or `unusable`.
    consent: the position from which the operator allows a bootstrap, without a view or with damaged data.
    quiet: if its data ends in a run of view changes, the first seqno of that run.
    ahead: the members of a Primary component that continued without transactions which it holds.
    series: its server's release series, such as 1011 for 10.11. vote: the one that it has granted.
    """

    member: str
    epoch: str
    phase: Phase
    data: Data
    address: str = ""
    has_permit: bool = False
    discard: str = ""
    consent: str = ""
    view: LastView | None = None
    quiet: int | None = None
    ahead: tuple[str, ...] = ()
    series: int | None = None
    lineage: Lineage = ()
    vote: str = ""

    @property
    def view_members(self) -> tuple[str, ...]:
        return self.view.members if self.view else ()

    @property
    def seqno(self) -> int:
        """Only for data that has a position."""
        return self.data.seqno or 0

    @property
    def is_discarded(self) -> bool:
        """Return whether the operator has discarded the data that the member holds now."""
        names = {"position": self.data.uuid, "foreign": "foreign", "lost": "unusable", "null": "unusable"}
        return self.discard == names.get(self.data.kind)

    @property
    def is_forced(self) -> bool:
        """Return whether the operator ran `force-bootstrap` for exactly the position that it has now."""
        return self.consent == self.data.position


def parse_standing(answer: Answer) -> Standing | None:
    """One malformed field invalidates the whole answer."""
    given = {key: text for key, text in answer.items() if text not in ("", "-")}
    try:
        return _parse(given)
    except ValueError:
        return None


def standings_of(answers: Iterable[Answer]) -> list[Standing]:
    return [standing for standing in map(parse_standing, answers) if standing]


def _parse(given: Answer) -> Standing:
    def text(key: str, pattern: str, *, is_needed: bool = False) -> str:
        found = given.get(key, "")
        if (found or is_needed) and not re.fullmatch(pattern, found):
            raise ValueError(key)
        return found

    def names(key: str) -> tuple[str, ...]:
        return tuple(filter(None, text(key, f"{NAME}(,{NAME})*").split(",")))

    def number(key: str, pattern: str = NUMBER, *, is_needed: bool = False) -> int | None:
        return int(found) if (found := text(key, pattern, is_needed=is_needed)) else None

    phase = cast("Phase", text("phase", "|".join(get_args(Phase)), is_needed=True))
    kind = cast("Kind", text("data", "|".join(get_args(Kind)), is_needed=True))
    flaw = cast("Flaw", given["flaw"]) if given.get("flaw") in get_args(Flaw) else "no"
    has_position = kind == "position"
    uuid = text("uuid", UUID, is_needed=True) if has_position or phase == "primary" else given.get("uuid", "")
    seqno = number(
        "seqno", NUMBER if has_position or flaw == "inconsistent" else "-?[0-9]+", is_needed=has_position
    )
    if kind == "lost" and given.get("discard") == "unusable" and "consent" not in given:
        kind = "null"  # The operator has discarded it, and forces no bootstrap.
    view = None
    if members := names("view"):
        view_seqno = int(text("view_seqno", f"-1|{NUMBER}", is_needed=True))
        view = LastView(text("view_uuid", UUID, is_needed=True), view_seqno, members)
    return Standing(
        member=text("member", NAME, is_needed=True),
        epoch=text("epoch", "[0-9a-f]{8,64}", is_needed=True),
        phase=phase,
        data=Data(kind=kind, uuid=uuid, seqno=seqno, flaw=flaw, safe=given.get("safe", "")),
        address=text("address", "[0-9.]{7,15}"),
        has_permit=given.get("permit") == "yes",
        discard=given.get("discard", ""),
        consent=given.get("consent", ""),
        view=view,
        quiet=number("quiet"),
        ahead=names("ahead"),
        series=number("line", "[1-9][0-9]{2,3}"),
        lineage=parse_lineage(given.get("lineage", "")),
        vote=given.get("vote", ""),
    )
