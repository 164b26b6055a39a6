# shellcheck shell=bash
# Replaces MariaDB's flavor.sh for Percona XtraDB Cluster 8.0 (image percona/percona-xtradb-cluster).
#
# According to its Dockerfile and entrypoint (github.com/percona/percona-docker, percona-xtradb-cluster-8.0),
# the image has mysqld of MySQL 8, the user mysql (1001), /usr/lib64/galera4/libgalera_smm.so,
# /etc/mysql/conf.d, socat, hostname, mysql and mysqladmin. It has no gosu and perhaps no flock, so
# become_mysql and take_lock have fallbacks. The log verbosity is 3, because positions and views are logged as
# notes, such as "[WSREP] Recovered position: UUID:SEQNO".

readonly recovery_options=(--wsrep-recover --wsrep-cluster-address=gcomm:// --log-error="$run_dir/recovery.err"
    --log-error-verbosity=3 --skip-networking --innodb-buffer-pool-dump-at-shutdown=OFF
    --innodb-buffer-pool-load-at-startup=OFF)
# Without the provider nothing is replicated, so the data has no position yet; without a binary log it
# includes no log files. Dumps lock their tables, which strict mode forbids.
readonly setup_options=(--wsrep-provider=none --skip-networking --skip-log-bin --innodb-buffer-pool-dump-at-shutdown=OFF
    --event-scheduler=OFF --pxc-strict-mode=PERMISSIVE)
readonly install_options=() # Only MariaDB needs any.
readonly scheduler_default=ON # This is the server's default for event_scheduler.

# Prints defaults that the user's files may override. Strict mode is set explicitly, or the bootstrapping
# member would be the only one without it. Telemetry is disabled with loose_, since older servers do not know
# the option.
default_options() {
    cat <<-OPTIONS
		[client]
		socket=$socket
		[mysqld]
		innodb_flush_log_at_trx_commit=1
		innodb_buffer_pool_size=${GALERA_BUFFER_POOL_MB:-128}M
		max_connections=${GALERA_MAX_CONNECTIONS:-200}
		wsrep_applier_threads=${GALERA_APPLIERS:-4}
		key_buffer_size=8M
		pxc_strict_mode=ENFORCING
		loose_percona_telemetry_disable=ON
	OPTIONS
}

server_options() { printf '%s\n' log_error_verbosity=3 mysqlx=OFF; }

# Encryption is on by default, with self-signed certificates that no other server would trust. The server
# would also sleep 10 s before stopping so that load balancers notice; drain has already notified ours.
cluster_options() { printf '%s\n' pxc_encrypt_cluster_traffic=OFF pxc_maint_transition_period=0; }

# The method must be in wsrep_sst_allowed_methods. The server creates an account for each transfer.
transfer_options() { printf '%s\n' wsrep_sst_method=xtrabackup-v2; }
transfer_script_options() { printf '%s\n' sst-syslog=-1; }

server_id_option() { :; } # Its GTIDs have no server id.
init_file_option() { :; } # Dumps that lock get no exception from wsrep_sync_wait.

monitor_options() { :; } # This client uses TLS on a socket only on request.

# An SST is received here, inside the data directory, unless the user sets a tmpdir. The server's script fails
# if the directory exists, and a killed SST leaves it behind.
readonly transfer_dir=sst-xb-tmpdir
clear_transfer() { rm -rf "${data_dir:?}/$transfer_dir"; } # No server may be running.

# Prints the flavor of the data, unless it is ours.
foreign_flavor() { [[ ! -e $data_dir/aria_log_control ]] || printf 'MariaDB'; }

# Creates the server's system tables and our accounts in an empty directory. If that fails, it sets failure.
install_data() { # DIR
    local server
    server=$(program mysqld) || return 1
    as_mysql "$server" --defaults-file="$run_dir/my.cnf" --initialize-insecure --datadir="$1" --wsrep-provider=none \
        --skip-log-bin --default-time-zone=SYSTEM --log-error="$run_dir/install.log" >"$run_dir/install.out" 2>&1 || {
        failure="the server cannot make its data: $(last_errors "$run_dir/install.log" "$run_dir/install.out")"
        return 1
    }
    # root has no password yet, but only mysql and root can reach the socket. An init file would ignore
    # errors.
    run_setup_sql "$1" /dev/null "--default-time-zone=SYSTEM" time_zone_statements account_statements
}

# Runs the statements that the functions print on a temporary server. If that fails, it sets failure.
run_setup_sql() { # DIR PASSWORD_FILE OPTION FUNCTION...
    local part sql_file=$run_dir/founding.sql status
    (umask 077 && : >"$sql_file") || return 1
    for part in "${@:4}"; do
        "$part" >>"$sql_file" || return 1
    done
    start_setup_server "$1" "$2" "$3" || return 1
    init_client mysql <"$sql_file" 2>"$run_dir/client.err"
    status=$?
    rm -f "$sql_file"
    stop_setup_server && ((status == 0)) && return
    failure="the accounts could not be created: $(last_errors "$run_dir/client.err")"
    return 1
}

# One name in the system's files is longer than its column (MySQL's bug 20545), so it is replaced.
time_zone_statements() {
    local tool
    tool=$(program mysql_tzinfo_to_sql) || return 0
    { "$tool" /usr/share/zoneinfo 2>/dev/null || :; } | sed 's/Local time zone must be set--see zic manual page/FCTY/'
}

# The account mysql closes sessions, including root's, so it needs SYSTEM_USER. Socket authentication needs a
# plugin that is not loaded, so it has the monitor's password, which never changes.
account_statements() {
    local root monitor
    root=$(sql_text "$secrets_dir/galera_root_password")
    monitor=$(sql_text "$secrets_dir/galera_monitor_password")
    cat <<-SQL
		CREATE USER IF NOT EXISTS root@localhost;
		GRANT ALL PRIVILEGES ON *.* TO root@localhost WITH GRANT OPTION;
		DROP USER IF EXISTS root@'%', galera_swarm_monitor@localhost, galera_swarm_monitor@'127.0.0.1', mysql@localhost;
		CREATE USER root@'%' IDENTIFIED BY $root;
		GRANT ALL PRIVILEGES ON *.* TO root@'%' WITH GRANT OPTION;
		CREATE USER galera_swarm_monitor@localhost IDENTIFIED BY $monitor;
		CREATE USER galera_swarm_monitor@'127.0.0.1' IDENTIFIED BY $monitor;
		CREATE USER mysql@localhost IDENTIFIED BY $monitor;
		GRANT PROCESS, CONNECTION_ADMIN, SYSTEM_USER ON *.* TO mysql@localhost;
		ALTER USER root@localhost IDENTIFIED BY $root ACCOUNT UNLOCK;
	SQL
}

# Makes a dump loadable: refuses the accounts and system tables of any other server, removes the source's
# GTIDs, and removes the first line of a MariaDB dump, which this client cannot parse. The dump's text is on
# stdin.
adapt_dump() { # FILE
    # shellcheck disable=SC2016 # The backticks are MySQL's quotes.
    LC_ALL=C sed -E '1s,^/\*M!999999\\- .*,,
        s/^SET @@(GLOBAL\.GTID_PURGED=.*|SESSION\.SQL_LOG_BIN= 0);$//
        /^SET @@GLOBAL\.GTID_PURGED=/,/;$/s/.*//
        s/^USE `mysql`;$/'"$foreign_accounts_error/"
}

# Recreates our accounts, and runs the statements that the functions print. If that fails, it sets failure.
# --skip-grant-tables allows the login; the first statement, FLUSH PRIVILEGES, enables accounts again.
recreate_accounts() { # DIR FUNCTION...
    run_setup_sql "$1" "$secrets_dir/galera_root_password" --skip-grant-tables flush_statement account_statements "${@:2}"
}

flush_statement() { printf 'FLUSH PRIVILEGES;\n'; }
