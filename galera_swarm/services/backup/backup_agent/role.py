"""Adapts restored data to the cluster's role in replication (services/replication).

A restore changes the data and not the cluster's role: a cluster that takes writes must not begin to follow a
former source again, and a standby must not begin to take writes.
"""

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.agent_common.gtid import Gtid

from .agent import Agent
from .sql import SqlError

#: Tables in `mysql`. The first exists while the cluster is read-only; the second has the replication's phase,
#: which is `detached` once the cluster no longer follows its source.
_READ_ONLY, _REPLICATION = "galera_swarm_read_only", "galera_swarm_replication"


def _has_table(data: Path, name: str) -> bool:
    return (data / "mysql" / f"{name}.frm").exists()


def is_read_only(agent: Agent) -> bool:
    """Return whether the cluster is read-only.

    If it is down, checks this member's data, or the data put aside.
    """
    with suppress(SqlError):
        query = f"SHOW TABLES FROM mysql LIKE '{_READ_ONLY}'"
        return bool(agent.cluster.anywhere(query, only=lambda member: member.is_synced()))
    config = agent.config
    places = [config.data_dir, *sorted((config.keep_dir / "before-restore").glob("*"), reverse=True)]
    return next((_has_table(place, _READ_ONLY) for place in places if (place / "mysql").is_dir()), False)


def role_statements(data: Path, *, read_only: bool) -> str:
    """Return the statements that give data that role.

    Members adjust `read_only` and privileges themselves.
    """
    if read_only:
        return (
            f"CREATE TABLE IF NOT EXISTS mysql.{_READ_ONLY}"
            " (name VARCHAR(64) PRIMARY KEY, value TEXT NOT NULL) ENGINE = InnoDB;\n"
        )
    detach = f"UPDATE mysql.{_REPLICATION} SET value = 'detached' WHERE name = 'phase';\n"
    return f"DROP TABLE IF EXISTS mysql.{_READ_ONLY};\n" + (detach if _has_table(data, _REPLICATION) else "")


def position_statements(position: Iterable[Gtid]) -> str:
    """Return the statements that make replication resume after the data's last transaction in each domain.

    The backup's own rows are unusable, since parallel appliers write them out of order.
    """
    return "".join(
        f"DELETE FROM mysql.gtid_slave_pos WHERE domain_id = {domain};\n"
        f"INSERT INTO mysql.gtid_slave_pos VALUES ({domain}, 1, {server}, {number});\n"
        for domain, server, number in position
    )
