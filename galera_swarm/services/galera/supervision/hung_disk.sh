# shellcheck shell=bash
# A disk that hangs soon blocks the server's status queries too, so stall.sh cannot sample it over SQL. This
# file decides from the kernel's counters alone. Its functions share the locals of examine_stall.
#
# examine_stall calls handle_hung_disk when the server does not answer. survey_peers sets `ahead` to a peer
# with a higher position, and `applying` to the number of peers that are not stalled. is_disk_active sets
# disk_before to the disk's completed READS+WRITES. record_stall 503 makes the load balancers close this
# member's sessions.

readonly samples_of_hung_disk=20

# Leaves the cluster if the disk hangs and the other members go on. It returns 1 if the disk does not hang.
handle_hung_disk() {
    local result samples=0 writes_before=""
    local -A blocked=()
    find_blocked_threads
    while ((${#blocked[@]})) && pause "$stall_interval" && is_disk_still_hung; do
        ((++samples >= samples_of_hung_disk)) || continue
        survey_peers
        [[ -n $ahead && $applying != 0 ]] || continue
        cause=stalled-disk
        # Docker may be unable to write the container's log, which would block these messages.
        {
            record_stall 503
            read_note "$run_dir/status"
            [[ $result != synced* ]] || ! restart_stalled_server || return 0 # A donor may still be sending.
        } >>"$log_file"
    done
    return 1
}

# Fills `blocked` with the context switches of each thread that waits for the disk.
find_blocked_threads() {
    local result task
    read_note "$run_dir/server_pid" -
    for task in "$proc_dir/$result"/task/*; do
        if read_blocked_thread "$task"; then blocked[$task]=$result; fi
    done
}

# Returns 0 if one of those threads has not woken up since, and the disk has completed no write.
is_disk_still_hung() {
    local result task before=$writes_before waits_for_disk=""
    for task in "${!blocked[@]}"; do
        read_blocked_thread "$task" && [[ $result == "${blocked[$task]}" ]] || unset "blocked[$task]"
    done
    ((${#blocked[@]})) || return 1
    is_disk_active
    writes_before=${disk_before#*+}
    [[ -z $before || $writes_before == "$before" ]]
}

# Returns 0 if the thread waits for the disk (state D), and sets result to how often it has been scheduled.
read_blocked_thread() { # DIRECTORY; sets result
    { IFS= read -r result <"$1/stat" && [[ ${result##*) } == D* ]] && read -r _ _ result <"$1/schedstat"; } 2>/dev/null
}
