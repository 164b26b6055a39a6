# shellcheck shell=bash
# Lets a client keep a read lock, as dumps do, although this member cannot apply transactions meanwhile. The
# member queues them without pausing the cluster, takes no new readers, and remains the writer if it is.
#
# It keeps two files in run_dir:
#   locked    exists while a client's lock is tolerated; not empty if the writer may keep its role
#   relaxed   LIMIT THREADS: gcs.fc_limit and wsrep_slave_threads from before flow control was relaxed
#
# These functions share the locals of examine_stall (stall.sh), which samples a server that does not advance.
# `cause` is what the server seems to wait for, `idle` counts the samples without work, and `flow` is
# "pausing" while this member pauses the cluster by flow control. They keep their own state in these:
#   was_writer               not empty if this member was the writer when it stalled; a locked one must not become it
#   since_dump               the samples since a dump's query was last seen
#   lock_samples             the samples for which the lock has been tolerated
#   rounds_without_applier   the consecutive queries of the peers that found none that applies transactions
#   has_killed_sessions      not empty once the sessions were closed at a limit
#
# They also read has_commits, ddl_waits, `desynced` and queue_length (find_threads sets them), and
# `applying` (the peers that are not stalled; survey_peers sets it).
# The file `gives` names this donor's joiner. record_stall 404 makes the load balancers send no new sessions.

# Galera sizes its queue at the start, from the free memory without the page cache (gcs_create in gcs.cpp). A
# full queue blocks the thread that receives, so this limit must fit into a small one.
readonly max_queued_behind_lock=250000
# This is Galera's gcs.fc_limit while a lock is held. It is higher than the limit above, which must be reached
# first. The agents recognise such a member by this value (services/agent_common/locks.py).
readonly relaxed_flow_limit=2000001

# Decides about a stall that may be a client's lock. It returns 1 if the usual steps against a stall apply.
tolerate_lock() {
    local limit
    [[ -z $has_killed_sessions ]] && is_clients_lock || return 1
    [[ $cause == stalled-lock ]] || cause=paused
    find_exceeded_limit
    if [[ -n $limit ]]; then
        has_killed_sessions=yes
        kill_lock_holders "because $limit"
        return 0
    fi
    record_lock
    # If the lock turns out to be something else, the usual steps start from the first.
    [[ $flow == pausing ]] || idle=$samples_to_leave_pool
}

# Turns new readers away, and lets the writer keep its role.
record_lock() {
    [[ -e $run_dir/locked ]] || printf %s "$was_writer" >"$run_dir/locked"
    record_stall 404 tolerated
}

# Returns 0 if the stall looks like a client's lock that may stay.
is_clients_lock() {
    if [[ $cause == stalled-lock ]]; then
        # The poll needs a moment to see that flow control has ended. If it does not end, the lock cannot
        # stay.
        [[ $flow != pausing ]] || ((idle < samples_to_end_sessions)) || return 1
        # A holder of a write lock that commits waits for the applier, which waits for the lock. The server
        # does not show who holds a lock, so any waiting commit may be that deadlock, unless a dump explains
        # the lock. DDL that waits keeps every commit waiting.
        [[ -z $has_commits$ddl_waits ]] || ((since_dump < samples_behind_lock))
    else
        # This may be FLUSH TABLES WITH READ LOCK or BACKUP STAGE. Writes must not wait for our own backups
        # and transfers.
        # is_provider_paused reads the log, which may be truncated later.
        [[ -n $desynced && $flow != pausing && $cause != disk-full && ! -e $drain_file ]] &&
            [[ $(noted "$run_dir/gives" -) == - ]] &&
            { [[ -e $run_dir/locked ]] || is_provider_paused; }
    fi
}

# Sets the caller's `limit` to a description of the limit that is exceeded, or to nothing. The queue is kept
# on the data disk, and a member must be left that can take the writes. The writer can keep its role without
# the peers. They are queried only every few seconds, since that starts processes on each of them.
find_exceeded_limit() {
    limit=""
    if [[ -z $was_writer ]] && ((lock_samples++ % 5 == 0)); then
        survey_peers
        if ((applying)); then rounds_without_applier=0; else ((++rounds_without_applier)); fi
    fi
    if ((queue_length > max_queued_behind_lock)); then
        limit="over $max_queued_behind_lock transactions were queued"
    elif [[ -n $(room_left) ]]; then
        limit="less than 64 MiB were free on its disk"
    elif ((rounds_without_applier >= 4)); then
        limit="no other member applied transactions"
    fi
}

# The server does not show who holds the lock. Closing all sessions costs less than the restart that would
# follow. SHOW PROCESSLIST also works on a full disk. DDL that waits for its turn is already replicated: KILL
# would cancel it on this member alone.
kill_lock_holders() { # [REASON]
    record_incident "Closed this member's client sessions ${1:-to unblock the cluster}"
    as_supervisor "$(as_supervisor 'SHOW PROCESSLIST' |
        awk -F '\t' '$2 !~ /^(system user|event_scheduler|galera_swarm_monitor)$/ && $7 !~ /isolation$/ { print "KILL CONNECTION " $1 ";" }') DO 0"
}

# ---- flow control ------------------------------------------------------------------------------------------

# Unlike a global read lock, a table lock does not desync the member, and wsrep_desync would wait behind the
# blocked appliers. So the limit of the queue is raised instead. Galera ends a pause only when an applier
# takes a transaction from the queue (gcs_recv in gcs.cpp), which takes one more applier.
relax_flow_control() {
    local limit threads
    [[ $cause == stalled-lock && ! -e $run_dir/relaxed ]] || return 0
    read -r limit threads < <(as_supervisor "SELECT REGEXP_SUBSTR(@@wsrep_provider_options, '(?<=gcs.fc_limit = )[0-9]+'),
        @@wsrep_slave_threads" 2)
    [[ "$limit $threads" =~ ^[0-9]+\ [0-9]+$ ]] || return 0
    note "$run_dir/relaxed" "$limit $threads"
    say "A session holds a table lock; queueing transactions without flow control"
    set_flow_control "$relaxed_flow_limit" "$((threads + 1))" || restore_flow_control
}

# The poll calls this once the queue is short again. With a long queue, the old limit would pause the cluster.
restore_flow_control() {
    local limit threads
    read -r limit threads <"$run_dir/relaxed" && set_flow_control "$limit" "$threads" && rm -f "$run_dir/relaxed"
}

set_flow_control() { set_provider_options "gcs.fc_limit=$1" "SET GLOBAL wsrep_slave_threads = $2"; } # LIMIT THREADS
