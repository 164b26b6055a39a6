"""MariaDB: its options, its data and accounts, and the loading of other servers' dumps."""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.agent_common import dumps
from galera_swarm.services.agent_common.login import EXTRA_PORT, WRITER_ROLE
from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.flavors.base import Flavor, sql_text
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.server_log import last_lines

#: This table exists in the database mysql while an upgrade is unfinished.
UPGRADE_MARKER = "galera_swarm_upgrade"
UPGRADE_PROGRAMS = ("mariadb-upgrade", "mysql_upgrade")
#: The supervisor replaces that role of old releases.
_OUR_ACCOUNTS = f"(User IN ('', 'root', 'mysql') OR User LIKE 'galera\\_swarm%') AND User <> '{WRITER_ROLE}'"
_ENABLES_PERFORMANCE_SCHEMA = re.compile(
    r"^[ \t]*(loose.)?performance.schema[ \t]*(=[ \t]*.?(on|1|true).?)?[ \t\r]*(#.*)?$",
    re.IGNORECASE | re.MULTILINE,
)
#: Plugins belong to an installation: this image may lack them, and they may reject our passwords. If a script
#: brought mysql.user as a table, global_priv is dropped, so that the upgrade builds it from that table.
_BEFORE_REPAIR = """DELETE FROM plugin;
SET @older = (SELECT COUNT(*) FROM information_schema.tables
    WHERE table_schema = 'mysql' AND table_name = 'user' AND table_type = 'BASE TABLE');
EXECUTE IMMEDIATE IF(@older, 'DROP TABLE IF EXISTS global_priv', 'DO 0');
"""


def _statements(name: str) -> str:
    """Return a file beside this one without its comments."""
    return re.sub(r"(?m)^ *--.*\n", "", (Path(__file__).parent / name).read_text("utf-8"))


class MariaDb(Flavor):
    transfer_dir = ".sst"
    scheduler_default = "OFF"
    has_extra_port = True
    setup_options = (
        *("--wsrep-on=OFF", "--wsrep-provider=none", "--skip-networking", "--skip-log-bin"),
        *("--expire-logs-days=0", "--event-scheduler=OFF", "--innodb-buffer-pool-dump-at-shutdown=OFF"),
    )
    #: Some options in the user's file cannot work before the system tables exist.
    install_options = (
        *("--default-time-zone=SYSTEM", "--enforce-storage-engine="),
        *("--skip-log-bin", "--expire-logs-days=0"),
    )
    #: The listed directories are not databases.
    own_options = (
        *("ignore_db_dirs=.galera-swarm", "ignore_db_dirs=lost+found", f"extra_port={EXTRA_PORT}"),
        *("performance_schema=ON", "wsrep_on=ON", "wsrep_sst_method=galera_swarm", "wsrep_sst_auth=mysql:"),
    )
    #: From 11.4 on, the donor's mariadb-backup would refuse its own server once the certificate has expired.
    #: Without the keepalive, a joiner may wait forever on a stream that its donor gave up in a partition.
    transfer_options = (
        *("[mariabackup]", "loose-ssl-verify-server-cert=0"),
        *("[sst]", "sst-syslog=-1", "sockopt=,pf=ip4,retry=120,interval=0.25,keepalive,keepidle=60"),
    )

    def default_options(self) -> list[str]:
        size = self.settings.sizes.get
        if_given = {
            "innodb_log_file_size={}M": size("REDO_LOG_MB"),
            "table_open_cache={}": size("OPEN_TABLES"),
            "table_definition_cache={}": size("TABLE_DEFINITIONS"),
        }
        return [
            *("[client-server]", f"socket={self.paths.socket}"),
            # With two threads, a donor reads one file while it sends another.
            *("[sst]", "backup-threads=2"),
            *("[mysqld]", "innodb_flush_log_at_trx_commit=1"),
            f"innodb_buffer_pool_size={size('BUFFER_POOL_MB', 128)}M",
            *(f"max_connections={size('MAX_CONNECTIONS', 200)}", "extra_max_connections=50"),
            f"wsrep_slave_threads={size('APPLIERS', 4)}",
            *(option.format(value) for option, value in if_given.items() if value),
            *("key_buffer_size=8M", "aria_pagecache_buffer_size=32M"),
            # Other members run a DDL statement with the global settings and all privileges, not those of the
            # client's session. These give common statements the same outcome there (reference/member.md).
            *("log_bin_trust_function_creators=ON", "system_versioning_alter_history=KEEP"),
            *("innodb_strict_mode=OFF", "automatic_sp_privileges=OFF"),
            # Galera replicates only InnoDB's rows, so other tables can neither be created nor written to.
            "loose_wsrep_mode=STRICT_REPLICATION,DISALLOW_LOCAL_GTID",
            # These free the sessions and locks of a dead client after 20 s, instead of over two hours.
            *("tcp_keepalive_time=10", "tcp_keepalive_interval=2", "tcp_keepalive_probes=5"),
            # Otherwise a session that first writes with wsrep_on=OFF, as the one for events does, puts
            # checksums into its later write sets. The others cannot apply those, and vote this member out.
            *["binlog_legacy_event_pos=ON"] * ((self.series or 0) >= 1104),
            *(f"performance_schema_{option}" for option in self._performance_schema_options()),
        ]

    def _performance_schema_options(self) -> list[str]:
        """It tells init_connect the name of a client's program, in about 2 MB.

        With queryStatistics it has statement digests too. Every other instrument costs time and memory. A
        user who switches it on without that key gets MariaDB's own sizes.
        """
        path = self.paths.user_options
        if self.settings.has_query_statistics:
            options = ["instrument=%=OFF", "instrument=statement/%=ON", "digests_size=2000"]
        elif path.exists() and _ENABLES_PERFORMANCE_SCHEMA.search(path.read_text("latin-1")):
            return []
        else:
            classes = ("cond", "file", "mutex", "rwlock", "socket", "stage", "statement", "memory")
            options = ["instrument=%=OFF", "digests_size=0", "max_statement_stack=1"]
            options += [
                *(f"max_{of}_classes=0" for of in classes),
                "max_sql_text_length=0",
                "max_digest_length=0",
            ]
        events = ("waits", "stages", "statements", "transactions")
        instances = ("cond", "file", "mutex", "rwlock", "socket", "table", "program", "prepared_statements")
        others = ("file_handles", "table_handles", "table_lock_stat", "index_stat", "metadata_locks")
        return [
            *options,
            *(f"{of}_size=0" for of in ("accounts", "hosts", "users")),
            *(f"events_{of}_{kept}_size=0" for of in events for kept in ("history", "history_long")),
            *(f"max_{of}_instances=0" for of in instances),
            *(f"max_{of}=0" for of in others),
        ]

    def recovery_options(self, errors: Path) -> list[str]:  # noqa: ARG002
        """From 11.4 on, a server without a certificate would first generate an RSA key of 4096 bits."""
        return ["--wsrep-on=ON", "--disable-log-error", "--skip-ssl"]

    def start_options(self, recovery_log: str, *, continues_history: bool) -> list[str]:
        """After server_id has changed, a bootstrap continues the cluster's GTIDs under the old one.

        Otherwise this member would count under the new id, and those that join by IST under the old one. The
        backup agents cannot align such members. Replication needs the configured id, so the statements
        restore it, which MariaDB refuses while wsrep_gtid_mode is on.
        """
        script = _statements("mariadb_start.sql") + _statements("../osu_method.sql").rstrip() + ";\n"
        path, options = self.paths.run / "init.sql", []
        configured = self._configured() if continues_history else {}
        wanted = configured.get("server_id", "")
        if wanted.isdecimal() and (logged := self._logged_server_id(configured, recovery_log)) not in (
            "",
            wanted,
        ):
            options.append(f"--server-id={logged}")
            script += "SET @mode = @@wsrep_gtid_mode;\nSET GLOBAL wsrep_gtid_mode = OFF;\n"
            script += f"SET GLOBAL server_id = {wanted};\nSET GLOBAL wsrep_gtid_mode = @mode;\n"
        path.write_text(script, "utf-8")
        return [f"--init-file={path}", *options]

    def _configured(self) -> dict[str, str]:
        """Return the values that the option files give, by names with underscores."""
        printed = programs.output_of(
            ["my_print_defaults", f"--defaults-file={self.paths.options}", "--mysqld"]
        )
        options = re.findall(r"(?m)^--(?:loose[-_])?([^=\n]+)=(.*)", printed)
        return {name.replace("-", "_"): value for name, value in options}

    def _logged_server_id(self, configured: dict[str, str], recovery_log: str) -> str:
        """Return that of the cluster's last GTID, as a joiner finds it: in InnoDB, or in the binary log."""
        state = last_lines(self.paths.data / f"{configured.get('log_bin', '')}.state")
        domain = re.escape(configured.get("wsrep_gtid_domain_id") or "0")
        in_log = re.findall(rf"(?m)^{domain}-([0-9]+)-", state)
        return str(
            ["", *in_log, *re.findall("Recovered position: .*,[0-9]+-([1-9][0-9]*)-", recovery_log)][-1]
        )

    def clear_transfer(self) -> None:
        """The image's script would wait for a process with that PID and then give up.

        In a new container, another process often has it (check_pid in wsrep_sst_common).
        """
        (self.paths.data / "wsrep_sst.pid").unlink(missing_ok=True)

    def foreign_flavor(self) -> str:
        return "MySQL 8" if (self.paths.data / "mysql.ibd").exists() else ""

    def install_data(self, directory: Path, statements: str) -> None:
        log = self.paths.run / "install.log"
        command = [
            *(
                programs.find("mariadb-install-db", "mysql_install_db"),
                f"--defaults-file={self.paths.options}",
            ),
            *(f"--datadir={directory}", "--skip-test-db", "--wsrep-on=OFF"),
            *("--auth-root-authentication-method=normal", *self.install_options, f"--log-error={log}"),
        ]
        status, output = programs.run(command)
        if status:
            self.setup.fail("the server cannot make its data", output, log)
        self._run_setup_sql(directory, statements)

    def _run_setup_sql(self, directory: Path, statements: str) -> None:
        log = self.paths.run / "accounts.log"
        status, output = self.setup.bootstrap(directory, statements, f"--log-error={log}")
        if status:
            self.setup.fail("the accounts could not be created", output, log)

    def time_zone_statements(self) -> str:
        with suppress(FileNotFoundError):
            tool = programs.find("mariadb-tzinfo-to-sql", "mysql_tzinfo_to_sql")
            return "USE mysql;\n" + programs.output_of([tool, "--skip-write-binlog", self.paths.zones])
        return ""

    def account_statements(self) -> str:
        root, monitor = (sql_text(self.paths.secret(f"{of}_password")) for of in ("root", "monitor"))
        return _statements("mariadb_accounts.sql").format(ours=_OUR_ACCOUNTS, root=root, monitor=monitor)

    def recreate_accounts(self, directory: Path, then: str, *, scripts_began: int) -> None:
        zones = ""
        if any(path.stat().st_mtime_ns > scripts_began for path in directory.glob("mysql/*.frm")):
            say("Initial bootstrap: the init scripts replaced system tables; repairing them")
            self._repair_system_tables(directory)
            zones = self.time_zone_statements()
        self._run_setup_sql(directory, zones + self.account_statements() + then)

    def _repair_system_tables(self, directory: Path) -> None:
        setup, failing = self.setup, "the system tables that the init scripts brought cannot be used"
        upgrade = [programs.find(*UPGRADE_PROGRAMS), f"--defaults-file={setup.login}"]
        # The dump's server may not have known the time zone that the user's file names.
        setup.start(
            directory, self.paths.secret("root_password"), "--skip-grant-tables", "--default-time-zone=SYSTEM"
        )
        try:
            setup.sql(_BEFORE_REPAIR, "mysql", failing=failing)
            status, output = programs.run([*upgrade, "--upgrade-system-tables", "--force"])
        finally:
            is_stopped = setup.stop()
        if status or not is_stopped:
            setup.fail(failing, output)

    def adapt_dump(self, lines: Iterable[bytes]) -> Iterator[bytes]:
        return dumps.for_mariadb(lines)

    def are_tables_current(self) -> bool:
        """A definition has, at byte 51, the version of the server that last created or checked its table."""
        tables = self.paths.data / "mysql"
        with suppress(OSError):
            version = int.from_bytes((tables / "global_priv.frm").read_bytes()[51:55], "little")
            return version // 100 == self.series and not (tables / f"{UPGRADE_MARKER}.frm").exists()
        return False
