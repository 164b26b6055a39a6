# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# The server's own tables (the database mysql) are those of one line of releases, such as 10.11. A server of a newer line runs
# on them, but lacks what they lack, until mariadb-upgrade has put them right. Each member does that for itself, by statements
# that are not replicated: the others may still run the older server.
#
# Whether they fit is in the data itself, since that may come from another member: a table's file has the version of the
# server that last made or checked it, and as long as an upgrade is not done there is a table that says so.
#
# $run_dir/tables tells whoever gives the next member its server:  fit | behind | failed TRIES REASON

readonly unfinished=galera_swarm_upgrade # in the database mysql

tables_line() { # of the server that they were made or checked by
    local version
    version=$(od -An -tu4 -j51 -N4 "$data_dir/mysql/global_priv.frm" 2>/dev/null) && printf '%d' "$((version / 100))"
}

tables_fit() {
    [[ ! -e $data_dir/mysql/$unfinished.frm && $(tables_line) == "$(server_line)" ]]
}

# As soon as the data is there, and before the server calls itself Synced.
see_tables() {
    [[ ! -e $run_dir/tables ]] || return 0
    if tables_fit; then note "$run_dir/tables" fit; else note "$run_dir/tables" behind; fi
}

# The swarm goes on to the next member once this is noted (health).
note_synced() {
    local told
    read_note "$run_dir/tables" fit
    [[ $told != fit ]] || note "$run_dir/once_synced" yes
}

# Beside the server, until it is done or the server ends. Who was a donor or without quorum meanwhile becomes Primary once
# more: one after another, since each run of mariadb-upgrade would take the other one's account away.
renew_tables() {
    local told tries=0 turn
    exec {turn}>"$run_dir/upgrade.lock" && take_lock "$turn"
    see_tables
    while read_note "$run_dir/tables" && [[ $told != fit ]] && kill -0 "$server_pid" 2>/dev/null; do
        if upgrade_tables; then
            say "The system tables are upgraded to $(noted "$run_dir/server")"
            note "$run_dir/tables" fit
            read_note "$run_dir/status"
            [[ $told != "synced yes "* ]] || note_synced
            return
        fi
        report upgrade-failed "Cannot upgrade the system tables: $failure"
        # Once may be the fault of a statement of another member that met it.
        ((++tries < 3)) || note "$run_dir/tables" "failed $tries ${failure//$'\n'/; }"
        pause "$((tries < 3 ? 3 : 20))"
    done
}

upgrade_tables() { # sets failure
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

report_phases() { # (the output of mariadb-upgrade on stdin)
    local line
    while IFS= read -r line; do
        [[ $line != 'Phase '* ]] || report upgrade-progress "mariadb-upgrade: phase ${line#Phase }"
    done
}

# mariadb-upgrade has an account of its own: it cannot pass on a password with quotes, as root's may be.
begin_upgrade() {
    locally <<-SQL
		CREATE TABLE IF NOT EXISTS mysql.$unfinished (i INT PRIMARY KEY) ENGINE = InnoDB
		    COMMENT = 'galera-swarm: an upgrade of this database is under way';
		CREATE OR REPLACE USER galera_swarm_upgrade@localhost IDENTIFIED BY '$password';
		GRANT ALL PRIVILEGES ON *.* TO galera_swarm_upgrade@localhost WITH GRANT OPTION;
	SQL
}

# A full check is what surely marks a table as one of this release.
end_upgrade() {
    locally <<-SQL
		CHECK TABLE mysql.global_priv;
		DROP USER galera_swarm_upgrade@localhost;
		DROP TABLE mysql.$unfinished;
	SQL
}

locally() { # (statements on stdin) as root, and without a word to the other members
    client_config "$run_dir/login" root "$secrets_dir/galera_root_password" &&
        { printf 'SET SESSION wsrep_on = OFF, sql_log_bin = OFF, slow_query_log = OFF;\n' && cat; } |
        as_mysql "$client" --defaults-file="$run_dir/login"
}
