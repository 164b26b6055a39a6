"""Finds settings of the replication source that applications would miss on the cluster after a cutover."""

from collections.abc import Iterator, Mapping

from galera_swarm.services.agent_common.failed_check import FailedCheck

from .errors import ReplicationError
from .server import Server
from .zones import SYSTEM, as_offset, offsets

#: Each by its name in an option file, then any other name of its variable.
_SETTINGS = (
    ("sql_mode",),
    ("character_set_server",),
    ("collation_server",),
    ("transaction_isolation", "tx_isolation"),
    ("autocommit",),
    ("explicit_defaults_for_timestamp",),
    ("div_precision_increment",),
    ("default_week_format",),
    ("lc_time_names",),
)
#: These change no result in the copied databases, each of which has its own.
_FOR_NEW_DATABASES = ("character_set_server", "collation_server")
#: The first is what MariaDB always does. With the second, it would refuse queries that MySQL accepts.
_NOT_ADOPTED = ("TIME_TRUNCATE_FRACTIONAL", "ONLY_FULL_GROUP_BY")
#: Only MariaDB has the first, which concerns GRANT.
_IRRELEVANT_MODES = {"NO_AUTO_CREATE_USER", "", *_NOT_ADOPTED}
#: A zone's offsets in January and July of this year and the next.
_RECENT = slice(-4, None)


def settings_findings(source: Server, member: Server) -> list[FailedCheck]:
    """Return the warnings, with the lines for `database.myCnf`."""
    results, defaults = _differences(source, member)
    return [
        FailedCheck(_advice(heading, differences), is_warning=True)
        for heading, differences in (
            ("The cutover will refuse these settings, which change the results of applications", results),
            ("Applications will notice these in databases that they create", defaults),
        )
        if differences
    ]


def require_same_settings(source: Server, member: Server) -> None:
    """Raise ReplicationError if the same statements would give other results on the cluster."""
    if results := _differences(source, member)[0]:
        raise ReplicationError(_advice("These settings would change the results of applications", results))


def _differences(source: Server, member: Server) -> tuple[list[tuple[str, str]], list[tuple[str, str]]]:
    """Return those that change results, and the others."""
    every = [*_zone(source, member), *unequal_settings(source.variables, member.variables)]
    defaults = [(text, line) for text, line in every if line.startswith(_FOR_NEW_DATABASES)]
    return [difference for difference in every if difference not in defaults], defaults


def _advice(heading: str, differences: list[tuple[str, str]]) -> str:
    text = (
        f"{heading}: {'; '.join(text for text, _ in differences)}."
        " To keep the source's, add these lines to database.myCnf and run `galera-swarm up`:"
    )
    return "\n".join([text, "[mysqld]", *(line for _, line in differences)])


def unequal_settings(theirs: Mapping[str, str], ours: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield each difference in words, and as a line of an option file."""
    for names in _SETTINGS:
        wanted, found = (
            next((side[name] for name in names if name in side), None) for side in (theirs, ours)
        )
        if wanted is None or found is None:
            continue
        if _meaning(wanted) != _meaning(found):
            value = ",".join(mode for mode in wanted.split(",") if mode not in _NOT_ADOPTED)
            yield f"{names[0]} is '{wanted}' on the source and '{found}' here", f"{names[0]}='{value}'"


def _meaning(value: str) -> set[str]:
    return set(value.split(",")) - _IRRELEVANT_MODES


def _zone(source: Server, member: Server) -> Iterator[tuple[str, str]]:
    """Yield a difference of the time zones, as `unequal_settings` does. Zones are compared by offsets."""
    names = [side.variables["time_zone"] for side in (source, member)]
    theirs, ours = offsets(source, names[0])[_RECENT], offsets(member, names[1])[_RECENT]
    if theirs == ours:
        return
    shown = [
        f"{name} ({side.variables['system_time_zone']})" if name == SYSTEM else name
        for name, side in zip(names, (source, member), strict=True)
    ]
    words, value = f"time_zone is {shown[0]} on the source and {shown[1]} here", names[0]
    if value == SYSTEM and len(set(theirs)) == 1:
        value = as_offset(theirs[0])
    elif value == SYSTEM:
        words += ", and the source has daylight saving time: `timedatectl` there shows its zone's name"
        value = "REGION/CITY"
    yield words, f"default_time_zone='{value}'"
