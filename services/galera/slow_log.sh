# shellcheck shell=bash
# shellcheck disable=SC2154 # names are shared with the files this is sourced beside
# Rotates the slow log, which the server cannot do. `galera-swarm logs --slow` reads these two files in the volume:
#   slow-log         the path of the current file       slow-log.1   the previous file

: "${slow_log_limit:=100000000}" "${slow_log_pace:=5}" # bytes, seconds

keep_slow_log() {
    local file="" due=0 must_reopen=""
    while pause "$slow_log_pace"; do
        if ((SECONDS >= due)) && [[ -e $run_dir/was_primary ]]; then
            find_slow_log && due=$((SECONDS + 12 * slow_log_pace))
        fi
        if [[ -f $file && -s $file ]] && (($(stat -c %s "$file") > slow_log_limit)); then
            as_mysql mv -f "$file" "$keep_dir/slow-log.1" && must_reopen=yes
        fi
        [[ -z $must_reopen || $(ask_locally 'FLUSH LOCAL SLOW LOGS; SELECT @@error_count') != 0 ]] || must_reopen=""
    done
}

# The server is asked, since several options and SET GLOBAL can name the file.
find_slow_log() { # sets file
    local is_on name
    read -r is_on name <<<"$(ask_locally 'SELECT @@global.slow_query_log, @@global.slow_query_log_file')"
    [[ $is_on != 0 ]] || return 0
    [[ $is_on == 1 ]] || return 1
    file=$(cd "$data_dir" && realpath -m -- "$name")
    [[ $file == "$(noted "$keep_dir/slow-log")" ]] || note "$keep_dir/slow-log" "$file"
}

ask_locally() { as_supervisor "SET SESSION wsrep_dirty_reads = ON; $1" 4; } # STATEMENTS, also without quorum
