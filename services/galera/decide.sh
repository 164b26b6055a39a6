#!/bin/bash
# Decides the next action of a member that has started but runs no server yet.
#
# A pure function: reads a table on stdin, prints a verdict on stdout, and uses only bash builtins. The order of the
# table's lines does not affect the verdict. docs/explanation/recovery.md describes the rules.
#
# Table:
#   self NAME                    the deciding member; its own answer is among the answers
#   absent NAME,NAME             members that the operator declared permanently gone (absent_members)
#   waited long                  a Primary component has had time to notice that this member was gone
#   answer KEY=VALUE ...         one for each answer received; "-" is an empty value
#     member    the member's name                 epoch     random id, new each time it recovers its position
#     address   where it can be joined            phase     recovering failed parked birth joining bootstrapping
#                                                           primary nonprimary stopping (birth: initial bootstrap)
#     data      none      no data directory       uuid      cluster UUID of its data (of the cluster when Primary)
#               null      half overwritten,       seqno     its final recovered position; if lost, the last one noted
#                         discarded, inconsistent safe      safe_to_bootstrap; displayed, never used
#               foreign   never was in a cluster  permit    yes: its volume has an unused bootstrap permit, and
#               lost      its position is lost              any data was created under that permit
#               position  data at uuid:seqno      discard   override: what it may delete: a UUID, foreign or unusable
#               unknown   not determined (yet)    consent   override: it may bootstrap from uuid:seqno without a view,
#                                                           or with lost or inconsistent data
#     flaw      no | ddl (may hold part of a schema change beyond its position) | inconsistent; absent up to 0.4.0
#               filled | unfilled: its last schema change was CREATE TABLE ... SELECT, and that table has rows, or none
#     view_uuid view_seqno view    the last Primary view that it recorded; view_seqno is -1 if unknown
#     quiet     if its data ends in a run of view changes, the first seqno of that run
#     ahead     the members of a Primary component that continued without transactions which this member holds
#     line      its server's release series: 1011 for 10.11
#     lineage   SEQNO/ID,...     the points at which the cluster was bootstrapped again or promoted, oldest first
#
# Verdict, one KEY=VALUE per line:
#   verdict   join | bootstrap | birth | wait | park     (wait ends by itself; park needs a member or the operator)
#   code      the reason code for programs (report in member.sh)
#   reason    one sentence
#   until     what ends a wait or a park
#   winner    the member that bootstraps, if known
#   voters    bootstrap: whose votes are needed (every other member that answered, which includes all required ones)
#   view      the last Primary view that the verdict rests on, if any: UUID:SEQNO and its members
#   primaries join: the members that are Primary
#   lineage   join: the lineage of the component to join
#   discard   join: yes, if joining deletes data and the operator has allowed that; views, if it deletes only view
#             changes
#   ahead     park: the members of the Primary component that continued without this member's transactions

# shellcheck source=services/galera/lineage.sh
. "${BASH_SOURCE[0]%/*}/lineage.sh"
# shellcheck source=services/galera/table.sh
. "${BASH_SOURCE[0]%/*}/table.sh"
# shellcheck source=services/galera/elect.sh
. "${BASH_SOURCE[0]%/*}/elect.sh"

decide() {
    local LC_ALL=C
    local self="" absent="" waited="" member
    local -A known=() epoch_of=() conflict=() field=()
    _decide_read || return 1
    if [[ -n $self && -n ${conflict[$self]-} ]]; then
        _verdict wait duplicate-name "another container answers as $self" "only one of them runs"
        return
    fi
    if [[ -z $self || -z ${known[$self]-} || ${field[$self.phase]} != parked ]]; then
        _verdict wait recovering "this member has not reported its own state yet" "its position is known"
        return
    fi
    local -a answered=("${!known[@]}")
    _sort answered
    _decide_join && return
    _decide_unsettled && return
    _decide_unusable && return
    _decide_initial_bootstrap && return
    _decide_bootstrap
}

# ---- a member is Primary: join it --------------------------------------------------------------------------------

_decide_join() {
    local -a primaries=()
    local -A uuids=()
    for member in "${answered[@]}"; do
        [[ ${field[$member.phase]} == primary && $member != "$self" ]] || continue
        primaries+=("$member")
        uuids[${field[$member.uuid]}]+="${uuids[${field[$member.uuid]}]:+,}$member"
    done
    ((${#primaries[@]})) || return 1
    local uuid=${field[${primaries[0]}.uuid]} lineage=- text=""
    if ((${#uuids[@]} > 1)); then
        local -a both=("${!uuids[@]}")
        _sort both
        for uuid in "${both[@]}"; do
            text+="${text:+; }$uuid is Primary on ${uuids[$uuid]//,/, }"
        done
        _verdict park two-clusters "two clusters answer: $text" "you stop the wrong one"
        return
    fi
    _decide_components && return
    _decide_older && return
    for member in "${primaries[@]}"; do
        lineage=$(lineage_longer "$lineage" "${field[$member.lineage]}")
    done
    local discard=""
    _decide_own_data "$uuid" "$lineage" && return
    # A member that restarts right after a kill must not join yet: the component may lose quorum on noticing the kill.
    for member in "${primaries[@]}"; do
        if [[ $waited == long ]] || ! _in_list "$self" "${field[$member.view]}"; then
            continue
        fi
        _verdict wait still-in-view "$member still has this member's previous run in its view" "that view changes"
        return
    done
    _verdict join joining "Primary in $uuid: ${primaries[*]}" "" primaries "${primaries[*]}" lineage "$lineage" discard "$discard"
}

# Split brain: two Primary components share a cluster UUID, because one was promoted while the other was unreachable.
# A joiner would connect the two, so the component that was left behind has to stop first.
_decide_components() {
    local one other parting
    for one in "${primaries[@]}"; do
        for other in "${primaries[@]}"; do
            _apart "$one" "$other" || continue
            if _left_behind "$one" "$other"; then
                _verdict wait split-brain-resolving \
                    "$one is also Primary, in a component that $other diverged from at seqno $parting" \
                    "$one stops, which it does automatically when it reaches $other"
            elif ! _left_behind "$other" "$one"; then
                _verdict park split-brain \
                    "two components of one cluster are Primary: ${field[$one.view]} and ${field[$other.view]}" \
                    "you stop the wrong one"
            else
                continue
            fi
            return 0
        done
    done
    return 1
}

# An older server cannot take data from a newer one, and would retry forever and keep the donors busy. The reverse
# works, and rolling upgrades depend on it.
_decide_older() {
    local own=${field[$self.line]} theirs=-
    for member in "${primaries[@]}"; do
        theirs=${field[$member.line]}
        [[ $own != - && $theirs != - ]] && ((theirs > own)) || return 1
    done
    _verdict park image-too-old "this member runs $(_as_release "$own"), and all Primary members run $(_as_release "$theirs")" \
        "\`galera-swarm up\` gives it their image"
}

_as_release() { printf '%d.%d' "$(($1 / 100))" "$(($1 % 100))"; } # SERIES, such as 1011

_in_primaries() { # prints the Primary members and every member of their views
    local name names=""
    for member in "${primaries[@]}"; do
        for name in "$member" ${field[$member.view]//,/ }; do
            [[ $name == - ]] || _in_list "$name" "$names" || names+="${names:+,}$name"
        done
    done
    printf '%s' "$names"
}

_decide_own_data() { # UUID LINEAGE of the Primary; prints a verdict if this member's data forbids joining
    local allowed=${field[$self.discard]} own=${field[$self.uuid]} parting=""
    case ${field[$self.data]} in
    unknown)
        _verdict wait recovering "this member's position is not known" "crash recovery finishes"
        ;;
    foreign)
        [[ $allowed != foreign ]] || { discard=yes && return 1; }
        _verdict park foreign-data "this member's data never belonged to a cluster, and joining $1 would delete it" \
            "you move the data away, or delete it with \`galera-swarm discard\` (discard foreign)"
        ;;
    position)
        if [[ $own != "$1" ]]; then
            [[ $allowed != "$own" ]] || { discard=yes && return 1; }
            _verdict park other-cluster "this member's data is at $(_at "$self"), and joining the cluster $1 would delete it" \
                "you move the data away, or delete it with \`galera-swarm discard\` (discard $own)"
        elif _parted "$self" "$2" ""; then
            ! _only_views_beyond_parting "$self" || { discard=views && return 1; }
            [[ $allowed != "$own" ]] || { discard=yes && return 1; }
            _verdict park diverged \
                "this member holds transactions up to $(_at "$self"), but the Primary component diverged at seqno $parting" \
                "you delete them with \`galera-swarm discard\` (discard $own)" ahead "$(_in_primaries)"
        else
            return 1
        fi
        ;;
    *) return 1 ;;
    esac
}

# ---- no member is Primary: wait for members that are changing state ----------------------------------------------

_decide_unsettled() {
    local phase
    for member in "${answered[@]}"; do
        phase=${field[$member.phase]}
        case $phase in
        bootstrapping | birth)
            _verdict wait peer-bootstraps "$member is bootstrapping" "$member is Primary" winner "$member"
            return
            ;;
        esac
    done
    for member in "${answered[@]}"; do
        phase=${field[$member.phase]}
        case $phase in
        joining) _verdict wait peer-not-ready "$member is joining a Primary component" "it is Synced, or gives up" ;;
        recovering) _verdict wait peer-not-ready "$member is recovering its position" "it has recovered" ;;
        stopping) _verdict wait peer-not-ready "$member is stopping" "it has stopped" ;;
        nonprimary) _verdict wait peer-not-ready "$member runs without quorum" "it regains quorum or parks" ;;
        *) continue ;;
        esac
        return
    done
    return 1
}

# ---- the initial bootstrap, and members without a position -------------------------------------------------------

# Data that is inconsistent or has lost its position starts a cluster only at the operator's request.
_decide_unusable() {
    local voters="" until="a member becomes Primary, or you choose this data with \`galera-swarm force-bootstrap --force $self\`"
    [[ ${field[$self.data]} == lost || ${field[$self.flaw]} == inconsistent ]] || return 1
    if [[ ${field[$self.uuid]} != - && ${field[$self.consent]} == "$(_at "$self")" ]]; then
        _decide_voters
        _verdict bootstrap forced-bootstrap "the operator forces a bootstrap from $(_at "$self")" "" winner "$self" voters "$voters"
    elif [[ ${field[$self.data]} == lost ]]; then
        _verdict park position-lost "this member has data without a position, and no member is Primary" \
            "$until, or give it up with \`galera-swarm discard\` (discard unusable)"
    else
        _verdict park inconsistent "Galera found this member's data inconsistent, and no member is Primary" "$until"
    fi
}

_is_given_up() { # MEMBER: has the operator discarded the data that it holds now?
    case ${field[$1.data]}/${field[$1.discard]} in
    foreign/foreign | "position/${field[$1.uuid]}" | lost/unusable | null/unusable) ;;
    *) return 1 ;;
    esac
}

_decide_initial_bootstrap() {
    local data=${field[$self.data]} other=""
    if [[ ${field[$self.permit]} == yes && ${field[$self.view]} == - ]]; then
        for member in "${answered[@]}"; do
            [[ $member != "$self" ]] || continue
            if [[ ${field[$member.permit]} == yes ]]; then
                _verdict park two-permits "both this member and $member have a bootstrap permit" "one permit is removed"
                return
            fi
            [[ ${field[$member.view]} == - && ${field[$member.data]} =~ ^(none|null)$ ]] && continue
            ! _is_given_up "$member" || continue
            other+="${other:+, }$member"
        done
        if [[ -n $other ]]; then
            _verdict park existing-data "this member has the bootstrap permit, but there is cluster data on $other" \
                "a member becomes Primary, or you find out whose data that is"
        else
            _verdict birth initial-bootstrap "this member has the bootstrap permit, and no reachable member has data" ""
        fi
        return
    fi
    case $data in
    none | null) _verdict park no-data "this member has no data, and no member is Primary" \
        "a member becomes Primary, or the bootstrap permit arrives" ;;
    foreign) _verdict park foreign-data "this member's data never belonged to a cluster, and no member is Primary" \
        "a member becomes Primary, or you move the data away" ;;
    unknown) _verdict wait recovering "this member's position is not known" "crash recovery finishes" ;;
    *) return 1 ;;
    esac
}

if [[ ${BASH_SOURCE[0]} == "$0" ]]; then
    set -uo pipefail
    decide
fi
