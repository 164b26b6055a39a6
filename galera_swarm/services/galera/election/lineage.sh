# shellcheck shell=bash
# The lineage lists the points SEQNO/ID at which this cluster was bootstrapped again or promoted, oldest
# first. It is "-" if there are none.
#
# Members that were in one component share all points up to that time. A long lineage keeps its oldest and
# newest points; SEQNO/0 replaces the points in between, with the seqno of the first one omitted.
# The file `lineage` stores it. After a bootstrap, a second line holds the previous lineage.
#
# To promote is to make a component without quorum Primary by hand. Either event reuses the seqnos after
# SEQNO, so data beyond a point that it does not share has diverged. ID is random.
#
# From member.sh: note_durably writes a state file. read_note and read_field return their text in `result`.
# State files are in the volume (keep_dir).

lineage_end_points=24 # A long lineage keeps this many points at each end.

# Prints LINEAGE extended by a bootstrap at SEQNO. It drops points beyond SEQNO: they were copied from a
# Primary component that this member then failed to join.
lineage_with() { # LINEAGE SEQNO ID
    local -a points=()
    [[ $1 == - ]] || IFS=, read -ra points <<<"$1"
    while ((${#points[@]})) && ((${points[-1]%%/*} > $2)); do
        unset 'points[-1]'
    done
    points+=("$2/$3")
    if ((${#points[@]} > 2 * lineage_end_points + 1)); then
        points=("${points[@]:0:lineage_end_points}" "${points[lineage_end_points]%%/*}/0" "${points[@]:lineage_end_points + 2}")
    fi
    (IFS=, && printf '%s' "${points[*]}")
}

# Finds where OTHER forked from LINEAGE: its first point after the last shared one. It sets the caller's
# fork_seqno to that point's seqno, and returns 1 if OTHER has no such point. Omitted points (SEQNO/0) never
# count as shared.
find_lineage_fork() { # LINEAGE OTHER
    local -a points=()
    local i
    fork_seqno=""
    [[ $2 == - ]] || IFS=, read -ra points <<<"$2"
    for ((i = ${#points[@]} - 1; i >= 0; i--)); do
        [[ ${points[i]} == */0 || ,$1, != *,"${points[i]}",* ]] || break
        fork_seqno=${points[i]%%/*}
    done
    [[ -n $fork_seqno ]]
}

# Prints the more complete of two lineages from one component, since a member may have lost its state files.
# That is the one whose last point has the higher seqno, or else the longer text.
longer_lineage() { # LINEAGE OTHER
    local own=${1##*,} other=${2##*,}
    if [[ $1 == - ]]; then
        printf '%s' "$2"
    elif [[ $2 == - ]] || ((${own%%/*} > ${other%%/*} || (${own%%/*} == ${other%%/*} && ${#1} >= ${#2}))); then
        printf '%s' "$1"
    else
        printf '%s' "$2"
    fi
}

# Returns this member's lineage. A bootstrap that ended before it recorded its first view admitted no joiner
# and changed nothing, so its point is ignored, however often it is retried. Call read_view first. DATA is
# `position` if the data is usable and at UUID:SEQNO.
read_lineage() { # PHASE DATA UUID SEQNO
    local lineage="" before="" last
    { IFS= read -r lineage && IFS= read -r before; } 2>/dev/null <"$keep_dir/lineage"
    lineage=${lineage:--}
    last=${lineage##*,} last=${last%%/*}
    if [[ -n $before && $1 =~ ^(recovering|failed|parked|bootstrapping)$ && $2 == position && $4 == "$last" ]]; then
        if [[ $view_uuid == "$3" ]] && ((view_seqno >= 0 && view_seqno <= last)); then
            lineage=$before
        fi
    fi
    result=$lineage
}

# Records that the history continues from our position, whatever an unreachable member may hold beyond it.
extend_lineage() { # UUID SEQNO
    local result before quiet
    read_view
    read_view_run "$1" "$2"
    rm -f "$keep_dir/ahead"
    # Later seqnos will be reused. The sync below covers this removal.
    [[ $quiet != - ]] || rm -f "$keep_dir/quiet"
    read_lineage parked position "$1" "$2"
    before=$result
    note_durably "$keep_dir/lineage" "$(lineage_with "$before" "$2" "$(new_id | head -c 12)")"$'\n'"$before"
}

# Updates the lineage from Primary peers, which may have been bootstrapped again since this member copied
# theirs. SEQNO is a Primary view in which all members had this member's lineage. If a peer forked before
# SEQNO, this member has diverged: then nothing is updated, and the status is 2. The peers' answers are on
# stdin.
update_lineage() { # UUID [SEQNO]
    local result line own lineage fork_seqno
    read_note "$keep_dir/lineage" -
    own=$result lineage=$result
    while IFS= read -r line; do
        [[ $line == *' phase=primary '* && $line == *" uuid=$1 "* ]] || continue
        read_field "$line" lineage
        ! find_lineage_fork "$own" "$result" || ((fork_seqno >= ${2:--1})) || return 2
        lineage=$(longer_lineage "$lineage" "$result")
    done
    [[ $lineage != "$own" ]] || return 0
    find_lineage_fork "$lineage" "$own" || note_durably "$keep_dir/lineage" "$lineage"
}
