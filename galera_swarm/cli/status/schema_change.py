"""Shows a long DDL statement in `galera-swarm status`. Galera holds back all writes until it finishes."""

from dataclasses import dataclass

from galera_swarm.services.agent_common.masking import printable


@dataclass(frozen=True, kw_only=True)
class SchemaChange:
    """A running DDL statement. statement: its start, up to the first string, which could be a password."""

    member: str
    seconds: int
    statement: str

    def __str__(self) -> str:
        return (
            f"A schema change has blocked all writes for {self.seconds} s, on {self.member}:\n"
            f"  {printable(self.statement)}\n"
            "  Let it finish: every member runs it. Ways that do not block: docs/how-to/schema-changes.md"
        )
