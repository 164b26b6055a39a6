# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# Polls the server to decide whether it can serve clients, and caches the result for the health checks.

readonly fresh_us=3000000      # how long a cached health result is valid
readonly remembered_us=15000000 # how long a good one is, while the next poll is slow
readonly most_late_polls=20 most_queued=100 most_queued_polls=10

readonly see_service="
    SET SESSION sql_select_limit = 100;
    SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_local_state', 'wsrep_ready',
        'wsrep_last_committed', 'wsrep_received', 'wsrep_replicated', 'wsrep_local_recv_queue', 'wsrep_flow_control_active',
        'wsrep_flow_control_requested', 'Threads_connected');
    SHOW GLOBAL VARIABLES WHERE Variable_name IN ('wsrep_desync', 'wsrep_reject_queries', 'read_only', 'event_scheduler',
        'max_connections')"

serves_clients() { # prints the reason; 0 yes, 1 no, 2 if the server does not answer at all, 3 as a last resort
    local client name value
    local -A is=()
    client=$(program mariadb mysql) || return 1
    while IFS=$'\t' read -r name value; do
        [[ -z $name ]] || is[$name]=$value
    done < <(timeout 2 "$client" --defaults-file="$run_dir/monitor.cnf" -NBe "$see_service" 2>&1)
    judge
}

# In a read-only cluster, read_only.sh sets read_only and keeps read_only_file, and the members go on serving reads.
# Without that file, somebody has set read_only on this member alone.
judge() { # evaluates the array `is`
    if ((!${#is[@]})); then
        printf 'no answer over SQL' && return 2
    elif poll_failed; then
        judge_failed_poll
        return
    elif [[ ${is[wsrep_cluster_status]} != Primary ]]; then
        printf 'cluster status %s' "${is[wsrep_cluster_status]}"
    elif [[ ${is[wsrep_ready]-} != ON ]]; then
        printf 'not ready'
    elif [[ ${is[wsrep_reject_queries]-NONE} != NONE ]]; then
        printf 'rejects queries by hand'
    elif [[ ${is[read_only]-OFF} != OFF && ! -e $read_only_file ]]; then
        printf 'read only'
    elif [[ ${is[wsrep_desync]-} == ON ]]; then
        printf 'desynced by hand' && return 3
    elif [[ ${is[wsrep_local_state]-} == 4 ]]; then
        printf 'Synced' && return 0
    elif [[ ${is[wsrep_local_state]-} == 2 ]]; then
        printf 'Donor, not blocking' && return 0
    else
        printf 'local state %s' "${is[wsrep_local_state]-unknown}"
    fi
    return 1
}

# Did the client print something other than the server's state?
poll_failed() { ((${#is[@]})) && [[ -z ${is[wsrep_cluster_status]-} ]]; }

server_is_full() { [[ "${!is[*]}" == 'ERROR 1040'* ]]; }

server_listens() { grep -qs ':0CEA 0*:0000 0A ' "${proc_dir:-/proc}/net/tcp"; } # port 3306, state LISTEN

# An error of our own client says nothing about other clients, whichever error it is. So a server that listens
# keeps serving, unless the last state that it reported forbids that.
judge_failed_poll() { # prints the reason; 0 if the member may serve
    local word="" reason=""
    if server_is_full; then
        printf 'full of clients'
    elif server_listens; then
        printf 'login refused'
    else
        printf 'no answer over SQL: %s' "${!is[*]}"
        return 1
    fi
    read_last_service
    [[ $word != no || $reason == 'no answer over SQL'* ]]
}

# Runs apart from keep_claim, since a poll may be slow. Its locals hold the state between polls:
#   looker, looks        the PID of the SQL client, and the number of polls since it last logged in
#   asks, hears          the file descriptors that write to that client and read from it
#   synced_by            the last answer that was judged Synced; the same answer needs no new judgement
#   position, suspected  the last seqno, and whether transactions seemed to wait then (note_progress in stall.sh)
#   examiner             the PID of the job that examines a suspected stall
#   late, ticks          the consecutive polls without an answer, and the server's CPU time at the last such poll
#   queued               the consecutive answers that showed a donor with more than most_queued write sets queued
#   refused, served      the consecutive polls whose login was refused, and the result that the first of them got
keep_noting() {
    local looker="" looks=0 asks="" hears="" synced_by="" position=- suspected="" examiner="" late=0 queued=0 ticks="" refused=0 served=no
    trap '' PIPE # a closed session is reopened
    while :; do
        note_service
        pause 0.8
    done
}

# One client serves all polls, since starting one each time would cost more than everything else here. It reconnects
# after ten polls, to check that new clients can log in. A closed session proves nothing, so it is replaced at once.
look_at_service() { # sets is
    local user
    if [[ -n ${looker-} ]]; then
        ask_looker
        if (($? != 1)); then return; fi
    fi
    # The monitor has no privileges. The administrators are exempt from init_connect and from most limits.
    # The monitor comes twice, so that a passing error does not leave the polls with an administrator.
    for user in galera_swarm_monitor galera_swarm_monitor root galera_swarm_agent; do
        poll_as "$user"
        if ! poll_failed || server_is_full || ! server_listens; then return; fi
    done
}

# Polls in a new session. A login that works becomes monitor.cnf, for all scripts that read the server's state.
poll_as() { # USER; sets is
    local login=$run_dir/poll.cnf secret=root
    if [[ $1 == galera_swarm_monitor ]]; then secret=monitor; fi
    client_config "$login" "$1" "$secrets_dir/galera_${secret}_password" "$(monitor_options)"
    if begin_looks "$login" && ask_looker; then
        cp -p "$login" "$login.new" && mv -f "$login.new" "$run_dir/monitor.cnf"
    fi
}

# The client has no timeout of its own, which would make a frozen server look like a refused login.
begin_looks() { # LOGIN
    local client way=$run_dir/looks.in
    end_looks
    client=$(program mariadb mysql) && rm -f "$way" && mkfifo "$way" || return 1
    exec {hears}< <(exec "$client" --defaults-file="$1" --unbuffered -NB <"$way" 2>&1)
    looker=$! looks=0
    exec {asks}>"$way"
    rm -f "$way"
}

end_looks() { # the client of a hung server does not exit by itself
    [[ -n ${looker-} ]] || return 0
    kill -KILL "$looker" 2>/dev/null
    exec {asks}>&- {hears}<&-
    looker=""
}

ask_looker() { # 1 if the session was closed, 2 on a timeout
    local name value status=0 first=""
    is=()
    ((++looks <= 10)) || first=$'connect\n' looks=1
    { printf '%s;\n%s\n' "$first$see_service" "SELECT 'answered', '';" >&"$asks"; } 2>/dev/null
    while :; do
        IFS=$'\t' read -r -t 2 name value <&"$hears" || { status=$? && break; }
        [[ $name != answered ]] || return 0
        [[ -z $name ]] || is[$name]=$value
    done
    end_looks
    if ((status <= 128)); then return 1; fi
    is=() # half an answer would be misread
    return 2
}

# Polls the server and caches the result for health checks: yes, spare (203), behind (404) or no.
# The new result is in now, with its reason in judged; the previous result is in word and reason.
# On no, the load balancers close all sessions, so the doubtful cases get milder results:
# - A late poll may only mean overload, so the previous result can stay for a while (judge_late_poll).
# - A member that was desynced by hand may lag. It is spare only if no other member serves, so that desyncing all
#   members does not close the ports.
# - A donor whose queue stays long would return old rows. It is behind: it keeps its sessions but gets no new ones.
# - A refused login may affect only our accounts. A member that was serving is spare for most_late_polls polls, and
#   after that only as a last resort.
note_service() {
    local judged word=no reason now=no verdict=0
    local -A is=()
    look_at_service
    if ((${#is[@]})); then late=0; else late=$((${late-0} + 1)); fi
    # A donor asks for no flow control, so nothing limits its queue. Nor does a member that was locked (locks.sh).
    if [[ ${is[wsrep_local_state]-} == 2 || -e $run_dir/relaxed ]] && ((${is[wsrep_local_recv_queue]:-0} > most_queued)); then
        # A writer that stands still may be locked by a dump, so stall.sh decides about it.
        [[ -e $claim_file && ${is[wsrep_last_committed]-} == "${position-}" ]] || queued=$((${queued-0} + 1))
    elif ((!late)); then
        queued=0
    fi
    note_crowding
    note_progress
    if [[ "${!is[*]} ${is[*]}" == "${synced_by-}" ]]; then # the usual case, without a subshell
        now=yes judged=Synced
    else
        judged=$(judge) || verdict=$?
        read_last_service
        case $verdict in
        0) now=yes ;;
        2) judge_late_poll ;;
        3) ! is_last_resort || now=spare ;;
        esac
        [[ $now == no ]] || ((${queued-0} < most_queued_polls)) || now=behind judged="far behind the other members"
        [[ $judged != Synced ]] || synced_by="${!is[*]} ${is[*]}"
    fi
    if [[ $judged == 'login refused' ]]; then refused=$((${refused-0} + 1)); else refused=0; fi
    # This member's state is unknown, so it yields to a member that is known to serve. It waits first, because the
    # other members may be refused too, and notice that only when their clients reconnect after ten polls.
    ((refused != 1)) || served=$now
    if ((refused)) && [[ $served != no ]]; then
        if ((refused <= most_late_polls)) || is_last_resort; then now=spare; else now=no; fi
    fi
    printf '%s\n' "${is[event_scheduler]-}" >"$run_dir/scheduler_seen"
    # While the server is Joined, its phase refuses clients. A cached "no" would still refuse them once it is Synced.
    [[ $judged != 'local state 3' ]] || return 0
    printf '%s %s %s\n' "${EPOCHREALTIME/[.,]/}" "$now" "$judged" >"$serves_file"
}

# On 503 a load balancer closes all sessions. So one late poll is tolerated, and more while the server uses the CPU: it
# is overloaded then, not frozen.
judge_late_poll() { # sets now
    local result before=${ticks:-0}
    local -a stat=()
    read_note "$run_dir/server_pid" -
    { read -ra stat <"$proc_dir/$result/stat"; } 2>/dev/null
    ticks=$((${stat[13]:-0} + ${stat[14]:-0}))
    [[ $word != no ]] || return 0
    [[ $reason != "$judged" ]] || ((ticks - before >= 10)) || return 0
    if ((late <= most_late_polls)); then now=$word; elif is_last_resort; then now=spare; fi
}

# A member that serves stays until a healthy one answers. One that does not steps in when all others decline.
is_last_resort() {
    local address
    while read -r _ address; do
        case $(status_of "$address" /) in
        200) return 1 ;;
        404 | 503) ;;
        *) [[ $word == @(yes|spare) ]] || return 1 ;;
        esac
    done < <(others)
}

# A full server has one more connection for administrators, which any client occupies while it logs in. So from 90 % of
# max_connections until they are below 80 %, our clients and an SST use the extra port (client_config).
# They include crowded_file, which has the login for that port while the server is crowded, and is otherwise empty.
# The entrypoint creates the file only if the flavor has an extra port.
note_crowding() { # removes its values from the array `is`
    local used=${is[Threads_connected]-} most=${is[max_connections]-} draft=$crowded_file.new
    unset 'is[Threads_connected]' 'is[max_connections]'
    if server_is_full; then used=1 most=1; fi
    [[ -e $crowded_file && -n $used && -n $most ]] || return 0
    if [[ -s $crowded_file ]]; then
        ((used * 10 >= most * 8)) || : >"$crowded_file"
    elif ((used * 10 >= most * 9)); then
        crowded_login "$draft" && mv -f "$draft" "$crowded_file"
    fi
}

crowded_login() { # FILE; as root, unless remote root was removed
    local user
    for user in root galera_swarm_agent; do
        client_config "$1" "$user" "$secrets_dir/galera_root_password" && sed -i '/^!include /d' "$1" &&
            printf '%s\n' host=127.0.0.1 "port=$extra_port" ${GALERA_TLS_CLIENTS:+ssl} >>"$1" || return 1
        [[ $(timeout 1 "$(program mariadb mysql)" --defaults-file="$1" -e 'DO 0' 2>&1) == *ERROR* ]] || return 0
    done
}

read_service() { # MICROSECONDS; sets word and reason from the cache; 1 if it is older
    local stamp=""
    { read -r stamp word reason <"$serves_file"; } 2>/dev/null
    [[ $stamp =~ ^[0-9]+$ && -n $word ]] && ((${EPOCHREALTIME/[.,]/} - stamp < $1))
}

# Sets word and reason from the cache, however old it is, since overload delays the polls too.
read_last_service() {
    if ! { read -r _ word reason <"$serves_file"; } 2>/dev/null; then
        word=no reason='no answer over SQL yet'
    fi
}

was_just_synced() { # from the cache, which saves the caller from starting a client
    local word reason
    read_service "$fresh_us" && [[ "$word $reason" == 'yes Synced' ]]
}
