# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# Chooses the writer, so that all load balancers send writes to the same member without coordinating, and answers
# their health checks.
#
# The writer is the oldest member of the current view that can serve clients. The view's ids, which all members share,
# contain the time of joining, so no election is needed, and a returning member comes last.
# Load balancers poll two paths on port 9200:   /  may clients read here?   /writer  is this the writer?
#   200 yes   203 yes, for lack of a better member   404 no, but keep existing connections   503 no, and close them
# A load balancer that is about to stop requests /leaving, and its sessions are closed.

readonly leavers_dir=$run_dir/leavers
readonly asked_dir=$run_dir/asked drain_file=$run_dir/draining claim_file=$run_dir/writer serves_file=$run_dir/serves
readonly recent=5              # seconds within which a live load balancer polls again
readonly fresh_us=3000000      # how long a cached health result is valid
readonly remembered_us=15000000 # how long a good one is, while the next poll is slow
readonly most_late_polls=20 most_queued=100 most_queued_polls=10
# A wrong or expired password, a locked or missing account, or a limit of the account.
readonly login_refused='ERROR (1045|1130|1203|1226|1698|1820|1862|3118|3955|4150|4151) '
# Within this time a dead member has left the view, and a slow one has answered.
readonly silence_seconds=$((3 + ${GALERA_EXTRA_SILENCE_SECONDS:-0}))

# Prints the members of a view, oldest first: NAME ADDRESS. An id is a version 1 UUID, with the time of joining.
by_seniority() { # MEMBERS (UUID/NAME/ADDRESS:PORT,...)
    local one id rest address
    for one in ${1//,/ }; do
        id=${one%%/*} rest=${one#*/} address=${one##*/}
        [[ $id =~ ^$uuid_pattern$ ]] || continue
        [[ ! $address =~ ^(.*):[0-9]+$ ]] || address=${BASH_REMATCH[1]}
        printf '%s%s%s%s %s %s\n' "${id:15:3}" "${id:9:4}" "${id:0:8}" "${id:19}" "${rest%%/*}" "$address"
    done | LC_ALL=C sort | cut -d ' ' -f 2-
}

view_now() { # MEMBERS of the view this server is in
    local line
    line=$(noted "$run_dir/view_now")
    printf '%s' "${line#* }"
}

seniors() { by_seniority "$(view_now)" | sed "/^$GALERA_MEMBER /,\$d"; }

others() { by_seniority "$(view_now)" | sed "/^$GALERA_MEMBER /d"; }

# Prints the HTTP status from another member's port 9200; 000 if the connection fails; nothing if the
# connection is accepted but no answer arrives.
status_of() { # ADDRESS PATH
    local output
    output=$(timeout "$((1 + extra_seconds))" socat -t"$((1 + extra_seconds))" - "TCP4:$1:$health_port,connect-timeout=$extra_seconds.5" \
        <<<"GET $2 HTTP/1.1"$'\r\nHost: member\r\n\r' 2>/dev/null)
    case $? in
    124) ;;
    0) [[ ! $output =~ ^HTTP/1\.[01]\ ([0-9]{3}) ]] || printf '%s' "${BASH_REMATCH[1]}" ;;
    *) printf 000 ;;
    esac
}

# ---- the health result -----------------------------------------------------------------------------------------------

readonly see_service="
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
    done < <(timeout 2 "$client" --defaults-file="$run_dir/monitor.cnf" --connect-timeout=2 -NBe "$see_service" 2>&1)
    judge
}

judge() { # evaluates the array `is`
    local word="" reason
    if ((!${#is[@]})); then
        printf 'no answer over SQL' && return 2
    elif [[ "${!is[*]}" == "ERROR 1040"* || "${!is[*]}" =~ $login_refused ]]; then # neither says that it is unhealthy
        if [[ "${!is[*]}" =~ $login_refused ]]; then printf 'login refused'; else printf 'full of clients'; fi
        ! read_service "$remembered_us" || [[ $word != no ]]
        return
    elif [[ -z ${is[wsrep_cluster_status]-} ]]; then
        printf 'no answer over SQL: %s' "${!is[*]}"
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

# Runs apart from keep_claim, since a poll may be slow.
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
    if [[ -n ${looker-} ]]; then
        ask_looker
        (($? == 1)) || return 0
    fi
    begin_looks && ask_looker && return
    [[ "${!is[*]}" =~ $login_refused ]] && switch_login && begin_looks && ask_looker || :
}

# All scripts that only read the server's state share this login, which rotates through three accounts.
switch_login() {
    local login=$run_dir/monitor.cnf user=root secret=root
    ! grep -qsx user=root "$login" || user=galera_swarm_agent
    ! grep -qsx user=galera_swarm_agent "$login" || user=galera_swarm_monitor secret=monitor
    client_config "$login.new" "$user" "$secrets_dir/galera_${secret}_password" "$(monitor_options)" && mv -f "$login.new" "$login"
}

begin_looks() {
    local client way=$run_dir/looks.in
    end_looks
    client=$(program mariadb mysql) && rm -f "$way" && mkfifo "$way" || return 1
    exec {hears}< <(exec "$client" --defaults-file="$run_dir/monitor.cnf" --connect-timeout=2 --unbuffered -NB <"$way" 2>&1)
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
    return "$((status > 128 ? 2 : 1))"
}

# Polls the server and caches the result for health checks: yes, spare (203), behind (404) or no.
note_service() {
    local judged word=no reason now=no verdict=0
    local -A is=()
    look_at_service
    if ((${#is[@]})); then late=0; else late=$((${late-0} + 1)); fi
    # A donor asks for no flow control, so nothing limits its queue.
    if [[ ${is[wsrep_local_state]-} == 2 ]] && ((${is[wsrep_local_recv_queue]:-0} > most_queued)); then
        queued=$((${queued-0} + 1))
    elif ((!late)); then
        queued=0
    fi
    note_crowding
    note_progress
    if [[ "${!is[*]} ${is[*]}" == "${synced_by-}" ]]; then # the usual case, without a subshell
        now=yes judged=Synced
    else
        judged=$(judge) || verdict=$?
        read_service "$remembered_us" || word=no
        case $verdict in
        0) now=yes ;;
        2) judge_late_poll ;;
        3) ! is_last_resort || now=spare ;;
        esac
        [[ $now == no ]] || ((${queued-0} < most_queued_polls)) || now=behind judged="far behind the other members"
        [[ $judged != Synced ]] || synced_by="${!is[*]} ${is[*]}"
    fi
    if [[ $judged == 'login refused' ]]; then refused=$((${refused-0} + 1)); else refused=0; fi
    # Its state is unknown, so it yields to a member that is known to serve, once the others have had to log in too.
    ((refused != 1)) || served=$now
    if ((refused)) && [[ $served != no ]]; then
        if ((refused <= most_late_polls)) || is_last_resort; then now=spare; else now=no; fi
    fi
    printf '%s\n' "${is[event_scheduler]-}" >"$run_dir/scheduler_seen"
    [[ $judged != 'local state 3' ]] || return 0 # Joined: the phase already refuses clients; do not cache it longer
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
note_crowding() { # removes its values from the array `is`
    local used=${is[Threads_connected]-} most=${is[max_connections]-} draft=$crowded_file.new
    unset 'is[Threads_connected]' 'is[max_connections]'
    [[ "${!is[*]}" != 'ERROR 1040'* ]] || used=1 most=1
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
        [[ $(timeout 1 "$(program mariadb mysql)" --defaults-file="$1" -e 'DO 0' 2>&1) =~ $login_refused ]] || return 0
    done
}

read_service() { # MICROSECONDS; sets word and reason from the cache; 1 if it is older
    local stamp=""
    { read -r stamp word reason <"$serves_file"; } 2>/dev/null
    [[ $stamp =~ ^[0-9]+$ && -n $word ]] && ((${EPOCHREALTIME/[.,]/} - stamp < $1))
}

was_just_synced() { # from the cache, which saves the caller from starting a client
    local word reason
    read_service "$fresh_us" && [[ "$word $reason" == 'yes Synced' ]]
}

# ---- the load balancers that poll ------------------------------------------------------------------------------------

# Overwrites in place (all lines have one length); if the file were truncated, keep_claim could see it empty.
note_asker() { # ADDRESS PATH STATUS
    [[ ! $1 =~ ^[0-9.]+$ ]] || printf '%s %s\n' "$EPOCHSECONDS" "$3" 1<>"$asked_dir/$1${2//\//-}"
}

# Prints TIME STATUS for each recent poll.
askers() {
    local file stamp status
    for file in "$asked_dir"/*; do
        stamp="" status=""
        { read -r stamp status <"$file"; } 2>/dev/null
        [[ ! $stamp =~ ^[0-9]+$ ]] || ((EPOCHSECONDS - stamp > recent)) || printf '%s %s\n' "$stamp" "$status"
    done
}

is_asked_for_writes() {
    local file stamp
    for file in "$asked_dir"/*-writer; do
        stamp=""
        { read -r stamp _ <"$file"; } 2>/dev/null
        [[ ! $stamp =~ ^[0-9]+$ ]] || ((EPOCHSECONDS - stamp > recent)) || return 0
    done
    return 1
}

note_leaver() { # ADDRESS; accepted only from a load balancer, which has polled for the writer
    [[ ! $1 =~ ^[0-9.]+$ || ! -e $asked_dir/$1-writer ]] || : >"$leavers_dir/$1"
}
