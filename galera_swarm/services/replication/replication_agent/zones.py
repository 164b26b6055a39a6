"""Maps the replication source's time zones to the cluster's, for copied events and replicated DDL.

The name `SYSTEM` means another zone on each machine, so zones are compared by their offsets.
"""

from dataclasses import dataclass
from datetime import UTC, datetime

from .server import Server

SYSTEM = "SYSTEM"
#: For a source machine with daylight saving time, whose zone the servers cannot name.
ADOPT_ZONE = (
    "Add default_time_zone='REGION/CITY' to database.myCnf, with the zone that `timedatectl` shows on the"
    " source, and apply it with `galera-swarm up`"
)
_FIRST_YEAR = 2000


def offsets(server: Server, zone: str) -> tuple[int, ...]:
    """Return the minutes east of UTC in January and July of each year, up to the next."""
    years = range(_FIRST_YEAR, datetime.now(UTC).year + 2)
    days = [f"'{year}-{month}-15 12:00:00'" for year in years for month in ("01", "07")]
    name = server.literal(zone)
    columns = (f"TIMESTAMPDIFF(MINUTE, {day}, CONVERT_TZ({day}, '+00:00', {name}))" for day in days)
    return server.rows(f"SELECT {', '.join(columns)}")[0]


def as_offset(minutes: int) -> str:
    """Return the offset as text, such as `+09:00`."""
    return f"{'-' if minutes < 0 else '+'}{abs(minutes) // 60:02}:{abs(minutes) % 60:02}"


@dataclass(frozen=True)
class Zones:
    """The names of time zones on the cluster.

    system: the source's SYSTEM zone by a name that the members know; empty if there is none. default: the
    names of the members' global zone, in which they run the DDL of another member.
    """

    system: str = SYSTEM
    default: frozenset[str] = frozenset({SYSTEM})

    def on_cluster(self, zone: str) -> str:
        """Return the name in the cluster of a zone of the source."""
        return self.system if zone == SYSTEM else zone


def read_zones(source: Server, member: Server) -> Zones:
    """Return the source's time zones as the members can name them.

    Zones count as the same if their offsets are.
    """
    name = member.variables["time_zone"]
    # The offsets of the source's machine, of the member's machine, and of the member's global time_zone.
    theirs, machine, default = offsets(source, SYSTEM), offsets(member, SYSTEM), offsets(member, name)
    names = {name, *[SYSTEM] * (machine == default), *["UTC"] * (not any(default))}
    names |= {as_offset(default[0])} if len(set(default)) == 1 else set()
    if theirs == machine:
        system = SYSTEM
    elif len(set(theirs)) == 1:
        system = as_offset(theirs[0])
    else:
        system = name if theirs == default else ""
    return Zones(system, frozenset(names))
