# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # the arrays are decide's own
# The rules for when no member is Primary: who must answer, who is missing, and who bootstraps. Pure, like decide.sh.

_decide_bootstrap() {
    local uuid newest="" view_at="" required="" missing="" winner="" voters=""
    _decide_histories && return
    uuid=${field[$self.uuid]}
    _decide_view
    if [[ -z $required ]]; then
        _decide_without_view
        return
    fi
    local -a view=(view "$view_at ${newest//,/ }")
    for member in ${required//,/ }; do
        [[ -n ${known[$member]-} ]] && continue
        missing+="${missing:+, }$member"
        [[ -z ${conflict[$member]-} ]] || missing+=" (answers from two places)"
    done
    if [[ -n $missing ]]; then
        _verdict park member-unreachable \
            "cannot bootstrap: $missing did not answer, but was in the last Primary view and may hold newer transactions" \
            "$missing answers, a member becomes Primary, or you add it to database.absent" "${view[@]}"
        return
    fi
    for member in ${required//,/ }; do
        [[ ${field[$member.phase]} == parked && ! ${field[$member.data]} =~ ^(unknown|lost)$ ]] && continue
        _verdict park peer-recovery-failed "$member was in the last Primary view, and cannot recover its position" \
            "$member recovers, a member becomes Primary, or you give up its data with \`galera-swarm discard\`" "${view[@]}"
        return
    done
    for member in ${required//,/ }; do # up to 0.4.0, data was also null after a crash during DDL
        [[ ${field[$member.data]} == null && ${field[$member.flaw]} == - && ${field[$member.view]} != - ]] || continue
        [[ ${field[$self.consent]} != "$(_at "$self")" ]] || continue
        _verdict park peer-outdated "$member may hold newer transactions, and its release does not recover their position" \
            "you delete its grastate.dat and restart it, or go on without it by \`galera-swarm force-bootstrap\`" "${view[@]}"
        return
    done
    _decide_winner
}

# Parks if the members hold different cluster UUIDs, whose positions cannot be compared.
_decide_histories() {
    local -A holders=()
    local text=""
    for member in "${answered[@]}"; do
        if [[ ${field[$member.data]} == position ]]; then
            uuid=${field[$member.uuid]}
            [[ ${field[$member.discard]} != "$uuid" ]] || continue
            holders[$uuid]+="${holders[$uuid]:+, }$member at ${field[$member.seqno]}"
        fi
        if [[ ${field[$member.view]} != - && ${field[$member.view_uuid]} != "${field[$member.uuid]}" ]]; then
            uuid=${field[$member.view_uuid]}
            [[ ${field[$member.discard]} != "$uuid" ]] || continue
            holders[$uuid]+="${holders[$uuid]:+, }the last view of $member"
        fi
    done
    if ((${#holders[@]} > 1)); then
        local -a all=("${!holders[@]}")
        _sort all
        for uuid in "${all[@]}"; do
            text+="${text:+; }$uuid: ${holders[$uuid]}"
        done
        _verdict park two-clusters "there are ${#holders[@]} cluster UUIDs: $text" \
            "you choose one, and delete the others with \`galera-swarm discard\` (discard UUID)"
        return
    fi
    if [[ -z ${holders[${field[$self.uuid]}]-} ]]; then
        _verdict park no-data "this member's data is to be discarded, and no member is Primary" "a member becomes Primary"
        return
    fi
    return 1
}

# Sets newest (members), view_at and required (who must answer) from the newest view with a member not declared
# absent. Views with the same seqno are merged, along with all views of unknown seqno, so that no guess excludes a
# member.
_decide_view() {
    local place=-1 name
    local -a members places
    _view_places
    for place in "${places[@]}"; do
        members=()
        for member in "${answered[@]}"; do
            _knows_view "$member" || continue
            [[ ${field[$member.view_seqno]} == "$place" || ${field[$member.view_seqno]} == -1 ]] || continue
            for name in ${field[$member.view]//,/ }; do
                [[ " ${members[*]} " == *" $name "* ]] || members+=("$name")
            done
        done
        _sort members
        newest="${members[*]}" required=""
        for name in "${members[@]}"; do
            _in_list "$name" "$absent" || required+="${required:+,}$name"
        done
        [[ -z $required ]] || break
    done
    newest=${newest// /,}
    view_at="$uuid:$place"
    [[ -n $required ]] || return 0
    for name in ${newest//,/ }; do # a member that is declared absent but answers still counts
        _in_list "$name" "$required" || [[ -z ${known[$name]-} ]] || required+=",$name"
    done
}

_knows_view() { [[ ${field[$1.view]} != - && ${field[$1.view_uuid]} == "$uuid" ]] && ! _is_left_behind "$1"; }

# Did MEMBER park because a Primary component continued without it, and has a member of that component answered with
# its data? Then neither MEMBER's data nor its view counts.
_is_left_behind() { # MEMBER
    local name
    for name in ${field[$1.ahead]//,/ }; do
        [[ -n ${known[$name]-} && ${field[$name.data]} == position && ${field[$name.uuid]} == "$uuid" ]] || continue
        [[ ${field[$name.discard]} == "$uuid" ]] || return 0
    done
    return 1
}

_view_places() { # sets places to the views' seqnos, newest first; -1 only if no seqno is known
    local seqno i
    places=()
    for member in "${answered[@]}"; do
        _knows_view "$member" || continue
        seqno=${field[$member.view_seqno]}
        for ((i = 0; i < ${#places[@]}; i++)); do
            ((seqno < places[i])) || break
        done
        [[ ${places[i]-} == "$seqno" ]] || places=("${places[@]:0:i}" "$seqno" "${places[@]:i}")
    done
    ((${#places[@]} < 2)) || [[ ${places[-1]} != -1 ]] || unset 'places[-1]'
}

_decide_without_view() {
    if [[ ${field[$self.consent]} == "$(_at "$self")" ]]; then
        winner=$self
        _decide_voters
        _verdict bootstrap forced-bootstrap \
            "no member is left to wait for, and the operator forces a bootstrap from ${field[$self.consent]}" "" \
            winner "$self" voters "$voters"
        return
    fi
    if [[ -n $newest ]]; then
        _verdict park all-absent "every member of the last Primary view is declared absent" \
            "a member becomes Primary, or you correct database.absent"
        return
    fi
    _verdict park no-last-view "no reachable member knows the last Primary view, so any member may hold newer transactions" \
        "a member that knows it answers, a member becomes Primary, or \`galera-swarm consent\` forces a bootstrap from $(_at "$self")"
}

_decide_winner() {
    local -a candidates=()
    local left_behind="" other in_view="" parting=""
    for member in "${answered[@]}"; do
        [[ ${field[$member.data]} == position && ${field[$member.uuid]} == "$uuid" ]] || continue
        [[ ${field[$member.phase]} == parked && ${field[$member.discard]} != "$uuid" ]] || continue
        ! _is_left_behind "$member" || { left_behind+=" $member" && continue; }
        for other in "${answered[@]}"; do
            [[ ${field[$other.data]} == position && ${field[$other.uuid]} == "$uuid" ]] || continue
            [[ ${field[$other.discard]} != "$uuid" ]] || continue
            _in_list "$other" "$required" || continue
            [[ $other != "$member" ]] || continue
            ! _is_left_behind "$other" || continue
            _parted "$member" "${field[$other.lineage]}" "${field[$other.seqno]}" || continue
            if _in_list "$member" "$required"; then
                _verdict park diverged "$member at $(_at "$member") and $other at $(_at "$other") have diverged" \
                    "you choose one, and delete the other with \`galera-swarm discard\` (discard $uuid)" "${view[@]}"
                return
            fi
            left_behind+=" $member"
            continue 2
        done
        candidates+=("$member")
        _in_list "$member" "$required" && in_view=yes
    done
    if [[ -z $in_view ]]; then
        _verdict park view-without-data "no member of the last Primary view has data any more" \
            "a member becomes Primary, or you accept older data by adding the empty members to database.absent" "${view[@]}"
        return
    fi
    for member in "${candidates[@]}"; do # candidates are sorted by name
        [[ -n $winner ]] && ! _is_better "$member" "$winner" || winner=$member
    done
    _decide_inconsistent_ahead && return
    if [[ " $left_behind " == *" $self "* ]]; then
        _verdict park diverged "this member holds transactions that the others do not have" \
            "a member becomes Primary, and you delete them with \`galera-swarm discard\` (discard $uuid)" winner "$winner" "${view[@]}"
    elif [[ $winner != "$self" ]]; then
        _verdict wait peer-bootstraps "$winner will bootstrap: it has the highest position, $(_at "$winner")" "$winner is Primary" \
            winner "$winner" "${view[@]}"
    else
        _decide_voters
        _verdict bootstrap bootstrapping \
            "all required members have answered, and this member has the highest position, $(_at "$self")" "" \
            winner "$self" voters "$voters" "${view[@]}"
    fi
}

# Galera also assumes an inconsistency when a vote is interrupted, so such a member may hold the only copy of a write.
_decide_inconsistent_ahead() {
    for member in ${required//,/ }; do
        [[ ${field[$member.flaw]} == inconsistent && ${field[$member.discard]} != unusable ]] || continue
        [[ ${field[$member.seqno]} == - ]] || ((${field[$member.seqno]} > ${field[$winner.seqno]})) || continue
        _verdict park inconsistent "$member may hold newer transactions than $winner, but Galera found it inconsistent" \
            "you choose its data with \`galera-swarm force-bootstrap\`, or give it up with \`galera-swarm discard\`" "${view[@]}"
        return
    done
    return 1
}

# In a tie, the flaw that is listed first wins. A member that reports none does not know this rule, and goes by name.
_is_better() { # MEMBER OTHER
    local order='(filled)(no)(ddl)(unfilled)'
    ((${field[$1.seqno]} > ${field[$2.seqno]})) ||
        [[ ${field[$1.seqno]} == "${field[$2.seqno]}" && $order == *"(${field[$1.flaw]})"*"(${field[$2.flaw]})"* ]]
}

_decide_voters() {
    for member in "${answered[@]}"; do
        [[ $member == "$self" ]] || voters+="${voters:+,}$member"
    done
}
