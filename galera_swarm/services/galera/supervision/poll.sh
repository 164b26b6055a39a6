# shellcheck shell=bash
# Polls the server to decide whether it can serve clients, and caches the result for the health checks.
#
# wsrep_local_state is 2 for a donor or a desynced member, 3 for Joined, and 4 for Synced. health_cache_file
# holds MICROSECONDS RESULT REASON. The file `relaxed` exists while flow control is relaxed for a client's
# lock (locks.sh), and claim_file while this member is the writer.

readonly health_cache_file=$run_dir/serves
readonly cache_fresh_us=3000000 # A cached health result is valid for this long.
readonly max_late_polls=20 max_queued=100 max_queued_polls=10

readonly poll_sql="
    SET SESSION sql_select_limit = 100;
    SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_local_state', 'wsrep_ready',
        'wsrep_last_committed', 'wsrep_received', 'wsrep_replicated', 'wsrep_local_recv_queue', 'wsrep_flow_control_active',
        'wsrep_flow_control_requested', 'Threads_connected', 'wsrep_evs_evict_list');
    SHOW GLOBAL VARIABLES WHERE Variable_name IN ('wsrep_desync', 'wsrep_reject_queries', 'read_only', 'max_connections')"

# Galera logs "Restored state" instead of "Shifting" when a member resumes a state, as after a loss of quorum.
state_changes() { grep -aoE '(Shifting|Restored state) [^ ]+ -> [^ ]+' "$log_file"; }

# Corrects the caller's array server_vars. Views are applied in order with transactions, so a server that a
# client has locked still reports its last Primary view after it was cut off. Its log shows OPEN then, and
# PRIMARY once it is back, for as long as the lock keeps it from requesting the transactions that it missed.
# A long schema change does the same.
correct_cluster_status() {
    { may_lag || is_held_up; } && [[ $(state_changes 2>/dev/null) == *' -> '@(OPEN|PRIMARY) ]] || return 0
    server_vars[wsrep_cluster_status]=non-Primary
}

# Returns 0 if transactions seemed to wait at the last poll, and none was committed since.
is_held_up() { [[ -n ${suspected-} && ${server_vars[wsrep_last_committed]-} == "${position-}" ]]; }

# A donor asks for no flow control, so nothing limits its queue. Nor does a member that was locked (locks.sh).
may_lag() {
    local state=${server_vars[wsrep_local_state]-}
    [[ $state == 2 || (-n $state && -e $run_dir/relaxed) ]]
}

# Evaluates the caller's array server_vars, and prints the reason for the result. It returns 0 if the member
# can serve, 1 if it cannot, 2 if the server does not answer at all, and 3 if it can serve as a last resort.
# In a read-only cluster, the supervisor sets read_only and keeps read_only_file, and the members go on serving
# reads. Without that file before or after the poll, somebody has set read_only on this member alone, unless
# the cluster has a single writer.
evaluate_poll() {
    if ((!${#server_vars[@]})); then
        printf 'no answer over SQL' && return 2
    elif poll_failed; then
        evaluate_failed_poll
        return
    elif [[ ${server_vars[wsrep_cluster_status]} != Primary ]]; then
        printf 'cluster status %s' "${server_vars[wsrep_cluster_status]}"
    elif [[ ${server_vars[wsrep_ready]-} != ON ]]; then
        printf 'not ready'
    elif [[ ${server_vars[wsrep_reject_queries]-NONE} != NONE ]]; then
        printf 'rejects queries by hand'
    elif [[ ${server_vars[read_only]-OFF} != OFF && -z ${was_standby-} && ! -e $read_only_file ]] && ! has_single_writer; then
        printf 'read only'
    elif [[ ${server_vars[wsrep_desync]-} == ON ]]; then
        printf 'desynced by hand' && return 3
    elif [[ ${server_vars[wsrep_local_state]-} == 4 ]]; then
        printf 'Synced' && return 0
    elif [[ ${server_vars[wsrep_local_state]-} == 2 ]]; then
        printf 'Donor, not blocking' && return 0
    else
        printf 'local state %s' "${server_vars[wsrep_local_state]-unknown}"
    fi
    return 1
}

# Returns 0 if the client printed something other than the server's state.
poll_failed() { ((${#server_vars[@]})) && [[ -z ${server_vars[wsrep_cluster_status]-} ]]; }

server_is_full() { [[ "${!server_vars[*]}" == 'ERROR 1040'* ]]; }

# 0CEA is port 3306, and 0A is the state LISTEN.
server_listens() { grep -qs ':0CEA 0*:0000 0A ' "${proc_dir:-/proc}/net/tcp"; }

# Prints the reason for the result, and returns 0 if the member may serve. An error of our own client says
# nothing about other clients, whichever error it is. So a server that listens keeps serving, unless the last
# state that it reported forbids that.
evaluate_failed_poll() {
    local health="" reason=""
    if server_is_full; then
        printf 'full of clients'
    elif server_listens; then
        printf 'login refused'
    else
        printf 'no answer over SQL: %s' "${!server_vars[*]}"
        return 1
    fi
    read_last_health
    [[ $health != no || $reason == 'no answer over SQL'* ]]
}

health_poll_loop() {
    trap '' PIPE # A closed session is reopened.
    while pause 0.1; do
        ! is_in_primary_component || poll_while_in_primary_component
    done
}

# Its locals hold the state between polls:
#   poll_pid              the PID of the SQL client
#   poll_in, poll_out     the file descriptors that write to that client and read from it
#   session_polls         the number of polls since that client last logged in
#   synced_answer         the last answer that meant Synced; the same answer needs no new evaluation
#   position, suspected   the last seqno, and whether transactions seemed to wait then (stall.sh)
#   examiner_pid          the PID of the job that examines a suspected stall
#   late_polls, ticks     the consecutive polls without an answer, and the server's CPU time at the last one
#   queued_polls          the consecutive answers that showed it Joined, or with over max_queued write sets queued
#   refused_polls         the consecutive polls whose login was refused
#   health_when_refused   the result that the first of those polls got
#   announced             the last result for which the supervisor was woken
poll_while_in_primary_component() {
    local poll_pid="" session_polls=0 poll_in="" poll_out="" synced_answer="" position=- suspected="" examiner_pid="" late_polls=0 queued_polls=0 ticks="" refused_polls=0 health_when_refused=no
    local announced=""
    while is_in_primary_component; do
        update_health_cache
        pause_until_next_poll
    done
    close_poll_session
}

# A server that has become Synced is polled at once, since clients may be waiting for it.
pause_until_next_poll() {
    local result
    read_phase
    [[ $result == joining ]] || { pause 0.8 && return; }
    for _ in {1..8}; do
        pause 0.1
        read_phase
        [[ $result == joining ]] || return 0
    done
}

# Fills server_vars. One client serves all polls, since starting one each time would cost more than everything
# else here. It reconnects after ten polls, to check that new clients can log in. A closed session proves
# nothing, so it is replaced at once.
poll_server() {
    local user
    if [[ -n ${poll_pid-} ]]; then
        query_poll_session
        if (($? != 1)); then return; fi
    fi
    # The monitor has no privileges. The administrators are exempt from init_connect and from most limits.
    # The monitor comes twice, so that a passing error does not leave the polls with an administrator.
    for user in galera_swarm_monitor galera_swarm_monitor root galera_swarm_agent; do
        poll_as "$user"
        if ! poll_failed || server_is_full || ! server_listens; then return; fi
    done
}

# Fills server_vars in a new session. A login that works becomes monitor.cnf, for all scripts that read the
# server's state.
poll_as() { # USER
    local login=$run_dir/poll.cnf secret=root
    if [[ $1 == galera_swarm_monitor ]]; then secret=monitor; fi
    client_config "$login" "$1" "$secrets_dir/galera_${secret}_password" "$(monitor_options)"
    if open_poll_session "$login" && query_poll_session; then
        cp -p "$login" "$login.new" && mv -f "$login.new" "$run_dir/monitor.cnf"
    fi
}

# The client has no timeout of its own, which would make a frozen server look like a refused login.
open_poll_session() { # LOGIN
    local client fifo=$run_dir/looks.in
    close_poll_session
    client=$(program mariadb mysql) && rm -f "$fifo" && mkfifo "$fifo" || return 1
    exec {poll_out}< <(exec "$client" --defaults-file="$1" --unbuffered -NB <"$fifo" 2>&1)
    poll_pid=$! session_polls=0
    exec {poll_in}>"$fifo"
    rm -f "$fifo"
}

# Kills the client, which does not exit by itself while the server hangs.
close_poll_session() {
    [[ -n ${poll_pid-} ]] || return 0
    kill -KILL "$poll_pid" 2>/dev/null
    exec {poll_in}>&- {poll_out}<&-
    poll_pid=""
}

# Fills server_vars. It returns 1 if the session was closed, and 2 on a timeout.
query_poll_session() {
    local name value status=0 first=""
    server_vars=()
    ((++session_polls <= 10)) || first=$'connect\n' session_polls=1
    { printf '%s;\n%s\n' "$first$poll_sql" "SELECT 'answered', '';" >&"$poll_in"; } 2>/dev/null
    while :; do
        IFS=$'\t' read -r -t 2 name value <&"$poll_out" || { status=$? && break; }
        [[ $name != answered ]] || return 0
        [[ -z $name ]] || server_vars[$name]=$value
    done
    close_poll_session
    if ((status <= 128)); then return 1; fi
    server_vars=() # Half an answer would be misread.
    return 2
}

# Polls the server and caches the result for health checks: yes, spare (203), behind (404) or no. The
# functions that it calls share these locals:
#   server_vars              the server's status and variables by name, or the client's error as a key
#   health, reason           the previous result, and its reason
#   new_health, new_reason   the new result, and its reason
#   was_standby              not empty if read_only_file existed before the poll
# On no, the load balancers close all sessions, so the doubtful cases get milder results:
# - A late poll may only mean overload, so the previous result can stay for a while (evaluate_late_poll).
# - A member that was desynced by hand may lag. It is spare only if no other member serves, so that desyncing all
#   members does not close the ports.
# - A donor whose queue stays long would return old rows. It is behind: it keeps its sessions but gets no new ones.
# - A refused login may affect only our accounts. A member that was serving is spare for max_late_polls polls, and
#   after that only as a last resort.
update_health_cache() {
    local new_reason health=no reason new_health=no verdict=0 was_standby=""
    local -A server_vars=()
    [[ ! -e $read_only_file ]] || was_standby=yes
    poll_server
    if ((${#server_vars[@]})); then late_polls=0; else late_polls=$((${late_polls-0} + 1)); fi
    correct_cluster_status
    if [[ ${server_vars[wsrep_local_state]-} == 3 ]]; then
        queued_polls=$((${queued_polls-0} + 1))
    elif may_lag && ((${server_vars[wsrep_local_recv_queue]:-0} > max_queued)); then
        # A writer whose position does not advance may be locked by a dump, so stall.sh decides about it.
        [[ -e $claim_file && ${server_vars[wsrep_last_committed]-} == "${position-}" ]] || queued_polls=$((${queued_polls-0} + 1))
    elif ((!late_polls)); then
        queued_polls=0
    fi
    update_extra_port_login
    check_eviction_list
    record_progress
    if [[ "${!server_vars[*]} ${server_vars[*]}" == "${synced_answer-}" ]]; then
        # This is the usual case, and needs no subshell.
        new_health=yes new_reason=Synced
    else
        new_reason=$(evaluate_poll) || verdict=$?
        read_last_health
        case $verdict in
        0) new_health=yes ;;
        2) evaluate_late_poll ;;
        3) ! is_last_resort || new_health=spare ;;
        esac
        [[ $new_health == no ]] || ((${queued_polls-0} < max_queued_polls)) || new_health=behind new_reason="far behind the other members"
        [[ $new_reason != Synced ]] || synced_answer="${!server_vars[*]} ${server_vars[*]}"
    fi
    if [[ $new_reason == 'login refused' ]]; then refused_polls=$((${refused_polls-0} + 1)); else refused_polls=0; fi
    # This member's state is unknown, so it yields to a member that is known to serve. It waits first, because
    # the other members may be refused too, and notice that only when their clients reconnect after ten polls.
    ((refused_polls != 1)) || health_when_refused=$new_health
    if ((refused_polls)) && [[ $health_when_refused != no ]]; then
        if ((refused_polls <= max_late_polls)) || is_last_resort; then new_health=spare; else new_health=no; fi
    fi
    # While the server is Joined after a transfer, its phase refuses clients. A cached "no" would still refuse
    # them once it is Synced. While it is Joined after a lock, it catches up and keeps its sessions.
    if [[ $new_reason == 'local state 3' ]]; then
        ((queued_polls >= max_queued_polls)) || return 0
        new_health=behind new_reason="far behind the other members"
    fi
    printf '%s %s %s\n' "${EPOCHREALTIME/[.,]/}" "$new_health" "$new_reason" >"$health_cache_file"
    [[ $new_health == "${announced-}" ]] || { announced=$new_health && wake_supervisor; }
}

# Sets new_health after a poll without an answer. On 503 a load balancer closes all sessions. So one late poll
# is tolerated, and more while the server uses the CPU: it is overloaded then, not frozen. stat[13] and
# stat[14] are its user and system time, in hundredths of a second.
evaluate_late_poll() {
    local result before=${ticks:-0}
    local -a stat=()
    read_note "$run_dir/server_pid" -
    { read -ra stat <"$proc_dir/$result/stat"; } 2>/dev/null
    ticks=$((${stat[13]:-0} + ${stat[14]:-0}))
    [[ $health != no ]] || return 0
    [[ $reason != "$new_reason" ]] || ((ticks - before >= 10)) || return 0
    if ((late_polls <= max_late_polls)); then new_health=$health; elif is_last_resort; then new_health=spare; fi
}

# A member that serves stays until a healthy one answers. One that does not steps in when all others decline.
is_last_resort() {
    local address
    while read -r _ address; do
        case $(status_of "$address" /) in
        200) return 1 ;;
        404 | 503) ;;
        *) [[ $health == @(yes|spare) ]] || return 1 ;;
        esac
    done < <(other_members)
}

# A full server has one more connection for administrators, which any client occupies while it logs in. So
# from 90 % of max_connections until they are below 80 %, our clients and an SST use the extra port
# (client_config). They include crowded_file, which has the login for that port while the server is crowded,
# and is otherwise empty. The entrypoint creates the file only if the flavor has an extra port. This function
# removes the values that it uses from server_vars.
update_extra_port_login() {
    local used=${server_vars[Threads_connected]-} limit=${server_vars[max_connections]-} temp_file=$crowded_file.new
    unset 'server_vars[Threads_connected]' 'server_vars[max_connections]'
    if server_is_full; then used=1 limit=1; fi
    [[ -e $crowded_file && -n $used && -n $limit ]] || return 0
    if [[ -s $crowded_file ]]; then
        ((used * 10 >= limit * 8)) || : >"$crowded_file"
    elif ((used * 10 >= limit * 9)); then
        write_extra_port_login "$temp_file" && mv -f "$temp_file" "$crowded_file"
    fi
}

# Writes a login as root, or as galera_swarm_agent if remote root was removed.
write_extra_port_login() { # FILE
    local user
    for user in root galera_swarm_agent; do
        client_config "$1" "$user" "$secrets_dir/galera_root_password" && sed -i '/^!include /d' "$1" &&
            printf '%s\n' host=127.0.0.1 "port=$extra_port" ${GALERA_TLS_CLIENTS:+ssl} >>"$1" || return 1
        [[ $(timeout 1 "$(program mariadb mysql)" --defaults-file="$1" -e 'DO 0' 2>&1) == *ERROR* ]] || return 0
    done
}

# Sets the caller's health and reason from the cache. It returns 1 if the cache is older than MICROSECONDS.
read_health_cache() { # MICROSECONDS
    local stamp=""
    { read -r stamp health reason <"$health_cache_file"; } 2>/dev/null
    [[ $stamp =~ ^[0-9]+$ && -n $health ]] && ((${EPOCHREALTIME/[.,]/} - stamp < $1))
}

# Sets the caller's health and reason from the cache, however old it is, since overload delays the polls too.
read_last_health() {
    if ! { read -r _ health reason <"$health_cache_file"; } 2>/dev/null; then
        health=no reason='no answer over SQL yet'
    fi
}

# Returns 0 if the last poll found the server Synced, which saves the caller from starting a client.
was_just_synced() {
    local health reason
    read_health_cache "$cache_fresh_us" && [[ "$health $reason" == 'yes Synced' ]]
}
