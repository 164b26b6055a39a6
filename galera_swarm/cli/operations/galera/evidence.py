"""Queries the members' recovery state over SSH, for `promote`, `discard`, `force-bootstrap` and `restore`."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from galera_swarm.cli.client.members import Answer, Member, query_all

_UNREACHABLE = "unreachable"
#: Errors that refuse a login, and so show that the database server is working.
_REFUSED = ("ERROR 1040", "ERROR 1045", "ERROR 1203", "ERROR 1226")


@dataclass(frozen=True, kw_only=True)
class Evidence:
    """One member's recovery state. services/supervisor/election/standing.py lists all values.

    phase: such as "primary" or "parked"; "unreachable" without an answer, with the reason in `why`.
    uuid, seqno: its position, if known. view, view_seqno: the members and number of its last Primary view.
    data: what its volume holds, such as "position", "lost" (no position) or "foreign" (never in a cluster).
    flaw: "inconsistent" after a lost vote, or how an interrupted schema change was left.
    discard: the data that the operator has marked for deletion, if any.
    """

    member: str
    server: str
    phase: str = _UNREACHABLE
    why: str = ""
    uuid: str = ""
    seqno: int | None = None
    data: str = ""
    flaw: str = ""
    discard: str = ""
    view_seqno: int = -1
    view: tuple[str, ...] = ()

    @property
    def is_silent(self) -> bool:
        """Return whether it is unreachable, so that it may hold any data and may even be Primary."""
        return self.phase == _UNREACHABLE

    @property
    def is_unusable(self) -> bool:
        """Return whether the members would never bootstrap from its data by themselves."""
        return self.phase == "failed" or self.data == "lost" or self.flaw == "inconsistent"

    @property
    def position(self) -> str:
        """Return `UUID:seqno`, or "-" if the position is unknown."""
        return f"{self.uuid}:{self.seqno}" if self.uuid and self.seqno is not None else "-"


def ask_all(members: Sequence[Member]) -> list[Evidence]:
    """Return the state of all members, in order. One that does not answer is marked as unreachable."""
    return [
        parse_evidence(member, answer) for member, answer in zip(members, query_all(members), strict=True)
    ]


def parse_evidence(member: Member, answer: Answer) -> Evidence:
    """Return the recovery state in a member's answer."""
    # `notes` come from the member's supervisor, `facts` from its server; "mute" is the error of that query.
    notes, facts = answer.notes, answer.facts
    if answer.failure or notes.get("member") != member.name:
        why = answer.failure or "its container's answer cannot be read"
        return Evidence(member=member.name, server=member.server, why=why)
    phase, sql_error = notes.get("phase", ""), facts.get("mute")
    runs = phase in ("primary", "nonprimary")
    if runs and sql_error is not None and not any(word in sql_error for word in _REFUSED):
        return Evidence(
            member=member.name,
            server=member.server,
            why="its database server does not answer",
            uuid=_known(notes.get("uuid")),
            view_seqno=_view_seqno(notes),
            view=_names(notes.get("view")),
        )
    component = facts.get("wsrep_cluster_status", "")
    if runs and component:
        phase = "primary" if component == "Primary" else "nonprimary"
    seqno = _whole(facts.get("wsrep_last_committed") if runs else notes.get("seqno"))
    return Evidence(
        member=member.name,
        server=member.server,
        phase=phase or "starting",
        uuid=_known(notes.get("uuid")),
        seqno=seqno,
        data=_known(notes.get("data")),
        flaw=_known(notes.get("flaw")),
        discard=_known(notes.get("discard")),
        view_seqno=_view_seqno(notes),
        view=_names(notes.get("view")),
    )


def _whole(text: str | None) -> int | None:
    return int(text) if text and text.isdigit() else None


def _view_seqno(notes: Mapping[str, str]) -> int:
    found = _whole(notes.get("view_seqno"))
    return -1 if found is None else found


def _known(text: str | None) -> str:
    return "" if text is None or text == "-" else text


def _names(text: str | None) -> tuple[str, ...]:
    return tuple(text.split(",")) if text and text != "-" else ()
