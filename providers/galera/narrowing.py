"""Takes privileges from an account that is in use, without breaking its objects or its logins."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from galera_swarm.services.agent_common.quoting import identifier
from providers.galera.errors import GaleraError
from providers.galera.grants import ALL, Grants, as_declared, beyond, scopes_of
from providers.galera.sql import rows

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection

#: For each privilege, the kind of object that needs it, and a query for definer, database, name and table.
_OBJECTS = {
    "CREATE VIEW": (
        "view",
        "SELECT definer, table_schema, table_name, table_name FROM information_schema.views",
    ),
    "TRIGGER": (
        "trigger",
        "SELECT definer, trigger_schema, trigger_name, event_object_table FROM information_schema.triggers",
    ),
    "EVENT": ("event", "SELECT definer, event_schema, event_name, '' FROM information_schema.events"),
}
_NAMED = 5


def keep_objects_working(
    connection: SqlConnection, account: str, has: Grants, revoked: Grants, wanted: Grants
) -> None:
    """Raise GaleraError if the account would lose the privilege for a view, trigger or event that it defines.

    Triggers and events fail without it. A view only cannot be changed, so it counts just when ALL goes: who
    removes CREATE VIEW itself has decided that. So has who leaves the account no grant on the object at all.
    """
    names: list[str] = []
    needed: dict[str, list[str]] = {}
    for privilege, name, on in _endangered(connection, account, has, revoked, wanted):
        names.append(name)
        if privilege not in needed.setdefault(on, []):
            needed[on].append(privilege)
    if not names:
        return
    more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
    lists = "; ".join(
        f"in its grant on {grant['on']}, write privileges: [{', '.join(grant['privileges'])}]"
        for grant in as_declared({on: wanted[on] - {"GRANT OPTION"} | {*needed[on]} for on in needed})
    )
    message = (
        f"user {account} was not changed, because it would lose a privilege that it needs for"
        f" {', '.join(names[:_NAMED])}{more}. Drop these objects or give them another definer, or {lists}."
        " Then run `galera-swarm up` again (docs/how-to/connect.md#views-triggers-and-events)"
    )
    raise GaleraError(message)


def _endangered(
    connection: SqlConnection, account: str, has: Grants, revoked: Grants, wanted: Grants
) -> Iterator[tuple[str, str, str]]:
    """Yield the lost privilege, the object's title, and the narrowest wanted grant that covers the object."""
    for privilege, (kind, query) in _OBJECTS.items():
        giving = {ALL, privilege}
        taking = {ALL} if kind == "view" else giving
        lost = {on.lower() for on in revoked if revoked[on] & taking}  # lower_case_table_names
        held = {on.lower() for on in has if has[on] & giving}
        kept = held - lost | {on.lower() for on in wanted if wanted[on] & giving}
        remaining = {on.lower(): on for on in wanted}
        if not held - kept:
            continue
        for definer, database, name, table in rows(connection, query):
            scopes = [on.lower() for on in scopes_of(database, table)]
            covering = [remaining[on] for on in scopes if on in remaining]
            if definer == account and covering and held.intersection(scopes) and kept.isdisjoint(scopes):
                yield privilege, f"{kind} {identifier(database)}.{identifier(name)}", covering[0]


def to_spell_out(has: Grants, revoked: Grants, wanted: Grants) -> Grants:
    """Return a privilege to revoke from each ALL that becomes a list, after which SHOW GRANTS names the rest.

    Revoking ALL itself would lock the account out until the list is granted.
    """
    found = {}
    for on in revoked.keys() & wanted.keys():
        if ALL in revoked[on] and ALL in (has.get(on) or has.get(on.lower(), frozenset())):
            candidates = {"CREATE VIEW", "DROP", "TRIGGER", *["EVENT"] * on.endswith(".*")}
            found[on] = frozenset(sorted(candidates - wanted[on])[:1])
    return found


def spelled_out(has: Grants, revoked: Grants, wanted: Grants) -> Grants:
    """Return `revoked`, with ALL replaced by the unwanted privileges that the account has in its place."""
    found = dict(revoked)
    for on in revoked:
        held = has.get(on) or has.get(on.lower(), frozenset())
        if ALL in revoked[on] and ALL not in held:
            rest = beyond({on: held - {"GRANT OPTION"}}, wanted).get(on, frozenset())
            found[on] = revoked[on] - {ALL} | rest
    return found
