# shellcheck shell=bash
# Rules 9 and 10: every required member has reported its position, and the member with the best data wins.
# A rule (decide.sh) prints a verdict and returns 0, or returns 1 if it does not apply. `self` is the deciding
# member, `answered` lists the members that reported their state, and field[MEMBER.KEY] holds the values.
#
# VIEW is the last Primary view, and REQUIRED lists its members. The winner bootstraps the cluster. To park is
# to run no server until another member or the operator acts.
#
# A rule prints with _verdict VERDICT CODE REASON UNTIL [KEY VALUE]..., where UNTIL says what would end the
# wait. The field `flaw` says why the data may not match its position. A `lineage` lists the seqnos at which
# the cluster was bootstrapped again. _is_superseded means that a Primary component continued without the
# member.

# Rule 9. If two required members each hold transactions that the other lacks, any winner would lose some.
_rule_park_for_diverged_members() { # VIEW REQUIRED
    local view=$1 required=$2 member other
    local until="you choose one, and delete the other with \`galera-swarm discard\`"
    for member in "${answered[@]}"; do
        if _is_required_copy "$member" "$required" && _find_diverged_peer other "$member" "$required"; then
            _verdict park diverged \
                "$member at $(_position_of "$member") and $other at $(_position_of "$other") have diverged" \
                "$until (discard ${field[$self.uuid]})" view "$view"
            return 0
        fi
    done
    return 1
}

# Returns 0 if the member is in the list REQUIRED and has data that counts.
_is_required_copy() { # MEMBER REQUIRED
    _in_list "$1" "$2" && _has_cluster_data "$1" && ! _is_superseded "$1"
}

# Sets the variable named PEER to a required member from whose history MEMBER has diverged, or returns 1.
_find_diverged_peer() { # PEER MEMBER REQUIRED
    # shellcheck disable=SC2034 # _has_diverged sets fork_seqno.
    local member=$2 required=$3 peer fork_seqno
    for peer in "${answered[@]}"; do
        if [[ $peer != "$member" ]] && _is_required_copy "$peer" "$required" &&
            _has_diverged "$member" "${field[$peer.lineage]}" "${field[$peer.seqno]}"; then
            printf -v "$1" '%s' "$peer"
            return 0
        fi
    done
    return 1
}

# Rule 10. It always has a verdict. Of equal candidates the first wins, and the members are sorted by name.
_rule_elect_highest_position() { # VIEW REQUIRED
    local view=$1 required=$2 member winner=""
    if _park_for_view_without_data "$view" "$required"; then
        return 0
    fi
    for member in "${answered[@]}"; do
        if ! _is_candidate "$member" "$required"; then
            continue
        elif [[ -z $winner ]] || _is_better "$member" "$winner"; then
            winner=$member
        fi
    done
    if _park_for_inconsistent_member_ahead "$view" "$required" "$winner"; then
        return 0
    elif [[ $winner == "$self" ]]; then
        _verdict bootstrap bootstrapping \
            "all required members have answered, and this member has the highest position, $(_position_of "$self")" \
            "" winner "$self" voters "$(_peers)" view "$view"
    elif _has_cluster_data "$self" && ! _is_candidate "$self" "$required"; then
        local until="a member becomes Primary, and you delete them with \`galera-swarm discard\`"
        _verdict park diverged "this member holds transactions that the others do not have" \
            "$until (discard ${field[$self.uuid]})" winner "$winner" view "$view"
    else
        _verdict wait peer-bootstraps \
            "$winner will bootstrap: it has the highest position, $(_position_of "$winner")" \
            "$winner is Primary" winner "$winner" view "$view"
    fi
}

# Members outside the last view have missed its transactions.
_park_for_view_without_data() { # VIEW REQUIRED
    local view=$1 required=$2 member
    for member in ${required//,/ }; do
        if _is_required_copy "$member" "$required"; then
            return 1
        fi
    done
    _verdict park view-without-data "no member of the last Primary view has data any more" \
        "a member becomes Primary, or you accept older data by adding the empty members to database.absent" \
        view "$view"
}

_is_candidate() { # MEMBER REQUIRED
    local member=$1 required=$2 other
    if [[ ${field[$member.phase]} != parked ]] || ! _has_cluster_data "$member"; then
        return 1
    elif _is_superseded "$member"; then
        return 1
    fi
    # Rule 9 has already compared the required members with each other.
    _in_list "$member" "$required" || ! _find_diverged_peer other "$member" "$required"
}

# The higher position is better. At the same position, the more complete last schema change is better.
_is_better() { # MEMBER OTHER
    local own_seqno=${field[$1.seqno]} other_seqno=${field[$2.seqno]} rank other_rank
    if ((own_seqno != other_seqno)); then
        ((own_seqno > other_seqno))
    else
        _rank_schema_change rank "$1"
        _rank_schema_change other_rank "$2"
        ((rank > other_rank))
    fi
}

# Sets the variable named RANK. `force-bootstrap` must rank alike, so operations/galera/overrides.py has these
# numbers too; a test compares the two.
_rank_schema_change() { # RANK MEMBER
    case ${field[$2.flaw]} in
    # It has the rows of its last CREATE TABLE ... SELECT, perhaps the only copy.
    filled) printf -v "$1" 3 ;;
    ddl) printf -v "$1" 1 ;;      # It may hold part of a schema change, or lack its last write.
    unfilled) printf -v "$1" 0 ;; # It has the table of its last CREATE TABLE ... SELECT, but no rows in it.
    *) printf -v "$1" 2 ;;        # No schema change was interrupted.
    esac
}

# Galera also assumes an inconsistency when a vote is interrupted, so such a member may hold the only copy of
# a write.
_park_for_inconsistent_member_ahead() { # VIEW REQUIRED WINNER
    local view=$1 required=$2 winner=$3 member seqno
    local until="you choose its data with \`galera-swarm force-bootstrap\`"
    for member in ${required//,/ }; do
        seqno=${field[$member.seqno]}
        if [[ ${field[$member.flaw]} != inconsistent || ${field[$member.discard]} == unusable ]]; then
            continue
        elif [[ $seqno == - ]] || ((seqno > ${field[$winner.seqno]})); then
            _verdict park inconsistent \
                "$member may hold newer transactions than $winner, but Galera found it inconsistent" \
                "$until, or give it up with \`galera-swarm discard\`" view "$view"
            return 0
        fi
    done
    return 1
}
