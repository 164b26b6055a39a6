"""Carries the status of scheduled events from the replication source to the cluster, at a cutover.

A read-only cluster runs no events, and replicated events arrive disabled.
"""

from collections.abc import Sequence

from galera_swarm.services.agent_common.quoting import identifier

from .server import Server
from .stored import Events


def read_events(source: Server, databases: Sequence[str]) -> Events:
    """Return the enabled events. The agent stores them in advance, since a forced cutover cannot ask."""
    found = source.rows(
        "SELECT event_schema, event_name FROM information_schema.events"
        " WHERE status = 'ENABLED' ORDER BY 1, 2"
    )
    enabled = [[database, name] for database, name in found if database in databases]
    return {"enabled": enabled, "scheduler": source.variables.get("event_scheduler") == "ON"}


def restore_events(member: Server, events: Events, databases: Sequence[str]) -> None:
    """Give each event the source's status. ALTER EVENT would replace its definer and character set."""
    found = member.rows(
        "SELECT event_schema, event_name, status, definer, character_set_client, collation_connection"
        " FROM information_schema.events"
    )
    for database, name, status, definer, charset, collation in found:
        wanted = "ENABLE" if [database, name] in events["enabled"] else "DISABLE"
        if database not in databases or status == f"{wanted}D":
            continue
        user, _, host = definer.rpartition("@") if "@" in definer else (definer, "", "")
        account = identifier(user) + (f"@{identifier(host)}" if host else "")
        member.rows(
            "SET @s = %s",
            f"ALTER DEFINER = {account} EVENT {identifier(database)}.{identifier(name)} {wanted}",
        )
        member.rows("SET character_set_client = %s, collation_connection = %s", charset, collation)
        try:
            member.rows("EXECUTE IMMEDIATE @s")
        finally:
            member.rows("SET NAMES utf8mb4")
