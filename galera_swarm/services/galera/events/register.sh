# shellcheck shell=bash
# Scheduled events (CREATE EVENT) run on one member, the runner. A small replicated table, the register, records
# that member, the cluster-wide event_scheduler setting (the switch), and when each event last started. This
# file has the register's statements, and the session in which a member runs them.
# The table has three kinds of rows:
#   db  name      status              altered                  ran
#   ''  'runner'  its name, or -      when it was switched     the switch: 1 on, 0 off
#   ''  'wanted'  an older member that wants to take over
#   an event      the status that     when the user last       when it last started
#                 the user set        changed it
# The member that receives a statement records the event's status, because the others get every event as
# SLAVESIDE_DISABLED, whatever the user specified. They then correct their copies from the register.
#
# These functions share the locals of events_loop, which events.sh describes.
#
# The session's temporary table galera_swarm_seen has each event's status at the last poll. It reveals a
# change within the same second.
#
# In the SQL, e is an event on this server (local_events_sql in schedule.sh), s is its row in the register,
# and n its row in galera_swarm_seen. r and w are the rows 'runner' and 'wanted'.

readonly register=mysql.galera_swarm_events
readonly max_catch_up=600   # A due time that was missed by more seconds is skipped, as after any downtime.
# The member that received a statement has this many seconds to record the event's status.
readonly status_record_timeout=3

create_register_sql() {
    cat <<-SQL
		CREATE TABLE IF NOT EXISTS $register (db VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_bin NOT NULL,
		    name VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_general_ci NOT NULL, status VARCHAR(64) NOT NULL,
		    altered BIGINT NOT NULL, ran BIGINT NOT NULL, PRIMARY KEY (db, name)) ENGINE = InnoDB
		    COMMENT = 'galera-swarm: which member runs events, and how far it is';
		INSERT IGNORE INTO $register VALUES ('', 'runner', '-', UNIX_TIMESTAMP(), $([[ $scheduler_setting == ON ]] && printf 1 || printf 0));
	SQL
}

# These fill galera_swarm_seen, from the server's events or from the register.
readonly snapshot_events_sql="REPLACE INTO mysql.galera_swarm_seen SELECT db, name, status FROM ($local_events_sql) e;"
readonly snapshot_register_sql="REPLACE INTO mysql.galera_swarm_seen SELECT db, name, status FROM $register WHERE db <> '';"

# Writes to the register that read the server's events commit in a statement of their own. With autocommit,
# they would hold the table lock on mysql.event while they wait for their turn to commit; an earlier DROP
# DATABASE or ALTER EVENT needs that lock, and Galera does not resolve this deadlock. Unlike BEGIN, this
# setting outlasts a rollback.
readonly begin_writes="SET autocommit = 0;" commit_writes="COMMIT; SET autocommit = 1;"

# Records the events that users changed on this member since the last poll. SLAVESIDE_DISABLED means changed
# elsewhere.
readonly record_statuses_sql="$begin_writes
    INSERT INTO $register SELECT e.* FROM ($local_events_sql) e LEFT JOIN $register s ON s.db = e.db AND s.name = e.name
        LEFT JOIN mysql.galera_swarm_seen n ON n.db = e.db AND n.name = e.name
        WHERE e.status <> 'SLAVESIDE_DISABLED' AND (s.name IS NULL OR e.altered > s.altered
            OR (e.altered = s.altered AND n.status <> e.status))
        ON DUPLICATE KEY UPDATE status = VALUES(status), altered = VALUES(altered), ran = GREATEST($register.ran, VALUES(ran));
    $snapshot_events_sql $commit_writes"

# Records which events the runner has started, and removes dropped events.
readonly record_starts_sql="$begin_writes
    UPDATE $register s JOIN ($local_events_sql) e ON s.db = e.db AND s.name = e.name SET s.ran = e.ran WHERE e.ran > s.ran;
    DELETE FROM $register WHERE db <> '' AND (db, name) NOT IN (SELECT e.db, e.name FROM ($local_events_sql) e);
    $commit_writes"

# Returns one row: the tag 'register', this server's event_scheduler, the runner, the switch, the member that
# wants to take over, and the number of events whose status here has yet to follow the register.
readonly read_register_sql="
    SELECT 'register', @@global.event_scheduler, r.status, r.ran, COALESCE(w.status, '-'),
        (SELECT COUNT(*) FROM ($local_events_sql) e LEFT JOIN $register s ON s.db = e.db AND s.name = e.name
            WHERE e.status <> COALESCE(s.status, '') AND (s.altered >= e.altered OR e.status = 'SLAVESIDE_DISABLED'))
        FROM $register r LEFT JOIN $register w ON w.db = '' AND w.name = 'wanted' WHERE r.db = '' AND r.name = 'runner';"

# The previous runner's clock may be ahead, so it may have served a due time that is still in our future.
readonly await_clock_sql="
    DO SLEEP((SELECT GREATEST(0, LEAST(5, MAX(ran) - UNIX_TIMESTAMP(NOW(6)))) FROM $register WHERE db <> ''));"

switch_scheduler_sql() { # ON | OFF
    local to=0
    [[ $1 != ON ]] || to=1
    printf '%s\n' "UPDATE $register SET altered = IF(ran = $to, altered, UNIX_TIMESTAMP()), ran = $to
        WHERE db = '' AND name = 'runner';"
}

# One session serves all polls, since starting a client would cost more than the queries. It overrides
# settings with which COMMIT would end it, or a write would replicate in the middle of a statement (see
# begin_writes).
open_events_session() {
    local client status
    client=$(program mariadb mysql) || return 1
    rm -f "$run_dir/events.in"
    mkfifo "$run_dir/events.in" &&
        client_config "$run_dir/events.cnf" root "$secrets_dir/galera_root_password" || return 1
    exec {events_out}< <(as_mysql "$client" --defaults-file="$run_dir/events.cnf" --connect-timeout=4 \
        --default-character-set=utf8mb4 --unbuffered --force -NB <"$run_dir/events.in" 2>&1)
    exec {events_in}>"$run_dir/events.in"
    run_events_sql "SET SESSION time_zone = '+00:00', lock_wait_timeout = 5, sql_mode = '', completion_type = 0;
        SET SESSION wsrep_trx_fragment_size = 0;
        SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED;
        CREATE TEMPORARY TABLE mysql.galera_swarm_seen (db VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_bin,
            name VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_general_ci, status VARCHAR(64), PRIMARY KEY (db, name));"
    status=$?
    rm -f "$run_dir"/events.{in,cnf}
    return "$status"
}

close_events_session() {
    [[ -n $events_in ]] || return 0
    exec {events_in}>&- {events_out}<&-
    events_in="" events_out=""
}

# Sets answer to the statements' output, and logs SQL errors. It returns 1 if the server does not answer.
run_events_sql() { # STATEMENTS
    local line
    [[ -n $events_in ]] || open_events_session || { interval=5 && return 1; }
    answer=""
    ((++request_id))
    if printf '%s\n%s\n' "$1" "SELECT 'answered', $request_id;" >&"$events_in"; then
        while IFS= read -r -t 20 line <&"$events_out"; do
            [[ $line != answered$'\t'"$request_id" ]] || return 0
            answer+=$line$'\n'
            [[ $line != ERROR* && $line != trouble* ]] || log_event_error "$line"
        done
    fi
    close_events_session
    return 1
}

# Logs an error, unless it repeats the last one.
log_event_error() { # LINE
    local error_text=$1
    [[ ! $1 =~ ^(ERROR\ [^:]*)\ at\ line\ [0-9]+(:.*) ]] || error_text=${BASH_REMATCH[1]}${BASH_REMATCH[2]}
    case $error_text in
    # A conflict or a loss of quorum is expected.
    'ERROR 1213 '* | 'ERROR 1047 '* | *'Not connected to Primary'*) return ;;
    "$last_error") return ;;
    'ERROR 1045 '*) say "No event runs on this member until root@localhost has the stack's root password" ;;
    esac
    say "Event coordination failed: $error_text"
    last_error=$error_text
}
