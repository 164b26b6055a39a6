"""Reads the settings of the replication source and of the cluster, for the rules in checks_rules.py."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .errors import SqlError
from .grants import Grants, read_grants
from .server import Server, is_stack, user_databases

#: Missing privileges, which are reported once, and tables that this server does not have.
UNREADABLE = (1044, 1054, 1109, 1142, 1143, 1146, 1227, 1381, 1401)
TYPES = (
    "tinyint smallint mediumint int bigint decimal float double bit date time datetime timestamp year char"
    " varchar binary varbinary tinytext text mediumtext longtext tinyblob blob mediumblob longblob enum set"
    " geometry point linestring polygon multipoint multilinestring multipolygon geometrycollection"
)


@dataclass(frozen=True, kw_only=True)
class Cluster:
    """What the cluster supports. can_encrypt: it has a key management plugin."""

    version: tuple[int, ...]
    variables: Mapping[str, str]
    is_mysql: bool = False
    types: frozenset[str] = frozenset(TYPES.split())
    collations: frozenset[str] = frozenset()
    functions: frozenset[str] = frozenset()
    can_encrypt: bool = False


@dataclass(frozen=True, kw_only=True)
class Source:
    """The server as a whole.

    account: the session's, quoted. databases: those to replicate. logged, unlogged: its binary log filters.
    gtids: MySQL's executed set. upstream_ids: the server ids of what it replicates from.
    rds_hours: Amazon RDS's retention; None elsewhere.
    """

    version: tuple[int, ...]
    variables: Mapping[str, str]
    is_mysql: bool = False
    is_stack: bool = False
    account: str
    grants: Grants
    databases: Sequence[str]
    logged: Sequence[str] = ()
    unlogged: Sequence[str] = ()
    gtids: str = ""
    upstream_ids: Sequence[str] = ()
    rds_hours: float | None = None
    has_used_xa: bool = False
    has_prepared_xa: bool = False


def read_cluster(member: Server) -> Cluster:
    """Reads the cluster's capabilities; only a few if it cannot replicate at all."""
    if member.is_mysql or member.version < (10, 11):
        return Cluster(version=member.version, variables=member.variables, is_mysql=member.is_mysql)
    plugins = [(str(row[0]).lower(), row[2]) for row in member.rows("SHOW PLUGINS") if row[1] == "ACTIVE"]
    types = [name for name, kind in plugins if kind == "DATA TYPE"] + ["vector"] * (member.version >= (11, 7))
    collations = "SELECT full_collation_name FROM information_schema.collation_character_set_applicability"
    functions = (
        "SELECT * FROM information_schema.sql_functions UNION SELECT * FROM information_schema.keywords"
    )
    return Cluster(
        version=member.version,
        variables=member.variables,
        types=frozenset(TYPES.split() + types),
        collations=frozenset(name for (name,) in member.rows(collations)),
        functions=frozenset(str(name).lower() for (name,) in member.rows(functions)),
        can_encrypt=any(kind == "ENCRYPTION" for _, kind in plugins),
    )


def read_source(source: Server, wanted: Sequence[str]) -> Source:
    """Reads the source's settings, whatever privileges the account has."""
    is_renamed = source.is_mysql and source.version >= (8, 2)
    status = readable(source, "SHOW BINARY LOG STATUS" if is_renamed else "SHOW MASTER STATUS") or [{}]
    hours = readable(
        source, "SELECT value FROM mysql.rds_configuration WHERE name = 'binlog retention hours'"
    )
    user, _, host = str(source.value("SELECT CURRENT_USER()")).rpartition("@")
    return Source(
        version=source.version,
        variables=source.variables,
        is_mysql=source.is_mysql,
        is_stack=is_stack(source),
        account=f"{source.literal(user)}@{source.literal(host)}",
        grants=read_grants(str(line) for (line,) in source.rows("SHOW GRANTS")),  # with the active roles'
        databases=user_databases(source, wanted),
        logged=[name for name in status[0].get("Binlog_Do_DB", "").split(",") if name],
        unlogged=[name for name in status[0].get("Binlog_Ignore_DB", "").split(",") if name],
        gtids=status[0].get("Executed_Gtid_Set", ""),
        upstream_ids=[
            str(upstream.get("Master_Server_Id", upstream.get("Source_Server_Id")))
            for upstream in upstreams(source)
        ],
        rds_hours=float(hours[0]["value"] or 0) if hours else None,
        has_used_xa=source.status("Com_xa_start") not in ("", "0"),
        has_prepared_xa=bool(readable(source, "XA RECOVER")),
    )


def upstreams(server: Server) -> list[dict[str, Any]]:
    """Return the status of each connection by which it replicates, running or not."""
    if not server.is_mysql:
        return readable(server, "SHOW ALL SLAVES STATUS")
    return readable(server, "SHOW REPLICA STATUS" if server.version >= (8, 2) else "SHOW SLAVE STATUS")


def readable(server: Server, statement: str) -> list[dict[str, Any]]:
    """Return the statement's rows; none if the account may not run it."""
    try:
        return server.records(statement)
    except SqlError as exc:
        if exc.code not in UNREADABLE:
            raise
        return []
