# shellcheck shell=bash
# Supervises a running server: completes the initial bootstrap, reports SST progress, truncates the log and
# restarts an unresponsive server. It stops the server for an election if quorum cannot return, or if the
# component that it is joining is no longer Primary.
#
# The file `step_down` tells the entrypoint that the server was stopped on purpose, so that the member decides
# again whether to join or bootstrap. A member is parked while it runs no server and waits for that decision.
#
# An answer is a peer's report of its state, as KEY=VALUE words; query_all_peers prints one per line. The
# lineage lists the seqnos at which the cluster was bootstrapped again or promoted (lineage.sh).
#
# From member.sh: `noted` prints a state file's first line. read_note, read_phase and read_field return their
# text in `result`. State files are in memory (run_dir) or in the volume (keep_dir).

readonly log_limit=$((8 * 1024 * 1024)) no_quorum_delay=2 reconnect_timeout=60 broken_component_timeout=5
: "${unresponsive_timeout:=60}" # These timeouts are in seconds.

# Runs in the background until it is killed. The functions that it calls keep their state in its locals:
#   tick                                 the number of turns, which are about a second apart
#   unresponsive_since                   when the server stopped answering SQL (check_unresponsive)
#   failed_checks, no_primary_since      how often and since when no member was Primary (check_join_abandoned)
#   exchange, exchange_since             the log line that began a state exchange, and when (check_state_exchange)
#   lineage_view, lineage_queries_left   the view in which sync_lineage queries peers, and how many more times
#   lineage_seqno                        the last view in which all members answered it
#   split, split_reported                the last result of check_split_brain, and when it was reported
#   stuck_since, aborted_since           see check_stuck_donor and check_aborted_transfer in donor.sh
watch_server() {
    local result current_phase before="" nonprimary_since=0 unresponsive_since=0 tick=0 failed_checks=0 no_primary_since=0 aborted_since=0
    local lineage_view="" lineage_queries_left=0 stuck_since=0 lineage_seqno=-1 split="" split_reported="" exchange="" exchange_since=0
    while kill -0 "$server_pid" 2>/dev/null; do
        pause 1
        ((++tick))
        read_phase
        current_phase=$result
        [[ $current_phase == "$before" ]] || on_phase_change "$current_phase"
        sync_lineage "$current_phase"
        before=$current_phase
        case $current_phase in
        nonprimary) ((nonprimary_since)) || nonprimary_since=$SECONDS ;;
        *) nonprimary_since=0 ;;
        esac
        ((!nonprimary_since || SECONDS - nonprimary_since < no_quorum_delay)) || check_lost_quorum "$((SECONDS - nonprimary_since))"
        [[ $current_phase != joining ]] || { check_aborted_transfer && check_join_abandoned; }
        [[ $current_phase == primary || $current_phase == stopping ]] || check_left_cluster
        [[ ! -e $run_dir/resync-request ]] || { "$program_dir/consistency" repair & }
        ((tick % 3)) || check_split_brain "$current_phase"
        ((tick % 3)) || check_stuck_donor
        ((tick % 5)) || [[ $current_phase != joining ]] || check_state_exchange
        ((tick % 5)) || check_unresponsive "$current_phase"
        ((tick % 5)) || [[ $current_phase != @(primary|nonprimary) ]] || renew_certificates
        ((tick % 5)) || [[ $current_phase != primary ]] || apply_tls_requirement
        ((tick % 5)) || check_notifications
        # On a full disk, a server is slow to leave after a lost vote.
        ((tick % 5)) || { mark_inconsistent; trim_log; }
        ((tick % 10)) || { [[ $current_phase != joining ]] || report_sst_progress; }
        ((tick % 30)) || report_low_disk
        ((tick % 600)) || forget_departed_peers
    done
}

on_phase_change() { # PHASE
    local permit
    case $1 in
    primary)
        clear_reason
        report primary "This member is Primary: $(noted "$run_dir/status")"
        permit=$(noted "$run_dir/permit")
        [[ -z $permit || $(creating_permit) != "$permit" ]] || finish_initial_bootstrap "$permit"
        rm -f "$keep_dir/vote" "$sst_failures_file"
        forget_overrides donor
        [[ $(noted "$mark_file") != bootstrap* ]] || rm -f "$mark_file"
        { upgrade_tables_until_done; load_time_zones; } &
        [[ $action != join ]] ||
            { query_all_peers | sharing_our_view | update_lineage "$(noted "$run_dir/status" "- - -" | cut -d' ' -f3)" "$(confirmed_seqno)"; }
        ;;
    nonprimary) set_reason no-quorum "This member has lost quorum; waiting for its peers" ;;
    esac
}

# Prints the answers on stdin whose view includes this member. A member that is Primary in a view without this
# member is in another component, which may have been promoted.
sharing_our_view() {
    local result line
    while IFS= read -r line; do
        read_field "$line" view
        [[ ,$result, != *,"$GALERA_MEMBER",* ]] || printf '%s\n' "$line"
    done
}

# Updates the lineage in each new Primary view: the operator may have promoted this component through another
# member, which recorded the point. It queries a few times, then every 30 ticks, until all members of this
# exact view have answered. lineage_seqno is the seqno of the last such view.
#
# A member that a promotion left behind, and that then lost quorum, may be merged into the promoted component
# and caught up from its position. It then holds transactions of two branches, so it stops and keeps its old
# lineage.
sync_lineage() { # PHASE
    local result view answers names status
    read_note "$run_dir/view_now"
    view=$result
    [[ $view == "$lineage_view" ]] || { lineage_view=$view lineage_queries_left=5; }
    [[ $1 == primary ]] && ((lineage_queries_left > 1 || (lineage_queries_left && tick % 30 == 0))) || return 0
    read_view
    [[ $view_members == *,* ]] || { lineage_queries_left=0 && return; }
    answers=$(query_all_peers | grep -F " view_uuid=$view_uuid view_seqno=$view_seqno view=$view_members " | grep -F ' phase=primary ')
    ((lineage_queries_left == 1)) || ((lineage_queries_left -= 1))
    update_lineage "$view_uuid" "$(confirmed_seqno)" <<<"$answers"
    status=$?
    if ((status == 2)); then
        say "This member was Primary apart from its present peers and may have diverged; stopping the server to compare positions"
        stop_for_election
        return
    fi
    names=${view_members//[!,]/}
    ((status || $(grep -c . <<<"$answers") < ${#names})) || lineage_queries_left=0 lineage_seqno=$view_seqno
}

# Prints the seqno up to which this member's lineage is confirmed, if it has lost quorum since, and otherwise
# -1.
# The file `lost` has the seqno of the view after which this member last lost quorum.
confirmed_seqno() {
    local result
    read_note "$run_dir/lost" -1
    if ((result >= lineage_seqno)); then printf '%s' "$lineage_seqno"; else printf -- -1; fi
}

# Returns 0 once the starting server has reached a Primary component. Until then it holds none of its data,
# and is safe to kill.
has_reached_primary() { [[ -e $run_dir/was_primary ]] || grep -qF 'Shifting OPEN -> PRIMARY' "$log_file"; }

# Galera logs "Restored state" instead of "Shifting" when a member resumes a state, as after a loss of quorum.
state_changes() { grep -aoE '(Shifting|Restored state) [^ ]+ -> [^ ]+' "$log_file"; }

# Returns 0 if the server is in a Primary component now. Outside one, the last state in its log is OPEN or
# CLOSED.
in_primary() { [[ $(state_changes) == *' -> '@(PRIMARY|JOINER|DONOR/DESYNCED|JOINED|SYNCED) ]]; }

# Cancels a join when no member is Primary any more, since waiting would block the election. A member that was
# killed with others and restarted at once may see a Primary component that has yet to notice their loss. A
# donor may also lose power during a transfer, which then never ends. A component that the server had reached
# gets a minute to return, or a few seconds if it cannot recover by itself.
check_join_abandoned() {
    local answers timeout=$reconnect_timeout
    set_peer_timeout "$((failed_checks * 10))"
    if in_primary || { answers=$(query_all_peers) && grep -qF ' phase=primary ' <<<"$answers"; } || in_primary; then
        # The query takes time, so the server's state is checked again after it.
        failed_checks=0
        return
    fi
    ((++failed_checks > 1)) || no_primary_since=$SECONDS
    ! primary_has_restarted <<<"$answers" || timeout=$broken_component_timeout
    if ((failed_checks >= 3)) && { ! has_reached_primary || ((SECONDS - no_primary_since >= timeout)); }; then
        say "No member is Primary any more; cancelling the join"
        echo cancelled >"$run_dir/step_down"
        kill -KILL "$server_pid" 2>/dev/null
    fi
}

# After each membership change, the members exchange their states, and writes wait for that. The first message
# is dropped if large writes fill its sender's queue, and Galera repeats it only at the next membership
# change. So a joiner causes such a change by restarting. Each joiner waits for a different time, because two
# leaving together can cost the quorum. Joiners whose state transfer may have begun wait longest.
check_state_exchange() {
    local last rank size
    last=$(grep -aE 'New COMPONENT: |Quorum results' "$log_file" | tail -n 1)
    if [[ $last != "$exchange" ]]; then
        exchange=$last exchange_since=$SECONDS
    fi
    [[ $last =~ 'primary = yes'.*'my_idx = '([0-9]+)', memb_num = '([0-9]+) ]] || return 0
    rank=${BASH_REMATCH[1]} size=${BASH_REMATCH[2]}
    if has_reached_primary; then rank=$((rank + size)); fi
    if ((SECONDS - exchange_since < 10 + 20 * rank)); then return 0; fi
    join_again "Galera's state exchange hangs, which blocks all writes"
}

join_again() { # REASON
    say "$1; joining again"
    : >"$run_dir/step_down"
    kill -KILL "$server_pid" 2>/dev/null
}

# Returns 0 if the answers on stdin show that a member has restarted which was Primary when this member began
# to join. A component without quorum recovers by itself only if all its members return in the same run.
primary_has_restarted() {
    local line before
    while IFS= read -r line; do
        before=$(grep -F " member=$(answer_field "$line" member) " "$run_dir/answers" 2>/dev/null | grep -F ' phase=primary ')
        [[ -z $before || $(answer_field "$before" epoch) == "$(answer_field "$line" epoch)" ]] || return 0
    done
    return 1
}

# A server that has left the group by itself (failed IST, inconsistency) keeps running and never rejoins.
check_left_cluster() {
    grep -qF 'Shifting OPEN -> CLOSED' < <(tail -c 65536 "$log_file") || return 0
    record_lost_vote
    say "The server has left the cluster by itself; restarting it"
    # After a SHUTDOWN statement, allow time to flush pages.
    stop_for_election "$(grep -q 'Normal shutdown' < <(tail -c 65536 "$log_file") || printf 10)"
}

# Restarts a server that was once Primary and has not answered SQL for a minute while a Primary component
# continues without it: it will not recover, and Swarm sees a healthy process. A server that is still in the
# view gets ten times as long, since client load may be blocking it and its peers alike.
check_unresponsive() { # PHASE
    local answer="" unresponsive_for
    if [[ ! -e $run_dir/was_primary || $1 == stopping ]] || ! is_unresponsive; then
        unresponsive_since=0
        return
    fi
    ((unresponsive_since)) || unresponsive_since=$SECONDS
    unresponsive_for=$((SECONDS - unresponsive_since))
    ((unresponsive_for >= unresponsive_timeout)) || return 0
    ((unresponsive_for >= 10 * unresponsive_timeout)) || is_evicted "$unresponsive_for" || return 0
    set_reason unresponsive "The server has not answered SQL for $unresponsive_for s ($answer); restarting it"
    stop_for_election 10
}

# Pings the server, and sets the caller's `answer` to the result. Only a timeout or connection failure counts.
# Any other error is an answer, and a missing client proves nothing.
is_unresponsive() {
    local admin status
    ! was_just_synced || return 1
    admin=$(program mariadb-admin mysqladmin) || return 1
    answer=$(timeout 5 "$admin" --defaults-file="$run_dir/monitor.cnf" --connect-timeout=5 ping 2>&1)
    status=$?
    answer=${answer//$'\n'/ }
    ((status != 124)) || answer="no answer within 5 s"
    [[ $status == 124 || $answer == *"Can't connect"* || $answer == *'Lost connection'* || $answer == *'gone away'* ]]
}

# Returns 0 if a Primary component continues without this member.
is_evicted() { # UNRESPONSIVE_SECONDS
    local result line
    set_peer_timeout "$1"
    while IFS= read -r line; do
        read_field "$line" view
        [[ ,$result, == *,"$GALERA_MEMBER",* ]] || return 0
    done < <(query_all_peers | grep -F ' phase=primary ')
    return 1
}

# Stops the server so that this member decides again. A server that has not reached a Primary component, or
# has left the group, needs no graceful stop; while it waits for a Primary component it even ignores TERM. A
# broken server gets SECONDS to stop, and any other gets as long as it makes progress.
stop_for_election() { # [SECONDS]
    : >"$run_dir/step_down"
    if has_reached_primary; then
        kill -TERM "$server_pid"
        if [[ -n ${1-} ]]; then pause "$1"; else kill_when_idle "$server_pid"; fi
    fi
    kill -KILL "$server_pid" 2>/dev/null
}

report_sst_progress() {
    local kilobytes failures
    [[ -d $data_dir/$transfer_dir ]] || return 0
    kilobytes=$(du -sk "$data_dir/$transfer_dir" 2>/dev/null) || return 0
    failures=$(noted "$sst_failures_file")
    set_reason sst-progress "SST: ${kilobytes%%[!0-9]*} KiB received${failures:+; failed attempts: ${failures% *}}"
}

# Warns of a filling disk before it causes a failure.
report_low_disk() {
    local room
    room=$(room_left)
    [[ -z $room ]] || report disk-low "${room#; }"
}

# The log shares the 64 MiB of /dev/shm with the state files. It is truncated in place: the server appends,
# and tail follows the truncation.
trim_log() {
    local size
    size=$(stat -c %s "$log_file" 2>/dev/null || printf 0)
    ((size <= log_limit)) || { : >"$log_file" && say "Truncated the server's log at $size bytes"; }
}

# A component without quorum recovers with the network, provided that all its members still run. If all
# required members answer, none is Primary and one is parked, it cannot recover: this member then stops its
# server gracefully and votes. It does the same if all run but have not reconnected within a minute. If a
# required member is unreachable, the server keeps running, because that member may still be alive.
check_lost_quorum() { # SECONDS_ALONE
    local verdict
    set_peer_timeout "$1"
    verdict=$(query_all_peers | election_table 0 | should_step_down "$1")
    if [[ $verdict == yes* ]]; then
        say "Stopping the server for a bootstrap election: ${verdict#yes }"
        stop_for_election
    elif (($1 % 10 == 0)); then
        set_reason no-quorum "No quorum for $1 s: ${verdict#no }"
    fi
}

# Reads the election table on stdin, and prints "yes REASON" or "no REASON".
should_step_down() { # SECONDS_ALONE
    local result line member parked="" verdict
    local -a table=()
    mapfile -t table
    for line in "${table[@]}"; do
        read_field "$line" member
        member=$result
        read_field "$line" phase
        case $result in
        primary)
            if (($1 < reconnect_timeout)); then printf 'no %s is Primary, and this member should reconnect' "$member"
            else printf 'yes %s is Primary, and this member has not reconnected in %s s' "$member" "$1"; fi
            return
            ;;
        bootstrapping | birth) printf 'no %s is bootstrapping' "$member" && return ;;
        parked) parked+=" $member" ;;
        esac
    done
    verdict=$(printf '%s\n' "${table[@]}" | as_if_parked | decide)
    if [[ -z $(sed -n 's/^winner=//p' <<<"$verdict") ]]; then
        printf 'no %s' "$(sed -n 's/^reason=//p' <<<"$verdict")"
    elif [[ -n $parked ]]; then printf 'yes all required members answer, none is Primary, and these are parked:%s' "$parked"
    elif (($1 >= reconnect_timeout)); then printf 'yes all required members run, but have not reconnected in %s s' "$1"
    else printf 'no all required members run, and should reconnect'; fi
}

# Rewrites the table as if every member without quorum had parked, to learn whether a required member is
# missing. Positions do not matter for that.
as_if_parked() {
    sed -E '/ phase=nonprimary /s/ phase=nonprimary data=[^ ]* uuid=([^ ]*) seqno=[^ ]* / phase=parked data=position uuid=\1 seqno=0 /'
}
