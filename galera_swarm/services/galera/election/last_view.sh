# shellcheck shell=bash
# Rules 7 and 8: any member of the last Primary view may hold the newest transaction, so all of them must
# report their positions before an election.
#
# A rule (decide.sh) prints a verdict and returns 0, or returns 1 if it does not apply. `self` is the deciding
# member, `answered` and `known` have the members that reported their state, and field[MEMBER.KEY] holds the
# values. conflict[MEMBER] is set if two containers answered under that name.
#
# A view is the list of a Primary component's members. To park is to run no server until another member or the
# operator acts. The operator declares a member absent if it is permanently gone.
#
# A rule prints with _verdict VERDICT CODE REASON UNTIL [KEY VALUE]..., where UNTIL says what would end the
# wait. The fields view, view_uuid and view_seqno are the last view that a member recorded. _is_forced means
# that the operator ran `force-bootstrap`, and _is_superseded that a Primary component continued without the
# member.

# Finds the newest view with a member that is not declared absent, and sets the two named variables:
#   VIEW      "UUID:SEQNO MEMBER...", for the verdict; unchanged if no member knows a view
#   REQUIRED  the list of members that must answer; unchanged if all are declared absent
_find_last_view() { # VIEW REQUIRED
    local seqno name present="" returned
    local -a seqnos members
    _list_view_seqnos seqnos
    for seqno in "${seqnos[@]}"; do
        _list_view_members members "$seqno"
        printf -v "$1" '%s' "${field[$self.uuid]}:$seqno ${members[*]}"
        returned=""
        for name in "${members[@]}"; do
            if ! _in_list "$name" "$absent"; then
                present+="${present:+,}$name"
            elif [[ -n ${known[$name]-} ]]; then
                returned+=",$name" # It is declared absent but answers, so its data counts.
            fi
        done
        if [[ -n $present ]]; then
            printf -v "$2" '%s' "$present$returned"
            return
        fi
    done
}

# Fills the named array with the views' seqnos, newest first. It has -1 (unknown) only if no seqno is known.
_list_view_seqnos() { # ARRAY
    local -n sorted=$1
    local member seqno i
    sorted=()
    for member in "${answered[@]}"; do
        if ! _has_valid_view "$member"; then
            continue
        fi
        seqno=${field[$member.view_seqno]} i=0
        while ((i < ${#sorted[@]})) && ((sorted[i] > seqno)); do
            i=$((i + 1))
        done
        if [[ ${sorted[i]-} != "$seqno" ]]; then
            sorted=("${sorted[@]:0:i}" "$seqno" "${sorted[@]:i}")
        fi
    done
    if ((${#sorted[@]} > 1)) && [[ ${sorted[-1]} == -1 ]]; then
        unset 'sorted[-1]'
    fi
}

# Fills the named array with the members of all views at SEQNO. Views of unknown seqno are merged in too, so
# that no guess excludes a member.
_list_view_members() { # ARRAY SEQNO
    local -n merged=$1
    local member name seqno
    merged=()
    for member in "${answered[@]}"; do
        seqno=${field[$member.view_seqno]}
        if [[ $seqno == "$2" || $seqno == -1 ]] && _has_valid_view "$member"; then
            for name in ${field[$member.view]//,/ }; do
                if [[ " ${merged[*]} " != *" $name "* ]]; then
                    merged+=("$name")
                fi
            done
        fi
    done
    _sort merged
}

_has_valid_view() { # MEMBER
    [[ ${field[$1.view]} != - && ${field[$1.view_uuid]} == "${field[$self.uuid]}" ]] && ! _is_superseded "$1"
}

# Rule 7. Without a view, nothing shows which members may hold newer transactions.
_rule_park_without_last_view() { # VIEW REQUIRED
    local view=$1 required=$2
    if [[ -n $required ]]; then
        return 1
    elif _is_forced; then
        _verdict bootstrap forced-bootstrap \
            "no member is left to wait for, and the operator forces a bootstrap from $(_position_of "$self")" "" \
            winner "$self" voters "$(_peers)"
    elif [[ -n $view ]]; then
        _verdict park all-absent "every member of the last Primary view is declared absent" \
            "a member becomes Primary, or you correct database.absent"
    else
        local until="a member that knows it answers, a member becomes Primary"
        _verdict park no-last-view \
            "no reachable member knows the last Primary view, so any member may hold newer transactions" \
            "$until, or \`galera-swarm force-bootstrap\` forces a bootstrap from $(_position_of "$self")"
    fi
}

# Rule 8. A member that does not answer may be alive, and an unknown position may be the highest.
_rule_park_for_unknown_positions() { # VIEW REQUIRED
    _park_for_unreachable_members "$@" || _park_for_failed_recovery "$@"
}

_park_for_unreachable_members() { # VIEW REQUIRED
    local view=$1 required=$2 member missing=""
    for member in ${required//,/ }; do
        if [[ -n ${conflict[$member]-} ]]; then
            missing+="${missing:+, }$member (answers from two places)"
        elif [[ -z ${known[$member]-} ]]; then
            missing+="${missing:+, }$member"
        fi
    done
    if [[ -z $missing ]]; then
        return 1
    fi
    local reason="$missing did not answer, but was in the last Primary view and may hold newer transactions"
    _verdict park member-unreachable "cannot bootstrap: $reason" \
        "$missing answers, a member becomes Primary, or you add it to database.absent" view "$view"
}

_park_for_failed_recovery() { # VIEW REQUIRED
    local view=$1 required=$2 member data
    local override="you give up its data with \`galera-swarm discard\`"
    for member in ${required//,/ }; do
        data=${field[$member.data]}
        if [[ ${field[$member.phase]} != parked || $data == unknown || $data == lost ]]; then
            _verdict park peer-recovery-failed \
                "$member was in the last Primary view, and cannot recover its position" \
                "$member recovers, a member becomes Primary, or $override" view "$view"
            return 0
        fi
    done
    return 1
}
