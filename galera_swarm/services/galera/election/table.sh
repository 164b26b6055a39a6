# shellcheck shell=bash
# shellcheck disable=SC2004 # The arrays belong to decide, and are associative.
# Parses the input of decide.sh into the arrays known (members that answered), conflict (members that answered
# with two epochs) and field (MEMBER.KEY), and has the predicates that the rules share. Like decide.sh, it has
# no side effects.
#
# That input has one line for each member's answer, its report of its state. An epoch is a random id for one
# run of a member, so two epochs mean two containers with one name. A lineage lists the seqnos at which a
# cluster was bootstrapped again.

readonly _uuid='[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}'
readonly _name='[A-Za-z0-9][A-Za-z0-9._-]*'

_parse_table() {
    local keyword rest line
    while IFS= read -r line; do
        keyword=${line%% *} rest=${line#"${line%% *}"} rest=${rest# }
        case $keyword in
        self) self=$rest ;;
        absent) absent=$rest ;;
        waited) waited=$rest ;;
        answer) _parse_answer "$rest" ;;
        '') ;;
        *) return 1 ;;
        esac
    done
    for member in "${!conflict[@]}"; do
        unset "known[$member]"
    done
}

_parse_answer() {
    local -A fields=()
    local pair key
    for pair in $1; do
        key=${pair%%=*}
        # A malformed pair invalidates the whole answer.
        [[ $pair == [a-z]*=* && -z ${fields[$key]-} ]] || return 0
        fields[$key]=${pair#*=}
    done
    _is_valid_answer || return 0
    member=${fields[member]}
    # Data without a position counts as unusable (null) if the operator has discarded it and forces no
    # bootstrap.
    [[ ${fields[data]} != lost || ${fields[discard]-} != unusable || ${fields[consent]:--} != - ]] || fields[data]=null
    if [[ -n ${known[$member]-} && ${epoch_of[$member]} != "${fields[epoch]}" ]]; then
        conflict[$member]=yes
        return 0
    fi
    known[$member]=yes epoch_of[$member]=${fields[epoch]}
    for key in address phase data uuid seqno safe flaw permit discard consent view_uuid view_seqno view quiet ahead line lineage; do
        field[$member.$key]=${fields[$key]:--}
    done
}

# Validates the array `fields` of _parse_answer. Bash compiles a regular expression at each match, and a large
# repetition bound costs more than everything else here. So the lengths of fields that every answer has are
# compared separately.
_is_valid_answer() {
    local number='(0|[1-9][0-9]{0,17})' name
    [[ ${fields[member]-} =~ ^$_name$ && ${#fields[member]} -le 63 ]] || return 1
    [[ ${fields[epoch]-} =~ ^[0-9a-f]+$ && ${#fields[epoch]} -ge 8 && ${#fields[epoch]} -le 64 ]] || return 1
    [[ ${fields[address]:--} =~ ^(-|[0-9.]{7,15})$ ]] || return 1
    case ${fields[phase]-} in
    recovering | failed | parked | birth | joining | bootstrapping | primary | nonprimary | stopping) ;;
    *) return 1 ;;
    esac
    case ${fields[data]-} in
    position) [[ ${fields[uuid]-} =~ ^$_uuid$ && ${fields[seqno]-} =~ ^$number$ ]] || return 1 ;;
    none | null | lost | foreign | unknown) ;;
    *) return 1 ;;
    esac
    [[ ${fields[flaw]-} != inconsistent || ${fields[seqno]-} =~ ^(-|$number)$ ]] || return 1
    [[ ${fields[phase]} != primary || ${fields[uuid]-} =~ ^$_uuid$ ]] || return 1
    if [[ ${fields[view]:--} != - ]]; then
        [[ ${fields[view]} =~ ^$_name(,$_name)*$ && ${fields[view_uuid]-} =~ ^$_uuid$ ]] || return 1
        for name in ${fields[view]//,/ }; do
            ((${#name} <= 63)) || return 1
        done
        [[ ${fields[view_seqno]-} =~ ^(-1|$number)$ ]] || return 1
    fi
    [[ ${fields[line]:--} =~ ^(-|[1-9][0-9]{2,3})$ ]] || return 1
    [[ ${fields[quiet]:--} =~ ^(-|$number)$ && ${fields[ahead]:--} =~ ^(-|$_name(,$_name)*)$ ]] || return 1
    [[ ${fields[lineage]:--} == - || ${fields[lineage]} =~ ^$number/[0-9a-f]+(,$number/[0-9a-f]+)*$ ]]
}

_in_list() { [[ ,$2, == *,"$1",* ]]; } # NAME LIST

_position_of() { printf '%s:%s' "${field[$1.uuid]}" "${field[$1.seqno]}"; }

# Sorts the named array in byte order. It uses insertion sort, since tables are small.
_sort() { # ARRAY
    local -n items=$1
    local i j item
    for ((i = 1; i < ${#items[@]}; i++)); do
        item=${items[i]}
        for ((j = i; j > 0; j--)); do
            [[ ${items[j - 1]} > $item ]] || break
            items[j]=${items[j - 1]}
        done
        items[j]=$item
    done
}

# Returns 0 if MEMBER's data has diverged from LINEAGE, and sets the caller's fork_seqno to the seqno of the
# fork. There are two cases: LINEAGE was bootstrapped from a point before the end of MEMBER's data; or
# MEMBER's branch was bootstrapped from a point that both it and LINEAGE have passed. SEQNO is the position of
# LINEAGE's data, or "" if it runs and still advances.
_has_diverged() { # MEMBER LINEAGE SEQNO
    local own_lineage=${field[$1.lineage]} own_seqno=${field[$1.seqno]} other_lineage=$2 other_seqno=$3
    local earliest=""
    if find_lineage_fork "$own_lineage" "$other_lineage" && ((own_seqno > fork_seqno)); then
        earliest=$fork_seqno
    fi
    if find_lineage_fork "$other_lineage" "$own_lineage" && ((own_seqno > fork_seqno)) &&
        [[ -z $other_seqno || $other_seqno -gt $fork_seqno ]]; then
        if [[ -z $earliest ]] || ((fork_seqno < earliest)); then
            earliest=$fork_seqno
        fi
    fi
    fork_seqno=$earliest
    [[ -n $fork_seqno ]]
}

# Returns 0 if two Primary members of one cluster UUID are in disjoint views. That means two components, not a
# view change in progress: views are recorded before they take effect, so the views of one component's members
# always overlap.
_in_disjoint_views() { # MEMBER OTHER
    local name
    [[ ${field[$1.uuid]} == "${field[$2.uuid]}" ]] && _shows_own_view "$1" && _shows_own_view "$2" || return 1
    for name in ${field[$1.view]//,/ }; do
        ! _in_list "$name" "${field[$2.view]}" || return 1
    done
}

_shows_own_view() { _in_list "$1" "${field[$1.view]}" && [[ ${field[$1.view_uuid]} == "${field[$1.uuid]}" ]]; }

# Returns 0 if OTHER's component was bootstrapped or promoted without MEMBER's, and not the reverse. It sets
# the caller's fork_seqno.
_was_left_behind() { # MEMBER OTHER
    ! find_lineage_fork "${field[$2.lineage]}" "${field[$1.lineage]}" &&
        find_lineage_fork "${field[$1.lineage]}" "${field[$2.lineage]}"
}

# Prints a rule's decision. UNTIL says what would end a wait.
_verdict() { # VERDICT CODE REASON UNTIL [KEY VALUE]...
    printf 'verdict=%s\ncode=%s\nreason=%s\nuntil=%s\n' "$1" "$2" "$3" "$4"
    shift 4
    while (($# >= 2)); do
        printf '%s=%s\n' "$1" "$2"
        shift 2
    done
}
