"""Finds the objects that fail because their definer is gone, or may no longer define triggers or events."""

from galera_swarm.services.agent_common.quoting import identifier

from .report import BrokenDefiner
from .sql import Connection, rows

#: In `access`, bit 26 is EVENT and bit 27 is TRIGGER. In doubt a definer has the privilege: a grant to its
#: name counts for any host, and a role (which has no host) may inherit it. A user's roles do not apply.
#: A view or routine with SQL SECURITY INVOKER needs no definer.
_BROKEN = """SELECT o.kind, o.db, o.name, o.definer, a.User IS NULL FROM (
        SELECT 'trigger' AS kind, BINARY trigger_schema AS db, BINARY trigger_name AS name,
            BINARY event_object_table AS on_table, BINARY definer AS definer
        FROM information_schema.triggers WHERE BINARY trigger_schema <> 'sys'
        UNION ALL SELECT 'event', db, name, '', definer FROM mysql.event WHERE status <> 'DISABLED'
        UNION ALL SELECT 'view', BINARY table_schema, BINARY table_name, '', BINARY definer
        FROM information_schema.views WHERE BINARY table_schema <> 'sys' AND security_type = 'DEFINER'
        UNION ALL SELECT LOWER(type), db, name, '', definer FROM mysql.proc
        WHERE db <> 'sys' AND security_type = 'DEFINER' AND type <> 'PACKAGE'
    ) AS o LEFT JOIN mysql.global_priv AS a ON o.definer IN (CONCAT(a.User, '@', a.Host), a.User)
    WHERE o.definer <> '' AND (a.User IS NULL OR a.Host <> '' AND o.kind IN ('trigger', 'event')
        AND NOT EXISTS (SELECT 1 FROM mysql.global_priv AS g
            WHERE (g.User, g.Host) IN ((a.User, a.Host), ('PUBLIC', ''))
            AND CAST(JSON_VALUE(g.Priv, '$.access') AS UNSIGNED) & 1 << IF(o.kind = 'event', 26, 27))
        AND NOT EXISTS (SELECT 1 FROM mysql.db AS g WHERE g.User IN (a.User, 'PUBLIC', '')
            AND CONVERT(o.db USING utf8mb3) LIKE g.Db
            AND IF(o.kind = 'event', g.Event_priv, g.Trigger_priv) = 'Y')
        AND NOT EXISTS (SELECT 1 FROM mysql.tables_priv AS g WHERE g.User IN (a.User, 'PUBLIC')
            AND (g.Db, g.Table_name) = (o.db, o.on_table) AND FIND_IN_SET('Trigger', g.Table_priv)))
    ORDER BY 2, 3 LIMIT 100"""


def broken_definers(session: Connection) -> list[BrokenDefiner]:
    """Return the objects whose definer is missing, or lacks the privilege TRIGGER or EVENT for them.

    Privileges that only the object's body needs are not checked.
    """
    return [
        BrokenDefiner(
            kind=kind.removesuffix(" body"),
            name=f"{identifier(database.decode())}.{identifier(name.decode())}",
            definer=definer.decode(),
            is_missing=bool(is_missing),
        )
        for kind, database, name, definer, is_missing in rows(session, _BROKEN)
    ]
