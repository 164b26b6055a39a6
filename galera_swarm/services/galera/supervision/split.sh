# shellcheck shell=bash
# This file detects a split brain: two Primary components with one cluster UUID. Galera prevents a minority
# from becoming Primary, but the operator may promote one while the majority is unreachable, or frozen and
# Primary again when it resumes. The two components no longer look for each other, so they would diverge
# forever.
#
# The lineage, the list of the cluster's bootstraps and promotions, shows which side was promoted. The other
# side stops its servers. Each of its members then joins, unless it holds a transaction that the promoted side
# lacks, in which case it waits for the operator.
#
# The supervisor keeps the file peer-outside while a member runs that is not in this server's view.
# The file `status` holds the server's STATE IS_PRIMARY UUID.
#
# From member.sh: `noted` prints a state file's first line. State files are in memory (run_dir).

# watch_server calls this every few seconds, and keeps the last result in `split`. It queries no peer while
# all are in the view. It acts only on two equal results in a row, since a view may be changing.
check_split_brain() { # PHASE
    # The timeout is reset, so that a dead peer cannot stall the loop.
    local before=$split outcome names peer_timeout=$((4 + extra_seconds))
    split=""
    [[ $1 == primary && -e $run_dir/peer-outside ]] || return 0
    split=$(query_all_peers | election_table 0 | classify_split)
    [[ -n $split && $split == "$before" ]] || { split_reported="" && return; }
    read -r outcome names _ <<<"$split"
    if [[ -z $split_reported ]] || ((SECONDS - split_reported >= 60)); then
        report split-brain "split brain: ${split#* }"
        split_reported=$SECONDS
    fi
    [[ $outcome == behind ]] || return 0
    say "Stopping the server to compare positions"
    record_members_ahead "$(noted "$run_dir/status" "- - -" | cut -d ' ' -f 3)" "$names"
    stop_for_election
}

# Reads the members' states on stdin into field[MEMBER.KEY], as decide does. If it finds a second Primary
# component, it prints one word and the reason. The word is behind if this component was left behind, ahead if
# the other was, and torn if that is unknown.
classify_split() {
    local LC_ALL=C
    local self="" absent="" waited="" member fork_seqno outcome=""
    local -A known=() epoch_of=() conflict=() field=()
    _parse_table && [[ -n ${known[$self]-} && ${field[$self.phase]} == primary ]] || return 0
    local -a others=("${!known[@]}")
    _sort others
    # Use the most complete lineage in the view, since this member may not have learnt of its own side's
    # promotion.
    for member in "${others[@]}"; do
        [[ ${field[$member.phase]} == primary && ${field[$member.uuid]} == "${field[$self.uuid]}" ]] || continue
        _in_list "$member" "${field[$self.view]}" || continue
        field[$self.lineage]=$(longer_lineage "${field[$self.lineage]}" "${field[$member.lineage]}")
    done
    for member in "${others[@]}"; do
        [[ ${field[$member.phase]} == primary ]] || continue
        _in_disjoint_views "$self" "$member" || continue
        if _was_left_behind "$self" "$member"; then
            outcome="behind ${field[$member.view]} continued as Primary without this component from seqno $fork_seqno"
            break
        elif _was_left_behind "$member" "$self"; then
            : "${outcome:=ahead ${field[$member.view]} is also Primary, left behind at seqno $fork_seqno; it stops automatically when it reaches this member}"
        else
            outcome="torn ${field[$member.view]} is also Primary, and it is unknown which side was promoted: stop the wrong one"
        fi
    done
    printf '%s' "$outcome"
}
