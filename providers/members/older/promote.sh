# shellcheck shell=bash
# shellcheck disable=SC1091,SC2154 # The sourced scripts are those of an earlier release.
# `galera-swarm promote` runs this in the container of a member without quorum, to make its component Primary.
#
# The position is first added to the lineage (the list of the cluster's bootstraps), so that a returning member
# with later transactions is recognised as diverged. If the promotion fails, the entry is removed.
#
# The sourced files provide run_dir (run-time files), keep_dir (files in the volume), phase, noted (prints a
# file) and note_durably (writes a file). root_password is assigned before the script, and may be empty.
set -uo pipefail
: "${program_dir:=/opt/galera-swarm}"
: "${member_log:=/proc/1/fd/1}" # the container's log
. "$program_dir/member.sh"
. "$program_dir/view.sh"
. "$program_dir/lineage.sh"
. "$program_dir/server.sh"
readonly wait_seconds=20

main() {
    local uuid seqno before
    exec {lock}>"$run_dir/promote.lock"
    take_lock "$lock" now || refuse "another promotion of this member is under way"
    [[ $(phase) == nonprimary ]] || refuse "it is $(phase), and only a member that runs without quorum can be promoted"
    client_config "$run_dir/promote.cnf" root <(read_root_password) ||
        refuse "its settings cannot be written"
    seqno=$(status_of wsrep_last_committed) || refuse "its server does not answer root: $seqno"
    uuid=$(noted "$run_dir/status") uuid=${uuid##* }
    [[ $seqno =~ ^[0-9]{1,18}$ && $uuid =~ ^$uuid_pattern$ ]] || refuse "its server does not tell its position"
    before=$(cat "$keep_dir/lineage" 2>/dev/null)
    extend_lineage "$uuid" "$seqno" || refuse "its notes cannot be written$(room_left)"
    bootstrap >"$run_dir/promote.out" 2>&1
    if await_primary; then
        say "promoted by the operator at $uuid:$seqno"
        { say "promoted by the operator at $uuid:$seqno" >>"$member_log"; } 2>/dev/null || :
    else
        restore_lineage "$before"
        refuse "it did not become Primary within $wait_seconds s: $(noted "$run_dir/promote.out" "no error was reported")"
    fi
}

# MariaDB 11.8 has a plugin with a variable for each of the provider's options, and takes no list of them while that is loaded.
bootstrap() {
    sql "SET GLOBAL wsrep_provider_options='pc.bootstrap=true'" || sql "SET GLOBAL wsrep_provider_pc_bootstrap=ON"
}

read_root_password() { # prefers the operator's: during a rotation, the server's password differs from this container's
    if [[ -n ${root_password-} ]]; then
        printf '%s\n' "$root_password"
    else
        noted "$secrets_dir/galera_root_password"
    fi
}

sql() { # STATEMENT
    timeout "$wait_seconds" "$(program mariadb mysql)" --defaults-file="$run_dir/promote.cnf" \
        --loose-skip-print-query-on-error --connect-timeout=5 -NBe "$1" 2>&1
}

status_of() { # NAME: its value, or the client's error
    local output
    output=$(sql "SHOW GLOBAL STATUS LIKE '$1'") || { printf '%s' "$output" && return 1; }
    printf '%s' "${output##*$'\t'}"
}

await_primary() {
    local until=$((SECONDS + wait_seconds))
    while ((SECONDS < until)); do
        [[ $(status_of wsrep_cluster_status) != Primary ]] || return 0
        pause 0.3
    done
    return 1
}

restore_lineage() { # LINEAGE as it was
    if [[ -n $1 ]]; then
        note_durably "$keep_dir/lineage" "$1"
    else
        rm -f "$keep_dir/lineage" && sync "$keep_dir"
    fi
}

refuse() {
    printf '%s\n' "$1" >&2
    exit 1
}

trap 'rm -f "$run_dir/promote.cnf" "$run_dir/promote.out"' EXIT
main
