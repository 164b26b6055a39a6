# shellcheck shell=bash
# A server that stops applying stays Synced: Galera has no timeout for an applier. Its readers get old rows,
# and once its receive queue is full, flow control pauses every write in the cluster. A full disk does that
# (the binary log waits for space inside the commit order), and so do a disk that hangs and a client's lock,
# which locks.sh tolerates where it can.
#
# A member is stalled when its position does not advance, a peer is ahead of it, and nothing works on the next
# transaction. The last condition (activity.sh) spares a long ALTER, a large transaction, a starved CPU and a
# slow disk, however long they take. DDL that waits for a lock while commits wait for it is a stall by itself.
#
# These files are in run_dir:
#   progress   MICROSECONDS POSITION FLOW BACKLOG of the last poll
#              FLOW is free, paused (by another member), pausing (the others) or mute (the server does not answer)
#   stalled    STATUS CAUSE, where STATUS is the best HTTP status that port 9200 may return
#   in_step    the backlog value at which nothing was waiting to be applied

. "${BASH_SOURCE[0]%/*}/locks.sh"
. "${BASH_SOURCE[0]%/*}/hung_disk.sh"

: "${stall_interval:=0.6}"
# These thresholds are in consecutive idle samples. They are counted, not timed, so that a busy or frozen
# machine stretches them.
readonly samples_to_leave_pool=$((2 + ${GALERA_EXTRA_STALL_SAMPLES:-0}))
readonly samples_to_end_sessions=$((samples_to_leave_pool + 3)) samples_to_restart=$((samples_to_leave_pool + 5))
# A member that delays neither a peer nor a client's write gets a grace period. It is longer if its applier
# waits for a lock, which may soon be released.
readonly samples_while_harmless=25 samples_behind_lock=90

# ---- at each poll ------------------------------------------

# Records the server's position, and starts examine_stall if it has not advanced. It starts no process while
# transactions are applied or none arrive. It removes the values that it uses from server_vars, and keeps
# `position` and `suspected` for the next call (poll.sh).
record_progress() {
    local result before=${position:--} flow=free backlog=- was_suspected=${suspected-}
    position=$before
    if [[ ${server_vars[wsrep_last_committed]-} =~ ^[0-9]+$ ]]; then
        position=${server_vars[wsrep_last_committed]}
        # The backlog grows with each transaction that is not applied, but also with a few messages that are
        # no transactions.
        backlog=$((${server_vars[wsrep_received]:-0} + ${server_vars[wsrep_replicated]:-0} + ${server_vars[wsrep_local_recv_queue]:-0} - position))
        [[ ${server_vars[wsrep_flow_control_active]-} != true ]] || flow=paused
        [[ ${server_vars[wsrep_flow_control_requested]-} != true ]] || flow=pausing
    elif ((${#server_vars[@]} == 0)) || [[ "${!server_vars[*]}" == 'ERROR 1040'* ]]; then
        # The server did not answer, or has no free connection.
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

# Galera counts a transaction only once it is in the gcache, so a member that cannot store it shows no
# backlog.
reset_backlog_if_full() { ! is_out_of_space || rm -f "$run_dir/in_step"; }

# ---- only while the position does not advance --------------------------------------------------------------

# Samples the server for as long as its position, the seqno of its last commit (wsrep_last_committed), does
# not advance. The functions below and those in activity.sh and locks.sh share its locals. find_threads,
# survey_peers and locks.sh describe the ones that they set. The others are:
#   position       the seqno when this examination began; it does not change
#   polled_seqno   the seqno of the latest health poll; read_progress sets it, with flow and backlog
#   idle           the consecutive samples in which nothing worked on a transaction
#   status         what record_stall last wrote to the file `stalled`
#   disk_before    the disk's counters at the last sample (is_disk_active)
#   cpu_time_of, switches_of, was_runnable   each thread's counters at the last sample (is_thread_active)
examine_stall() { # POSITION
    local lock polled_seqno flow backlog idle=0 cause="" status="" disk_before="" threads="" position=$1 sampled_seqno=$1 desynced=""
    local ahead="" applying=0 paused=0 leaving=0 responding=0 peers=0
    local has_commits="" runs_ddl="" ddl_waits="" queue_length=0 since_dump=$samples_behind_lock lock_samples=0 rounds_without_applier=0 has_killed_sessions=""
    local was_writer=""
    [[ ! -e $claim_file ]] || was_writer=yes
    local -A cpu_time_of=() switches_of=() was_runnable=()
    exec {lock}>"$run_dir/stall.lock" && take_lock "$lock" now && is_position_unchanged || return 0
    if [[ $flow == mute ]]; then
        ! handle_hung_disk || return 0
        clear_stall
        pauses_all_others || { pause 1 && return; }
    fi
    sample_activity # This is the baseline for the next sample.
    relax_flow_control
    while pause "$stall_interval" && is_position_unchanged; do
        sample_activity
        case $? in
        0) idle=0 ;;
        # A sample of a mute server counts twice, since its timeout has already taken seconds.
        1) if [[ $flow == mute ]]; then ((idle += 2)); else ((++idle)); fi ;;
        *) if handle_hung_disk; then break; else continue; fi ;;
        esac
        is_position_unchanged || break
        relax_flow_control
        # Only DDL that has begun clears a recorded stall. Other work may come from any session, and this
        # member would take the writer role back too soon.
        if ((idle)); then
            handle_stall || break
        elif [[ $flow == mute ]]; then
            break # Its position is unknown, so nothing else would end the loop.
        elif [[ -n $runs_ddl ]]; then
            clear_stall
        fi
    done
    clear_stall
}

# The latest poll must be less than 6 s old, and neither it nor the latest sample may show another seqno.
is_position_unchanged() { read_progress 6000000 && [[ $polled_seqno == "$position" && $sampled_seqno == "$position" ]] && is_in_primary_component; }

is_in_primary_component() {
    local result
    read_phase
    [[ $result == primary || ($result == joining && -e $run_dir/was_primary) ]]
}

# Acts on an idle sample. It returns 1 when there is nothing more to examine.
handle_stall() {
    # Only a peer that was ahead before this sample counts. A peer queried later may just be faster.
    local was_behind=$ahead
    if [[ $flow == mute ]]; then
        pauses_all_others && unblock_cluster
        return
    fi
    [[ -n $ahead ]] || survey_peers
    if is_deadlocked; then
        was_behind=yes
    elif [[ -z $ahead && $flow != pausing && $cause != disk-full ]]; then
        ((responding < peers)) || [[ -n $ddl_waits ]] || note "$run_dir/in_step" "$backlog"
        return 1
    fi
    ((idle >= samples_to_leave_pool)) || return 0
    if [[ -z $was_behind ]]; then
        [[ $cause != disk-full ]] || record_stall 200 # Its rows are as recent as any peer's.
    elif tolerate_lock; then
        return 0
    elif [[ -n $desynced && $flow != pausing ]]; then
        # This is a backup or an SST. It pauses no peer, so the sessions stay.
        [[ $cause == disk-full ]] || cause=paused
        record_stall 404
    else
        unblock_cluster
    fi
}

is_deadlocked() { [[ -n $ddl_waits && -n $has_commits ]]; }

# An unresponsive server has no known position. If all peers are paused and none requests the pause, this
# server must be the cause. Otherwise it is left alone: a server that is merely full needs its one spare
# connection for an administrator.
pauses_all_others() {
    survey_peers
    ((peers && paused == peers))
}

# Escalates step by step, and only as far as the writes need. Only a full disk is certain from the start. It
# returns 1 when it has killed the server.
unblock_cluster() {
    local grace=$samples_while_harmless
    [[ $cause != stalled-lock ]] || grace=$samples_behind_lock
    [[ $flow != @(pausing|mute) && -z $has_commits$ddl_waits ]] || grace=0
    if [[ $cause == disk-full ]] || ((idle >= samples_to_restart)); then
        record_stall 503
    elif [[ -n $ddl_waits ]]; then
        record_lock # No member could become the writer before the end of that DDL.
    else
        record_stall 404
    fi
    if [[ $cause == disk-full ]] || ((idle >= grace + samples_to_restart)); then
        ! restart_stalled_server
    elif [[ $cause == stalled-lock ]] && ((idle >= grace + samples_to_end_sessions)); then
        kill_lock_holders || :
    fi
}

# Queries the other Primary members of the view, and sets these locals of examine_stall:
#   peers        the number of other members in the view
#   responding   how many of them answered
#   applying     how many of those are not stalled
#   paused       how many are paused by flow control
#   leaving      how many are about to restart because of a stall
#   ahead        the name of one whose position is higher than ours, or nothing
survey_peers() {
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

# Views are applied in order with transactions, so a stalled member learns only from its peers that another
# has left. This sets view_seqno and view_members from their answers on stdin.
read_newest_view() {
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

# ---- remedies ----------------------------------------------------------------------------------------------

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

# Records an incident for `status`, since the member may have recovered before anybody checks.
record_incident() { # WHAT_IS_DONE
    local text
    TZ=UTC printf -v text '%(%F %T)T UTC: %s. It had stopped applying transactions because %s' -1 "$1" "$(stall_text)"
    note "$run_dir/incident" "$text [v1 $cause]"
    set_reason "$cause" "$text"
}

# A server stuck inside the commit order cannot shut down, so it is killed; its commits are in the redo log,
# and IST brings the rest. That counts as a crash, so either the others have quorum without it, or it first
# gives up its weight. If all members are stalled, they stay, since they can still serve reads. A sole
# member restarts only to end a deadlock.
#
# Members leave one at a time, since Galera loses quorum if a weight changes while a member fails. Each
# announces its intent before it queries its peers, so of any two, at least one sees the other and retries
# later. The function returns 1 if this member stays.
restart_stalled_server() {
    local result
    : >"$run_dir/left_stalled"
    survey_peers
    if ! { is_position_unchanged && may_leave; }; then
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

may_leave() {
    ((peers)) || { is_deadlocked; return; }
    ((applying && !leaving)) && { ((2 * applying > peers + 1)) || give_up_weight; }
}

# Sets this member's weight in the quorum to 0, provided that all peers answer.
give_up_weight() {
    ((responding == peers)) || return 1
    set_weight 0 && return
    set_weight 1 # The first change may yet take effect.
    return 1
}

set_weight() { set_provider_options "pc.weight=$1"; } # NUMBER

# ---- rejoining ---------------------------------------------------------------------------------------------

# A member that stalls after every join pauses the cluster each time. So from the second stall within ten
# minutes, it backs off before it joins: 30 s, doubling up to 8 minutes.
count_stall() {
    rm -f "$run_dir"/{progress,in_step,locked,relaxed}
    [[ -e $run_dir/left_stalled ]] || return 0
    rm -f "$run_dir/left_stalled"
    ((SECONDS - ${join_not_before:-0} < 600)) || stalls=0
    join_not_before=$((SECONDS + (${stalls:=0} ? 15 << (stalls < 5 ? stalls : 5) : 0)))
    ((++stalls))
}

# Returns 1 and sets verdict and action if the member must wait before it joins. A waiting member still votes.
# A full disk does not delay a member that needs an SST, which deletes the old data.
may_join() {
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
