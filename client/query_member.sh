# shellcheck shell=bash
# shellcheck source=/dev/null
# shellcheck disable=SC2154 # names of the files sourced here
# Runs in a member's container, of any release. Prints the member's notes as it sends them to its peers, then NAME=VALUE lines.
# The notes are stale while mariadbd hangs, so mariadbd is queried too.
set -uo pipefail
: "${program_dir:=/opt/galera-swarm}"
for part in member view lineage state vote exchange donor; do
    . "$program_dir/$part.sh"
done

client=$(program mariadb mysql) || exit 1
own_answer
printf '\nphase=%s\nreason=%s\nview_now=%s\n' "$(noted "$run_dir/phase")" "$(noted "$run_dir/reason")" "$(noted "$run_dir/view_now")"
printf 'incident=%s\nworked=%s\n' "$(noted "$run_dir/incident")" "$(noted "$run_dir/worked")"
[[ ! -x $program_dir/consistency ]] || "$program_dir/consistency" show </dev/null | sed 's/^/finding=/'
[[ ! -e ${read_only_table-} ]] || echo read_only=yes
[[ ! -e $run_dir/writer ]] || echo writer=yes
while :; do
    sql=$(timeout 4 "$client" --defaults-file="$run_dir/monitor.cnf" --connect-timeout=2 -NBe "SHOW GLOBAL STATUS WHERE
        Variable_name IN ('wsrep_cluster_status', 'wsrep_last_committed', 'wsrep_local_state_comment', 'wsrep_cluster_size',
        'wsrep_cluster_state_uuid'); SELECT 'version', VERSION(); SHOW GLOBAL VARIABLES LIKE 'wsrep_desync'" 2>&1) ||
        { printf 'mute=%s\n' "${sql//$'\n'/ }" && exit 0; }
    # The end of a backup desyncs its member for a moment, which is no fault.
    { [[ $sql != *Synced* && -e $keep_dir/backup/aside ]] && ((SECONDS < 7)); } || break
    sleep 0.3
done
printf '%s\n' "${sql//$'\t'/=}"
[[ -z ${with_tables-} || ! -x $program_dir/ddl ]] || "$program_dir/ddl" show </dev/null | sed 's/^/ddl=/'
[[ -z ${with_tables-} || ! -x $program_dir/tables ]] || timeout 13 "$program_dir/tables" </dev/null | sed 's/^/table=/'
exit 0
