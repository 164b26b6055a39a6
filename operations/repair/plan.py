"""The repairs of one `up`. It can only carry out a `Repair`, and the preview shows every `Repair`."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from services.agent_common.masking import printable


@dataclass(frozen=True, kw_only=True)
class Repair:
    """What is wrong, what `up` does about it, and the means.

    carry_out: runs before Pulumi, and yields lines of progress. refresh: the URNs that Pulumi has to read
    again to see the fault. user: the declared user, as USER@HOST, to which Pulumi adds what is missing.
    """

    fault: str
    action: str
    carry_out: Callable[[], Iterable[str]] = tuple
    refresh: Sequence[str] = ()
    user: str = ""


@dataclass
class Plan:
    """faults: what `up` cannot or must not repair, with the fix. unchecked: what could not be examined.

    refusal: why Pulumi must not run at all, with the fix.
    """

    repairs: list[Repair] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)
    unchecked: list[str] = field(default_factory=list)
    refusal: str = ""

    def add(self, other: "Plan") -> None:
        """Several servers may report the same finding, which is kept once."""
        self.repairs = [*{one.fault: one for one in (*self.repairs, *other.repairs)}.values()]
        self.faults = [*dict.fromkeys([*self.faults, *other.faults])]
        self.unchecked += other.unchecked

    def lines(self) -> Iterator[str]:
        """The same text for `preview` and for `up`; nothing for an empty plan."""
        sections = {
            "Planned repairs:": [f"{one.fault}; {one.action}" for one in self.repairs],
            "Not repaired automatically:": self.faults,
            "Not checked, and therefore not repaired:": self.unchecked,
        }
        for title, entries in sections.items():
            if entries:
                yield from (title, *(f"  ! {printable(entry)}" for entry in entries), "")

    def missing(self) -> list[str]:
        """For a plan that was made after `up`: the work that is not done."""
        left = (f"not repaired: {one.fault}" for one in self.repairs)
        return [*map(printable, [*left, *self.faults, *(f"not checked: {one}" for one in self.unchecked)])]
