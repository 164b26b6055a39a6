# shellcheck shell=bash
# This file stops a member when its container gets a signal.
#
# A shell that traps a signal must not run $(...). If the signal is pending when bash 5.2 parses a command
# substitution, bash skips the trap and carries on (parse_command in eval.c). So PID 1 only passes the signal
# to a child, which does the work. The signal kills that child, except while it waits for its server.
#
# `signalled` is not empty if a signal interrupted the current wait, and `stopping` once a stop was requested.
# `drain` moves the clients away (supervisor.sh), and end_discovery unregisters the member from etcd, if it uses
# that. The file was_primary exists once the server has joined the cluster.

# Runs the function in a child, and exits with its status, or with 0 after a stop.
run_as_pid_1() { # FUNCTION
    local child stopping="" signalled waited
    "$1" &
    child=$!
    trap 'signalled=yes stopping=yes; kill -TERM "$child" 2>/dev/null' TERM INT QUIT
    trap 'signalled=yes' HUP USR1 USR2
    wait_for "$child"
    trap - TERM INT QUIT # end_discovery runs $(...).
    [[ -z $stopping ]] || { say "Stopped" && waited=0; }
    [[ ! -d $run_dir ]] || end_discovery
    exit "$waited"
}

# Waits until the server has exited, and stops it on a signal. It sets server_status, and also `stopping`
# after a signal.
wait_for_server() {
    trap on_stop TERM
    wait_for "$server_pid"
    trap - TERM
    server_status=$waited
}

# Waits for a process, and sets `waited` to its exit status. A signal interrupts the wait, not the process.
wait_for() { # PID
    while :; do
        signalled=""
        wait "$1"
        waited=$?
        [[ -n $signalled ]] || return 0
    done
}

# Handles the stop signal: a Primary member first drains its clients, unless drain_file shows that it has.
# Swarm repeats the signal when a stopping task is updated (swarmkit, agent/task.go), so a second signal must
# not speed up the stop.
on_stop() {
    local result
    signalled=yes
    [[ -z $stopping ]] || return 0
    stopping=yes
    read_phase
    if [[ $result == primary && ! -e $drain_file ]]; then
        # This runs in the background, so that the server's exit is noticed at any time.
        { drain; stop_server; } &
    else
        stop_server
    fi
}

# A server that was Primary may shut down for as long as it makes progress. A joiner has no data to lose, and
# is killed after 3 s.
stop_server() {
    set_phase stopping
    set_reason stopping "Stopping the server"
    kill -TERM "$server_pid" 2>/dev/null
    [[ -e $run_dir/was_primary ]] || { sleep 3 && kill -KILL "$server_pid" 2>/dev/null; } &
    kill_when_idle "$server_pid" &
}
