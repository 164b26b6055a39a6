"""Percona XtraDB Cluster 8.0, in the image percona/percona-xtradb-cluster.

According to its Dockerfile and entrypoint (github.com/percona/percona-docker, percona-xtradb-cluster-8.0),
the image has mysqld of MySQL 8, the user mysql (1001), /usr/lib64/galera4/libgalera_smm.so,
/etc/mysql/conf.d, socat, mysql and mysqladmin. The log verbosity is 3, because positions and views are logged
as notes, such as "[WSREP] Recovered position: UUID:SEQNO".
"""

import shutil
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.agent_common import dumps
from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.flavors.base import Flavor, sql_text

#: The account mysql closes sessions, including root's, so it needs SYSTEM_USER. Socket authentication needs a
#: plugin that is not loaded, so it has the monitor's password, which never changes.
_ACCOUNTS = """CREATE USER IF NOT EXISTS root@localhost;
GRANT ALL PRIVILEGES ON *.* TO root@localhost WITH GRANT OPTION;
DROP USER IF EXISTS root@'%', galera_swarm_monitor@localhost, galera_swarm_monitor@'127.0.0.1',
    mysql@localhost;
CREATE USER root@'%' IDENTIFIED BY {root};
GRANT ALL PRIVILEGES ON *.* TO root@'%' WITH GRANT OPTION;
CREATE USER galera_swarm_monitor@localhost IDENTIFIED BY {monitor};
CREATE USER galera_swarm_monitor@'127.0.0.1' IDENTIFIED BY {monitor};
CREATE USER mysql@localhost IDENTIFIED BY {monitor};
GRANT PROCESS, CONNECTION_ADMIN, SYSTEM_USER ON *.* TO mysql@localhost;
ALTER USER root@localhost IDENTIFIED BY {root} ACCOUNT UNLOCK;
"""


class Percona(Flavor):
    transfer_dir = "sst-xb-tmpdir"  # That holds unless the user sets a tmpdir.
    scheduler_default = "ON"
    has_extra_port = False
    #: Without the provider nothing is replicated, so the data has no position yet; without a binary log it
    #: includes no log files. Dumps lock their tables, which strict mode forbids.
    setup_options = (
        *("--wsrep-provider=none", "--skip-networking", "--skip-log-bin"),
        *(
            "--innodb-buffer-pool-dump-at-shutdown=OFF",
            "--event-scheduler=OFF",
            "--pxc-strict-mode=PERMISSIVE",
        ),
    )
    own_options = (
        *("log_error_verbosity=3", "mysqlx=OFF"),
        # By default, it uses self-signed certificates that no other server would trust.
        "pxc_encrypt_cluster_traffic=OFF",
        # It would sleep 10 s before stopping, so that load balancers notice. Our drain has told them.
        "pxc_maint_transition_period=0",
        # The method must be in wsrep_sst_allowed_methods. The server creates an account for each transfer.
        "wsrep_sst_method=xtrabackup-v2",
    )
    transfer_options = ("[sst]", "sst-syslog=-1")

    def default_options(self) -> list[str]:
        size = self.settings.sizes.get
        return [
            *("[client]", f"socket={self.paths.socket}"),
            *("[mysqld]", "innodb_flush_log_at_trx_commit=1"),
            f"innodb_buffer_pool_size={size('BUFFER_POOL_MB', 128)}M",
            f"max_connections={size('MAX_CONNECTIONS', 200)}",
            *(f"wsrep_applier_threads={size('APPLIERS', 4)}", "key_buffer_size=8M"),
            "pxc_strict_mode=ENFORCING",  # Otherwise only the bootstrapping member would lack it.
            "loose_percona_telemetry_disable=ON",  # Older servers do not know the option.
        ]

    def recovery_options(self, errors: Path) -> list[str]:
        return [f"--log-error={errors}", "--log-error-verbosity=3"]

    def start_options(self, recovery_log: str, *, continues_history: bool) -> list[str]:  # noqa: ARG002
        """Its GTIDs have no server id, and dumps that lock get no exception from wsrep_sync_wait."""
        return []

    def clear_transfer(self) -> None:
        """The server's script fails if the directory exists."""
        with suppress(FileNotFoundError):
            shutil.rmtree(self.paths.data / self.transfer_dir)

    def foreign_flavor(self) -> str:
        return "MariaDB" if (self.paths.data / "aria_log_control").exists() else ""

    def install_data(self, directory: Path, statements: str) -> None:
        log = self.paths.run / "install.log"
        options = (
            "--wsrep-provider=none",
            "--skip-log-bin",
            "--default-time-zone=SYSTEM",
            f"--log-error={log}",
        )
        status, output = programs.run(
            self.server_command("--initialize-insecure", f"--datadir={directory}", *options)
        )
        if status:
            self.setup.fail("the server cannot make its data", log, output)
        # Root has no password yet, but only we can reach the socket. An init file would ignore errors.
        self._run_setup_sql(directory, "", "--default-time-zone=SYSTEM", statements)

    def _run_setup_sql(self, directory: Path, password: str, option: str, statements: str) -> None:
        failing = "the accounts could not be created"
        self.setup.start(directory, password, option)
        try:
            self.setup.sql(statements, "mysql", failing=failing)
        finally:
            is_stopped = self.setup.stop()
        if not is_stopped:
            self.setup.fail(failing, self.setup.log)

    def time_zone_statements(self) -> str:
        """One name in the system's files is longer than its column (MySQL's bug 20545)."""
        with suppress(FileNotFoundError):
            statements = programs.output_of([programs.find("mysql_tzinfo_to_sql"), self.paths.zones])
            return statements.replace("Local time zone must be set--see zic manual page", "FCTY")
        return ""

    def account_statements(self) -> str:
        root, monitor = (sql_text(self.paths.secret(f"{of}_password")) for of in ("root", "monitor"))
        return _ACCOUNTS.format(root=root, monitor=monitor)

    def recreate_accounts(self, directory: Path, then: str, *, scripts_began: int) -> None:  # noqa: ARG002
        """--skip-grant-tables allows the login, and the first statement enables accounts again."""
        statements = f"FLUSH PRIVILEGES;\n{self.account_statements()}{then}"
        self._run_setup_sql(directory, self.paths.secret("root_password"), "--skip-grant-tables", statements)

    def adapt_dump(self, lines: Iterable[bytes]) -> Iterator[bytes]:
        return dumps.for_percona(lines)

    def are_tables_current(self) -> bool:
        """MySQL 8 upgrades them itself, before it accepts clients."""
        return True
