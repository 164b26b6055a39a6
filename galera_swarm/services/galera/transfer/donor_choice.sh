# shellcheck shell=bash
# This file chooses a joiner's donor. The rules have the numbers of "State transfers" in
# docs/internals/member-rules.md, and read only their arguments. `resync --donor` bypasses them
# (voted_out.sh).
#
# A list is a string of names, each followed by a comma. These fields of a peer's answer count:
#   member    its name
#   phase     "primary" if it can donate; a member in any other phase may soon need a donor itself
#   line      its release series, 1011 for 10.11; "-" or absent if unknown
#   segment   the number of its datacenter; absent unless the stack tells datacenters apart
#   writer    "yes" if it is the writer
#   gives     whether it is a donor already (read_served_joiner in donor.sh)

# Prints the value of wsrep_sst_donor. The peers' answers are on stdin.
donor_list() { # OWN_SERIES OWN_SEGMENT
    local own_series=$1 own_segment=$2 result answer member
    local eligible="" same_series="" older_series="" busy="" in_segment="" # These lists are sorted by name.
    local free_writer="" newer_exists=no joiners=1                         # This member is a joiner too.
    while IFS= read -r answer; do
        if [[ $answer != *' phase=primary '* ]]; then
            joiners=$((joiners + 1))
            continue
        elif _rule_exclude_newer_series "$answer" "$own_series"; then # 1
            newer_exists=yes
            continue
        fi
        read_field "$answer" member
        member=$result
        eligible+=$member,
        if [[ $answer == *" segment=$own_segment "* ]]; then
            in_segment+=$member,
        fi
        _rule_rank_donor "$answer" "$own_series" # 2
        case $result in
        free-same) same_series+=$member, ;;
        free-older) older_series+=$member, ;;
        busy) busy+=$member, ;;
        esac
        if [[ $result == free-* && $answer == *' writer=yes '* ]]; then
            free_writer=$member
        fi
    done < <(LC_ALL=C sort -k 2,2)

    local free=$same_series$older_series spare nearby donors
    spare=$(_rule_spare_one_member "$older_series" "$free_writer" "$same_series$busy") # 3
    nearby=$(_rule_prefer_own_datacenter "$free" "$in_segment" "$spare" "$joiners")    # 4
    if [[ -n $nearby ]]; then
        donors=$(_rule_avoid_nearby_writer "$nearby" "$free_writer") # 5
    else
        donors=$(_donors_without "$spare" "$free$busy")
    fi
    _rule_fall_back_to_any_member "$donors" "$eligible" "$newer_exists" # 6
}

# Rule 1. A server cannot run on the data of a newer release series. This returns 0 if the peer is excluded.
_rule_exclude_newer_series() { # ANSWER OWN_SERIES
    local own_series=$2 result
    read_field "$1" line
    [[ $own_series != - && ${result:--} != - ]] && ((result > own_series))
}

# Rule 2. Sets result to the peer's rank. From best to worst:
#   free-same    no donor now, and of the joiner's series
#   free-older   no donor now, but its data may need an upgrade
#   busy         the donor of another joiner; Galera waits for it
#   desynced     in the donor state without a joiner, or locked by a client; not waited for, since that may last forever
_rule_rank_donor() { # ANSWER OWN_SERIES
    local answer=$1 own_series=$2 peer_joiner peer_series
    read_field "$answer" gives
    peer_joiner=${result:--}
    read_field "$answer" line
    peer_series=${result:--}
    if [[ $peer_joiner == nothing || $answer == *' stalled=stalled-lock'* ]]; then
        result=desynced
    elif [[ $peer_joiner != - ]]; then
        result=busy
    elif [[ $peer_series == "$own_series" ]]; then
        result="free-same"
    else
        result="free-older"
    fi
}

# Rule 3. Prints the member that is left out, so that the members are never all donors at once. Except during
# an upgrade that is the writer, because a donor commits nothing while its table definitions are copied.
_rule_spare_one_member() { # OLDER_SERIES FREE_WRITER OTHERS
    local older_series=$1 free_writer=$2 others=$3
    if [[ -n $older_series ]]; then
        printf '%s' "${older_series%%,*}"
    elif [[ -n $free_writer ]]; then
        printf '%s' "$free_writer"
    else
        printf '%s' "${others%%,*}"
    fi
}

# Rule 4. Prints the free members in the joiner's segment. They are listed alone, since Galera picks any entry
# for an IST. They include the spare, unless there are enough joiners to occupy every free member.
_rule_prefer_own_datacenter() { # FREE IN_SEGMENT SPARE NUMBER_OF_JOINERS
    local in_segment=$2 spare=$3 joiners=$4 member
    local -a free_members
    IFS=, read -ra free_members <<<"$1"
    for member in "${free_members[@]}"; do
        if [[ $member == "$spare" ]] && ((joiners >= ${#free_members[@]})); then
            continue
        elif [[ ,$in_segment == *",$member,"* ]]; then
            printf '%s,' "$member"
        fi
    done
}

# Rule 5. Prints the nearby members without the writer, unless it is the only one.
_rule_avoid_nearby_writer() { # NEARBY FREE_WRITER
    local nearby=,$1 free_writer=$2
    if [[ $nearby != ",$free_writer," ]]; then
        nearby=${nearby/",$free_writer,"/,}
    fi
    printf '%s' "${nearby#,}"
}

# Rule 6. Prints the donors in Galera's syntax, which also says when a member that is not listed may send an
# SST:
#   a,b      never
#   a,b,     if neither a nor b can donate now
#   a,b,,a   only if a and b are gone, not if they are busy; the second a only avoids a comma at the end
_rule_fall_back_to_any_member() { # DONORS ELIGIBLE NEWER_EXISTS
    local donors=$1 eligible=$2 newer_exists=$3
    if [[ $newer_exists == yes && -n $donors ]]; then
        printf '%s' "${donors%,}"
    elif [[ $newer_exists == yes ]]; then
        printf '%s' "${eligible%,}"
    elif [[ -n $donors ]]; then
        printf '%s,%s' "$donors" "${donors%%,*}"
    else
        printf '%s' "$eligible"
    fi
}

_donors_without() { # MEMBER LIST
    local member
    for member in ${2//,/ }; do
        if [[ $member != "$1" ]]; then
            printf '%s,' "$member"
        fi
    done
}
