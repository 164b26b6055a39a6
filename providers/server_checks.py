"""What all checks of a server share: the facts that a script has printed, and a failed check."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Self

from galera_swarm.services.agent_common.failed_check import FailedCheck


@dataclass(frozen=True)
class Facts:
    """The KEY=value lines that a script has printed on a server. A key may repeat or be missing."""

    reported: Mapping[str, Sequence[str]] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: str) -> Self:
        """Parse the script's output. An empty value is left out."""
        reported: dict[str, list[str]] = {}
        for line in output.split("\n"):
            key, _, value = line.partition("=")
            reported.setdefault(key, []).extend([value.strip()] if value.strip() else [])
        return cls(reported)

    def all(self, key: str) -> Sequence[str]:
        """Return every value of a key."""
        return self.reported.get(key, ())

    def one(self, key: str) -> str:
        """Return the first value of a key; empty if there is none."""
        return next(iter(self.all(key)), "")

    def number(self, key: str) -> int:
        """Return the first value of a key as a number; 0 if there is none."""
        return int(self.one(key) or 0)


@dataclass(frozen=True)
class _Place:
    """A base class only so that its fields come before the text."""

    server: str
    check: str


@dataclass(frozen=True)
class Finding(FailedCheck, _Place):
    """One problem of one server: `(server, check, text, fix)`. check: the topic, such as "login"."""

    fix: str

    def __str__(self) -> str:
        return f"{self.server}: {self.check}: {self.text}. Fix: {self.fix}."
