# shellcheck shell=bash
# Determines whether a server whose position does not advance is working on a transaction, from the kernel's
# thread and disk counters, and if not, what it waits for. examine_stall keeps the counters. In doubt, the
# server is working.
#
# The functions share the locals of examine_stall. Among them, `ahead` names a peer with a higher position, if
# one is known, and `flow` is "mute" if the server did not answer the last health poll.

: "${proc_dir:=/proc}" "${block_dir:=/sys/block}"
# These patterns are for a statement in upper case. The client prints a newline as \n. A transaction's start
# counts as a read, since it waits for the appliers as reads do. Nothing commits from the start of DDL to its
# end, however long it waits for a lock.
readonly statement_start='^([ (]|\\[NT]|/\*([^*]|\*[^/])*\*/|(--|#)[^\]*\\N|SET STATEMENT .* FOR )*'
readonly read_statement=$statement_start'(SELECT|SHOW|WITH|CHECKSUM|START TRANSACTION|BEGIN( WORK)? *$)'
readonly ddl_statement=$statement_start'(ALTER|CREATE|DROP|OPTIMIZE|REPAIR|TRUNCATE|RENAME|ANALYZE TABLE)'

# Returns 0 if the server has worked on a transaction since the last sample, 1 if not, and 2 if that is
# unknown. It sets cause. The functions that it calls share its locals waits_for_disk and tasks, the server's
# threads in /proc.
sample_activity() {
    local result thread working="" waits_for_disk=""
    read_note "$run_dir/server_pid"
    local tasks=$proc_dir/$result/task
    find_threads || return 2
    [[ $cause != disk-full ]] || return 1
    if [[ $cause == stalled && -z $runs_ddl ]] && is_out_of_space; then
        # Until a peer is known to be ahead, there may be nothing to apply.
        [[ -z ${ahead-} ]] || cause=disk-full
        return 1
    fi
    [[ -n $threads ]] || threads=$(cd "$tasks" 2>/dev/null && echo *)
    for thread in $threads; do
        ! is_thread_active "$thread" || working=yes
    done
    # Behind a lock or while desynced, a busy disk only means that a dump or backup is reading.
    ! is_disk_active || [[ $cause == stalled-lock || -n $desynced ]] || working=yes
    [[ -n $working ]] && return
    [[ -z $waits_for_disk ]] || cause=stalled-disk
    return 1
}

# A full btrfs searches for space before it writes each page, even of an allocated file such as the gcache.
# Threads and disk look busy, but a transaction of a few megabytes takes minutes, and then usually fails.
# room_left prints a warning if fewer than that many KiB are free, and otherwise nothing.
is_out_of_space() { [[ -n $(room_left 1024) ]]; }

# Finds the appliers and the sessions that may block them: DDL and large commits run in the client's thread.
# The first statement needs no temporary file, so it works on a full disk. It returns 1 if the server was too
# slow. It sets these locals of examine_stall (stall.sh):
#   cause           what the server seems to wait for: disk-full, stalled-lock, or stalled if that is unknown
#   threads         the kernel's ids of those threads, if the server reports them; if empty, all are sampled
#   sampled_seqno   the seqno of the last commit
#   desynced        not empty if wsrep_local_state is 2 (Donor/Desynced), as during a backup or an SST
#   queue_length    the length of the receive queue
#   has_commits     not empty if a client's write is under way, and does not wait for a table's lock
#   runs_ddl        not empty if DDL is running
#   ddl_waits       not empty if a client's DDL waits for a lock, and no other DDL is running
#   since_dump      the samples since a query of mariadb-dump or mydumper was seen
# If the last poll got no answer (flow=mute), the status is not queried, so sampled_seqno, desynced and
# queue_length keep their values.
find_threads() {
    local id user command seconds state statement has_status=""
    local query="SHOW PROCESSLIST; SELECT 'thread', CONCAT(id, ':', tid) FROM information_schema.processlist"
    local -A counts=()
    cause=stalled threads="" has_commits="" runs_ddl="" ddl_waits="" since_dump=$((${since_dump:-0} + 1))
    [[ $flow == mute ]] || query+="; SHOW GLOBAL STATUS
        WHERE Variable_name IN ('wsrep_last_committed', 'wsrep_local_state', 'wsrep_local_recv_queue')"
    # Three kinds of rows arrive: sessions, whose id is a number; "thread SESSION:TID"; and status variables.
    # For the last two, `user` holds the second column. `counts` has the sessions whose threads matter.
    while IFS=$'\x1f' read -r id user _ _ command seconds state statement _; do
        case $id in
        thread) [[ -z ${counts[${user%:*}]-} ]] || threads+=" ${user#*:}" ;;
        wsrep_last_committed) sampled_seqno=$user has_status=yes ;;
        wsrep_local_state) desynced=${user//[!2]/} ;;
        wsrep_local_recv_queue) queue_length=$user ;;
        [0-9]*) classify_session ;;
        esac
    done < <(as_supervisor "$query" | tr '\t' '\037')
    # A desynced member's DDL waits for a backup or a global read lock.
    [[ -z $runs_ddl$desynced ]] || ddl_waits=""
    [[ -z $ddl_waits || $cause == disk-full ]] || cause=stalled-lock
    # DDL uses helper threads, as for a full-text index, so all threads count.
    [[ -z $runs_ddl ]] || threads="" cause=${cause%-lock}
    [[ -n $has_status || $flow == mute ]]
}

# Evaluates one row of the process list, in the locals of find_threads. Readers and sleepers are skipped, or
# they would hide a stall. So is the account mysql, which closes sessions because of the stall.
classify_session() {
    [[ $statement != 'SELECT /*!40001 SQL_NO_CACHE */'* ]] || since_dump=0
    statement=${statement^^}
    if [[ $user != 'system user' && $command != Killed && $state != Roll* ]]; then
        [[ $user != mysql && $command != Sleep && $seconds != 0 && $state != User\ * ]] || return 0
        [[ ! $statement =~ $read_statement ]] || return 0
    fi
    counts[$id]=yes
    case $user:$state in
    *'free space'* | *'disk space'*) cause=disk-full ;;
    'system user:Waiting for '*lock | 'system user:Waiting '*isolation | 'system user:Waiting '*flush)
        [[ $cause == disk-full ]] || cause=stalled-lock
        ;;
    *':Waiting for '*lock | *':Waiting for '*flush) ! is_replicated_ddl || ddl_waits=yes ;;
    'system user:'* | galera_swarm_agent:*) ;;
    *) [[ $command != @(Query|Execute|Killed) ]] || has_commits=yes ;;
    esac
    [[ $state == @(Waiting*|Sending data|Commit|Query end|Freeing items) ]] || ! is_replicated_ddl || runs_ddl=yes
}

# CREATE TABLE ... SELECT is a transaction. If the process list cuts its text, its states give it away.
is_replicated_ddl() { [[ $statement =~ $ddl_statement && $statement != *' TEMPORARY '* && $statement != *' TABLE '*[\ \(]'SELECT '* ]]; }

# An idle thread wakes about once a second, for microseconds. A thread starved of CPU is runnable in every
# sample. This sets waits_for_disk if the thread waits for the disk. A thread is active if, since the last
# sample, it has used 5 ms of CPU or was scheduled 20 times, if it is runnable (state R) in both samples, or
# if it waits for the disk (state D) but has run in between.
is_thread_active() { # ID
    local line nanoseconds switches state before=${cpu_time_of[$1]-} earlier=${switches_of[$1]-0} \
        runnable=${was_runnable[$1]-}
    { IFS= read -r line <"$tasks/$1/stat"; } 2>/dev/null || return 1
    # If the kernel has no schedstat, the thread counts as active.
    { read -r nanoseconds _ switches <"$tasks/$1/schedstat"; } 2>/dev/null || return 0
    line=${line##*) } state=${line%% *}
    cpu_time_of[$1]=$nanoseconds switches_of[$1]=$switches was_runnable[$1]=${state//[!R]/}
    [[ $state != D ]] || waits_for_disk=yes
    [[ -n $before ]] || return 1
    ((nanoseconds - before >= 5000000 || switches - earlier >= 20)) || [[ $runnable$state == RR ]] ||
        { [[ $state == D ]] && ((switches > earlier)); }
}

# A busy disk that completes requests is slow, not dead. Btrfs has no real device number, so the name is
# matched too. On LUKS or LVM, the mount shows the mapper's name, and the counters the kernel's (dm-0). The
# awk program finds the volume's device in mountinfo, and prints from diskstats its completed READS+WRITES,
# which are kept in disk_before, and its requests in progress (`busy`). ZFS and NFS have no row there, so all
# disks together stand in for them.
is_disk_active() {
    local before=$disk_before busy
    read -r disk_before busy < <(awk -v at="$data_dir" -v block="$block_dir" '
        NR == FNR { if ($5 == at) { number = $3; name = $(NF - 1); sub(/.*\//, "", name) }; next }
        { alias = $3 }
        alias ~ /^dm-/ { file = block "/" alias "/dm/name"; getline alias <file; close(file) }
        $1 ":" $2 == number || $3 == name || alias == name { reads = $4; writes = $8; busy = $12; exit }
        { reads += $4; writes += $8; busy += $12 }
        END { printf "%.0f+%.0f %.0f\n", reads, writes, busy }' "$proc_dir/self/mountinfo" "$proc_dir/diskstats" 2>/dev/null)
    [[ $disk_before != "$before" && (${busy:-0} != 0 || -n $waits_for_disk) ]]
}

# Runs the statements as the account that can see and kill every session.
as_supervisor() { # STATEMENTS [SECONDS]
    local client login=$run_dir/supervisor.cnf
    client=$(program mariadb mysql) || return 1
    [[ -s $login ]] || client_config "$login" mysql "$secrets_dir/galera_monitor_password" "$(monitor_options)"
    printf '%s;\n' "$1" | as_mysql timeout "${2:-1}" "$client" --defaults-file="$login" --force --unbuffered -NB 2>/dev/null
}
