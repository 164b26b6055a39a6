"""Hands an account's views, routines, triggers and events to the account that replaces it.

They run as their definer, and fail once it is dropped. Not even RENAME USER changes that, so each is created
again in one statement, with its stored text and settings, as mariadb-dump would write it.
"""

import re
from typing import TYPE_CHECKING, NamedTuple

from galera_swarm.services.agent_common.quoting import identifier
from providers.galera.accounts import is_mariadb
from providers.galera.errors import GaleraError
from providers.galera.sql import rows

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection

#: Objects with SQL SECURITY INVOKER need no definer. Replacing a package would drop its body.
_OBJECTS = (
    """SELECT definer, routine_type, routine_schema, routine_name, '' FROM information_schema.routines
        WHERE security_type = 'DEFINER' AND routine_type <> 'PACKAGE'""",
    """SELECT definer, 'VIEW', table_schema, table_name, '' FROM information_schema.views
        WHERE security_type = 'DEFINER'""",
    "SELECT definer, 'TRIGGER', trigger_schema, trigger_name, '' FROM information_schema.triggers",
    "SELECT definer, 'EVENT', event_schema, event_name, event_comment FROM information_schema.events",
)
_TRIGGERS = """SELECT trigger_name, event_object_table, event_manipulation, action_timing
    FROM information_schema.triggers WHERE trigger_schema = DATABASE() ORDER BY action_order"""
_QUOTED = rb'(?:`[^`]*`|"[^"]*")+'
_BEGINNING = re.compile(rb"CREATE (ALGORITHM=\w+ )?DEFINER=%s@%s" % (_QUOTED, _QUOTED))
_TRIGGER_HEAD = re.compile(rb'(?:`[^`]*`|"[^"]*"|[^`"])*?\bFOR\s+EACH\s+ROW\b', re.IGNORECASE)
_NAMED = 5


class _Object(NamedTuple):
    kind: str
    database: str
    name: str
    comment: str


#: A statement with its arguments.
Step = tuple[str | bytes, *tuple[str, ...]]


def plan_handover(connection: SqlConnection, user: str, former_host: str, host: str) -> list[Step]:
    """Return the statements that make user@host the definer in place of user@former_host.

    Raises GaleraError if an object cannot be replaced exactly and in one statement, as none can on MySQL.
    """
    former, definer = f"{user}@{former_host}", f"{identifier(user)}@{identifier(host)}"
    objects = [_Object(*row[1:]) for query in _OBJECTS for row in rows(connection, query) if row[0] == former]
    can_replace = bool(objects) and is_mariadb(connection)
    plans = {found: _replacing(connection, found, definer) if can_replace else [] for found in objects}
    if left := [found for found in objects if not plans[found]]:
        names = [f"{it.kind.lower()} {identifier(it.database)}.{identifier(it.name)}" for it in left]
        more = f" and {len(names) - _NAMED} more" * (len(names) > _NAMED)
        message = (
            f"user {former} was not changed, because {', '.join(names[:_NAMED])}{more} cannot be moved to"
            f" the new account. Drop these, or create them again with DEFINER={definer}. Then run"
            " `galera-swarm up` again"
        )
        raise GaleraError(message)
    return [step for steps in plans.values() for step in steps]


def _replacing(connection: SqlConnection, found: _Object, definer: str) -> list[Step]:
    """Return how to give an object another definer; empty if anything else about it would change."""
    use, name = f"USE {identifier(found.database)}", identifier(found.name)
    if found.kind == "EVENT":
        return [
            (use,),
            (f"ALTER DEFINER={definer} EVENT {name}".replace("%", "%%") + " COMMENT %s", found.comment),
        ]
    rows(connection, use)
    successor = _next_trigger(connection, found.name) if found.kind == "TRIGGER" else ""
    ((own_mode, now),) = rows(connection, "SELECT @@sql_mode, @@collation_database")
    back = ("SET NAMES utf8mb4, sql_mode = %s", own_mode)
    rows(connection, "SET sql_mode = '', sql_quote_show_create = 1, character_set_results = binary")
    (row,) = rows(connection, f"SHOW CREATE {found.kind} {name}")
    is_invalid_view = found.kind == "VIEW" and rows(connection, "SHOW WARNINGS")
    rows(connection, *back)
    mode, text, charset, collation, before = (
        (b"", *row[1:4], now.encode()) if found.kind == "VIEW" else row[1:6]
    )
    # The text is in the character set of the client that created it, but names are in UTF-8.
    is_exact = charset.startswith(b"utf8") or f"{name}{definer}{successor}".isascii()
    if is_invalid_view or not is_exact or before.decode() != now or not (start := _BEGINNING.match(text)):
        return []
    rest = text[start.end() :]
    if successor:
        if not (head := _TRIGGER_HEAD.match(rest)):
            return []
        rest = head[0] + f" PRECEDES {identifier(successor)} ".encode() + rest[head.end() :]
    settings = "SET sql_mode = %s, character_set_client = %s, collation_connection = %s"
    create = b"CREATE OR REPLACE %sDEFINER=%s%s" % (start[1] or b"", definer.encode(), rest)
    return [(use,), (settings, mode.decode(), charset.decode(), collation.decode()), (create,), back]


def _next_trigger(connection: SqlConnection, name: str) -> str:
    """Return the trigger that fires after this one, which would otherwise move to the end; empty if none."""
    occasions = {trigger: occasion for trigger, *occasion in rows(connection, _TRIGGERS)}
    alike = [trigger for trigger, occasion in occasions.items() if occasion == occasions[name]]
    return str([*alike, ""][alike.index(name) + 1])
