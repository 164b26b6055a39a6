# shellcheck shell=bash
# shellcheck disable=SC1091,SC2154 # The sourced scripts are those of an earlier release.
# This runs in the container of a member of 0.7.0 or earlier; with_tables is its only input.
# It prints the "answer" line that the member sends to its peers (own_answer), then NAME=VALUE lines from its
# state files (`noted` prints such a file). Both are stale while mariadbd hangs, so mariadbd is queried too;
# if that fails, "mute" holds the error. The sourced scripts define the other functions and the paths.
set -uo pipefail
: "${program_dir:=/opt/galera-swarm}"
. "$program_dir/member.sh"
. "$program_dir/view.sh"
. "$program_dir/lineage.sh"
. "$program_dir/state.sh"
. "$program_dir/vote.sh"
. "$program_dir/exchange.sh"
. "$program_dir/donor.sh"
. "$program_dir/server.sh"

read_state() { # LOGIN; sets sql to the rows or the error
    sql=$(timeout 4 "$client" --defaults-file="$1" -NBe "SET SESSION sql_select_limit = 100;
        SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_last_committed',
            'wsrep_local_state_comment', 'wsrep_cluster_size', 'wsrep_cluster_state_uuid', 'wsrep_provider_version');
        SELECT 'version', VERSION(); SHOW GLOBAL VARIABLES LIKE 'wsrep_desync'" --connect-timeout=2 2>&1)
}

# An error may concern only one account. A failure that takes 2 s or more is the server's, and is not retried.
read_state_as_any_account() { # sets sql to the rows or the first error
    local user first_error status login=$run_dir/query.$$.cnf begun=${EPOCHREALTIME/[.,]/}
    if read_state "$run_dir/monitor.cnf"; then return 0; fi
    if ((${EPOCHREALTIME/[.,]/} - begun >= 2000000)) || [[ ! -S $socket ]]; then return 1; fi
    first_error=$sql
    for user in root galera_swarm_agent; do
        client_config "$login" "$user" "$secrets_dir/galera_root_password" && read_state "$login"
        status=$?
        rm -f "$login"
        if ((status == 0)); then return 0; fi
    done
    sql=$first_error
    return 1
}

client=$(program mariadb mysql) || exit 1
own_answer
printf '\nphase=%s\nreason=%s\nview_now=%s\n' "$(noted "$run_dir/phase")" "$(noted "$run_dir/reason")" "$(noted "$run_dir/view_now")"
printf 'incident=%s\nworked=%s\n' "$(noted "$run_dir/incident")" "$(noted "$run_dir/worked")"
[[ ! -x $program_dir/consistency ]] || "$program_dir/consistency" show </dev/null | sed 's/^/finding=/'
[[ ! -e ${read_only_table-} ]] || echo read_only=yes
[[ ! -e $run_dir/writer ]] || echo writer=yes
while :; do
    if ! read_state_as_any_account; then
        printf 'mute=%s\n' "${sql//$'\n'/ }"
        exit 0
    fi
    # The end of a backup desyncs its member for a moment, which is no fault.
    { [[ $sql != *Synced* && -e $keep_dir/backup/aside ]] && ((SECONDS < 7)); } || break
    sleep 0.3
done
printf '%s\n' "${sql//$'\t'/=}"
[[ -z ${with_tables-} || ! -x $program_dir/ddl ]] || "$program_dir/ddl" show </dev/null | sed 's/^/ddl=/'
[[ -z ${with_tables-} || ! -x $program_dir/tables ]] || timeout 13 "$program_dir/tables" </dev/null | sed 's/^/table=/'
exit 0
