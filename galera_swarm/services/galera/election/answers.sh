# shellcheck shell=bash
# The rules that decide whether a starting member joins or bootstraps (decide.sh) share these tests. `self` is
# that member, `answered` lists the members that answered it, and known[MEMBER] is set for each of them.
#
# An answer is a member's report of its state, and field[MEMBER.KEY] is one of its values. `data` is position
# (usable, at uuid:seqno), foreign (never in a cluster), lost (without a position), null (unusable), none or
# unknown. `discard` and `consent` are the operator's overrides, and "-" is an empty value.

# Returns 0 if the operator has discarded the data that the member holds now.
_is_discarded() { # MEMBER
    local discard=${field[$1.discard]}
    case ${field[$1.data]} in
    position) [[ $discard == "${field[$1.uuid]}" ]] ;;
    foreign) [[ $discard == foreign ]] ;;
    lost | null) [[ $discard == unusable ]] ;;
    *) return 1 ;;
    esac
}

# Returns 0 if the member has a position in the deciding member's cluster, and its data is not discarded.
_has_cluster_data() { # MEMBER
    [[ ${field[$1.data]} == position && ${field[$1.uuid]} == "${field[$self.uuid]}" ]] && ! _is_discarded "$1"
}

# Returns 0 if the member parked because a Primary component continued without it, and a member of that
# component has answered with its data. Then neither the parked member's data nor its view counts.
_is_superseded() { # MEMBER
    local name
    for name in ${field[$1.ahead]//,/ }; do
        if [[ -n ${known[$name]-} ]] && _has_cluster_data "$name"; then
            return 0
        fi
    done
    return 1
}

# Returns 0 if the operator ran `force-bootstrap` for exactly the position that the deciding member has now.
_is_forced() { [[ ${field[$self.consent]} == "${field[$self.uuid]}:${field[$self.seqno]}" ]]; }

# Prints the list of the other members that answered.
_peers() {
    local member peers=""
    for member in "${answered[@]}"; do
        if [[ $member != "$self" ]]; then
            peers+="${peers:+,}$member"
        fi
    done
    printf '%s' "$peers"
}
