"""The system time zone that makes all of a member's threads agree with `default_time_zone`.

MariaDB starts its first Galera applier before it reads that option, so this thread runs DDL in the system's
zone. A TIMESTAMP default then differs between the members, whenever that thread gets the statement.
So the members' containers get TZ, derived from `database.myCnf`.
"""

import re

from galera_swarm.settings import my_cnf


def system_zone(text: str) -> str | None:
    """Return the value of TZ for an option file; None if it sets no zone, UTC, or an invalid one."""
    names = ("default_time_zone", "loose_default_time_zone")
    values = [
        option.value or "" for option in my_cnf.read(text) if option.name.lower().replace("-", "_") in names
    ]
    found = re.fullmatch(r"""["']?([\w/:+-]+)["']?\s*(#.*)?""", values[-1]) if values else None
    if not found or found[1].upper() in ("SYSTEM", "UTC", "+00:00"):
        return None
    if offset := re.fullmatch(r"([+-])(\d\d?):(\d\d)", found[1]):
        sign, hours, minutes = offset.groups()
        # POSIX counts westwards.
        return f"<{sign}{hours:0>2}{minutes}>{'-' if sign == '+' else '+'}{hours}:{minutes}"
    return found[1]
