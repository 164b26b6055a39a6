# shellcheck shell=bash
# Rules 2 to 6: no member is Primary, but this member cannot take part in an election, or not yet.
# A rule (decide.sh) prints a verdict and returns 0, or returns 1 if it does not apply. `self` is the deciding
# member, `answered` lists the members that reported their state, and field[MEMBER.KEY] holds the values.
#
# To park is to run no server until another member or the operator acts; a wait ends by itself. A member's
# `data` is position (usable), foreign (never in a cluster), lost (without a position), null (unusable), none
# or unknown. The phase and verdict `birth` mean the initial bootstrap.
#
# A rule prints with _verdict VERDICT CODE REASON UNTIL [KEY VALUE]..., where UNTIL says what would end the
# wait. The field `view` lists the members of the last Primary view, or is "-". _is_forced and _is_discarded
# test for the operator's `force-bootstrap` and `discard`.

# Rule 2. A peer that is changing its state may be Primary in a moment, or report a higher position.
_rule_wait_for_changing_peers() {
    local member
    for member in "${answered[@]}"; do
        if [[ ${field[$member.phase]} == bootstrapping || ${field[$member.phase]} == birth ]]; then
            _verdict wait peer-bootstraps "$member is bootstrapping" "$member is Primary" winner "$member"
            return 0
        fi
    done
    local doing until
    for member in "${answered[@]}"; do
        case ${field[$member.phase]} in
        joining) doing="is joining a Primary component" until="it is Synced, or gives up" ;;
        recovering) doing="is recovering its position" until="it has recovered" ;;
        stopping) doing="is stopping" until="it has stopped" ;;
        nonprimary) doing="runs without quorum" until="it regains quorum or parks" ;;
        *) continue ;;
        esac
        _verdict wait peer-not-ready "$member $doing" "$until"
        return 0
    done
    return 1
}

# Rule 3. Data that is inconsistent or has lost its position starts a cluster only at the operator's request.
_rule_park_with_damaged_data() {
    if [[ ${field[$self.data]} != lost && ${field[$self.flaw]} != inconsistent ]]; then
        return 1
    fi
    local force="\`galera-swarm force-bootstrap --force $self\`"
    local until="a member becomes Primary, or you choose this data with $force"
    if [[ ${field[$self.uuid]} != - ]] && _is_forced; then
        _verdict bootstrap forced-bootstrap "the operator forces a bootstrap from $(_position_of "$self")" "" \
            winner "$self" voters "$(_peers)"
    elif [[ ${field[$self.data]} == lost ]]; then
        _verdict park position-lost "this member has data without a position, and no member is Primary" \
            "$until, or give it up with \`galera-swarm discard\` (discard unusable)"
    else
        _verdict park inconsistent "Galera found this member's data inconsistent, and no member is Primary" \
            "$until"
    fi
}

# Rule 4. The first `up` gives one member a permit to create the cluster. A recorded view shows that the
# cluster has been created, whatever permit is left.
_rule_initial_bootstrap() {
    if [[ ${field[$self.permit]} != yes || ${field[$self.view]} != - ]]; then
        return 1
    fi
    local member with_data=""
    for member in "${answered[@]}"; do
        if [[ $member == "$self" ]]; then
            continue
        elif [[ ${field[$member.permit]} == yes ]]; then
            _verdict park two-permits "both this member and $member have a bootstrap permit" \
                "one permit is removed"
            return 0
        elif ! _is_blank "$member" && ! _is_discarded "$member"; then
            with_data+="${with_data:+, }$member"
        fi
    done
    if [[ -n $with_data ]]; then
        _verdict park existing-data \
            "this member has the bootstrap permit, but there is cluster data on $with_data" \
            "a member becomes Primary, or you find out whose data that is"
    else
        _verdict birth initial-bootstrap \
            "this member has the bootstrap permit, and no reachable member has data" ""
    fi
}

# Returns 0 if the member has neither data nor a view.
_is_blank() { # MEMBER
    [[ ${field[$1.view]} == - && (${field[$1.data]} == none || ${field[$1.data]} == null) ]]
}

# Rule 5. A member without cluster data never starts a cluster, which would be empty.
_rule_park_without_data() {
    case ${field[$self.data]} in
    none | null)
        _verdict park no-data "this member has no data, and no member is Primary" \
            "a member becomes Primary, or the bootstrap permit arrives"
        ;;
    foreign)
        _verdict park foreign-data \
            "this member's data never belonged to a cluster, and no member is Primary" \
            "a member becomes Primary, or you move the data away"
        ;;
    unknown)
        _verdict wait recovering "this member's position is not known" "crash recovery finishes"
        ;;
    *) return 1 ;;
    esac
}

# Rule 6. The positions of different cluster UUIDs cannot be compared. Discarded data does not count.
_rule_park_for_different_clusters() {
    local member uuid text=""
    local -A holders_of=()
    for member in "${answered[@]}"; do
        uuid=${field[$member.uuid]}
        if [[ ${field[$member.data]} == position ]]; then
            if _is_discarded "$member"; then
                continue
            fi
            holders_of[$uuid]+="${holders_of[$uuid]:+, }$member at ${field[$member.seqno]}"
        fi
        if _has_view_without_its_data "$member"; then
            uuid=${field[$member.view_uuid]}
            holders_of[$uuid]+="${holders_of[$uuid]:+, }the last view of $member"
        fi
    done
    if ((${#holders_of[@]} > 1)); then
        local -a uuids=("${!holders_of[@]}")
        _sort uuids
        for uuid in "${uuids[@]}"; do
            text+="${text:+; }$uuid: ${holders_of[$uuid]}"
        done
        _verdict park two-clusters "there are ${#uuids[@]} cluster UUIDs: $text" \
            "you choose one, and delete the others with \`galera-swarm discard\` (discard UUID)"
    elif [[ -z ${holders_of[${field[$self.uuid]}]-} ]]; then
        _verdict park no-data "this member's data is to be discarded, and no member is Primary" \
            "a member becomes Primary"
    else
        return 1
    fi
}

# Such a view shows that its cluster existed, unless the operator has discarded that cluster.
_has_view_without_its_data() { # MEMBER
    local uuid=${field[$1.view_uuid]}
    [[ ${field[$1.view]} != - && $uuid != "${field[$1.uuid]}" && $uuid != "${field[$1.discard]}" ]]
}
