"""An existing server's memory, cores and disk: as measured, as recorded, and when the two differ.

The members' buffer pool and other sizes derive from them. A record is what the last deployment stored of a
server, and a `Contact` has the facts that the preflight has just measured over SSH.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from components.preflight.contact import Contact
from components.preflight.rules import DISK_LIMIT
from galera_swarm.settings import Settings
from galera_swarm.settings.sizing import GCACHE, REDO_LOG, Hardware
from providers.server_checks import Finding

#: Each field's key in the record, its fact, and its unit in messages.
_FIELDS = {
    "memory_mb": ("memoryMb", "memory", "MB of memory"),
    "cores": ("cores", "cores", "cores"),
    "disk_mb": ("diskMb", "disk-size", "MB of disk"),
}


def recorded(record: Mapping[str, Any]) -> Hardware:
    """Return what a server's record has. Without `database.autoSize` that is only the memory."""
    return Hardware(**{field: int(record.get(key, 0)) for field, (key, _, _) in _FIELDS.items()})


def record(hardware: Hardware, settings: Settings) -> dict[str, int]:
    """Return the keys to record."""
    fields = ["memory_mb"] if settings.database.auto_size is False else _FIELDS
    return {_FIELDS[field][0]: getattr(hardware, field) for field in fields}


def _differences(server: Contact, before: Hardware) -> dict[str, int]:
    """Return the measurements that are over 10 % larger or 20 % smaller.

    A new kernel or ballooning causes less.
    """
    now = {field: server.facts.number(fact) for field, (_, fact, _) in _FIELDS.items()}
    old = vars(before)
    return {
        field: new for field, new in now.items() if new and not 0.8 * old[field] <= new <= 1.1 * old[field]
    }


def to_size_by(server: Contact, before: Hardware | None, settings: Settings) -> Hardware:
    """Return the hardware to size members by. `before` is None for a new server.

    Without `autoSize` the first measurement stays.
    """
    if before and settings.database.auto_size is False:
        return before
    old = before or Hardware()
    return replace(old, **_differences(server, old))


def changed(server: Contact, record: Mapping[str, Any], settings: Settings) -> Iterator[Finding]:
    """Warn if the server has grown or shrunk since the members were sized."""
    before = recorded(record)
    differences = [
        f"{new} {_FIELDS[field][2]} instead of {old}"
        for field, new in _differences(server, before).items()
        if (old := getattr(before, field))
    ]
    if differences:
        fix = "`galera-swarm up` sizes the members by the smallest server, with a rolling restart if needed"
        if settings.database.auto_size is False:
            fix = f"set database.autoSize to true; then {fix}"
        yield Finding(server.name, "size", f"it now has {' and '.join(differences)}", fix, is_warning=True)


def room(
    server: Contact, sizes: Mapping[str, str], before: Mapping[str, str], members: int
) -> Iterator[Finding]:
    """Require free space for a larger redo log and gcache, for each of the server's `members`.

    sizes, before: the members' new and current sizing variables, in MB.

    `DISK_LIMIT` is the free space that any server needs. The fact `disk` is empty without a data disk; `free`
    says nothing about one that is not mounted yet.
    """
    more = members * sum(int(sizes.get(name, 0)) - int(before.get(name, 0)) for name in (REDO_LOG, GCACHE))
    free = server.facts.number("free")
    is_reported = not before and free < DISK_LIMIT  # by rules.data_disk
    if (
        more > 0
        and server.facts.one("disk") in ("", "mounted")
        and free < DISK_LIMIT + more
        and not is_reported
    ):
        problem = (
            f"{free} MB are free for Docker's data, and the redo log and gcache would take {more} MB of them"
        )
        yield Finding(server.name, "disk", problem, "free space, add a disk, or lower database.bufferPoolMb")
