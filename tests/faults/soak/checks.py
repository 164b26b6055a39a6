"""The checks after a round. Each yields the problems that it finds."""

import json
import random
import re
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

import pymysql

from galera_swarm.cli.commands.main import PARTLY_DONE
from tests.e2e.ledger import ask
from tests.e2e.stack import await_condition
from tests.faults.soak.activities import INTERRUPTED_COPY
from tests.faults.soak.clients import contents
from tests.faults.soak.record import Record
from tests.faults.soak.site import PATIENCE_SECONDS, Site, print_progress

_PATIENCE_SECONDS = PATIENCE_SECONDS // 2
_PROMISED_SECONDS = 60
_COPY = "soak_restored"
#: An interrupted partial restore may still be creating its tables.
_DEFINITIONS = f"""
SELECT CONCAT_WS(' ', name, definition) FROM (
  SELECT schema_name name, CONCAT_WS(' ', default_collation_name, schema_comment) definition
  FROM information_schema.schemata UNION ALL
  SELECT table_schema, CONCAT_WS(' ', table_name, ordinal_position, column_name, column_type)
  FROM information_schema.columns WHERE table_schema LIKE 'soak%'
) everything WHERE name != '{INTERRUPTED_COPY}'
"""


def all_apply(site: Site) -> bool:
    """Return whether all members apply writes.

    One that a full disk has stalled is still Synced until it restarts.
    """
    try:
        for member in site.cluster.members:
            contents(member.endpoint, site.cluster.password)
    except pymysql.Error:
        return False
    return True


def resync_after_failed_ddl(site: Site, record: Record, since: float) -> Iterator[str]:
    """Resync the members on which DDL has failed.

    Galera ignores DDL that fails for lack of space on some members (docs/explanation/guarantees.md).

    `status` has to report that, and the operator resyncs the members that contradict the client.
    """
    cluster = site.cluster
    held = {member.name: contents(member.endpoint, cluster.password).numbers for member in cluster.members}
    uneven = frozenset.union(*held.values()) - frozenset.intersection(*held.values())
    writes = [write for write in record.writes if write.number in uneven]
    if not writes or not all(write.kind.endswith("ddl") and write.begun > since for write in writes):
        return
    print_progress(f"  only some members have {writes}")
    try:
        await_condition("its report", lambda: "consistency" in status_of(site)["problems"], 300, every=5)
    except AssertionError:
        yield "the members' schemas differ, and `status` does not report it"
    wanted = {write.number for write in writes if write.outcome != "refused"}
    donor = min(held, key=lambda name: len((held[name] & uneven) ^ wanted))
    for name in (name for name in held if held[name] != held[donor]):
        yield from succeeds(site, "resync", "--member", name, "--donor", donor, "--yes")
    cluster.await_synced(PATIENCE_SECONDS)


def members(site: Site, record: Record) -> Iterator[str]:
    cluster = site.cluster
    held = {member.name: contents(member.endpoint, cluster.password) for member in cluster.members}
    for name, holding in held.items():
        yield from (f"{name} {fault}" for fault in record.faults_of_member(holding))
    everywhere = frozenset.intersection(*(contents.numbers for contents in held.values()))
    if len(set(held.values())) > 1:
        extra = {name: sorted(holding.numbers - everywhere)[:5] for name, holding in held.items()}
        yield f"the members differ; writes that not all have: {extra}"
    if {cluster.status(member).get("wsrep_cluster_state_uuid") for member in cluster.members} - {
        cluster.uuid,
        None,
    }:
        yield "the cluster has a new UUID"
    schemas = {member.name: set(cluster.ask(member, _DEFINITIONS)) for member in cluster.members}
    for name, schema in schemas.items():
        if own := schema - set.intersection(*schemas.values()):
            yield f"{name} has definitions that another member lacks: {sorted(own)[:5]}"
    if len(set(held.values())) == 1:  # otherwise the repair decides which writes count
        record.settle(held[cluster.members[0].name])


def status_of(site: Site) -> dict[str, Any]:
    done = site.command("status", "--json", seconds=_PATIENCE_SECONDS)
    return dict(json.loads(done.stdout)) if done.stdout else {"problems": ["no answer"]}


def database_problems(status: dict[str, Any]) -> set[str]:
    """Return only the problems of the database.

    Clients cannot see backups fail, and alerts outlast their cause.
    """
    return set(status["problems"]) - {"backup", "alerts"}


def status_afterwards(site: Site, *, is_damaged: bool, was_full: bool) -> Iterator[str]:
    """Check `status` after a round.

    With `was_full`, Galera may have voted a member out, and that report remains.
    """
    deadline = time.monotonic() + _PATIENCE_SECONDS
    while problems := database_problems(status := status_of(site)):
        if is_damaged:
            return
        if time.monotonic() > deadline:
            yield f"the clients write to equal members, but `status` reports {sorted(problems)}"
            return
        if events := status.get("consistency", {}).get("votedOut"):
            print_progress(f"  acknowledging {events}")
            if not was_full:
                yield f"a member's data was kept aside: {events}"
            site.command("acknowledge", "--yes", seconds=_PATIENCE_SECONDS)
    if is_damaged:
        yield "the data is damaged, and `status` reports no problem of the database"


def succeeds(site: Site, *words: str) -> Iterator[str]:
    """Check that a command succeeds. The command may have to wait for a job that the fault interrupted.

    A fault or the clients' DDL may leave a backup without some checksums, which `verify-backup` then names.
    """
    accepted = (0, PARTLY_DONE) if words[0] == "verify-backup" else (0,)
    deadline = time.monotonic() + _PATIENCE_SECONDS
    while (done := site.command(*words, seconds=PATIENCE_SECONDS)).returncode not in accepted:
        if time.monotonic() > deadline:
            yield f"`{words[0]}` keeps failing: {done.stderr.strip()[-400:]}"
            return
        time.sleep(5)  # each poll runs restic on a server


def offered(site: Site) -> list[range]:
    """Return the seconds to which `backups` says that a restore can go."""
    done = site.command("backups", "--json", seconds=_PATIENCE_SECONDS)
    spans = [
        [int(datetime.fromisoformat(backup[key]).timestamp()) for key in ("time", "restorableUntil")]
        for backup in (json.loads(done.stdout)["backups"] if done.stdout else [])
    ]
    return [range(first, last + 1) for first, last in spans]


def restore(site: Site, record: Record, chance: random.Random, begun: float, healed: float) -> Iterator[str]:
    """Check that the archive continues, and restore a moment of this round, or sometimes of any round,
    exactly.
    """
    deadline = time.monotonic() + _PATIENCE_SECONDS
    while not (spans := offered(site)) or max(span.stop for span in spans) < healed:
        if time.monotonic() > deadline:
            yield "`backups` offers no moment after the recovery"
            break
        time.sleep(5)  # each poll runs restic on a server
    since = begun if chance.random() < 0.75 else record.writes[0].begun
    seconds = sorted({second for span in spans for second in span if since <= second <= healed + 5})
    second = chance.choice(seconds or [max((span[-1] for span in spans if span), default=0)])
    if second >= record.writes[0].begun:
        yield from restores_exactly(site, record, second)


def archives(site: Site, moment: float, seconds: int = _PROMISED_SECONDS) -> Iterator[str]:
    """Check that the moment is restorable that much later. A slow poll is no fault: only its start counts."""
    while True:
        waited = time.time() - moment
        if any(span.stop > moment for span in offered(site)):
            print_progress(f"  archived within {time.time() - moment:.0f} s")
            return
        if waited > seconds:
            yield f"a write is not restorable after {waited:.0f} s"
            return
        time.sleep(5)  # each poll runs restic on a server


def restores_exactly(site: Site, record: Record, second: int) -> Iterator[str]:
    moment = f"{datetime.fromtimestamp(second, UTC):%Y-%m-%d %H:%M:%S}"
    members, password = site.cluster.members, site.cluster.password
    endpoint = next(filter(site.cluster.status, members), members[0]).endpoint
    ask(endpoint, password, f"DROP DATABASE IF EXISTS {_COPY}", _PATIENCE_SECONDS)
    done = site.command(
        "restore", "--to", moment, "--database", "soak", "--into", _COPY, seconds=PATIENCE_SECONDS
    )
    if running := re.search(r"the schema change \S+ ran from (.{19}) UTC", done.stderr):
        began = datetime.fromisoformat(running[1]).replace(tzinfo=UTC)
        yield from restores_exactly(site, record, int(began.timestamp()) - 1)
        return
    if done.returncode:
        yield f"the restore to {moment} failed: {done.stderr.strip()[-400:]}"
        return
    for fault in record.faults_of_restore(contents(endpoint, password, _COPY), second):
        yield f"the restore to {moment} {fault}"
