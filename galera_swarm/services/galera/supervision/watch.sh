# shellcheck shell=bash
# Watches a running server: completes the initial bootstrap, reloads certificates and truncates the log. It
# stops the server for an election if quorum cannot return, and when the supervisor asks for a restart.
#
# The file `step_down` tells the entrypoint that the server was stopped on purpose, so that the member decides
# again whether to join or bootstrap. A member is parked while it runs no server and waits for that decision.
#
# An answer is a peer's report of its state, as KEY=VALUE words; query_all_peers prints one per line. The
# lineage lists the seqnos at which the cluster was bootstrapped again or promoted (lineage.sh).
#
# From member.sh: `noted` prints a state file's first line. read_note, read_phase and read_field return their
# text in `result`. State files are in memory (run_dir) or in the volume (keep_dir).

readonly log_limit=$((8 * 1024 * 1024)) no_quorum_delay=2 reconnect_timeout=60 # The last two are seconds.

# Runs in the background until it is killed. The functions that it calls keep their state in its locals:
#   tick                                 the number of turns, which are about a second apart
#   lineage_view, lineage_queries_left   the view in which sync_lineage queries peers, and how many more times
#   lineage_seqno                        the last view in which all members answered it
#   split, split_reported                the last result of check_split_brain, and when it was reported
watch_server() {
    local result current_phase before="" nonprimary_since=0 tick=0
    local lineage_view="" lineage_queries_left=0 lineage_seqno=-1 split="" split_reported=""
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
        [[ $current_phase == primary || $current_phase == stopping ]] || check_left_cluster
        [[ ! -e $run_dir/resync-request ]] || { "$program_dir/consistency" repair & }
        [[ ! -e $run_dir/restart-request ]] || { drain; stop_for_election; }
        ((tick % 3)) || check_split_brain "$current_phase"
        ((tick % 5)) || [[ $current_phase != @(primary|nonprimary) ]] || renew_certificates
        ((tick % 5)) || [[ $current_phase != primary ]] || apply_tls_requirement
        ((tick % 5)) || check_log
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

# A server that has left the group by itself (failed IST, inconsistency) keeps running and never rejoins.
check_left_cluster() {
    grep -qF 'Shifting OPEN -> CLOSED' < <(tail -c 65536 "$log_file") || return 0
    record_lost_vote
    say "The server has left the cluster by itself; restarting it"
    # After a SHUTDOWN statement, allow time to flush pages.
    stop_for_election "$(grep -q 'Normal shutdown' < <(tail -c 65536 "$log_file") || printf 10)"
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

# This starts processes, so it does nothing while the log is unchanged.
check_log() {
    has_changed "$log_file" "$run_dir/log_checked" && touch -r "$log_file" "$run_dir/log_checked" || return 0
    check_notifications
    mark_inconsistent # On a full disk, a server is slow to leave after a lost vote.
    trim_log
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
