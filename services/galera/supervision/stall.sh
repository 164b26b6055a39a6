# shellcheck shell=bash
# A server that stops applying stays Synced: Galera has no timeout for an applier. Its readers get old rows, and once its
# receive queue is full, flow control pauses every write in the cluster. A full disk does that (the binary log waits for space
# inside the commit order), and so do a disk that hangs and a client's lock, which locks.sh tolerates where it can.
#
# A member is stalled when its position stands still, a peer is ahead of it, and nothing works on the next transaction. The
# last condition (activity.sh) spares a long ALTER, a large transaction, a starved CPU and a slow disk, however long they take.
#
# $run_dir/progress  MICROSECONDS POSITION FLOW BACKLOG   from each poll; FLOW: free | paused (by another) | pausing | mute
# $run_dir/stalled   STATUS CAUSE                 STATUS: the best HTTP status that port 9200 may return
# $run_dir/in_step   the backlog value at which nothing was waiting to be applied

. "${BASH_SOURCE[0]%/*}/locks.sh"

: "${stall_interval:=0.6}"
# Thresholds in consecutive idle samples. They are counted, not timed, so that a busy or frozen machine stretches
# them.
readonly samples_to_leave_pool=$((2 + ${GALERA_EXTRA_STALL_SAMPLES:-0}))
readonly samples_to_end_sessions=$((samples_to_leave_pool + 3)) samples_to_restart=$((samples_to_leave_pool + 5))
# Grace for a member that pauses no peer; longer if its applier waits for a lock, which may soon be released.
readonly samples_while_harmless=25 samples_behind_lock=90

# ---- at each poll; starts no process while transactions are applied or none arrive ------------------------------------------

record_progress() { # removes its values from the array `is`; keeps position and suspected for the next call
    local result before=${position:--} flow=free backlog=- was_suspected=${suspected-}
    position=$before
    if [[ ${server_vars[wsrep_last_committed]-} =~ ^[0-9]+$ ]]; then
        position=${server_vars[wsrep_last_committed]}
        # Grows with each transaction that is not applied, but also with a few messages that are no transactions.
        backlog=$((${server_vars[wsrep_received]:-0} + ${server_vars[wsrep_replicated]:-0} + ${server_vars[wsrep_local_recv_queue]:-0} - position))
        [[ ${server_vars[wsrep_flow_control_active]-} != true ]] || flow=paused
        [[ ${server_vars[wsrep_flow_control_requested]-} != true ]] || flow=pausing
    elif ((${#server_vars[@]} == 0)) || [[ "${!server_vars[*]}" == 'ERROR 1040'* ]]; then # no answer, or no free connection
        flow=mute
    else
        return 0
    fi
    [[ $position == "$before" || ! -e $run_dir/stalled ]] || rm -f "$run_dir/stalled"
    if [[ -e $run_dir/relaxed && $flow != mute ]] && ((${server_vars[wsrep_local_recv_queue]:-0} < 10)) && ! is_job_running "${examiner_pid-}" &&
        [[ $position != "$before" || -z $was_suspected ]]; then
        restore_flow_control &
        examiner_pid=$!
    fi
    unset 'server_vars[wsrep_'{last_committed,received,replicated,local_recv_queue,flow_control_active,flow_control_requested}']'
    printf '%s %s %s %s\n' "${EPOCHREALTIME/[.,]/}" "$position" "$flow" "$backlog" 1<>"$run_dir/progress"
    read_note "$run_dir/in_step"
    suspected=""
    [[ $backlog == "$result" && $flow != pausing ]] || suspected=yes
    [[ $position == "$before" && -n $suspected && (-n $was_suspected || $flow == mute) ]] || return 0
    ! is_job_running "${examiner_pid-}" || return 0
    examine_stall "$position" &
    examiner_pid=$!
}

# Galera counts a transaction only once it is in the gcache, so a member that cannot store it shows no backlog.
reset_backlog_if_full() { ! is_out_of_space || rm -f "$run_dir/in_step"; }

# ---- only while the position stands still -----------------------------------------------------------------------------------

# Samples the server for as long as its position, the seqno of its last commit (wsrep_last_committed), stands still.
# The functions below and those in activity.sh share its locals:
#   position   the seqno when this examination began; it does not change
#   at         the seqno of the latest health poll; read_progress (peers/exchange.sh) sets it, with flow and backlog
#   now        the seqno of the latest sample, not a time; find_threads (activity.sh) sets it
#   desynced   not empty while the server is Donor/Desynced; find_threads sets it too
# The argument `now` of take_lock is unrelated: it means "do not wait".
examine_stall() { # POSITION
    local lock polled_seqno flow backlog idle=0 cause="" status="" disk_before="" threads="" position=$1 sampled_seqno=$1 desynced=""
    local ahead="" applying=0 paused=0 leaving=0 responding=0 peers=0
    local has_commits="" queue_length=0 since_dump=$samples_behind_lock lock_samples=0 rounds_without_applier=0 has_killed_sessions=""
    local was_writer=""
    [[ ! -e $claim_file ]] || was_writer=yes
    local -A cpu_time_of=() switches_of=() was_runnable=()
    exec {lock}>"$run_dir/stall.lock" && take_lock "$lock" now && is_position_unchanged || return 0
    [[ $flow != mute ]] || pauses_all_others || { pause 1 && return; }
    sample_activity # the baseline for the next sample
    relax_flow_control
    while pause "$stall_interval" && is_position_unchanged; do
        sample_activity
        case $? in
        0) idle=0 ;;
        1) if [[ $flow == mute ]]; then ((idle += 2)); else ((++idle)); fi ;; # the timeout already took seconds
        *) continue ;;
        esac
        is_position_unchanged || break
        relax_flow_control
        if ((idle)); then
            handle_stall || break
        else
            clear_stall
            [[ $flow != mute ]] || break # its position is unknown, so nothing else would end the loop
        fi
    done
    clear_stall
}

# The latest poll must be less than 6 s old, and neither it (at) nor the latest sample (now) may show another seqno.
is_position_unchanged() { read_progress 6000000 && [[ $polled_seqno == "$position" && $sampled_seqno == "$position" ]] && is_in_primary_component; }

is_in_primary_component() {
    local result
    read_phase
    [[ $result == primary || ($result == joining && -e $run_dir/was_primary) ]]
}

handle_stall() { # 1 when there is nothing more to examine
    local was_behind=$ahead # known before this sample read the position; a peer queried later may just be faster
    if [[ $flow == mute ]]; then
        pauses_all_others && unblock_cluster
        return
    fi
    [[ -n $ahead ]] || survey_peers
    if [[ -z $ahead && $flow != pausing && $cause != disk-full ]]; then
        ((responding < peers)) || note "$run_dir/in_step" "$backlog"
        return 1
    fi
    ((idle >= samples_to_leave_pool)) || return 0
    if [[ -z $was_behind ]]; then
        [[ $cause != disk-full ]] || record_stall 200 # its rows are as recent as any peer's
    elif tolerate_lock; then
        return 0
    elif [[ -n $desynced && $flow != pausing ]]; then # backup or SST: it pauses no peer, so sessions stay
        [[ $cause == disk-full ]] || cause=paused
        record_stall 404
    else
        unblock_cluster
    fi
}

# An unresponsive server has no known position. If all peers are paused and none requests the pause, this server must
# be the cause. Otherwise it is left alone: a server that is merely full needs its one spare connection for an
# administrator.
pauses_all_others() {
    survey_peers
    ((peers && paused == peers))
}

# Escalates step by step, and only as far as the peers need. Only a full disk is certain from the start.
unblock_cluster() { # 1 when the server was killed
    local grace=$samples_while_harmless
    [[ $cause != stalled-lock ]] || grace=$samples_behind_lock
    [[ $flow != @(pausing|mute) ]] || grace=0
    if [[ $cause == disk-full ]] || ((idle >= samples_to_restart)); then record_stall 503; else record_stall 404; fi
    if [[ $cause == disk-full ]] || ((idle >= grace + samples_to_restart)); then
        ! restart_stalled_server
    elif [[ $cause == stalled-lock ]] && ((idle >= grace + samples_to_end_sessions)); then
        kill_lock_holders || :
    fi
}

survey_peers() { # sets the counts peers, heard, able (not stalled), paused and leaving, and ahead to a peer's name
    local result line answers view_uuid view_seqno view_members peer_timeout=$((2 + extra_seconds))
    answers=$(query_all_peers | sharing_our_view | grep -F ' phase=primary ')
    read_newest_view <<<"$answers"
    result=${view_members//[!,]/}
    peers=${#result} responding=0 applying=0 paused=0 leaving=0 ahead=""
    while IFS= read -r line; do
        read_field "$line" member
        [[ -n $result && ,$view_members, == *,"$result",* ]] || continue
        ((++responding))
        [[ $line == *' stalled='* || $line == *' flow=mute '* ]] || ((++applying))
        [[ $line != *' flow=paused '* ]] || ((++paused))
        [[ $line != *' leaving=yes '* ]] || ((++leaving))
        read_field "$line" applied
        [[ $result =~ ^[0-9]+$ && $polled_seqno != - && $result -gt $polled_seqno ]] || continue
        read_field "$line" member
        ahead=$result
    done <<<"$answers"
}

# Views are applied in order with transactions, so a stalled member learns only from its peers that another has left.
read_newest_view() { # (answers on stdin); sets view_seqno and view_members
    local result line
    read_view
    while IFS= read -r line; do
        read_field "$line" view_seqno
        [[ $result =~ ^[0-9]+$ && ($view_seqno == - || $result -gt $view_seqno) ]] || continue
        view_seqno=$result
        read_field "$line" view
        view_members=$result
    done
}

# ---- remedies ---------------------------------------------------------------------------------------------------------------

stall_text() {
    case $cause in
    disk-full) printf 'its disk is full' ;;
    stalled-lock) printf 'a session on it holds a lock (LOCK TABLES, FLUSH TABLES)' ;;
    stalled-disk) printf 'its disk does not complete requests' ;;
    paused) printf 'a backup, an SST or FLUSH TABLES WITH READ LOCK has paused it' ;;
    *) printf 'its applier threads hang' ;;
    esac
}

record_stall() { # STATUS [tolerated]
    [[ -n ${2-} || ! -e $run_dir/locked ]] || rm -f "$run_dir/locked"
    [[ $status != "$1 $cause" ]] || return 0
    status="$1 $cause"
    note "$run_dir/stalled" "$status"
    set_reason "$cause" "This member stopped applying transactions at seqno $polled_seqno because $(stall_text)$(room_left)"
}

clear_stall() {
    [[ -n $status ]] || return 0
    status=""
    rm -f "$run_dir"/{stalled,locked}
    is_in_primary_component || return 0
    clear_reason
    report applying "This member applies transactions again"
}

# Kept for `status`, since the member may have recovered before anybody checks.
record_incident() { # WHAT_IS_DONE
    local text
    TZ=UTC printf -v text '%(%F %T)T UTC: %s. It had stopped applying transactions because %s' -1 "$1" "$(stall_text)"
    note "$run_dir/incident" "$text [v1 $cause]"
    set_reason "$cause" "$text"
}

# A server stuck inside the commit order cannot shut down, so it is killed; its commits are in the redo log, and IST
# brings the rest. That counts as a crash, so either the others have quorum without it, or it first gives up its
# weight. If all members are stalled, they stay, since they can still serve reads.
#
# Members leave one at a time, since Galera loses quorum if a weight changes while a member fails. Each announces its
# intent before it queries its peers, so of any two, at least one sees the other and retries later.
restart_stalled_server() { # 1 if it stays
    local result
    : >"$run_dir/left_stalled"
    survey_peers
    if ((leaving || !applying)) || ! is_position_unchanged || ! { ((2 * applying > peers + 1)) || give_up_weight; }; then
        rm -f "$run_dir/left_stalled"
        pause "0.$((RANDOM % 6))"
        return 1
    fi
    record_incident "Restarted this member's server to unblock the cluster"
    : >"$run_dir/step_down"
    set_phase stopping
    read_note "$run_dir/server_pid"
    kill -KILL "$result"
}

give_up_weight() {
    ((responding == peers)) || return 1
    set_weight 0 && return
    set_weight 1 # the change may yet take effect
    return 1
}

set_weight() { set_provider_option pc.weight "$1"; } # NUMBER

# With the plugin wsrep_provider loaded, each option of Galera is a variable of its own.
set_provider_option() { # NAME VALUE [STATEMENT to run afterwards]
    local client login=$run_dir/provider.cnf assignment failed=1
    client=$(program mariadb mysql) && client_config "$login" root "$secrets_dir/galera_root_password" || return 1
    for assignment in "wsrep_provider_options = '$1=$2'" "wsrep_provider_${1//./_} = $2"; do
        ! timeout 2 "$client" --defaults-file="$login" -e "SET GLOBAL $assignment; ${3-}" 2>/dev/null || { failed=0 && break; }
    done
    rm -f "$login"
    return "$failed"
}

# ---- rejoining --------------------------------------------------------------------------------------------------------------

# A member that stalls after every join pauses the cluster each time. So from the second stall within ten minutes, it
# backs off before it joins: 30 s, doubling up to 8 minutes.
count_stall() {
    rm -f "$run_dir"/{progress,in_step,locked,relaxed}
    [[ -e $run_dir/left_stalled ]] || return 0
    rm -f "$run_dir/left_stalled"
    ((SECONDS - ${join_not_before:-0} < 600)) || stalls=0
    join_not_before=$((SECONDS + (${stalls:=0} ? 15 << (stalls < 5 ? stalls : 5) : 0)))
    ((++stalls))
}

# A waiting member still votes. A full disk does not delay a member that needs an SST, which deletes the old data.
may_join() { # else sets verdict
    local room=""
    [[ $data != position || -n $(verdict_field discard) ]] || room=$(room_left)
    if [[ -n $room ]]; then
        verdict=$'verdict=park\ncode=disk-full\nreason=the disk is full'"$room"$'\nuntil=64 MiB are free on the data disk'
    elif ((SECONDS < ${join_not_before:-0})); then
        verdict=$'verdict=wait\ncode=stall-backoff\nreason=this member stopped applying transactions '"$stalls times in a row"
        verdict+=$'\nuntil=a delay of at most 8 minutes has passed'
    else
        return 0
    fi
    action=park
    return 1
}
