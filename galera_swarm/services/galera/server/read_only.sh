# shellcheck shell=bash
# The whole cluster is read-only while the table mysql.galera_swarm_read_only exists: it replicates from
# another server, or has handed over to its standby. Galera does not replicate read_only, so each member
# follows the table itself, from its start on.
#
# read_only_table is that table's definition file. read_only_file exists while this script is the one that has
# set read_only. It holds "starting" if the server started that way, and then "on".
#
# From member.sh: `note` writes a state file and `noted` prints its first line. read_note and read_phase
# return their text in `result`. State files are in memory (run_dir).

# These accounts ignore read_only, and so are demoted. The galera_swarm accounts are exempt: the agents keep
# writing, and an upgrade's account exists on one member only. This and `demoted` are "TABLE WHERE CONDITION"
# for for_each_account.
readonly privileged="mysql.global_priv WHERE User NOT LIKE 'galera\\_swarm%'
    AND CONCAT('''', User, '''@''', Host, '''') IN
    (SELECT grantee FROM information_schema.user_privileges WHERE privilege_type = 'READ_ONLY ADMIN')"
# A grant on a database that does not exist marks the accounts that get READ_ONLY ADMIN back. Unlike a row
# in a table, it follows RENAME USER and DROP USER.
readonly demotion_grant="SHOW VIEW ON \`galera-swarm-demoted\`.*"
readonly demoted="mysql.db WHERE Db = 'galera-swarm-demoted'"

# Prints the option with which the server starts read-only, if it must. A joiner gets the table only with its
# IST or SST, so it relies on its peers' answers. With a single writer, only the supervisor switches it off.
read_only_option() {
    rm -f "$read_only_file"
    if [[ -e $read_only_table ]] || grep -qs ' read_only=yes' "$run_dir/answers"; then
        note "$read_only_file" starting
    elif ! has_single_writer; then
        return 0
    fi
    printf -- --read-only=ON
}

# Prints the statement that follows each change of read_only.
osu_method_statement() { cat "$program_dir/galera_swarm/services/supervisor/osu_method.sql"; }

# Runs in the background, and keeps the server in line with the table. A new epoch means a new server process.
read_only_loop() {
    local result checked_epoch="" due=0 was_primary="" interval=0.2
    # Without a binary log, a cluster is neither a replica nor a source, but it may have been one.
    grep -qs wsrep_gtid_mode "$config_dir/conf.d/50-user.cnf" || interval=2
    while pause "$interval"; do
        read_phase
        if [[ $result != primary ]]; then
            # Another member takes over the replication, so this one must not resume it when it returns.
            [[ $result != nonprimary || -z $was_primary || ! -e $read_only_table ]] || as_supervisor 'STOP SLAVE' 5
            was_primary=""
            continue
        fi
        was_primary=yes
        read_note "$run_dir/epoch"
        if [[ -e $read_only_table ]]; then
            # This is repeated for accounts that are created meanwhile.
            [[ $read_only_table -nt $read_only_file ]] || ((SECONDS >= due)) || continue
            if refuse_writes; then due=$((SECONDS + 15)); else due=0; fi
        elif [[ -e $read_only_file ]]; then
            accept_writes && due=0
        elif [[ $result != "$checked_epoch" ]] && ((SECONDS >= due)); then
            checked_epoch=$result
            # The data may be restored from a read-only time, or have the role of an earlier release.
            if grep -qsE 'galera-swarm-demoted|galera_swarm_writer' "$data_dir"/mysql/{db,global_priv}.MAD; then
                accept_writes || checked_epoch="" due=$((SECONDS + 15))
            fi
        fi
    done
}

# Accounts that ignore read_only lose that privilege. Sessions keep their initial privileges, so they are
# closed. The member's row shows a standby that it has stopped writing.
refuse_writes() {
    local is_new=0
    [[ -e $read_only_file ]] || { is_new=1 && say "The cluster is now read-only; closing client sessions"; }
    note "$read_only_file" on
    as_local_root <<-SQL || { pause 0.5 && return 1; }
		BEGIN NOT ATOMIC
		    DECLARE CONTINUE HANDLER FOR 1094, 1141 BEGIN END; -- the session has ended; another member was faster
		    IF @@global.event_scheduler = 'ON' THEN SET GLOBAL event_scheduler = OFF; END IF;
		    $(for_each_account "$privileged")
		        EXECUTE IMMEDIATE CONCAT('GRANT $demotion_grant TO ', cursor_row.account);
		        EXECUTE IMMEDIATE CONCAT('REVOKE READ_ONLY ADMIN ON *.* FROM ', cursor_row.account);
		    END FOR;
		    IF $is_new OR @@global.read_only IN (0, 'OFF') THEN
		        FOR cursor_row IN (SELECT id FROM information_schema.processlist WHERE id <> CONNECTION_ID() AND user <> 'system user'
		                AND command <> 'Binlog Dump' AND (host LIKE '%:%' OR command = 'Connect')) DO
		            KILL CONNECTION cursor_row.id;
		        END FOR;
		        SET GLOBAL read_only = ON;
		    END IF;
		    $(osu_method_statement);
		    INSERT IGNORE INTO mysql.galera_swarm_read_only VALUES (CONCAT('member ', @@wsrep_node_name), '');
		    $(replace_role)
		END //
	SQL
}

# Undoes refuse_writes. It switches read_only off only if this script has switched it on. A single writer's
# supervisor does that once read_only_file is gone.
accept_writes() {
    local is_ours=0
    [[ ! -e $read_only_file ]] || has_single_writer || is_ours=1
    as_local_root <<-SQL || { pause 0.5 && return 1; }
		BEGIN NOT ATOMIC
		    DECLARE CONTINUE HANDLER FOR 1141 BEGIN END; -- another member was faster
		    IF $is_ours THEN SET GLOBAL read_only = OFF; END IF;
		    $(osu_method_statement);
		    $(replace_role)
		    $(for_each_account "$demoted")
		        EXECUTE IMMEDIATE CONCAT('GRANT READ_ONLY ADMIN ON *.* TO ', cursor_row.account);
		        EXECUTE IMMEDIATE CONCAT('REVOKE $demotion_grant FROM ', cursor_row.account);
		    END FOR;
		END //
	SQL
    [[ $(noted "$read_only_file") != on ]] || say "The cluster accepts writes again"
    # The file stays until the health check has polled again.
    ((!is_ours)) || pause 1.5
    rm -f "$read_only_file" && wake_supervisor
}

# Releases up to 0.5.0 marked the accounts with a role. While any role exists, MariaDB lets every login alter
# accounts on the other members (docs/explanation/security.md).
replace_role() {
    cat <<-SQL
		IF EXISTS (SELECT 1 FROM mysql.global_priv WHERE User = 'galera_swarm_writer' AND Host = '') THEN
		    $(for_each_account "mysql.roles_mapping WHERE Role = 'galera_swarm_writer' AND Host <> ''")
		        EXECUTE IMMEDIATE CONCAT('GRANT ', IF(cursor_row.account = '''galera_swarm_agent''@''%''',
		            'READ_ONLY ADMIN ON *.*', '$demotion_grant'), ' TO ', cursor_row.account);
		    END FOR;
		    DROP ROLE IF EXISTS galera_swarm_writer;
		END IF;
	SQL
}

# Prints the head of a loop over accounts. The first member of the view gets a head start, because a statement
# that fails after another member has run it makes the whole cluster vote on the error. A member waits 3 s for
# each one before it in the view, up to 12 s, or until no account is left. The loop's variable
# cursor_row.account is the quoted account name.
for_each_account() { # "TABLE WHERE CONDITION"
    local accounts="$1 AND (User, Host) <> ('root', 'localhost')"
    cat <<-SQL
		SELECT 60 * LEAST(4, variable_value + 0) INTO @head_start FROM information_schema.global_status
		    WHERE variable_name = 'WSREP_LOCAL_INDEX';
		WHILE @head_start > 0 AND EXISTS (SELECT 1 FROM $accounts) DO
		    SET @head_start = @head_start - 1 + SLEEP(0.05);
		END WHILE;
		FOR cursor_row IN (SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) AS account FROM $accounts) DO
	SQL
}

# Runs the statements on stdin, each of which ends in two slashes. A full server keeps one connection for this
# account.
as_local_root() {
    local client login=$run_dir/read-only.cnf output
    client=$(program mariadb mysql) && client_config "$login" root "$secrets_dir/galera_root_password" || return 1
    monitor_options >>"$login"
    output=$(as_mysql timeout 30 "$client" --defaults-file="$login" --host=localhost --connect-timeout=2 --default-character-set=utf8mb4 \
        --delimiter=// --init-command="SET sql_mode = '', lock_wait_timeout = 3, wsrep_sync_wait = 0, wsrep_OSU_method = TOI" 2>&1) && rm -f "$login" && return
    rm -f "$login"
    say "Cannot switch read_only: ${output##*$'\n'}"
    return 1
}
