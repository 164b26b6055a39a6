# shellcheck shell=bash
# The system tables (the database mysql) belong to one release series, such as 10.11. A newer server runs on
# them, but lacks some features until mariadb-upgrade has run. Each member upgrades its own tables without
# replicating the statements, since the others may still run the older server.
#
# The state of the upgrade is read from the data, which may come from another member: a table's file records
# the server version that last created or checked it, and a marker table exists while an upgrade is
# unfinished.
#
# The file `tables` in run_dir has the state for a rolling upgrade: "fit" (no upgrade is needed), "behind"
# (one is due or running) or "failed TRIES REASON".
#
# From member.sh: `note` writes a state file and `noted` prints its first line. read_note reads such a file
# into `result`. State files are in memory (run_dir).

readonly upgrade_marker_table=galera_swarm_upgrade # It is in the database mysql.

# Prints the release series that last created or checked the system tables, such as 1011 for 10.11. A .frm
# file has the server's version at byte 51.
system_tables_series() {
    local version
    version=$(od -An -tu4 -j51 -N4 "$data_dir/mysql/global_priv.frm" 2>/dev/null) && printf '%d' "$((version / 100))"
}

are_tables_current() {
    [[ ! -e $data_dir/mysql/$upgrade_marker_table.frm && $(system_tables_series) == "$(server_series)" ]]
}

# Records whether the tables need an upgrade. This is called as soon as the data is present, before the server
# reports Synced.
check_system_tables() {
    [[ ! -e $run_dir/tables ]] || return 0
    if are_tables_current; then note "$run_dir/tables" fit; else note "$run_dir/tables" behind; fi
}

# Writes `once_synced` if the tables are fit. That makes the container's health check pass, and Swarm continue
# with the next member.
record_synced() {
    local result
    read_note "$run_dir/tables" fit
    [[ $result != fit ]] || note "$run_dir/once_synced" yes
}

# Runs in the background until the upgrade is done or the server exits. A member that becomes Primary again
# (after donating or losing quorum) starts another run. The lock keeps two runs from dropping each other's
# account.
upgrade_tables_until_done() {
    local result tries=0 lock
    exec {lock}>"$run_dir/upgrade.lock" && take_lock "$lock"
    check_system_tables
    while read_note "$run_dir/tables" && [[ $result != fit ]] && kill -0 "$server_pid" 2>/dev/null; do
        if upgrade_tables; then
            say "The system tables are upgraded to $(noted "$run_dir/server")"
            note "$run_dir/tables" fit
            read_note "$run_dir/status"
            [[ $result != "synced yes "* ]] || record_synced
            return
        fi
        report upgrade-failed "Cannot upgrade the system tables: $failure"
        # A single failure may come from a conflict with another member's statement.
        ((++tries < 3)) || note "$run_dir/tables" "failed $tries ${failure//$'\n'/; }"
        pause "$((tries < 3 ? 3 : 20))"
    done
}

# Runs mariadb-upgrade once, and sets failure. The functions that it calls read its locals client and
# password.
upgrade_tables() {
    local client upgrade login=$run_dir/upgrade.cnf status password
    failure="this image has no mariadb-upgrade"
    client=$(program mariadb mysql) && upgrade=$(program mariadb-upgrade mysql_upgrade 2>/dev/null) || return 1
    password=Up-1$(new_id)
    say "Upgrading the system tables to $(noted "$run_dir/server")"
    begin_upgrade >"$run_dir/upgrade.out" 2>&1 && (umask 077 && printf '%s\n' "$password" >"$run_dir/upgrade.word") &&
        client_config "$login" galera_swarm_upgrade "$run_dir/upgrade.word" &&
        as_mysql "$upgrade" --defaults-file="$login" --tmpdir="$run_dir" --force 2>&1 | tee -a "$run_dir/upgrade.out" |
        report_phases && end_upgrade >>"$run_dir/upgrade.out" 2>&1
    status=$?
    failure=$(last_errors "$run_dir/upgrade.out")
    rm -f "$run_dir"/{login,upgrade.cnf,upgrade.word}
    return "$status"
}

# Reports the progress from the output of mariadb-upgrade on stdin.
report_phases() {
    local line
    while IFS= read -r line; do
        [[ $line != 'Phase '* ]] || report upgrade-progress "mariadb-upgrade: phase ${line#Phase }"
    done
}

# mariadb-upgrade has an account of its own: it cannot pass on a password with quotes, as root's may be.
begin_upgrade() {
    run_unreplicated <<-SQL
		CREATE TABLE IF NOT EXISTS mysql.$upgrade_marker_table (i INT PRIMARY KEY) ENGINE = InnoDB
		    COMMENT = 'galera-swarm: an upgrade of this database is under way';
		CREATE OR REPLACE USER galera_swarm_upgrade@localhost IDENTIFIED BY '$password';
		GRANT ALL PRIVILEGES ON *.* TO galera_swarm_upgrade@localhost WITH GRANT OPTION;
	SQL
}

# Rebuilding a table stamps it with this release. A check would not, on a read-only server.
end_upgrade() {
    run_unreplicated <<-SQL
		ALTER TABLE mysql.global_priv FORCE;
		DROP USER galera_swarm_upgrade@localhost;
		DROP TABLE mysql.$upgrade_marker_table;
	SQL
}

# Runs the statements on stdin as root, without replicating them.
run_unreplicated() {
    client_config "$run_dir/login" root "$secrets_dir/galera_root_password" &&
        { printf 'SET SESSION wsrep_on = OFF, sql_log_bin = OFF, slow_query_log = OFF;\n' && cat; } |
        as_mysql "$client" --defaults-file="$run_dir/login"
}
