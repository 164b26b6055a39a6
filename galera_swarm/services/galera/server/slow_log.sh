# shellcheck shell=bash
# Rotates the slow log, which the server cannot do. `galera-swarm logs --slow` reads these two files in the
# volume:
#   slow-log         the path of the current file       slow-log.1   the previous file
#
# From member.sh: `note` writes a state file and `noted` prints its first line. State files are in memory
# (run_dir) or in the volume (keep_dir).

: "${slow_log_limit:=100000000}" "${slow_log_interval:=5}" # These are in bytes and in seconds.
readonly without_quorum='SET SESSION wsrep_dirty_reads = ON'

# Runs in the background for as long as the member's container. It looks the path up every twelfth turn.
slow_log_loop() {
    local file="" due=0 must_reopen=""
    while pause "$slow_log_interval"; do
        if ((SECONDS >= due)) && [[ -e $run_dir/was_primary ]]; then
            find_slow_log && due=$((SECONDS + 12 * slow_log_interval))
        fi
        if [[ -f $file && -s $file ]] && (($(stat -c %s "$file") > slow_log_limit)); then
            as_mysql mv -f "$file" "$keep_dir/slow-log.1" && must_reopen=yes
        fi
        [[ -n $must_reopen ]] || continue
        if reopen_slow_log mysql monitor || reopen_slow_log root root; then
            # On Percona, only root may reopen it.
            must_reopen=""
        elif [[ $must_reopen == yes ]]; then
            say "Cannot reopen the slow log yet; the server writes to $keep_dir/slow-log.1"
            must_reopen=reported
        fi
    done
}

reopen_slow_log() { # USER SECRET
    local client login=$run_dir/slow-log.cnf
    client=$(program mariadb mysql) && client_config "$login" "$1" "$secrets_dir/galera_$2_password" &&
        as_mysql timeout 4 "$client" --defaults-file="$login" -e "$without_quorum; FLUSH LOCAL SLOW LOGS" 2>/dev/null
}

# Sets the caller's `file` to the slow log's path. It asks the server, since several options and SET GLOBAL
# can name the file.
find_slow_log() {
    local is_on name
    read -r is_on name <<<"$(as_supervisor "$without_quorum; SELECT @@global.slow_query_log, @@slow_query_log_file" 4)"
    [[ $is_on != 0 ]] || return 0
    [[ $is_on == 1 ]] || return 1
    file=$(cd "$data_dir" && realpath -m -- "$name")
    [[ $file == "$(noted "$keep_dir/slow-log")" ]] || note "$keep_dir/slow-log" "$file"
}
