"""Judges whether a server's settings and privileges allow the cluster to replicate from it. No I/O.

checks_facts.py reads the `Source` and the `Cluster`. `is_stack` means that the source is a galera-swarm
cluster too, and `rds_hours` is the log retention of an Amazon RDS source, or None for any other.
"""

import re
from collections.abc import Iterable, Iterator

from galera_swarm.services.agent_common.failed_check import FailedCheck
from galera_swarm.services.agent_common.masking import presentable

from . import checks_privileges as privileges
from .checks_facts import Cluster, Source
from .gtids import by_domain

_HOUR, _DAY = 3600, 86400
#: The first release of each series that reads MySQL 8's binary log; later series all do. 10.11 stops at the
#: first statement of a client with MySQL's default collation.
_READS_MYSQL = {(11, 4): 5, (11, 7): 2}


def listed(names: Iterable[str]) -> str:
    """List every name, since nothing else lists them for the operator."""
    return ", ".join(map(presentable, sorted(set(names))))


def unfit_cluster(cluster: Cluster) -> FailedCheck | None:
    """Return a finding if the cluster cannot replicate from any source."""
    if not cluster.is_mysql and cluster.version >= (10, 11):
        return None
    return FailedCheck(
        f"The cluster runs {_named(cluster)}; replication needs MariaDB 10.11 or newer (database.image)."
    )


def server_findings(source: Source, cluster: Cluster, wanted: Iterable[str]) -> Iterator[FailedCheck]:
    """Yield the findings that do not depend on tables."""
    yield from _versions(source, cluster)
    yield from _binary_log(source)
    yield from _retention(source)
    yield from _topology(source)
    yield from _identities(source, cluster)
    yield from _access(source, list(wanted))
    yield from _agreement(source, cluster)
    if source.is_mysql:
        yield from _mysql(source)


def _named(server: Source | Cluster) -> str:
    return f"{'MySQL' if server.is_mysql else 'MariaDB'} {'.'.join(map(str, server.version))}"


def _versions(source: Source, cluster: Cluster) -> Iterator[FailedCheck]:
    series = (cluster.version[0], cluster.version[1])
    reads_mysql = series > (11, 7) or (series in _READS_MYSQL and cluster.version[2] >= _READS_MYSQL[series])
    if source.is_mysql and source.version >= (8,) and not reads_mysql:
        yield FailedCheck(
            f"The cluster's {_named(cluster)} cannot read the binary log of MySQL 8."
            " Set database.image to MariaDB 11.8, or to at least 11.4.5."
        )
    if not source.is_mysql and source.version[:2] > series:
        yield FailedCheck(
            f"The source's {_named(source)} is newer than the cluster's {_named(cluster)}."
            f" Set database.image to mariadb:{source.version[0]}.{source.version[1]} or newer."
        )
    if source.version[0] != 8 if source.is_mysql else source.version < (10, 11):
        yield FailedCheck(
            f"Replication from {_named(source)} is untested."
            " Run `galera-swarm check-consistency --source` before the cutover.",
            is_warning=True,
        )


def _set(source: Source, name: str, value: object) -> str:
    """Return the instruction for setting a variable on this kind of source."""
    if source.is_stack:
        return f"Set {name}={value} in the source stack's database.myCnf."
    if source.rds_hours is not None:
        return f"Set {name} to {value} in its parameter group."
    if source.is_mysql and source.version >= (8,):
        return f"On the source, run: SET PERSIST {name} = {value};"
    return f"On the source, run this and add it to the option file: SET GLOBAL {name} = {value};"


def _binary_log(source: Source) -> Iterator[FailedCheck]:
    variables = source.variables
    if variables["log_bin"] != "ON":
        fix = "Add log_bin and a server_id to its option file and restart it."
        if source.is_stack:
            fix = "Set backup.enabled in the source's stack and run `galera-swarm up` there."
        elif source.rds_hours is not None:
            fix = "Enable its automated backups."
        yield FailedCheck(f"The source's binary log is off (log_bin). {fix}")
    for name, needed in (
        ("binlog_format", "ROW"),
        ("binlog_row_image", "FULL"),
        ("binlog_row_value_options", ""),
        ("binlog_transaction_compression", "OFF"),
    ):
        if variables.get(name, needed) != needed:
            value = f"'{needed}'"
            yield FailedCheck(
                f"The source's {name} is {variables[name]}, but replication needs {value}."
                f" {_set(source, name, value)} Then reconnect its clients."
            )
    if variables.get("sync_binlog", "1") != "1":
        yield FailedCheck(
            "After a power cut the source can lose transactions that the cluster has, which then needs a new"
            f" copy. {_set(source, 'sync_binlog', 1)}",
            is_warning=True,
        )
    if source.logged:
        unlogged = [name for name in source.databases if name not in source.logged]
    else:
        unlogged = [name for name in source.databases if name in source.unlogged]
    fix = "Remove binlog_do_db and binlog_ignore_db from its option file and restart it"
    if unlogged:
        yield FailedCheck(
            f"The source does not log changes to {listed(unlogged)}."
            f" {fix}, or leave these out of database.replicateFrom.databases."
        )
    elif source.logged or source.unlogged:
        yield FailedCheck(
            f"The source filters its binary log, and so omits DDL that is run from another database. {fix}.",
            is_warning=True,
        )


def _retention(source: Source) -> Iterator[FailedCheck]:
    variables = source.variables
    seconds = float(variables.get("binlog_expire_logs_seconds", 0))
    seconds = seconds or float(variables.get("expire_logs_days", 0)) * _DAY
    fix = _set(source, "expire_logs_days", 7)
    if "binlog_expire_logs_seconds" in variables:
        fix = _set(source, "binlog_expire_logs_seconds", 7 * _DAY)
    if source.rds_hours is not None:
        seconds = source.rds_hours * _HOUR
        fix = "On the source, run: CALL mysql.rds_set_configuration('binlog retention hours', 168);"
    elif not seconds or variables.get("binlog_expire_logs_auto_purge") == "OFF":
        return
    if seconds < _DAY:
        kept = f"{seconds / _HOUR:.3g} h" if seconds >= _HOUR else f"{seconds:.0f} s"
        yield FailedCheck(
            f"The source's binary log retention is {kept}; it must outlast the copy and any outage. {fix}",
            is_warning=seconds >= _HOUR,
        )


def _topology(source: Source) -> Iterator[FailedCheck]:
    variables = source.variables
    is_galera = (
        variables.get("wsrep_provider", "none") not in ("", "none") and variables.get("wsrep_on") != "OFF"
    )
    if source.is_stack and variables["log_bin"] != "ON":
        return  # backup.enabled sets these too
    if (is_galera or source.upstream_ids) and variables.get("log_slave_updates") == "OFF":
        yield FailedCheck(
            f"The source is a {'Galera node' if is_galera else 'replica'} and does not log what it"
            " receives. Add log_slave_updates=ON to its option file and restart it."
        )
    if is_galera and variables.get("wsrep_gtid_mode") == "OFF":
        yield FailedCheck(
            "The source is a Galera node whose GTIDs differ from the other nodes'. Set wsrep_gtid_mode=ON,"
            " and the same server_id and wsrep_gtid_domain_id, on all of its nodes."
        )
    if source.upstream_ids or (is_galera and not source.is_stack):
        yield FailedCheck(
            "The source receives writes from other servers. The cutover refuses a replica, and a Galera"
            " cluster with nodes that database.replicateFrom.host does not list: see docs/how-to/migrate.md.",
            is_warning=True,
        )
    if source.has_prepared_xa:
        yield FailedCheck(
            "The source has prepared XA transactions, which Galera does not support."
            " List them with XA RECOVER, and end each with XA COMMIT or XA ROLLBACK."
        )
    elif source.has_used_xa:
        yield FailedCheck(
            "Clients of the source have used XA transactions since it started. Galera does not support them,"
            " and the next one, in any database, stops replication until everything is copied again."
            " Change these clients to ordinary transactions.",
            is_warning=True,
        )


def _identities(source: Source, cluster: Cluster) -> Iterator[FailedCheck]:
    """Yield the server IDs and GTID domains that clash between the source and the cluster."""
    theirs, ours = source.variables, cluster.variables
    # A Galera node may keep logging under its former server id.
    last = by_domain(theirs.get("gtid_binlog_pos", "")) if theirs.get("wsrep_gtid_mode") == "ON" else {}
    logged_as = [
        gtid.split("-")[1] for domain, gtid in last.items() if str(domain) == theirs["wsrep_gtid_domain_id"]
    ]
    if ours["server_id"] in (theirs["server_id"], *logged_as, *source.upstream_ids):
        yield FailedCheck(
            f"The cluster has the same server id as the source's transactions ({ours['server_id']})."
            " Set another server_id in database.myCnf."
        )
    if theirs["server_id"] == "0":
        yield FailedCheck(
            f"The source refuses replicas while its server id is 0. {_set(source, 'server_id', 1)}"
        )
    domains = {theirs.get("wsrep_gtid_domain_id")} if theirs.get("wsrep_gtid_mode") == "ON" else set()
    if not source.is_stack:
        # What has the cluster's server id came from the cluster, while this server followed it.
        logged = (gtid.strip().split("-") for gtid in theirs.get("gtid_binlog_state", "").split(",") if gtid)
        domains |= {
            theirs.get("gtid_domain_id"),
            *(gtid[0] for gtid in logged if gtid[1] != ours["server_id"]),
        }
    for name in ("wsrep_gtid_domain_id", "gtid_domain_id"):
        if ours[name] in domains:
            yield FailedCheck(
                f"The source uses GTID domain {ours[name]}, which is the cluster's {name}."
                f" Set another {name} in database.myCnf."
            )


def _access(source: Source, wanted: list[str]) -> Iterator[FailedCheck]:
    is_read_only = source.variables.get("read_only", "OFF") != "OFF"
    for purpose, needed in (
        ("replication", privileges.to_replicate),
        ("the cutover", privileges.to_cut_over),
        ("unlocking each table once it is copied", privileges.to_release_tables),
    ):
        lacking = privileges.missing(needed(is_mysql=source.is_mysql), source.grants, wanted)
        if source.is_mysql and (
            is_read_only or not privileges.missing(["LOCK TABLES"], source.grants, wanted)
        ):
            lacking = [
                privilege for privilege in lacking if privilege != "RELOAD"
            ]  # snapshot.py does without the global lock
        if lacking and not (is_read_only and needed is privileges.to_cut_over):
            managed = " Or make the source read-only yourself before the cutover." * (
                needed is privileges.to_cut_over
            )
            yield FailedCheck(
                f"The source account lacks privileges for {purpose}."
                f" On the source, run: {privileges.grant_statement(lacking, source.account)};{managed}",
                is_warning=needed is not privileges.to_replicate,
            )
    if unknown := set(wanted) - set(source.databases):
        yield FailedCheck(
            f"The source has no database {listed(unknown)} that the account can see and that can be"
            " replicated. Correct database.replicateFrom.databases."
        )


def _agreement(source: Source, cluster: Cluster) -> Iterator[FailedCheck]:
    """Yield the settings in which the cluster has to match the source."""
    theirs, ours = (side.variables["lower_case_table_names"] for side in (source, cluster))
    if (theirs == "0") != (ours == "0"):
        yield FailedCheck(
            f"lower_case_table_names is {theirs} on the source and {ours} on the cluster. Create the cluster"
            f" with lower_case_table_names={min(int(theirs), 1)} in database.myCnf."
        )
    theirs, ours = (side.variables["max_allowed_packet"] for side in (source, cluster))
    if int(theirs) > int(ours):
        yield FailedCheck(
            f"The source accepts larger rows and statements than the cluster's max_allowed_packet of {ours}."
            f" Set max_allowed_packet={theirs} in database.myCnf.",
            is_warning=True,
        )


def _mysql(source: Source) -> Iterator[FailedCheck]:
    tags = re.findall(r":([a-z_]\w*)", source.gtids, re.IGNORECASE)
    if tags:
        yield FailedCheck(
            f"The source has logged tagged GTIDs ({listed(tags)}). MariaDB cannot read these, so the next one"
            " stops replication. Remove the tag from gtid_next in its clients.",
            is_warning=True,
        )
    yield FailedCheck(
        "Avoid schema changes on the source until the cutover: CREATE TABLE … SELECT, JSON columns and syntax"
        " that only MySQL has stop replication.",
        is_warning=True,
    )
