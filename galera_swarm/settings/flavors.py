"""The differences between Galera flavors that matter to the configuration: image, options and grants.

Percona XtraDB Cluster is MySQL 8.0 or 8.4. Its lists come from the manuals (dev.mysql.com/doc/refman/8.4 and
docs.percona.com/percona-xtradb-cluster/8.4); character sets and grants were observed on a MySQL server.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final, Literal

from galera_swarm.settings import charsets, grants, my_cnf
from galera_swarm.settings.collations import Version, of_mariadb, of_mysql

Name = Literal["mariadb", "percona-xtradb-cluster"]
SstMethod = Literal["mariabackup", "xtrabackup-v2"]


@dataclass(frozen=True, kw_only=True)
class Flavor:
    """One flavor of Galera.

    image: the default. repository: the last part of the repository name of its official images.
    oldest, newest: the range of versions whose options and SST the members rely on.
    without_galera: releases whose images lack Galera.
    collations: the default of each character set. all_collations: all of a character set in a version.
    server_mb: the server's idle memory use, without the buffer pool.
    user_wsrep: the `wsrep_` options that users may set. owned: additional options that they may not.
    """

    title: str
    image: str
    repository: str
    oldest: tuple[int, int]
    newest: tuple[int, int] | None
    versions: str
    sst_method: SstMethod
    collations: Mapping[str, str]
    all_collations: Callable[[str, Version], frozenset[str]]
    privileges: frozenset[str]
    system_users: frozenset[str]
    longest_user: int
    server: str
    server_mb: int
    user_wsrep: frozenset[str]
    owned: Mapping[str, str] = field(default_factory=dict)
    without_galera: frozenset[Version] = frozenset()


_MYSQL_PRIVILEGES: Final = (grants.COMMON | grants.OF_MYSQL) | {"ALL", "ALL PRIVILEGES", "USAGE"}
_MYSQL_COLLATIONS: Final = {
    **charsets.DEFAULT_COLLATIONS,
    "gb18030": "gb18030_chinese_ci",
    "utf8mb4": "utf8mb4_0900_ai_ci",
}

FLAVORS: Final[Mapping[Name, Flavor]] = {
    "mariadb": Flavor(
        title="MariaDB",
        image="mariadb:11.8",
        repository="mariadb",
        oldest=(10, 6),
        newest=None,
        versions="MariaDB 10.6 or newer",
        # MDEV-38744 took it out of the packages; 12.3.2 has it again.
        without_galera=frozenset({(12, 3, 0), (12, 3, 1)}),
        sst_method="mariabackup",
        collations=charsets.DEFAULT_COLLATIONS,
        all_collations=of_mariadb,
        privileges=grants.PRIVILEGES,
        system_users=grants.SYSTEM_USERS,
        longest_user=80,
        server="mariadbd",
        server_mb=128,
        user_wsrep=my_cnf.USER_WSREP,
    ),
    "percona-xtradb-cluster": Flavor(
        title="Percona XtraDB Cluster",
        image="percona/percona-xtradb-cluster:8.4",
        repository="percona-xtradb-cluster",
        oldest=(8, 0),
        newest=(8, 4),
        versions="Percona XtraDB Cluster 8.0 or 8.4",
        sst_method="xtrabackup-v2",
        collations=_MYSQL_COLLATIONS,
        all_collations=of_mysql,
        privileges=_MYSQL_PRIVILEGES,
        system_users=grants.SYSTEM_USERS
        | {
            *("mysql.sys", "mysql.session", "mysql.infoschema"),
            *("mysql.pxc.internal.session", "mysql.pxc.sst.role", "mysql.pxc.sst.user"),
        },
        longest_user=32,
        server="mysqld",
        server_mb=512,
        user_wsrep=my_cnf.USER_WSREP_OF_PERCONA,
        owned={
            **dict.fromkeys(
                (
                    *("initialize", "initialize_insecure", "log_error_services", "log_error_verbosity"),
                    *(
                        "log_error_suppression_list",
                        "mysqlx",
                        "pxc_maint_mode",
                        "pxc_maint_transition_period",
                    ),
                ),
                my_cnf.OURS,
            ),
            "pxc_encrypt_cluster_traffic": "use network.encrypted for the traffic between the servers",
        },
    ),
}
