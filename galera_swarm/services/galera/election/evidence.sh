# shellcheck shell=bash
# Logs why a starting member joins, bootstraps or waits; the entrypoint calls show_evidence.
#
# A verdict is that decision, as KEY=VALUE lines, and verdict_field prints one of its values. An answer is a
# member's report of its state, as KEY=VALUE words with "-" for none. To park is to run no server until
# another member or the operator acts. `say` logs a line, and set_reason also keeps it for `status`.

state_text() { # DATA UUID SEQNO SAFE [FLAW]
    case $1 in
    position) printf 'position %s:%s' "$2" "$3" ;;
    none) printf 'no data' ;;
    null) printf 'data that an SST has to replace' ;;
    lost) printf 'data without a position' ;;
    foreign) printf 'data that never belonged to a cluster' ;;
    *) printf 'an unknown position' ;;
    esac
    [[ ${5-} != ddl ]] || printf ', perhaps with an interrupted schema change or a failed write'
    [[ ${5-} != *filled ]] || printf ', with a table that CREATE TABLE ... SELECT left %s' "$5"
    [[ ${5-} != inconsistent ]] || printf ', inconsistent at %s:%s' "$2" "$3"
    [[ $4 == - ]] || printf ', safe_to_bootstrap %s (only a hint)' "$4"
}

# Logs the verdict, this member's answer, and the other members' answers from stdin.
show_evidence() { # SECONDS VERDICT
    local verdict=$2 line view code
    view=$(verdict_field view) code=$(verdict_field code)
    case $(verdict_field verdict) in
    park) set_reason "$code" "parked for $1 s: $(verdict_field reason)" ;;
    wait) set_reason "$code" "waiting for $1 s: $(verdict_field reason)" ;;
    birth) set_reason "$code" "decided after $1 s to create the cluster: $(verdict_field reason)" ;;
    *) set_reason "$code" "decided after $1 s to $(verdict_field verdict): $(verdict_field reason)" ;;
    esac
    [[ -z $view ]] || say "  last Primary view ${view%% *}: ${view#* }"
    [[ ! -e $keep_dir/refused/reason ]] || say "  the initial bootstrap failed: $(noted "$keep_dir/refused/reason")"
    [[ -z $(absent_members) ]] || say "  declared absent: $(absent_members)"
    _show_answer "$(own_answer) address=this-member"
    while IFS= read -r line; do
        [[ -z $line ]] || _show_answer "$line"
    done
    [[ -z $(verdict_field until) ]] || say "  The wait ends when $(verdict_field until)"
}

_show_answer() { # LINE
    local pair text
    local -A fields=()
    for pair in $1; do
        [[ $pair != *=* ]] || fields[${pair%%=*}]=${pair#*=}
    done
    text="${fields[member]} at ${fields[address]}: ${fields[phase]}"
    if [[ ${fields[phase]} == primary ]]; then
        text+=" in ${fields[uuid]}"
    else
        text+=", $(state_text "${fields[data]}" "${fields[uuid]}" "${fields[seqno]}" "${fields[safe]}" "${fields[flaw]-}")"
    fi
    [[ ${fields[view]} == - ]] || text+=", last view ${fields[view_uuid]}:${fields[view_seqno]} ${fields[view]//,/ }"
    [[ ${fields[lineage]} == - ]] || text+=", bootstrapped again at $(_last_points "${fields[lineage]}")"
    [[ ${fields[vote]} == - ]] || text+=", vote promised to ${fields[vote]%%/*}"
    [[ ${fields[permit]} != yes ]] || text+=", has the bootstrap permit"
    say "  $text"
}

# Prints the last three points of the lineage, and the number of earlier ones.
_last_points() { # LINEAGE
    local -a points
    IFS=, read -ra points <<<"$1"
    ((${#points[@]} <= 3)) || printf '%s earlier points, ' "$((${#points[@]} - 3))"
    printf '%s' "$(printf '%s\n' "${points[@]}" | tail -n 3 | paste -sd,)"
}
