"""Parses the backup agents' list of backups, and formats it for `galera-swarm backups`.

A backup's window is the binary log from it to the next backup. The notebook is the agents' shared record,
with a tab-separated row for each kind of event: field 0 is the kind, 2 the Unix time, and 3 a note. `proof`
is the last restore test that passed, and its note begins with the backup's ID.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import NamedTuple

from galera_swarm.cli.operations.backup.agents import Agent, ask_any, print_progress
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.terminal.layout import Table
from providers.patience import size_text


@dataclass(frozen=True, kw_only=True)
class Stored:
    """One backup. at: the time of its data. until: the latest time that a restore from it can reach.

    size: of the data in bytes, 0 if unknown. proven: when its restore test passed.
    archived, replayed: up to when its binary log is in the repository, and has passed restore tests.
    failure: why the log between it and the next backup has failed a test.
    is_partial: the test of that log could not compare all tables. gap: where that log is incomplete.
    """

    id: str
    at: datetime
    member: str
    size: int
    gtid: str
    version: str
    until: datetime
    archived: datetime
    proven: datetime | None = None
    replayed: datetime | None = None
    failure: str = ""
    is_partial: bool = False
    gap: str = ""


class Unreplicated(NamedTuple):
    """A table whose rows stay on the member that wrote them, and so are in no backup."""

    schema: str
    table: str
    engine: str


def unreplicated(agents: list[Agent]) -> list[Unreplicated]:
    """Return the unreplicated tables. Empty, with a warning, if no agent can list them."""
    try:
        return [Unreplicated(*table) for table in json.loads(ask_any(agents, "unreplicated"))]
    except OperationError as exc:
        print_progress(
            f"warning: it is not known whether all tables are InnoDB, and so in the backups: {exc}"
        )
        return []


def listed(agents: list[Agent]) -> str:
    """Return the text for `stored`."""
    return ask_any(agents, "windows")


def not_backed_up(tables: Sequence[Unreplicated]) -> str:
    """Return the warning about unreplicated tables."""
    names = printable(", ".join(f"{table.schema}.{table.table} ({table.engine})" for table in tables))
    return (
        f"The rows of these tables are not replicated and are in no backup; convert them to InnoDB: {names}."
    )


def stored(text: str, notes: str = "") -> list[Stored]:
    """Return the backups, the newest first.

    text, notes: the agents' answers to `backups` and `notebook`.
    """
    tested = {
        fields[3].split()[0]: moment(fields[2])
        for fields in (line.split("\t") for line in notes.splitlines())
        if fields[0] == "proof"
    }
    found = [_parse_backup(line.split("\t"), tested) for line in text.splitlines()]
    return found[::-1]  # the agents know the order even if a clock was wrong


def _parse_backup(fields: Sequence[str], tested: dict[str, datetime]) -> Stored:
    identity, at, member, size, gtid, version, until, *more = fields
    archived, replayed, failure, *rest = more or (until or at, "0", "-")
    return Stored(
        id=identity,
        at=moment(at),
        member=member,
        size=int(size),
        gtid=gtid,
        version=version,
        until=moment(until or at),
        archived=moment(archived),
        proven=tested.get(identity),
        replayed=moment(replayed) if int(replayed) else None,
        failure="" if failure == "-" else failure,
        is_partial=rest[:1] == ["1"],
        gap="".join(rest[1:2]),
    )


def troubles(notes: str, backups: Sequence[Stored] = ()) -> list[str]:
    """Return the problems that keep some times from being restored. `notes` is the notebook's text."""
    rows = {
        fields[0]: (int(fields[2]), fields[3])
        for line in notes.splitlines()
        if (fields := [*line.split("\t"), ""])
    }

    def since(what: str, success: str) -> list[str]:
        """Return the note of the event `what`, if it is newer than the last event `success`."""
        return [rows[what][1]] if what in rows and rows[what][0] > rows.get(success, (0,))[0] else []

    failed = [f"the last restore test failed: {reason}" for reason in since("unproven", "proof")]
    failed += [f"the last restore test did not run: {reason}" for reason in since("untested", "")]
    failed += [f"the last restore test passed, but {reason}" for reason in since("partial", "")]
    failed += [
        f"the window of the backup {backup.id} failed its test: {backup.failure}"
        for backup in backups
        if backup.failure
    ]
    failed += [backup.gap for backup in backups if backup.gap]
    return [printable(text) for text in (*failed, *since("gap", "full"), *since("apart", ""))]


def document(
    backups: Sequence[Stored], tables: Sequence[Unreplicated], problems: Sequence[str]
) -> dict[str, object]:
    """Return the output of `galera-swarm backups --json` (docs/reference/json.md)."""
    return {
        "format": 1,
        "backups": [
            {
                "id": backup.id,
                "time": backup.at.isoformat(),
                "restorableUntil": backup.until.isoformat(),
                "archivedUntil": backup.archived.isoformat(),
                "provenUntil": backup.replayed and backup.replayed.isoformat(),
                "failure": backup.failure or None,
                "partlyCompared": backup.is_partial,
                "member": backup.member,
                "bytes": backup.size,
                "gtid": backup.gtid or None,
                "serverVersion": backup.version or None,
                "restoreTested": backup.proven and backup.proven.isoformat(),
            }
            for backup in backups
        ],
        "tablesNotBackedUp": [table._asdict() for table in tables],
        "problems": list(problems),
    }


def moment(seconds: str) -> datetime:
    """Parse a Unix time, as the agents report it."""
    return datetime.fromtimestamp(int(seconds), UTC)


def shown(at: datetime) -> str:
    """Return a time formatted for the screen."""
    return f"{at:%Y-%m-%d %H:%M:%S}"


def table(backups: Sequence[Stored]) -> Table:
    """Return the table of `galera-swarm backups`."""
    lines = Table(
        *("BACKUP", "TIME (UTC)", "ARCHIVED UNTIL", "PROVEN UNTIL", "MEMBER", "SIZE", "POSITION"),
        *("SERVER", "TESTED"),
        optional=("ARCHIVED UNTIL", "TESTED", "PROVEN UNTIL", "SIZE", "SERVER"),
    )
    for backup in backups:
        tested = shown(backup.proven) if backup.proven else "-"
        lines.add_row(
            *(
                backup.id,
                shown(backup.at),
                shown(backup.archived),
                shown(backup.replayed) if backup.replayed else "-",
            ),
            *(backup.member, size_text(backup.size // 1024), backup.gtid or "-", backup.version or "-"),
            "FAILED" if backup.failure else "PARTLY" if backup.is_partial else tested,
        )
    return lines
