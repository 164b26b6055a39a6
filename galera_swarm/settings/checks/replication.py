"""Checks of `database.replicateFrom`. The source itself is checked from the servers, during `up`."""

import ssl
from collections.abc import Iterator
from ipaddress import ip_address

from galera_swarm.settings.binary_log import option_names
from galera_swarm.settings.checks import names
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.images import version
from galera_swarm.settings.problems import Problem, show

_KEY = "database.replicateFrom"
#: From this release on, SUPER no longer lets an account ignore read_only.
OLDEST = (10, 11, 0)
_SYSTEM_DATABASES = ("mysql", "information_schema", "performance_schema", "sys")
#: Options with which transactions would be left out, or could not be resumed on another member.
_UNFIT = (
    *("binlog_do_db", "binlog_ignore_db", "gtid_strict_mode", "read_only"),
    *("slave_parallel_threads", "slave_parallel_workers", "slave_skip_errors", "wsrep_restart_slave"),
)


def cluster(context: Context) -> Iterator[Problem]:
    """Require a mode, flavor, version and options with which the members can be replicas."""
    database = context.config.database
    if database.replicate_from is None:
        return
    if database.mode != "ordered":
        yield Problem(key=_KEY, text="needs database.mode ordered")
    elif database.flavor != "mariadb":
        yield Problem(key=_KEY, text="needs database.flavor mariadb")
    elif (version(database.effective_image, "mariadb") or OLDEST) < OLDEST:
        yield Problem(key=_KEY, text="needs MariaDB 10.11 or newer (database.image)")
    if context.config.wordpress.enabled:
        yield Problem(
            key=_KEY, text="makes the cluster read-only, so wordpress.enabled has to wait for the cutover"
        )
    for name in sorted(option_names(database.my_cnf)):
        if name in _UNFIT or name.startswith("replicate_"):
            yield Problem(key="database.myCnf", text=f"has {name}, which conflicts with {_KEY}: remove it")


def source(context: Context) -> Iterator[Problem]:
    """Require hosts, database names and a CA that the agents and the replication filters accept."""
    given = context.config.database.replicate_from
    if given is None:
        return
    for host in given.host:
        if not names.is_address(host) and not names.is_host(host):
            text = "must be a host name or an IP address; the port has its own key"
            yield Problem(key=f"{_KEY}.host", value=show(host), text=text)
        elif host == "localhost" or (names.is_address(host) and ip_address(host).is_loopback):
            text = (
                "would be the member's own container: give an address at which all servers reach the source"
            )
            yield Problem(key=f"{_KEY}.host", value=show(host), text=text)
    for name in given.databases:
        if name.lower() in _SYSTEM_DATABASES:
            text = "is a system database, which is never replicated; accounts are copied separately"
            yield Problem(key=f"{_KEY}.databases", value=show(name), text=text)
        elif not name or {",", "."} & set(name):
            text = "cannot be named in a replication filter; without this key all databases are replicated"
            yield Problem(key=f"{_KEY}.databases", value=show(name), text=text)
    if given.trusted:
        try:
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=given.trusted)
        except ssl.SSLError, ValueError, TypeError:
            yield Problem(
                key=f"{_KEY}.authority", text="must be the text of a certificate in PEM, not a path"
            )


CHECKS = (
    Check(reads=("database.mode", "database.flavor", "database.image", "database.myCnf"), find=cluster),
    Check(reads=(), find=source),
)
