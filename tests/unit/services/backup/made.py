"""Catalogues and binary log files for the agent's tests."""

import json
import struct
from collections.abc import Iterable
from functools import cache

from hypothesis import strategies as st

from galera_swarm.services.agent_common.events import GTID, QUERY, ROTATE
from galera_swarm.services.agent_common.gtid import Gtid, parse_gtids
from galera_swarm.services.backup.backup_agent import binlog
from galera_swarm.services.backup.backup_agent.catalogue import (
    STREAM,
    Backup,
    Catalogue,
    Keep,
    Log,
    read_catalogue,
)

DAY = 86400


def snapshot(identity: str, *tags: str, path: str = f"/{STREAM}", size: int = 5) -> dict[str, object]:
    """Return one element of `restic snapshots --json`."""
    time = "1970-01-01T00:10:00.123456789Z"
    return {
        "time": time,
        "paths": [path],
        "tags": tags,
        "id": identity,
        "summary": {"total_bytes_processed": size},
    }


def catalogue(text: str) -> Catalogue:
    """Return a catalogue from one line per snapshot: its ID and its tags."""
    return read_catalogue(json.dumps([snapshot(*line.split()) for line in text.splitlines()]))


@st.composite
def histories(draw: st.DrawFn) -> Catalogue:
    """Return weeks of backups and logs, with overlaps, gaps, idle times and new timelines."""
    backups, logs = list[Backup](), list[Log]()
    at, number, archived, line = 0, 0, 0, "a.1.s"
    events = st.sampled_from(["log", "log", "log", "overlap", "backup", "backup", "gap", "restore"])
    for index, event in enumerate(draw(st.lists(events, min_size=1, max_size=40))):
        at += draw(st.sampled_from([20, 4000, 30000, DAY, 3 * DAY]))
        number += draw(st.integers(0, 3))
        if event == "backup":
            backups.append(
                Backup(id=f"b{index:02}", name=f"n{index}", at=at, line=line, gtid=Gtid(1, 1, number))
            )
        elif event == "gap":
            archived = number
        elif event == "restore":
            line, number, archived = f"r{index}.1.s", 0, 0
        else:
            first = archived if event == "log" else draw(st.integers(0, archived))
            logs.append(Log(id=f"l{index:02}", at=at, line=line, first=first, last=number))
            archived = number
    return Catalogue(backups=backups, logs=logs)


def event(kind: int, body: bytes = b"", time: int = 0, server: int = 1) -> bytes:
    """Return a binary log event, with a checksum that the agent copies but does not read."""
    return binlog.HEADER.pack(time, kind, server, binlog.HEADER.size + len(body) + 4) + body + b"crc!"


@cache
def transaction(
    gtid: str, rows: bytes = b"rows", *, time: int = 0, is_ddl: bool = False, duration: int = 0
) -> bytes:
    """Return a transaction as a member logs it."""
    ((domain, server, number),) = parse_gtids(gtid)
    start = event(GTID, struct.pack("<QIB6x", number, domain, is_ddl), time, server)
    if is_ddl:
        return start + event(QUERY, struct.pack("<4xi", duration) + rows)
    return start + event(23, rows) + event(binlog.XID, bytes(8))


DESCRIPTION = binlog.MAGIC + event(binlog.FORMAT, b"format")


def log(before: str, transactions: Iterable[bytes] = (), *, is_closed: bool = True) -> bytes:
    """Return a file. before: the position at its start."""
    listed = parse_gtids(before)
    body = struct.pack("<I", len(listed)) + b"".join(struct.pack("<IIQ", *fields) for fields in listed)
    start = DESCRIPTION + event(binlog.GTID_LIST, body) + event(binlog.CHECKPOINT, b"log.000001")
    return start + b"".join(transactions) + (event(ROTATE, b"next") if is_closed else b"")


KEEPS = st.builds(Keep, st.integers(1, 3), st.integers(0, 7), st.integers(0, 2), st.integers(0, 2))


def without(found: Catalogue, ids: set[str]) -> Catalogue:
    return Catalogue(
        backups=[entry for entry in found.backups if entry.id not in ids],
        logs=[log for log in found.logs if log.id not in ids],
    )
