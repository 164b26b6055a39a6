"""Completes the image's time zones, and loads or updates the tables at any start.

Each member does that for itself, since MariaDB does not replicate these tables.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.settings import first_line
from galera_swarm.services.supervisor.volume import Volume

_LOCALLY = "SET SESSION wsrep_on = OFF, sql_log_bin = OFF, autocommit = 1;\n"
_ADDING = re.compile(r"(?ms)^(?:INSERT|SET @time_zone_id).*?;$")


def _links(zones: Path) -> list[tuple[str, str]]:
    """Return pairs of a zone and another name for it."""
    index = zones / "tzdata.zi"
    return re.findall(r"(?m)^L (\S+) (\S+)", index.read_text("latin-1")) if index.exists() else []


def link_former_names(zones: Path) -> None:
    """Newer images list names such as US/Eastern, but lack their files, from which the tables are loaded."""
    for target, name in ((zones / target, zones / name) for target, name in _links(zones)):
        if target.exists() and not name.exists():
            with suppress(OSError):
                name.parent.mkdir(parents=True, exist_ok=True)
                name.symlink_to(target)


def without_truncation(statements: str) -> Iterator[str]:
    """Keep only the statements that add zones. A name moves to its new rules once they are complete."""
    name = ""
    for statement in _ADDING.findall(statements):
        if statement.startswith("INSERT INTO time_zone_name"):
            name = "REPLACE" + statement.removeprefix("INSERT")
            continue
        if statement.startswith("INSERT INTO time_zone "):
            yield name
        yield statement
    yield name


@dataclass(frozen=True)
class TimeZones:
    """statements: as in `Flavor`. sql: runs a script as root in the database mysql, and raises SetupError."""

    volume: Volume
    zones: Path
    statements: Callable[[], str]
    sql: Callable[[str], str]

    def ensure(self) -> None:
        """Old clusters have none. A partial load cannot be rolled back, so a file marks it."""
        if not self.volume.has("zones") and (names := self._column("Name")):
            self._update(set(names))
        elif statements := self.statements():
            self.volume.write_durably("zones", "begun")
            self.sql(f"SET SESSION wsrep_on = OFF, sql_log_bin = OFF;\n{statements}")
            self.volume.remove("zones")
            say("Loaded the image's time zones")

    def _column(self, name: str) -> list[str]:
        return self.sql(f"SELECT {name} FROM time_zone_name LIMIT 1000000").split()

    def _update(self, loaded: set[str]) -> None:
        """Load them again if the image has other rules than at the last start, or names that the tables lack.

        Clients are connected, and a server does not start without its default zone, so nothing is truncated.
        The file `tzdata` names the release of the loaded rules.
        """
        release, recorded = first_line(self.zones / "tzdata.zi") or "unknown", self.volume.read("tzdata")
        lacks_names = any(
            name not in loaded and (self.zones / name).exists() for _, name in _links(self.zones)
        )
        if (recorded not in ("", release) or lacks_names) and (statements := self.statements()):
            self.sql(_LOCALLY + "\n".join(without_truncation(statements)))
            # MariaDB refuses a subquery in a statement that changes these tables.
            unnamed = f"Time_zone_id NOT IN ({','.join(self._column('Time_zone_id'))})"
            tables = ("time_zone", "time_zone_transition", "time_zone_transition_type")
            self.sql(_LOCALLY + "".join(f"DELETE FROM {table} WHERE {unnamed};\n" for table in tables))
            say("Updated the time zones; those already in use keep their old rules until the next restart")
        if recorded != release:
            self.volume.write("tzdata", release)
