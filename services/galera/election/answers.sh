# shellcheck shell=bash
# Questions about a member's answer that several rules ask.
# Reads: self, answered, known and field, which decide.sh describes.

_is_discarded() { # MEMBER: has the operator discarded the data that it holds now?
    local discard=${field[$1.discard]}
    case ${field[$1.data]} in
    position) [[ $discard == "${field[$1.uuid]}" ]] ;;
    foreign) [[ $discard == foreign ]] ;;
    lost | null) [[ $discard == unusable ]] ;;
    *) return 1 ;;
    esac
}

_has_cluster_data() { # MEMBER: does it have a position in the deciding member's cluster, not discarded?
    [[ ${field[$1.data]} == position && ${field[$1.uuid]} == "${field[$self.uuid]}" ]] && ! _is_discarded "$1"
}

# Did MEMBER park because a Primary component continued without it, and has a member of that component
# answered with its data? Then neither MEMBER's data nor its view counts.
_is_superseded() { # MEMBER
    local name
    for name in ${field[$1.ahead]//,/ }; do
        if [[ -n ${known[$name]-} ]] && _has_cluster_data "$name"; then
            return 0
        fi
    done
    return 1
}

# Has the operator run `force-bootstrap` for exactly the position that the deciding member has now?
_is_forced() { [[ ${field[$self.consent]} == "${field[$self.uuid]}:${field[$self.seqno]}" ]]; }

_peers() { # prints the list of the other members that answered
    local member peers=""
    for member in "${answered[@]}"; do
        if [[ $member != "$self" ]]; then
            peers+="${peers:+,}$member"
        fi
    done
    printf '%s' "$peers"
}
