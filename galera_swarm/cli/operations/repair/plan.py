"""The plan of repairs that `preview` shows and `up` carries out, for drift that Pulumi does not see."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from galera_swarm.services.agent_common.masking import printable


@dataclass(frozen=True, kw_only=True)
class Repair:
    """One repair: the fault, what `up` does about it, and how it is carried out.

    carry_out: runs before Pulumi, and yields lines of progress. refresh: the URNs that Pulumi has to read
    again to see the fault. user: the declared user, as USER@HOST, to which Pulumi adds what is missing.
    is_last: it runs after Pulumi instead, if a new plan still has it.
    """

    fault: str
    action: str
    carry_out: Callable[[], Iterable[str]] = tuple
    refresh: Sequence[str] = ()
    user: str = ""
    is_last: bool = False


@dataclass
class Plan:
    """The repairs that `up` will make.

    faults: what `up` cannot or must not repair, with the fix. unchecked: what could not be examined.

    refusal: why Pulumi must not run at all, with the fix.
    """

    repairs: list[Repair] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)
    unchecked: list[str] = field(default_factory=list)
    refusal: str = ""

    def add(self, other: Plan) -> None:
        """Add another plan to this one. Several servers may report the same finding, which is kept once."""
        self.repairs = [*{repair.fault: repair for repair in (*self.repairs, *other.repairs)}.values()]
        self.faults = [*dict.fromkeys([*self.faults, *other.faults])]
        self.unchecked += other.unchecked

    def lines(self) -> Iterator[str]:
        """Yield the same text for `preview` and for `up`; nothing for an empty plan."""
        sections = {
            "Planned repairs:": [f"{repair.fault}; {repair.action}" for repair in self.repairs],
            "Not repaired automatically:": self.faults,
            "Not checked, and therefore not repaired:": self.unchecked,
        }
        for title, entries in sections.items():
            if entries:
                yield from (title, *(f"  ! {printable(entry)}" for entry in entries), "")

    def missing(self) -> list[str]:
        """Return the work that is not done, for a plan that was made after `up`."""
        left = (f"not repaired: {repair.fault}" for repair in self.repairs)
        return [
            *map(printable, [*left, *self.faults, *(f"not checked: {subject}" for subject in self.unchecked)])
        ]
