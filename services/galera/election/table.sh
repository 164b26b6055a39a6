# shellcheck shell=bash
# shellcheck disable=SC2004,SC2034,SC2154 # the arrays are decide's own, and associative
# Parses the input of decide.sh into the arrays known (members that answered), conflict (members that answered with
# two epochs) and field (MEMBER.KEY), and has the predicates that the rules share. Pure, like decide.sh.

readonly _uuid='[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}'
readonly _name='[A-Za-z0-9][A-Za-z0-9._-]*'

_decide_read() {
    local word rest line
    while IFS= read -r line; do
        word=${line%% *} rest=${line#"${line%% *}"} rest=${rest# }
        case $word in
        self) self=$rest ;;
        absent) absent=$rest ;;
        waited) waited=$rest ;;
        answer) _decide_answer "$rest" ;;
        '') ;;
        *) return 1 ;;
        esac
    done
    for member in "${!conflict[@]}"; do
        unset "known[$member]"
    done
}

_decide_answer() {
    local -A a=()
    local pair key
    for pair in $1; do
        key=${pair%%=*}
        [[ $pair == [a-z]*=* && -z ${a[$key]-} ]] || return 0 # malformed: ignore the whole answer
        a[$key]=${pair#*=}
    done
    _decide_valid || return 0
    member=${a[member]}
    [[ ${a[data]} != lost || ${a[discard]-} != unusable || ${a[consent]:--} != - ]] || a[data]=null
    if [[ -n ${known[$member]-} && ${epoch_of[$member]} != "${a[epoch]}" ]]; then
        conflict[$member]=yes
        return 0
    fi
    known[$member]=yes epoch_of[$member]=${a[epoch]}
    for key in address phase data uuid seqno safe flaw permit discard consent view_uuid view_seqno view quiet ahead line lineage; do
        field[$member.$key]=${a[$key]:--}
    done
}

# Bash compiles a regular expression at each match, and a large repetition bound costs more than everything else here.
# So the lengths of fields that every answer has are compared separately.
_decide_valid() { # of the array a
    local number='(0|[1-9][0-9]{0,17})' name
    [[ ${a[member]-} =~ ^$_name$ && ${#a[member]} -le 63 ]] || return 1
    [[ ${a[epoch]-} =~ ^[0-9a-f]+$ && ${#a[epoch]} -ge 8 && ${#a[epoch]} -le 64 ]] || return 1
    [[ ${a[address]:--} =~ ^(-|[0-9.]{7,15})$ ]] || return 1
    case ${a[phase]-} in
    recovering | failed | parked | birth | joining | bootstrapping | primary | nonprimary | stopping) ;;
    *) return 1 ;;
    esac
    case ${a[data]-} in
    position) [[ ${a[uuid]-} =~ ^$_uuid$ && ${a[seqno]-} =~ ^$number$ ]] || return 1 ;;
    none | null | lost | foreign | unknown) ;;
    *) return 1 ;;
    esac
    [[ ${a[flaw]-} != inconsistent || ${a[seqno]-} =~ ^(-|$number)$ ]] || return 1
    [[ ${a[phase]} != primary || ${a[uuid]-} =~ ^$_uuid$ ]] || return 1
    if [[ ${a[view]:--} != - ]]; then
        [[ ${a[view]} =~ ^$_name(,$_name)*$ && ${a[view_uuid]-} =~ ^$_uuid$ ]] || return 1
        for name in ${a[view]//,/ }; do
            ((${#name} <= 63)) || return 1
        done
        [[ ${a[view_seqno]-} =~ ^(-1|$number)$ ]] || return 1
    fi
    [[ ${a[line]:--} =~ ^(-|[1-9][0-9]{2,3})$ ]] || return 1
    [[ ${a[quiet]:--} =~ ^(-|$number)$ && ${a[ahead]:--} =~ ^(-|$_name(,$_name)*)$ ]] || return 1
    [[ ${a[lineage]:--} == - || ${a[lineage]} =~ ^$number/[0-9a-f]+(,$number/[0-9a-f]+)*$ ]]
}

_in_list() { [[ ,$2, == *,"$1",* ]]; } # NAME LIST

_at() { printf '%s:%s' "${field[$1.uuid]}" "${field[$1.seqno]}"; }

# Sorts the named array in byte order. Insertion sort, since tables are small.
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

# Has MEMBER's data diverged from LINEAGE? Sets parting to the seqno of the fork. There are two cases: LINEAGE was
# bootstrapped from a point before the end of MEMBER's data; or MEMBER's branch was bootstrapped from a point that
# both it and LINEAGE have passed. SEQNO is the position of LINEAGE's data, or "" if it runs and still advances.
_parted() { # MEMBER LINEAGE SEQNO
    local own_lineage=${field[$1.lineage]} own_seqno=${field[$1.seqno]} other_lineage=$2 other_seqno=$3
    local earliest=""
    if lineage_parting "$own_lineage" "$other_lineage" && ((own_seqno > parting)); then
        earliest=$parting
    fi
    if lineage_parting "$other_lineage" "$own_lineage" && ((own_seqno > parting)) &&
        [[ -z $other_seqno || $other_seqno -gt $parting ]]; then
        if [[ -z $earliest ]] || ((parting < earliest)); then
            earliest=$parting
        fi
    fi
    parting=$earliest
    [[ -n $parting ]]
}

# Are two Primary members of one cluster UUID in disjoint views? That means two components, not a view change in
# progress: views are recorded before they take effect, so the views of one component's members always overlap.
_apart() { # MEMBER OTHER
    local name
    [[ ${field[$1.uuid]} == "${field[$2.uuid]}" ]] && _shows_own_view "$1" && _shows_own_view "$2" || return 1
    for name in ${field[$1.view]//,/ }; do
        ! _in_list "$name" "${field[$2.view]}" || return 1
    done
}

_shows_own_view() { _in_list "$1" "${field[$1.view]}" && [[ ${field[$1.view_uuid]} == "${field[$1.uuid]}" ]]; }

# Was OTHER's component bootstrapped or promoted without MEMBER's, and not the reverse? Sets parting.
_left_behind() { # MEMBER OTHER
    ! lineage_parting "${field[$2.lineage]}" "${field[$1.lineage]}" &&
        lineage_parting "${field[$1.lineage]}" "${field[$2.lineage]}"
}

_verdict() { # verdict code reason until [key value]...
    printf 'verdict=%s\ncode=%s\nreason=%s\nuntil=%s\n' "$1" "$2" "$3" "$4"
    shift 4
    while (($# >= 2)); do
        printf '%s=%s\n' "$1" "$2"
        shift 2
    done
}
