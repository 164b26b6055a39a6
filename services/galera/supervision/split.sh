# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# Split brain: two Primary components with one cluster UUID. Galera prevents a minority from becoming Primary, but the
# operator may promote one while the majority is unreachable, or frozen and Primary again when it resumes. The two
# components no longer look for each other, so they would diverge forever.
#
# The lineage shows which side the operator promoted. The other side stops its servers, and its members decide again:
# a member parks if it holds a transaction that the promoted side lacks, and joins otherwise.

# Queries no peer while all are in the view. Acts only on two equal results in a row, since a view may be changing.
consider_split() { # PHASE
    local before=$split word names ask_limit=$((4 + extra_seconds)) # reset, so that a dead peer cannot stall the loop
    split=""
    [[ $1 == primary ]] && is_time_to_look && somebody_is_outside || return 0
    split=$(ask_all | table 0 | judge_split)
    [[ -n $split && $split == "$before" ]] || { split_reported="" && return; }
    read -r word names _ <<<"$split"
    if [[ -z $split_reported ]] || ((SECONDS - split_reported >= 60)); then
        report split-brain "split brain: ${split#* }"
        split_reported=$SECONDS
    fi
    [[ $word == behind ]] || return 0
    say "Stopping the server to compare positions"
    note_ahead "$(noted "$run_dir/status" "- - -" | cut -d ' ' -f 3)" "$names"
    leave_to_vote
}

# Looking for peers starts processes. A member that has seen a larger view misses a peer, and looks every time. Others
# look every fifth time while they find none, in case their server started after the partition.
is_time_to_look() {
    local result commas
    read_note "$run_dir/view_now"
    commas=${result//[!,]/}
    ((${#commas} < ${most_commas:=0})) && return
    most_commas=${#commas}
    ((${looks_spared:=0})) || return 0
    looks_spared=$((looks_spared - 1))
    return 1
}

somebody_is_outside() { # is there a peer outside this server's view?
    local result address
    local -a nameless=()
    read_note "$run_dir/view_now"
    [[ $result == "${inside_of-}" && -n $result ]] || inside_of=$result inside=" $(by_seniority "${result#* }" | cut -d ' ' -f 2 | tr '\n' ' ')"
    while read -r address _; do
        [[ $inside == *" $address "* ]] || return 0
    done < <(everybody)
    for address in $(remembered_peers); do
        [[ "$inside${nameless[*]} " == *" $address "* ]] || nameless+=("$address")
    done
    ((${#nameless[@]} == 0)) || [[ -z $(listening_among "${nameless[@]}") ]] || return 0
    looks_spared=4
    return 1
}

# Pure, like decide. WORD is behind (this component was left behind), ahead (the other was) or torn (unknown).
judge_split() { # (the table on stdin) -> WORD REASON, or nothing
    local LC_ALL=C
    local self="" absent="" waited="" member parting word=""
    local -A known=() epoch_of=() conflict=() field=()
    _decide_read && [[ -n ${known[$self]-} && ${field[$self.phase]} == primary ]] || return 0
    local -a others=("${!known[@]}")
    _sort others
    # Use the most complete lineage in the view, since this member may not have learnt of its own side's promotion.
    for member in "${others[@]}"; do
        [[ ${field[$member.phase]} == primary && ${field[$member.uuid]} == "${field[$self.uuid]}" ]] || continue
        _in_list "$member" "${field[$self.view]}" || continue
        field[$self.lineage]=$(lineage_longer "${field[$self.lineage]}" "${field[$member.lineage]}")
    done
    for member in "${others[@]}"; do
        [[ ${field[$member.phase]} == primary ]] || continue
        _apart "$self" "$member" || continue
        if _left_behind "$self" "$member"; then
            word="behind ${field[$member.view]} continued as Primary without this component from seqno $parting"
            break
        elif _left_behind "$member" "$self"; then
            : "${word:=ahead ${field[$member.view]} is also Primary, left behind at seqno $parting; it stops automatically when it reaches this member}"
        else
            word="torn ${field[$member.view]} is also Primary, and it is unknown which side was promoted: stop the wrong one"
        fi
    done
    printf '%s' "$word"
}
