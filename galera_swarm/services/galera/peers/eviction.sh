# shellcheck shell=bash
# This file evicts a peer as soon as its server process has ended, so that writes do not wait for Galera's
# suspect timeout. The rules have the numbers of "Evicting a dead member" in docs/internals/member-rules.md.
#
# Each member keeps a lifeline to every peer: a connection of the peer protocol that stays open after the
# signed reply. The peer closes it when its server exits, and the peer's kernel closes it when the whole
# container is killed.
#
# $run_dir/server_alive   a FIFO that only the server holds open for writing
# $run_dir/lifeline-$id   exists while the peer with this Galera UUID has a lifeline, and is Primary
# $run_dir/evicted        the UUID that this member evicted last
# $run_dir/view_now       the last Primary view, from notify: CLUSTER_UUID ID/NAME/ADDRESS:PORT,...
#
# read_note and read_phase (member.sh) return their text in `result`.

readonly heartbeat_seconds=2 galera_port=4567

# ---- the side that may die ---------------------------------------------------------------------------------

# The process that becomes the server calls this.
open_server_fifo() {
    local fifo
    rm -f "$run_dir/server_alive" && mkfifo -m 0666 "$run_dir/server_alive" && exec {fifo}<>"$run_dir/server_alive"
}

# Prints this member's phase as a heartbeat, until its server has exited.
hold_lifeline() {
    local result writing reading
    [[ -p $run_dir/server_alive ]] || return 0
    # Opening a FIFO only for reading would block if the server has already exited.
    # shellcheck disable=SC2094
    exec {writing}<>"$run_dir/server_alive" {reading}<"$run_dir/server_alive" {writing}>&-
    while read_phase && printf '%s\n' "$result"; do
        read -r -t "$heartbeat_seconds" -u "$reading"
        (($? > 128)) || return 0
    done
}

# ---- the survivors -----------------------------------------------------------------------------------------

# Runs beside the server, and keeps a job for each peer in the last Primary view.
follow_peers() {
    local result member id name address
    local -A jobs=()
    while kill -0 "$server_pid" 2>/dev/null; do
        read_note "$run_dir/view_now"
        result=${result#* }
        for member in ${result//,/ }; do
            IFS=/: read -r id name address _ <<<"$member"
            if [[ $name != "$GALERA_MEMBER" && $address =~ ^[0-9.]+$ ]] && ! is_job_running "${jobs[$id]-}"; then
                follow_peer "$id" "$name" "$address" &
                jobs[$id]=$!
            fi
        done
        pause 1
    done
}

follow_peer() { # ID NAME ADDRESS
    local status=0
    trap '' PIPE
    await_closed_lifeline "$@" 2>/dev/null || status=$?
    rm -f "$run_dir/lifeline-$1"
    if ((status == 0)) && has_closed_galera_port "$3"; then
        evict_peer "$1" "$2"
    fi
    pause 5 # before the next attempt, since the peer may refuse the lifeline
}

# Returns 0 if the last Primary view has this member.
is_in_view() { # ID
    local result
    read_note "$run_dir/view_now"
    [[ $result == *[\ ,]"$1"/* ]]
}

# Rule 1. Returns 0 only if the peer has closed a lifeline on which it had proved its name. Silence returns 1.
await_closed_lifeline() { # ID NAME ADDRESS
    local lifeline request nonce line their_signature phase missed_heartbeats=0
    read_request watch - -
    exec {lifeline}<>"/dev/tcp/$3/$exchange_port" && printf '%s\n' "$request" >&"$lifeline" || return 1
    IFS= read -r -t 20 -n 8192 -u "$lifeline" line && read -r -t 20 -n 65 -u "$lifeline" their_signature || return 1
    is_signed_reply "$nonce" "$line" "$their_signature" && [[ $line == "answer member=$2 "* ]] || return 1
    while kill -0 "$server_pid" && is_in_view "$1" && ((missed_heartbeats < 30)); do
        if read -r -t "$((3 * heartbeat_seconds))" -n 64 -u "$lifeline" phase; then
            missed_heartbeats=0
        elif (($? > 128)); then
            missed_heartbeats=$((missed_heartbeats + 3)) phase=""
        else
            return 0
        fi
        if [[ $phase == primary ]]; then : >"$run_dir/lifeline-$1"; else rm -f "$run_dir/lifeline-$1"; fi
    done
    return 1
}

# Rule 2. The process that held the lifeline may have been killed alone. The kernel accepts connections for a
# server however busy or frozen that is, and also for the moment in which it frees a killed server's memory.
# The address of a removed container is silent, but a single timeout may be a lost packet.
has_closed_galera_port() { # ADDRESS
    local error previous_error="" attempt
    for ((attempt = 0; attempt < 15; attempt++)); do
        error=$(LC_ALL=C socat -u /dev/null "TCP4:$1:$galera_port,connect-timeout=0.25" 2>&1)
        case $error in
        *'Connection refused'* | *'No route to host'*) return 0 ;;
        *'timed out'*) [[ $previous_error != *'timed out'* ]] || return 0 ;;
        *) pause 0.1 ;;
        esac
        previous_error=$error
    done
    return 1
}

# Rules 3 and 4. Galera makes the members that are not evicted Primary, however few they are (is_prim in
# pc_proto.cpp). So this returns 0 only if the last evicted member has left the view, this member is Primary,
# and all other survivors, of which there must be at least one, are Primary on their lifelines.
may_evict() { # ID
    local result member survivors=1
    read_note "$run_dir/evicted" -
    is_in_view "$1" && ! is_in_view "$result" && read_phase && [[ $result == primary ]] || return 1
    read_note "$run_dir/view_now"
    result=${result#* }
    for member in ${result//,/ }; do
        [[ $member != "$1"/* && $member != */"$GALERA_MEMBER"/* ]] || continue
        [[ -e $run_dir/lifeline-${member%%/*} ]] || return 1
        ((++survivors))
    done
    ((survivors > 1))
}

# The entry in Galera's list has taken effect once it is set, and is removed in the same session (rule 5).
# Galera drops a join message that follows another within 0.1 s, as the decisive one does here, and repeats it
# only after evs.join_retrans_period (join_rate_limit in evs_proto.cpp). So that period is short for a second.
evict_peer() { # ID NAME
    local options
    # The lock orders the jobs of two dead peers.
    { take_lock 9 && may_evict "$1" && note "$run_dir/evicted" "$1"; } 9>"$run_dir/evicted.lock" || return 1
    if set_provider_options "evs.evict=$1 evs.evict= evs.join_retrans_period=PT0.1S"; then
        say "Evicted $2, whose server has exited"
    fi
    pause 1
    options=$(provider_options) options=${options##*evs.join_retrans_period=}
    set_provider_options "evs.join_retrans_period=${options%%;*}"
}

# Rule 5. Each poll calls this, because the entry spreads to every member that takes part in the new view.
# It removes its value from server_vars, and keeps the PID of its job in clearing_job.
check_eviction_list() {
    if [[ -n ${server_vars[wsrep_evs_evict_list]-} ]] && ! is_job_running "${clearing_job-}"; then
        set_provider_options evs.evict= &
        clearing_job=$!
    fi
    unset 'server_vars[wsrep_evs_evict_list]'
}
