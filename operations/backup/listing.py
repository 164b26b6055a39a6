"""Parses and formats the agents' list of the backups in the repository."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import NamedTuple

from operations.backup.agents import OUTDATED, Agent, ask_any, say
from operations.errors import OperationError
from providers.patience import size_text
from services.agent_common.masking import printable
from tools.terminal.layout import Table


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
    """The unreplicated tables. Empty, with a warning, if no agent can tell."""
    try:
        return [Unreplicated(*one) for one in json.loads(ask_any(agents, "unreplicated"))]
    except OperationError as exc:
        say(f"warning: it is not known whether all tables are InnoDB, and so in the backups: {exc}")
        return []


def listed(agents: list[Agent]) -> str:
    """The text for `stored`. Agents of earlier releases do not know tested windows."""
    try:
        return ask_any(agents, "windows")
    except OperationError as exc:
        if OUTDATED not in str(exc):
            raise
        return ask_any(agents, "backups")


def not_backed_up(tables: Sequence[Unreplicated]) -> str:
    """The warning about unreplicated tables."""
    names = printable(", ".join(f"{one.schema}.{one.table} ({one.engine})" for one in tables))
    return (
        f"The rows of these tables are not replicated and are in no backup; convert them to InnoDB: {names}."
    )


def stored(text: str, notes: str = "") -> list[Stored]:
    """The backups, the newest first.

    text, notes: the agents' answers to `backups` and `notebook` (services/backup/do).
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
    """The problems that keep some times from being restored (services/backup/backup_agent/notebook.py)."""
    rows = {
        fields[0]: (int(fields[2]), fields[3])
        for line in notes.splitlines()
        if (fields := [*line.split("\t"), ""])
    }

    def since(what: str, success: str) -> list[str]:
        return [rows[what][1]] if what in rows and rows[what][0] > rows.get(success, (0,))[0] else []

    failed = [f"the last restore test failed: {reason}" for reason in since("unproven", "proof")]
    failed += [f"the last restore test did not run: {reason}" for reason in since("untested", "")]
    failed += [f"the last restore test passed, but {reason}" for reason in since("partial", "")]
    failed += [
        f"the window of the backup {one.id} failed its test: {one.failure}" for one in backups if one.failure
    ]
    failed += [one.gap for one in backups if one.gap]
    return [printable(text) for text in (*failed, *since("gap", "full"), *since("apart", ""))]


def document(
    backups: Sequence[Stored], tables: Sequence[Unreplicated], problems: Sequence[str]
) -> dict[str, object]:
    """The output of `galera-swarm backups --json` (docs/reference/json.md)."""
    return {
        "format": 1,
        "backups": [
            {
                "id": one.id,
                "time": one.at.isoformat(),
                "restorableUntil": one.until.isoformat(),
                "archivedUntil": one.archived.isoformat(),
                "provenUntil": one.replayed and one.replayed.isoformat(),
                "failure": one.failure or None,
                "partlyCompared": one.is_partial,
                "member": one.member,
                "bytes": one.size,
                "gtid": one.gtid or None,
                "serverVersion": one.version or None,
                "restoreTested": one.proven and one.proven.isoformat(),
            }
            for one in backups
        ],
        "tablesNotBackedUp": [one._asdict() for one in tables],
        "problems": list(problems),
    }


def moment(seconds: str) -> datetime:
    """Parse a Unix time, as the agents report it."""
    return datetime.fromtimestamp(int(seconds), UTC)


def shown(at: datetime) -> str:
    """A time formatted for the screen."""
    return f"{at:%Y-%m-%d %H:%M:%S}"


def table(backups: Sequence[Stored]) -> Table:
    """The table of `galera-swarm backups`."""
    lines = Table(
        *("BACKUP", "TIME (UTC)", "ARCHIVED UNTIL", "PROVEN UNTIL", "MEMBER", "SIZE", "POSITION"),
        *("SERVER", "TESTED"),
        optional=("ARCHIVED UNTIL", "TESTED", "PROVEN UNTIL", "SIZE", "SERVER"),
    )
    for one in backups:
        tested = shown(one.proven) if one.proven else "-"
        lines.add_row(
            *(one.id, shown(one.at), shown(one.archived), shown(one.replayed) if one.replayed else "-"),
            *(one.member, size_text(one.size // 1024), one.gtid or "-", one.version or "-"),
            "FAILED" if one.failure else "PARTLY" if one.is_partial else tested,
        )
    return lines
