# shellcheck shell=bash
# Finds out which client sessions hold the member's memory, and ends the largest. guard_memory (memory.sh) calls
# track_memory_growth and kill_largest_sessions, and describes the locals that all these functions share. They
# run their SQL in one session that stays open.
#
# All sizes are in KiB. Functions named read_* return their text in `result`, unless they say otherwise.

# A condition on the process list. DDL that waits for its turn is already replicated: KILL would cancel it on
# this member alone.
readonly may_be_killed="IFNULL(state, '') NOT LIKE '%isolation'"

readonly own_accounts="'system user', 'event_scheduler', 'unauthenticated user', 'mysql', 'swarm_monitoring',
    'galera_swarm_agent', 'galera_swarm_monitor', 'galera_swarm_upgrade'"

# ---- which sessions use it ---------------------------------------------------------------------------------

readonly free_pool='(SELECT SUM(free_buffers) * @@innodb_page_size DIV 1024 FROM information_schema.innodb_buffer_pool_stats)'
readonly counted_memory='(SELECT SUM(memory_used) DIV 1024 FROM information_schema.processlist)'
readonly declare_growth="DECLARE pool_growth BIGINT DEFAULT GREATEST(0, COALESCE(@free_pool - $free_pool, 0));
    DECLARE counted_growth BIGINT DEFAULT GREATEST(0, COALESCE($counted_memory - @counted, 0));"
# This is what a row of the process list held at the baseline without the server counting it.
readonly held_before="COALESCE(CAST(JSON_VALUE(@uncounted, CONCAT('\$.\"', id, '\"')) AS SIGNED), 0)"

# The server does not count everything for its session: MEMORY tables and the values of expressions are
# missing. But the kernel counts the page faults of each thread. So growth that neither the buffer pool nor
# the server's counts explain is divided among the threads by their faults since a baseline. The baseline is
# renewed when the server has shrunk, and every five seconds unless memory is short or falls fast. That also
# keeps the guard's session open.
track_memory_growth() {
    local thread
    local -A faults=()
    if [[ -n $size_before ]] && ((size > size_peak - reserve / 2)); then
        ((size < size_peak)) || size_peak=$size
        ((SECONDS - guard_checked >= 5)) || return 0
        ((spare >= 0 && growth_rate < reserve / 2)) || { query_guard_session 'DO 0'; return; }
    elif [[ -z $guard_pid ]] && ((SECONDS - guard_checked < 5)); then # The login has just failed.
        return
    fi
    carry_uncounted_memory
    query_guard_session "SET @free_pool = $free_pool, @counted = $counted_memory" && read_server_size || return
    read_faults
    faults_before=()
    # shellcheck disable=SC2004 # guard_memory declares it as an associative array.
    for thread in "${!faults[@]}"; do faults_before[$thread]=${faults[$thread]}; done
    size_before=$size size_peak=$size
}

# Keeps each session's estimate for the next baseline, since an idle session may still hold its MEMORY table.
# Any session may have freed what the server has lost, so that is taken off all estimates.
carry_uncounted_memory() {
    local result growing_threads=0
    [[ -n $size_before ]] || return 0
    if ((size - size_before >= memory_step)); then
        read_growth_by_thread
        result="GREATEST(0, $result)"
    elif ((size_before - size >= memory_step)); then
        result=$((size - size_before))
    else
        return 0
    fi
    query_guard_session "BEGIN NOT ATOMIC $declare_growth
        SET @uncounted = (SELECT JSON_OBJECTAGG(id, size) FROM (
            SELECT id, $held_before + $result AS size FROM information_schema.processlist) sessions
            WHERE size >= $memory_step);
    END"
}

# Sets `size` and `swapped`.
read_server_size() {
    local text=""
    { IFS= read -r -d '' text <"$proc_dir/$server_pid/status"; } 2>/dev/null
    [[ $text =~ RssAnon:[[:space:]]+([0-9]+).*VmSwap:[[:space:]]+([0-9]+) ]] || return 1
    swapped=${BASH_REMATCH[2]} size=$((BASH_REMATCH[1] + BASH_REMATCH[2]))
}

# Fills the caller's array `faults` with the page faults of each thread.
read_faults() {
    local file line
    for file in "$proc_dir/$server_pid"/task/*/stat; do
        { IFS= read -r line <"$file"; } 2>/dev/null || continue
        # shellcheck disable=SC2086 # This splits the fields after the thread's name, which may contain spaces.
        set -- ${line##*) }
        faults[${line%% *}]=$8
    done
}

# Returns an SQL expression for the growth that a row of the process list has caused. It adds the threads that
# have caused any to the caller's growing_threads.
read_growth_by_thread() {
    local thread total=0 share
    local -A faults=()
    result=0
    [[ -n $size_before ]] || return 0
    read_faults
    for thread in "${!faults[@]}"; do
        faults[$thread]=$((faults[$thread] - ${faults_before[$thread]:-0}))
        total=$((total + faults[$thread]))
    done
    result="CASE tid WHEN -1 THEN 0"
    for thread in "${!faults[@]}"; do
        share=$(((size - size_before) * faults[$thread] / (total > 0 ? total : 1)))
        ((share < 1 << 10)) || result+=" WHEN $thread THEN $share" growing_threads=$((growing_threads + 1))
    done
    result="LEAST($result ELSE 0 END, $((size - size_before)) - counted_growth) - pool_growth"
}

# ---- ending sessions ---------------------------------------------------------------------------------------

# Ends the largest session, and further ones until the reserve is free twice over. If the largest holds less than
# half of what clients hold, or a quarter of the reserve is gone, the others would take the rest before the next
# examination, so they are ended too. It spares:
# - all sessions, if together they hold too little to matter, as when another program has taken the memory;
# - a session with less than 1 MiB, or less than a quarter of the largest (once half of the reserve is gone, a
#   quarter of the reserve is enough, since the largest may already be ending);
# - our own accounts, and the sessions that send the binary log to replicas;
# - a replicated schema change, which the server refuses to kill (error 1095).
# For two seconds, the memory of sessions that were just ended counts as free. A longer rollback must not
# protect others. The function returns 1 if the server did not answer.
kill_largest_sessions() {
    local result growing_threads=0
    read_growth_by_thread
    query_guard_session "BEGIN NOT ATOMIC
        DECLARE freed, refused BIGINT DEFAULT 0;
        $declare_growth
        DECLARE CONTINUE HANDLER FOR SQLEXCEPTION SET refused = 1;
        FOR client IN (SELECT *, SUM(size) OVER () AS total, MAX(size) OVER () AS largest FROM (
                SELECT id, user, command = 'Killed' AS is_ending,
                    GREATEST(memory_used DIV 1024, $result) + $held_before AS size
                FROM information_schema.processlist
                WHERE user NOT IN ($own_accounts) AND id <> CONNECTION_ID() AND command NOT LIKE 'Binlog Dump%'
                    AND $may_be_killed AND (command <> 'Killed' OR @ended_at > NOW(3) - INTERVAL 2 SECOND)) sessions
                WHERE size >= 1024 ORDER BY is_ending DESC, size DESC) DO
            IF client.is_ending THEN
                SET freed = freed + client.size;
            ELSEIF client.total >= $least_total
                    AND (client.size >= client.largest / 4 OR ($((spare < -reserve / 2)) AND client.size >= $((reserve / 4))))
                    AND (freed < GREATEST($((reserve - spare)), client.largest)
                        OR $((spare < -reserve / 4)) OR client.largest < client.total / 2) THEN
                SET refused = 0;
                KILL CONNECTION client.id;
                IF NOT refused THEN
                    SET freed = freed + client.size, @ended_at = NOW(3);
                    SELECT 'ended', client.size, REGEXP_REPLACE(client.user, '[[:cntrl:]]', '?');
                END IF;
            END IF;
        END FOR;
    END" || return 1
    [[ $result == *$'ended\t'* ]] || return 0
    size_before="" # The server reuses their threads.
    record_killed_sessions <<<"$result"
}

# Names the account that held most, for `status` and for the alert SessionsEndedForMemory. Each line on stdin
# is "ended SIZE ACCOUNT".
record_killed_sessions() {
    local tag size account largest="" text
    local -A held=() count=()
    while IFS=$'\t' read -r tag size account; do
        [[ $tag == ended ]] || continue
        account=:$account # The anonymous account has an empty name.
        held[$account]=$((${held[$account]:-0} + size)) count[$account]=$((${count[$account]:-0} + 1))
        [[ -n $largest && ${held[$largest]} -ge ${held[$account]} ]] || largest=$account
    done
    text="Memory ran short. Ended ${count[$largest]} session(s) of the account ${largest#:}"
    text+=" that had allocated about $((${held[$largest]} >> 10)) MiB"
    ((${#held[@]} == 1)) || text+=", and sessions of $((${#held[@]} - 1)) other account(s)"
    note "$run_dir/ended_for_memory" "$EPOCHSECONDS ${largest#:}"
    record_memory_incident memory-short "$text"
}

# ---- the guard's own session -------------------------------------------------------------------------------

# Sets result to the statement's output. The session stays open, because a login takes too long, and the
# server may be full of clients by then.
query_guard_session() { # STATEMENT
    local line
    guard_checked=$SECONDS
    [[ -n $guard_pid ]] || open_guard_session || { result="" && return 1; }
    result=""
    { printf '%s //\n' "$1" "SELECT 'answered'" >&"$guard_in"; } 2>/dev/null
    while IFS= read -r -t 10 line <&"$guard_out"; do
        [[ $line != answered ]] || return 0
        result+=$line$'\n'
    done
    close_guard_session
    return 1
}

# Writes an option file for an account that can kill sessions. It prefers the account mysql, since root's
# password may have changed since this container got its secret. It uses root in clusters that were created
# before mysql had the privilege.
write_kill_login() { # FILE
    local client
    client=$(program mariadb mysql) || return 1
    client_config "$1" mysql "$secrets_dir/galera_monitor_password"
    # root is denied on the extra port, so this tries the socket's spare connection.
    [[ ! -s $crowded_file ]] || as_mysql timeout 4 "$client" --defaults-file="$1" -e 'DO 0' 2>/dev/null ||
        sed -i '/^!include /d' "$1"
    grep -q 'CONNECTION[ _]ADMIN' \
        < <(as_mysql timeout 4 "$client" --defaults-file="$1" --connect-timeout=2 -NBe 'SHOW GRANTS' 2>/dev/null) ||
        client_config "$1" root "$secrets_dir/galera_root_password"
}

open_guard_session() {
    local client login=$run_dir/memory.cnf pipe=$run_dir/memory.in
    client=$(program mariadb mysql) && rm -f "$pipe" && mkfifo "$pipe" && write_kill_login "$login" || return 1
    exec {guard_out}< <(become_mysql "$client" --defaults-file="$login" --unbuffered --raw --delimiter=// -NB <"$pipe" 2>&1)
    guard_pid=$!
    exec {guard_in}>"$pipe"
    # The user's global settings must not change the statements or their results.
    query_guard_session "SET NAMES utf8mb4, sql_mode = '', autocommit = 1, wsrep_sync_wait = 0, wsrep_dirty_reads = ON,
            sql_select_limit = 100000, sql_big_selects = ON, max_statement_time = 0, wait_timeout = 60 //
        SELECT tid FROM information_schema.processlist
            WHERE id = CONNECTION_ID() AND @@thread_handling = 'one-thread-per-connection'" || return 1
    guard_thread=${result//[!0-9]/}
    set_nice "$guard_nice" "$guard_thread"
}

close_guard_session() {
    size_before="" # The session held a part of the baseline.
    [[ -n $guard_pid ]] || return 0
    set_nice 0 "$guard_thread" # The server keeps the thread for other clients.
    kill -KILL "$guard_pid" 2>/dev/null
    exec {guard_in}>&- {guard_out}<&-
    guard_pid="" guard_thread=""
}

# This needs CAP_SYS_NICE. Without it the guard still works, but many busy sessions can outrun it.
set_nice() { [[ -z $2 ]] || renice "$1" -p "$2" >/dev/null 2>&1 || :; } # VALUE THREAD
