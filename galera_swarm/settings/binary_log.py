"""The members' binary log, which backups and replication need, and the ids that their GTIDs carry."""

import re
import secrets
from collections.abc import Mapping, Sequence
from typing import Any

from galera_swarm.settings import my_cnf

#: In the members' environment, only so that the next deployment finds the id in the state.
SERVER_ID_VARIABLE = "GALERA_SERVER_ID"
_SERVICE = "docker:index/service:Service"

#: With these, a transaction has the same GTID on all members. After a power cut the binary log decides what
#: was committed, so it is synced.
_LOGGED = {"log_slave_updates": "ON", "sync_binlog": "1", "wsrep_gtid_mode": "ON"}
#: Only the agent may start replication, and the default relay log is named after a host name that changes.
_AS_REPLICA = {"skip_slave_start": "ON", "relay_log": "galera-swarm-relay"}
#: A backup fails if the redo log wraps while the repository stalls: MariaDB's 96 MB last 20 s at 5 MB/s. So
#: without `database.autoSize` it is as large as the buffer pool, up to this size.
_REDO_MB, _SMALL_POOL_MB = 1024, 128


def option_names(user_text: str) -> set[str]:
    """Return the options that `database.myCnf` sets."""
    return {my_cnf.plain_name(option) for option in my_cnf.read(user_text)}


def cluster_domain(text: str) -> int | None:
    """Return the `wsrep_gtid_domain_id` of an option file; None unless it is a plain number."""
    options = my_cnf.read(text)
    values = [option.value or "" for option in options if my_cnf.plain_name(option) == "wsrep_gtid_domain_id"]
    found = re.fullmatch(r"""["']?([0-9]+)["']?\s*(#.*)?""", values[-1]) if values else None
    return int(found[1]) if found else None


def server_options(
    user_text: str, buffer_pool_mb: int = 0, *, server_id: int | None = None, is_replica: bool = False
) -> str:
    """Return the binary log's options, to append to the members' option file after the user's text.

    is_replica: the stack follows `database.replicateFrom`. server_id: see the function of that name.
    """
    given, number = option_names(user_text), server_id or 1
    if "binlog_expire_logs_seconds" in given:
        given.add("expire_logs_days")
    defaults = {
        "log_bin": "galera-swarm-log",
        "server_id": number,
        "wsrep_gtid_domain_id": number,
        "gtid_domain_id": number + 1,
        "expire_logs_days": 2,
        **(
            {"innodb_log_file_size": f"{min(buffer_pool_mb, _REDO_MB)}M"}
            if buffer_pool_mb > _SMALL_POOL_MB
            else {}
        ),
    }
    chosen = {name: value for name, value in defaults.items() if name not in given} | _LOGGED
    chosen |= _AS_REPLICA if is_replica or server_id else {}
    return "\n[mysqld]\n" + "".join(f"{name}={value}\n" for name, value in chosen.items())


def server_id(resources: Sequence[Mapping[str, Any]], *, is_replica: bool) -> int | None:
    """Return the stack's own server id and GTID domain, by the resources of its state; None where both are 1.

    A stack that starts its binary log as a replica gets one for life. It is random, since it has to differ
    from the source's and from that of any earlier stack of the same name that the source's log remembers.
    """
    services = [
        resource for resource in resources if resource["type"] == _SERVICE and not resource.get("delete")
    ]
    for service in services:
        container = ((service.get("outputs") or {}).get("taskSpec") or {}).get("containerSpec") or {}
        if recorded := (container.get("env") or {}).get(SERVER_ID_VARIABLE):
            return int(recorded)
    has_log = any(str(service["urn"]).endswith(("::backup-1", "::replication-1")) for service in services)
    # The id is even, because the next number is the stack's `gtid_domain_id`.
    return 1_000_000 + 2 * secrets.randbelow(4_000_000) if is_replica and not has_log else None
