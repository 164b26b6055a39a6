# shellcheck shell=bash
# Rule 1 for a starting member (decide.sh): if another member is Primary, join it, unless that would lose data
# or connect two clusters. A rule prints a verdict and returns 0, or returns 1 if it does not apply. `self` is
# the deciding member, `answered` lists the members that reported their state, and field[MEMBER.KEY] holds the
# values. `waited` is "long" once the others have had time to notice that this member was gone.
#
# To park is to run no server until another member or the operator acts; a wait ends by itself; _hold_
# functions do either. A lineage lists the seqnos at which a cluster was bootstrapped again, and so shows
# where two histories fork.
#
# A rule prints with _verdict VERDICT CODE REASON UNTIL [KEY VALUE]..., where UNTIL says what would end the
# wait. The fields that are read here, with "-" for none:
#   uuid, view   the cluster UUID, and the members of the last Primary view
#   data         position (usable), foreign (never in a cluster), unknown, or a kind that holds nothing usable
#   line         the server's release series, such as 1011 for 10.11
#   quiet        if the data ends in a run of view changes, the first seqno of that run
# _has_diverged and _was_left_behind (table.sh) set fork_seqno to the seqno at which two histories fork.

_rule_join_primary() {
    local member lineage=- discard=""
    local -a primaries=()
    for member in "${answered[@]}"; do
        if [[ ${field[$member.phase]} == primary && $member != "$self" ]]; then
            primaries+=("$member")
            lineage=$(longer_lineage "$lineage" "${field[$member.lineage]}")
        fi
    done
    if ((${#primaries[@]} == 0)); then
        return 1
    fi
    local uuid=${field[${primaries[0]}.uuid]}
    if _park_for_two_primary_clusters "${primaries[@]}" ||
        _hold_for_split_brain "${primaries[@]}" ||
        _park_for_older_release "${primaries[@]}" ||
        _hold_for_own_data discard "$uuid" "$lineage" "${primaries[@]}" ||
        _wait_to_leave_the_view "${primaries[@]}"; then
        return 0
    fi
    _verdict join joining "Primary in $uuid: ${primaries[*]}" "" \
        primaries "${primaries[*]}" lineage "$lineage" discard "$discard"
}

_park_for_two_primary_clusters() { # PRIMARY...
    local member uuid text=""
    local -A members_of=()
    for member in "$@"; do
        uuid=${field[$member.uuid]}
        members_of[$uuid]+="${members_of[$uuid]:+, }$member"
    done
    if ((${#members_of[@]} == 1)); then
        return 1
    fi
    local -a uuids=("${!members_of[@]}")
    _sort uuids
    for uuid in "${uuids[@]}"; do
        text+="${text:+; }$uuid is Primary on ${members_of[$uuid]}"
    done
    _verdict park two-clusters "two clusters answer: $text" "you stop the wrong one"
}

# Two Primary components share a cluster UUID if one was promoted while the other was unreachable. A joiner
# would connect the two, so the component that was left behind has to stop first.
_hold_for_split_brain() { # PRIMARY...
    local member other fork_seqno
    for member in "$@"; do
        for other in "$@"; do
            if ! _in_disjoint_views "$member" "$other"; then
                continue
            elif _was_left_behind "$member" "$other"; then
                _verdict wait split-brain-resolving \
                    "$member is also Primary, in a component that $other diverged from at seqno $fork_seqno" \
                    "$member stops, which it does automatically when it reaches $other"
                return 0
            elif ! _was_left_behind "$other" "$member"; then
                local views="${field[$member.view]} and ${field[$other.view]}"
                _verdict park split-brain "two components of one cluster are Primary: $views" \
                    "you stop the wrong one"
                return 0
            fi
        done
    done
    return 1
}

# An older server cannot take data from a newer one, and would retry forever and keep the donors busy. The
# reverse works, and rolling upgrades depend on it.
_park_for_older_release() { # PRIMARY...
    local member own=${field[$self.line]} theirs
    for member in "$@"; do
        theirs=${field[$member.line]}
        if [[ $own == - || $theirs == - ]] || ((theirs <= own)); then
            return 1
        fi
    done
    _verdict park image-too-old \
        "this member runs $(_format_series "$own"), and all Primary members run $(_format_series "$theirs")" \
        "\`galera-swarm up\` gives it their image"
}

# Prints 10.11 for 1011.
_format_series() { printf '%d.%d' "$(($1 / 100))" "$(($1 % 100))"; } # SERIES

# Joining overwrites whatever is not part of the Primary component's history. If that is allowed, there is no
# verdict, and the variable named DISCARD gets the reason: yes (the operator) or views (nothing is lost).
_hold_for_own_data() { # DISCARD UUID LINEAGE PRIMARY...
    local discard_name=$1 uuid=$2 lineage=$3 primaries=("${@:4}")
    local data=${field[$self.data]} own=${field[$self.uuid]} obstacle fork_seqno=""
    if [[ $data == unknown ]]; then
        _verdict wait recovering "this member's position is not known" "crash recovery finishes"
        return 0
    elif [[ $data == foreign ]]; then
        obstacle=foreign
    elif [[ $data == position && $own != "$uuid" ]]; then
        obstacle="other-cluster"
    elif [[ $data == position ]] && _has_diverged "$self" "$lineage" ""; then
        obstacle=diverged
    else
        return 1
    fi

    if [[ $obstacle == diverged ]] && _has_only_views_after "$self" "$fork_seqno"; then
        printf -v "$discard_name" views
        return 1
    elif _is_discarded "$self"; then
        printf -v "$discard_name" yes
        return 1
    elif [[ $obstacle == foreign ]]; then
        _verdict park foreign-data \
            "this member's data never belonged to a cluster, and joining $uuid would delete it" \
            "you move the data away, or delete it with \`galera-swarm discard\` (discard foreign)"
    elif [[ $obstacle == other-cluster ]]; then
        _verdict park other-cluster \
            "this member's data is at $(_position_of "$self"), and joining the cluster $uuid would delete it" \
            "you move the data away, or delete it with \`galera-swarm discard\` (discard $own)"
    else
        local fork="the Primary component diverged at seqno $fork_seqno"
        _verdict park diverged "this member holds transactions up to $(_position_of "$self"), but $fork" \
            "you delete them with \`galera-swarm discard\` (discard $own)" \
            ahead "$(_with_view_members "${primaries[@]}")"
    fi
}

# View changes take seqnos too. A member that has nothing else after the fork has no transaction to lose.
_has_only_views_after() { # MEMBER SEQNO
    [[ ${field[$1.quiet]} != - ]] && ((${field[$1.quiet]} <= $2 + 1))
}

# Prints a list of these members and every member of their views.
_with_view_members() { # MEMBER...
    local member name names=""
    for member in "$@"; do
        for name in "$member" ${field[$member.view]//,/ }; do
            if [[ $name != - ]] && ! _in_list "$name" "$names"; then
                names+="${names:+,}$name"
            fi
        done
    done
    printf '%s' "$names"
}

# A member that restarts right after a kill must not join yet: the component may lose quorum when it notices
# the kill.
_wait_to_leave_the_view() { # PRIMARY...
    local member
    for member in "$@"; do
        if [[ $waited != long ]] && _in_list "$self" "${field[$member.view]}"; then
            _verdict wait still-in-view "$member still has this member's previous run in its view" \
                "that view changes"
            return 0
        fi
    done
    return 1
}
