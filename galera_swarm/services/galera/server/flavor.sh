# shellcheck shell=bash
# This file has everything that is specific to MariaDB: server options, the creation of data and accounts,
# position recovery, and the loading of other servers' dumps. Another Galera flavor replaces this file.

readonly recovery_options=(--wsrep-recover --wsrep-on=ON --wsrep-cluster-address=gcomm:// --disable-log-error
    --skip-networking --innodb-buffer-pool-dump-at-shutdown=OFF --innodb-buffer-pool-load-at-startup=OFF)
readonly setup_options=(--wsrep-on=OFF --wsrep-provider=none --skip-networking --skip-log-bin --expire-logs-days=0
    --event-scheduler=OFF --innodb-buffer-pool-dump-at-shutdown=OFF)
# These options apply while the system tables are created, when some options in the user's file cannot work
# yet.
readonly install_options=(--default-time-zone=SYSTEM --enforce-storage-engine= --skip-log-bin --expire-logs-days=0)
# The extra port has its own connections: for the agents, and for our scripts when clients have used up theirs
# (services/supervisor/polling/client.py).
readonly extra_port=3316
readonly scheduler_default=OFF # This is the server's default for event_scheduler.

# Prints defaults that the user's files may override. Other members run a DDL statement with the global
# settings and all privileges, not those of the client's session. The options from
# log_bin_trust_function_creators on give common statements the same outcome there (docs/reference/member.md).
# With two threads, a donor reads one file while it sends another. Galera replicates only InnoDB's rows, so
# wsrep_mode refuses to create other tables (STRICT_REPLICATION), and to write to those that exist.
default_options() {
    cat <<-OPTIONS
		[client-server]
		socket=$socket
		[sst]
		backup-threads=2
		[mysqld]
		innodb_flush_log_at_trx_commit=1
		innodb_buffer_pool_size=${GALERA_BUFFER_POOL_MB:-128}M
		max_connections=${GALERA_MAX_CONNECTIONS:-200}
		extra_max_connections=50
		wsrep_slave_threads=${GALERA_APPLIERS:-4}
		${GALERA_REDO_LOG_MB:+innodb_log_file_size=${GALERA_REDO_LOG_MB}M}
		${GALERA_OPEN_TABLES:+table_open_cache=$GALERA_OPEN_TABLES}
		${GALERA_TABLE_DEFINITIONS:+table_definition_cache=$GALERA_TABLE_DEFINITIONS}
		key_buffer_size=8M
		aria_pagecache_buffer_size=32M
		log_bin_trust_function_creators=ON
		system_versioning_alter_history=KEEP
		innodb_strict_mode=OFF
		automatic_sp_privileges=OFF
		loose_wsrep_mode=STRICT_REPLICATION,DISALLOW_LOCAL_GTID
	OPTIONS
    # Keepalives free the sessions and locks of a dead client after 20 s; the kernel's default is over two
    # hours.
    printf '%s\n' tcp_keepalive_time=10 tcp_keepalive_interval=2 tcp_keepalive_probes=5
    # Otherwise a session that first writes with wsrep_on=OFF, as the one for events does, puts checksums into
    # its later write sets. The other members cannot apply those, and vote this one out.
    [[ $(server_series) == - ]] || (($(server_series) < 1104)) || printf '%s\n' binlog_legacy_event_pos=ON
    performance_schema_options
}

# The performance schema tells init_file_option the name of a client's program, in about 2 MB. With
# queryStatistics it has statement digests too. Every other instrument costs time and memory. A user who
# switches it on without that key gets MariaDB's own sizes.
performance_schema_options() {
    if [[ -n ${GALERA_QUERY_STATISTICS-} ]]; then
        printf 'performance_schema%s\n' '_instrument=%=OFF' '_instrument=statement/%=ON' _digests_size=2000
    elif grep -qsiE '^\s*(loose.)?performance.schema\s*(=\s*.?(on|1|true).?)?\s*(#.*)?$' "$config_dir/conf.d/50-user.cnf"; then
        return 0
    else
        printf 'performance_schema%s\n' '_instrument=%=OFF' _digests_size=0 _max_statement_stack=1 \
            _max_{cond,file,mutex,rwlock,socket,stage,statement,memory}_classes=0 _max_{sql_text,digest}_length=0
    fi
    printf 'performance_schema%s\n' _{accounts,hosts,users}_size=0 \
        _events_{waits,stages,statements,transactions}_history{,_long}_size=0 \
        _max_{cond,file,mutex,rwlock,socket,table,program,prepared_statements}_instances=0 \
        _max_{file_handles,table_handles,table_lock_stat,index_stat,metadata_locks}=0
}

# Prints the value that the option files give a server option. NAME has underscores.
configured() { # NAME
    my_print_defaults --defaults-file="$run_dir/my.cnf" --mysqld 2>/dev/null | sed -nE "s/^--(loose[-_])?${1//_/[-_]}=//p" | tail -n 1
}

# Prints the server id in the cluster's last GTID, as a joiner finds it: in InnoDB, or else in the binary log.
logged_server_id() {
    local domain
    domain=$(configured wsrep_gtid_domain_id)
    {
        (cd "$data_dir" && sed -nE "s/^${domain:-0}-([0-9]+)-.*/\1/p" "$(configured log_bin).state")
        sed -nE 's/.*Recovered position: .*,[0-9]+-([1-9][0-9]*)-.*/\1/p' "$run_dir/recovery.log"
    } 2>/dev/null | tail -n 1
}

# Prints the option with which a bootstrap continues the cluster's GTIDs after server_id has changed.
# Otherwise this member would count under the new id, and those that join by IST under the old one. The backup
# agents cannot align such members. Restored data (seqno 0) reaches all others by SST, so it takes the new id.
# Replication needs the configured id, so this appends its restoration to the statements of init_file_option.
# MariaDB refuses that change while wsrep_gtid_mode is on.
server_id_option() {
    local wanted logged
    [[ $action == bootstrap && $seqno != 0 ]] || return 0
    wanted=$(configured server_id) logged=$(logged_server_id)
    [[ $wanted =~ ^[0-9]+$ && -n $logged && $logged != "$wanted" ]] || return 0
    printf 'SET %s;\n' '@mode = @@wsrep_gtid_mode' 'GLOBAL wsrep_gtid_mode = OFF' "GLOBAL server_id = $wanted" \
        'GLOBAL wsrep_gtid_mode = @mode' >>"$run_dir/init.sql" && printf -- --server-id=%s "$logged"
}

# Prints the option for the statements that the server runs before it accepts clients.
#
# init_connect lets dumps and our monitors read without waiting for other members' commits: a dump would wait
# for the appliers that its own locks block, and a monitor must report a stalled member. It also makes the
# reader port's sessions on the writer read-only (supervisor/fallback.py). The user's init_connect runs
# afterwards. Ours is a SET, which also works without quorum or with an expired password. MariaDB skips
# init_connect for accounts with CONNECTION ADMIN.
#
# MariaDB replicates some statements before it sees that they write, such as CREATE PROCEDURE and SET
# PASSWORD. So those sessions, and all on a read-only member, get the method RSU, which wsrep_mode refuses
# first. That is such a member's global value too (osu_method.sql), so a replica's SQL thread needs its
# own.
#
# The last statements make our accounts need TLS exactly while this member has our certificate. Each member
# decides for itself, since an SST or a restore brings the accounts of a server that may differ in that. With
# a certificate from the user's my.cnf, @tls is NULL and nothing changes.
init_file_option() {
    cat >"$run_dir/init.sql" <<-SQL && printf -- --init-file=%s "$run_dir/init.sql"
		SET SESSION sql_mode = '', wsrep_on = OFF, sql_log_bin = OFF;
		SET @is_reader = 'IS_USED_LOCK(CONCAT(''galera-swarm-reader-'', CONNECTION_ID())) IS NOT NULL';
		SET @read_only = (SELECT MIN(variable_name) FROM information_schema.system_variables
		    WHERE variable_name IN ('transaction_read_only', 'tx_read_only'));
		SET GLOBAL init_connect = CONCAT_WS('; ', CONCAT('SET wsrep_sync_wait = IF(USER() REGEXP ''^(swarm_monitoring|galera_swarm_monitor)@'' OR EXISTS ',
		    '(SELECT 1 FROM performance_schema.session_account_connect_attrs WHERE processlist_id = CONNECTION_ID() ',
		    'AND attr_name = ''program_name'' AND attr_value IN (''mysqldump'', ''mydumper'')), 0, @@wsrep_sync_wait), ',
		    @read_only, ' = @@', @read_only, ' OR ', @is_reader, ', ',
		    'wsrep_OSU_method = IF((CONCAT(@@read_only) NOT IN (''0'', ''OFF'') OR ', @is_reader, ') ',
		    'AND FIND_IN_SET(''DISALLOW_LOCAL_GTID'', @@wsrep_mode), ''RSU'', @@wsrep_OSU_method)'),
		    IF(LENGTH(@@init_connect), @@init_connect, NULL));
		SET GLOBAL init_slave = CONCAT_WS('; ', 'SET wsrep_OSU_method = TOI', IF(LENGTH(@@init_slave), @@init_slave, NULL));
		$(cat "$program_dir/galera_swarm/services/supervisor/osu_method.sql");
		SET @tls = IF(@@ssl_cert LIKE '/dev/shm/galera-swarm/%', 'SSL', IF(LENGTH(@@ssl_cert), NULL, 'NONE'));
		SET @alter = (SELECT CONCAT('ALTER USER ', GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host)), ' REQUIRE ', @tls)
		    FROM mysql.global_priv WHERE User IN ('root', 'galera_swarm_agent', 'swarm_monitoring') AND Host <> 'localhost'
		    AND IF(JSON_VALUE(Priv, '$.ssl_type') > 0, 'SSL', 'NONE') <> @tls);
		EXECUTE IMMEDIATE COALESCE(@alter, 'DO 0');
	SQL
}

# These functions print options that override the user's, in addition to those of all flavors. The listed
# directories are not databases.
server_options() { printf '%s\n' ignore_db_dirs=.galera-swarm ignore_db_dirs=lost+found "extra_port=$extra_port" performance_schema=ON; }
cluster_options() { printf '%s\n' wsrep_on=ON; }
transfer_options() { printf '%s\n' wsrep_sst_method=galera_swarm wsrep_sst_auth=mysql:; }
# From 11.4 on, the donor's mariadb-backup would refuse its own server once the certificate has expired.
transfer_script_options() {
    printf '%s\n' '[mariabackup]' loose-ssl-verify-server-cert=0 \
        '[sst]' sst-syslog=-1 sockopt=,pf=ip4,retry=120,interval=0.25
}

# Prints options for the client that polls the server. From 11.4 on, that client would negotiate TLS even on
# the socket, which would be most of a poll's cost. The socket satisfies require_secure_transport without TLS.
monitor_options() { printf '%s\n' skip-ssl; }

readonly transfer_dir=.sst # An SST is received here, inside the data directory.

# Removes the PID file of a killed SST before a start. The image's script would wait for a process with that
# PID and then give up, and in a new container another process often has it (wsrep_sst_common, check_pid).
clear_transfer() { rm -f "$data_dir/wsrep_sst.pid"; }

# Prints the flavor of the data, unless it is ours.
foreign_flavor() { [[ ! -e $data_dir/mysql.ibd ]] || printf 'MySQL 8'; }

# Creates the server's system tables and our accounts in an empty directory. If that fails, it sets failure.
install_data() { # DIR
    local install
    install=$(program mariadb-install-db mysql_install_db) || return 1
    "$install" --defaults-file="$run_dir/my.cnf" --datadir="$1" --user=mysql --skip-test-db --wsrep-on=OFF \
        --auth-root-authentication-method=normal "${install_options[@]}" --log-error="$run_dir/install.log" \
        >"$run_dir/install.out" 2>&1 || {
        failure="the server cannot make its data: $(last_errors "$run_dir/install.log" "$run_dir/install.out")"
        return 1
    }
    run_setup_sql "$1" time_zone_statements account_statements
}

# Runs the statements that the functions print. It uses --bootstrap, which stops at the first error and
# ignores privileges. After an error, it sets failure.
run_setup_sql() { # DIR FUNCTION...
    local dir=$1 part sql_file=$run_dir/founding.sql
    shift
    failure="the accounts could not be created"
    (umask 077 && : >"$sql_file") || return 1
    for part in "$@"; do
        "$part" >>"$sql_file" || return 1
    done
    if run_setup_server "$dir" --bootstrap "${install_options[@]}" --log-error="$run_dir/accounts.log" <"$sql_file"; then
        rm -f "$sql_file"
        return
    fi
    failure+=": $(last_errors "$run_dir/accounts.log")"
    return 1
}

# Prints the statements that load the time zones, or nothing if the image lacks the tool.
time_zone_statements() {
    local tool
    tool=$(program mariadb-tzinfo-to-sql mysql_tzinfo_to_sql) || return 0
    printf 'USE mysql;\n'
    # The tool warns about files that are not zones.
    "$tool" --skip-write-binlog /usr/share/zoneinfo 2>/dev/null || :
}

# Prints the statements that recreate our accounts, during the initial bootstrap and after the init scripts.
# The account mysql runs a donor's mariadb-backup and closes sessions. It has no password: only the server's
# system user can log in, on the socket. Only temporary servers run this. They get hashes, since a policy
# plugin may refuse a random or an unchanged password. root and galera_swarm_agent keep their grants of roles,
# such as a role that root has created in an init script.
account_statements() {
    local root monitor table ours="User IN ('', 'root', 'mysql') OR User LIKE 'galera\\_swarm%'"
    ours="($ours) AND User <> 'galera_swarm_writer'" # The supervisor replaces this role of old releases.
    root=$(sql_text "$secrets_dir/galera_root_password")
    monitor=$(sql_text "$secrets_dir/galera_monitor_password")
    for table in global_priv db tables_priv columns_priv procs_priv proxies_priv; do
        printf 'DELETE FROM mysql.%s WHERE %s;\n' "$table" "$ours"
    done
    cat <<-SQL
		DELETE FROM mysql.roles_mapping WHERE User NOT IN ('root', 'galera_swarm_agent') AND ($ours);
		DELETE FROM mysql.db WHERE User = 'PUBLIC' AND Db LIKE 'test%';
		FLUSH PRIVILEGES;
		SET GLOBAL strict_password_validation = OFF;
		SET @login = ' IDENTIFIED BY PASSWORD ''?'' PASSWORD EXPIRE NEVER';
		EXECUTE IMMEDIATE CONCAT('CREATE USER root@localhost', REPLACE(@login, '?', PASSWORD($root)));
		EXECUTE IMMEDIATE CONCAT('CREATE USER root@''%''', REPLACE(@login, '?', PASSWORD($root)));
		EXECUTE IMMEDIATE CONCAT('CREATE USER galera_swarm_agent@''%''', REPLACE(@login, '?', PASSWORD($root)));
		GRANT ALL PRIVILEGES ON *.* TO root@localhost WITH GRANT OPTION;
		GRANT ALL PRIVILEGES ON *.* TO root@'%', galera_swarm_agent@'%' WITH GRANT OPTION;
		INSERT INTO mysql.proxies_priv (Host, User, With_grant) VALUES ('localhost', 'root', 1);
		EXECUTE IMMEDIATE CONCAT('CREATE USER galera_swarm_monitor@localhost', REPLACE(@login, '?', PASSWORD($monitor)));
		EXECUTE IMMEDIATE CONCAT('CREATE USER galera_swarm_monitor@''127.0.0.1''', REPLACE(@login, '?', PASSWORD($monitor)));
		CREATE USER mysql@localhost IDENTIFIED VIA unix_socket PASSWORD EXPIRE NEVER;
		GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, REPLICATION SLAVE ADMIN ON *.* TO mysql@localhost;
		GRANT CONNECTION ADMIN ON *.* TO mysql@localhost;
		GRANT CREATE TEMPORARY TABLES ON mysql.* TO mysql@localhost;
	SQL
}

# ---- dumps of other servers --------------------------------------------------------------------------------

# Makes the dump on stdin loadable. In a MySQL dump, it renames collations to the names of MariaDB 11.4.5 and
# removes the source's GTIDs, with the line that would keep an import by `galera-swarm sql` out of the archive.
# Lines that begin with INSERT hold rows and stay unchanged. No line is deleted, since errors cite line
# numbers. In a dump of an older MariaDB, mysql.user is a table, where it is now a view.
# MySQL's own database `mysql` cannot be loaded, so the dump fails there with foreign_accounts_error
# (bootstrap/scripts.sh).
adapt_dump() { # FILE
    # shellcheck disable=SC2016 # The backticks are MySQL's quotes.
    if grep -aq '^-- MySQL dump ' < <(decompress "$1" 2>/dev/null | head -n 9); then
        LC_ALL=C sed -E '/^INSERT /b
            /utf8mb4_[a-z_]*0900_/{ s/utf8mb4_0900_bin/utf8mb4_nopad_bin/g; s/utf8mb4_0900_/utf8mb4_uca1400_nopad_/g
            '"$(printf 's/utf8mb4_%s_0900_/utf8mb4_uca1400_%s_nopad_/g;' "${languages_of_mysql[@]}")"' }
            s/^SET @@(GLOBAL\.GTID_PURGED=.*|SESSION\.SQL_LOG_BIN= 0);$//
            /^SET @@GLOBAL\.GTID_PURGED=/,/;$/s/.*//
            /^CHANGE REPLICATION SOURCE TO /{ s/REPLICATION SOURCE/MASTER/; s/SOURCE_/MASTER_/g; }
            s/^USE `mysql`;$/'"$foreign_accounts_error/"
    else
        LC_ALL=C sed '/^USE `mysql`;$/,/^USE /s/^DROP TABLE IF EXISTS `user`;$/DROP VIEW IF EXISTS `user`; &/'
    fi
}
# These are pairs of a language in MySQL's collation names and the same in MariaDB's.
readonly languages_of_mysql=(cs czech da danish de_pb german2 eo esperanto es spanish es_trad spanish2 et estonian
    hr croatian hu hungarian is icelandic la roman lt lithuanian lv latvian pl polish ro romanian sk slovak sl slovenian
    sv swedish tr turkish vi vietnamese)

# A dump of all databases brings its server's accounts, perhaps in an older table format. This recreates ours,
# keeps the others, and runs the statements that the functions print. If that fails, it sets failure.
recreate_accounts() { # DIR FUNCTION...
    local zones=:
    if [[ -n $(find "$1/mysql" -name '*.frm' -newer "$run_dir/scripts.begun" -print -quit) ]]; then
        say "Initial bootstrap: the init scripts replaced system tables; repairing them"
        repair_system_tables "$1" || return 1
        zones=time_zone_statements
    fi
    run_setup_sql "$1" "$zones" account_statements "${@:2}" && : >"$run_dir/scripts.begun"
}

# Upgrades the system tables that an init script has replaced. If that fails, it sets failure. @older is true
# if the script brought mysql.user as a table. global_priv is then dropped, so that the upgrade builds it from
# that table.
repair_system_tables() { # DIR
    local upgrade status
    upgrade=$(program mariadb-upgrade mysql_upgrade) || return 1
    # The dump's server may not have known the time zone that the user's file names.
    start_setup_server "$1" "$secrets_dir/galera_root_password" --skip-grant-tables --default-time-zone=SYSTEM || return 1
    # Plugins belong to an installation: this image may lack them, and they may reject our passwords.
    init_client mysql >"$run_dir/upgrade.out" 2>&1 <<-SQL &&
		DELETE FROM plugin;
		SET @older = (SELECT COUNT(*) FROM information_schema.tables
		    WHERE table_schema = 'mysql' AND table_name = 'user' AND table_type = 'BASE TABLE');
		EXECUTE IMMEDIATE IF(@older, 'DROP TABLE IF EXISTS global_priv', 'DO 0');
	SQL
        "$upgrade" --defaults-file="$run_dir/home/.my.cnf" --upgrade-system-tables --force >>"$run_dir/upgrade.out" 2>&1
    status=$?
    stop_setup_server && ((status == 0)) && return
    failure="the system tables that the init scripts brought cannot be used: $(last_errors "$run_dir/upgrade.out")"
    return 1
}
