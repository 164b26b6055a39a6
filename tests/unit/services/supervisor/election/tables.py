"""Members' answers, and the verdict on a table of them."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace

from galera_swarm.services.supervisor.election.decide import decide
from galera_swarm.services.supervisor.election.standing import standings_of
from galera_swarm.services.supervisor.election.table import Table, Verdict, table_of
from galera_swarm.services.supervisor.exchange.protocol import parse_answer

UUID_A = "aaaaaaaa-0000-11f0-8000-00000000000a"
UUID_B = "bbbbbbbb-0000-11f0-8000-00000000000b"


@dataclass(frozen=True, kw_only=True)
class Answer:
    """What one member answers. By default: parked, with data, without any view."""

    member: str
    phase: str = "parked"
    data: str = "position"
    uuid: str = UUID_A
    seqno: int = 0
    view: tuple[str, ...] = ()
    view_seqno: int = 0
    view_uuid: str = UUID_A
    lineage: str = "-"
    quiet: str = "-"
    ahead: str = "-"
    release: str = "1011"
    permit: bool = False
    safe: int = 0
    flaw: str = "no"
    discard: str = "-"
    consent: str = "-"
    epoch: str = "0123456789abcdef"

    def fields(self) -> dict[str, str]:
        positioned = self.data in ("position", "lost") or self.flaw == "inconsistent"
        return {
            "member": self.member,
            "epoch": self.epoch,
            "phase": self.phase,
            "data": self.data,
            "uuid": self.uuid if positioned or self.phase == "primary" else "-",
            "seqno": str(self.seqno) if positioned else "-",
            "safe": str(self.safe),
            "flaw": self.flaw,
            "permit": "yes" if self.permit else "no",
            "discard": self.discard,
            "consent": self.consent,
            "view": ",".join(self.view) or "-",
            "view_uuid": self.view_uuid if self.view else "-",
            "view_seqno": str(self.view_seqno) if self.view else "-",
            "lineage": self.lineage,
            "quiet": self.quiet,
            "ahead": self.ahead,
            "line": self.release,
        }

    def line(self) -> str:
        return "answer " + " ".join(f"{key}={value}" for key, value in self.fields().items())

    def but(self, **changes: object) -> Answer:
        return replace(self, **changes)  # type: ignore[arg-type]


def table_for(
    me: str, answers: Iterable[Answer | str], absent: Collection[str] = (), *, has_waited: bool = False
) -> Table:
    """A string is an answer's line, which may be malformed."""
    fields = (parse_answer(each) if isinstance(each, str) else each.fields() for each in answers)
    return table_of(me, standings_of(fields), absent=absent, has_waited=has_waited)


def verdict_of(
    me: str, answers: Iterable[Answer | str], absent: Collection[str] = (), *, has_waited: bool = False
) -> Verdict:
    return decide(table_for(me, answers, absent, has_waited=has_waited))
