# shellcheck shell=bash
# Keeps a member working when it runs out of processes or file descriptors.
#
# A shell that cannot start a process retries for 15 s, and then exits. So the background jobs are started
# again when they end. If that fails too, the shortage lasts, and the server is restarted, which frees its
# threads. A file in $run_dir holds the PID of each job. The supervisor keeps lacks_processes while it has been
# unable to start a thread for 30 s.
#
# member_jobs lists the functions that run for as long as the container. The file step_down tells the
# entrypoint that the server was stopped on purpose, and `incident` keeps the reason for `status`. read_note
# and read_phase (member.sh) return their text in `result`.

: "${proc_dir:=/proc}"
readonly descriptor_samples=10 # The samples are a second apart.

# Starts a job that is kept running until the container ends.
start_job() { # FUNCTION
    member_jobs+=("$1")
    start_missing_jobs "$1"
}

start_missing_jobs() { # FUNCTION...
    local result job
    for job; do
        read_note "$run_dir/job-$job"
        ! is_job_running "${result// /}" || continue
        "$job" &
        printf '%10d\n' "$!" 1<>"$run_dir/job-$job" # Writing in place needs no free space.
    done
}

is_job_running() { [[ -n $1 ]] && kill -0 "$1" 2>/dev/null; } # PID

start_supervision() {
    rm -f "$run_dir"/{notification_lost,job-watch_server}
    job_restart_loop &
    supervision_pids=("$!")
    guard_resources "$!" &
    supervision_pids+=("$!")
}

stop_supervision() {
    local result
    { kill -KILL "${supervision_pids[@]}"; wait "${supervision_pids[@]}"; } 2>/dev/null
    read_note "$run_dir/job-watch_server"
    kill -KILL "${result// /}" 2>/dev/null
    distrust_skipped_ddl
}

# A server without file descriptors fails a schema change that succeeds on the other members, and only logs
# that. An IST would not repeat it. The error may just say that the table does not exist, so every ignored error
# counts. The zero UUID is Galera's sign of unfinished DDL, and leads to an SST.
distrust_skipped_ddl() {
    [[ -e $run_dir/exhausted ]] || return 0
    rm -f "$run_dir/exhausted"
    grep -qaF 'Too many open files' "$log_file" && grep -qaF 'WSREP: Ignoring error' "$log_file" || return 0
    say "A schema change may have failed for lack of file descriptors, so this member needs an SST"
    write_grastate "$null_uuid" -1 0
}

# The kernel or the service galera-swarm-priority may kill the server. The container then stays, to keep the
# report. Call this after the server has exited. The supervisor writes memory_short.
record_memory_kill() {
    local text
    [[ $server_status == 137 && -s $run_dir/memory_short && ! -e $run_dir/step_down ]] || return 0
    TZ=UTC printf -v text '%(%F %T)T UTC: The server was killed while memory was short, and restarted' -1
    note "$run_dir/incident" "$text [v1 memory-killed]"
    report memory-killed "$text"
    : >"$run_dir/step_down"
}

job_restart_loop() {
    while kill -0 "$server_pid" 2>/dev/null; do
        start_missing_jobs "${member_jobs[@]}" watch_server
        pause 1
    done
}

# The server goes on if it cannot run notify, and does not repeat the call. Peers and load balancers would then
# get an outdated state. The codes are EAGAIN, ENOMEM, ENFILE, EMFILE, and those of a shell that cannot fork:
# 2 from dash, and 254 or 126 from bash, which the server logs as 13 (wsrep_utils.cc).
check_notifications() {
    ! grep -qE 'Notification command failed: (11|12|23|24|2|13|254) ' "$log_file" || : >"$run_dir/notification_lost"
}

# ---- Nothing below starts a process. ----

guard_resources() { # PID of job_restart_loop
    local lacking samples=0
    while pause 1 && kill -0 "$server_pid" 2>/dev/null; do
        if is_out_of_descriptors; then ((++samples)); else samples=0; fi
        if ((samples >= descriptor_samples)); then
            lacking="file descriptors"
        elif [[ -e $run_dir/lacks_processes ]] || ! is_job_running "$1"; then
            lacking=processes
        elif [[ -e $run_dir/notification_lost ]]; then
            lacking="processes, memory or file descriptors"
        else
            continue
        fi
        if may_restart_server; then
            kill -0 "$server_pid" 2>/dev/null || return 0 # job_restart_loop ends with the server.
            restart_exhausted_server "$lacking"
            return
        fi
        pause 2
    done
}

# Such a server stays in the cluster, but accepts no connection.
is_out_of_descriptors() {
    local text=""
    local -a descriptors
    ! was_just_synced || return 1
    { IFS= read -r -d '' text <"$proc_dir/$server_pid/limits"; } 2>/dev/null
    [[ $text =~ Max\ open\ files\ +([0-9]+) ]] || return 1
    descriptors=("$proc_dir/$server_pid"/fd/*)
    ((${#descriptors[@]} >= BASH_REMATCH[1]))
}

# Returns 1 during a state transfer, a backup or a shutdown. It reads the log, since notify may have failed.
may_restart_server() {
    local result line state=""
    read_phase
    [[ $result != stopping && ! -e $run_dir/step_down ]] || return 1
    while IFS= read -r line; do
        [[ $line != *@(Shifting|Restored\ state)\ *' -> '* ]] || state=${line##* -> }
    done <"$log_file"
    read_note "$run_dir/status"
    case $state in
    SYNCED*) ;;
    OPEN*) [[ -e $run_dir/was_primary ]] ;;
    "") [[ $result == synced* ]] ;; # The log was truncated, or crash recovery is running.
    *) return 1 ;;
    esac
}

restart_exhausted_server() { # WHAT_IT_LACKS
    local text
    TZ=UTC printf -v text '%(%F %T)T UTC: Restarted the server, because this member ran out of %s' -1 "$1"
    printf '%s [v1 out-of-resources]\n' "$text" >"$run_dir/incident"
    report out-of-resources "$text"
    : >"$run_dir/step_down"
    : >"$run_dir/exhausted"
    echo stopping >"$run_dir/phase" && wake_supervisor # The server cannot report that itself.
    kill -TERM "$server_pid"
    kill_when_idle "$server_pid"
}
