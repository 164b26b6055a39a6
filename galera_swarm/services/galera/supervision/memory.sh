# shellcheck shell=bash
# Ends the client sessions that are about to use up the member's memory. At its limit, a server is often not
# killed: the kernel keeps evicting and rereading its program, and it stays alive but silent. A client that
# retries then does the same to the next writer.
#
# max_session_mem_used cannot do this job. It knows nothing of other sessions or of MEMORY tables, and it also
# applies to appliers, where a failed statement makes the member inconsistent.
#
# A session can take a gigabyte a second, so nothing here starts a process until the sessions have been ended.
# All sizes are in KiB.

. "${BASH_SOURCE[0]%/*}/memory_sessions.sh"

: "${cgroup_dir:=/sys/fs/cgroup}"
readonly memory_short_file=$run_dir/memory_short # This file is not empty while the reserve is in use.
readonly memory_near=$((2 << 20)) # With more memory to spare, there is time to log in when that is needed.
readonly memory_step=$((8 << 10)) # Smaller changes are noise.
# Many growing sessions queue for the server's address space and its allocator, and so does the guard's session.
# Ending a crowd of at least crowd_sessions can take crowd_delay milliseconds. On a busy machine it takes
# longer, but then each session runs only a few more times, in which it grows by about crowd_margin.
readonly crowd_sessions=8 crowd_delay=400 crowd_margin=$((3 << 10))
# At the priority of 60 busy sessions, the guard would get a sixtieth of the CPU, and they would use up the
# reserve first.
readonly guard_nice=-20

# Runs for as long as the server. The functions below share its locals:
#   spare, reserve    what may still be used, and what must stay free beyond that (read_spare_memory)
#   examined          spare at the last examination; sessions are examined again only once it has fallen further
#   size, swapped     the server's own memory, without the page cache, and the part of it that is in swap
#   growth_rate       the server's recent growth per crowd_delay, from sampled_size at sampled_at (track_growth_rate)
#   least_total       what clients must hold together for any of their sessions to be ended
#   guard_pid, guard_in, guard_out    the SQL client and its pipes
#   guard_thread, guard_checked       the server's thread for that client, and the time of the last statement
#   faults_before, size_before, size_peak    the baseline (track_memory_growth)
guard_memory() {
    local LC_ALL=C result spare reserve size swapped examined=$memory_step milliseconds delay
    local guard_pid="" guard_in guard_out guard_thread="" guard_checked=-5 size_before="" size_peak
    local growth_rate=0 sampled_size=0 sampled_at=0 least_total
    local -A faults_before=()
    trap '' PIPE # A closed session is reopened.
    : >"$memory_short_file"
    set_nice "$guard_nice" "$BASHPID"
    while kill -0 "$server_pid" 2>/dev/null; do
        if [[ ! -e $run_dir/was_primary ]] || ! read_server_size || ! read_spare_memory; then
            pause 1
            continue
        fi
        track_growth_rate
        anticipate_crowd
        anticipate_session
        if ((spare < 0)); then
            [[ -s $memory_short_file ]] || echo yes >"$memory_short_file"
        elif [[ -s $memory_short_file ]]; then
            : >"$memory_short_file"
        fi
        if ((spare < 0 && spare <= examined - memory_step)); then
            if kill_largest_sessions; then examined=$spare; else pause 0.2; fi
        elif ((spare > examined)); then
            examined=$spare
        fi
        if ((spare < memory_near)); then track_memory_growth; elif ((spare > 2 * memory_near)); then close_guard_session; fi
        milliseconds=$((spare >> 11)) # That is how long the memory would last at 2 GiB/s.
        milliseconds=$((milliseconds < 25 ? 25 : milliseconds > 999 ? 999 : milliseconds))
        printf -v delay '0.%03d' "$milliseconds"
        pause "$delay"
    done
    close_guard_session
}

# Updates `growth_rate`, a moving average. A burst that has ended counts for nothing.
track_growth_rate() {
    local now=$((${EPOCHREALTIME/./} / 1000))
    growth_rate=$((now < sampled_at || size <= sampled_size ? 0 :
        (growth_rate + size - sampled_size) * crowd_delay / (crowd_delay + now - sampled_at)))
    sampled_size=$size sampled_at=$now
}

# What a crowd of growing sessions will take until it has been ended counts as used. This sets least_total, and
# may lower spare.
anticipate_crowd() {
    local result growing_threads=0 expected
    local -a threads
    least_total=$((reserve / 2))
    ((spare >= 0 && growth_rate > memory_step)) || return 0
    threads=("$proc_dir/$server_pid"/task/*)
    ((spare < growth_rate || spare < ${#threads[@]} * crowd_margin)) || return 0
    read_growth_by_thread
    expected=$((growing_threads * crowd_margin > growth_rate ? growing_threads * crowd_margin : growth_rate))
    ((growing_threads >= crowd_sessions && expected > spare)) || return 0
    spare=$((spare - expected)) least_total=$((least_total > expected ? least_total : expected))
}

# A single session goes on growing until its statement notices the kill, and its retry may start before its
# memory is free. So half of growth_rate, up to half of the reserve, counts as used too.
anticipate_session() {
    ((spare < 0)) || spare=$((spare - (growth_rate < reserve ? growth_rate : reserve) / 2))
}

# The kernel or the service galera-swarm-priority may kill the server. The container then stays, to keep the
# report. Call this after the server has exited.
record_memory_kill() {
    [[ $server_status == 137 && -s $memory_short_file && ! -e $run_dir/step_down ]] || return 0
    record_memory_incident memory-killed "The server was killed while memory was short, and restarted"
    : >"$run_dir/step_down"
}

record_memory_incident() { # CODE TEXT
    local text
    TZ=UTC printf -v text '%(%F %T)T UTC: %s' -1 "$2"
    note "$run_dir/incident" "$text [v1 $1]"
    report "$1" "$text"
}

# Takes the tighter of the machine's memory and the container's limit. The page cache counts as free. The
# reserve is for the programs' code, for the kernel, and for what a session takes until it has ended. This
# sets reserve, and spare, which is negative once the reserve is in use.
#
# What the server has in swap counts as used. Otherwise the kernel could keep the reserve free by swapping,
# and Docker allows a container as much swap as its limit.
read_spare_memory() {
    local text limit used in_container
    IFS= read -r -d '' text <"$proc_dir/meminfo"
    [[ $text =~ MemTotal:\ +([0-9]+).*MemAvailable:\ +([0-9]+) ]] || return 1
    reserve=$(((128 << 10) + (BASH_REMATCH[1] < 32 << 20 ? BASH_REMATCH[1] / 32 : 1 << 20)))
    spare=$((BASH_REMATCH[2] - swapped - reserve))
    if [[ -r $proc_dir/spl/kstat/zfs/arcstats ]]; then # MemAvailable omits the cache of ZFS.
        IFS= read -r -d '' text <"$proc_dir/spl/kstat/zfs/arcstats"
        [[ ! $text =~ [[:space:]]c_min\ +4\ +([0-9]+).*[[:space:]]size\ +4\ +([0-9]+) ]] ||
            spare=$((spare + (BASH_REMATCH[2] > BASH_REMATCH[1] ? (BASH_REMATCH[2] - BASH_REMATCH[1]) >> 10 : 0)))
    fi
    read_container_memory || return 0
    used=$((used + swapped))
    in_container=$(((48 << 10) + (limit < 32 << 20 ? limit / 32 : 1 << 20)))
    ((limit - used - in_container >= spare)) || spare=$((limit - used - in_container)) reserve=$in_container
}

# Sets the caller's `limit` and `used`. It returns 1 if the container has no limit.
read_container_memory() {
    local result text
    if [[ -r $cgroup_dir/memory.max ]]; then # This is cgroups v2.
        read_note "$cgroup_dir/memory.max"
        [[ $result == [0-9]* ]] || return 1
        IFS= read -r -d '' text <"$cgroup_dir/memory.stat"
        [[ " $text" =~ [[:space:]]anon\ ([0-9]+).*[[:space:]]shmem\ ([0-9]+) ]] || return 1
        limit=$((result >> 10)) used=$(((BASH_REMATCH[1] + BASH_REMATCH[2]) >> 10))
    else # cgroups v1 shows a huge number if there is no limit.
        [[ -r $cgroup_dir/memory/memory.stat ]] || return 1
        IFS= read -r -d '' text <"$cgroup_dir/memory/memory.stat"
        [[ $text =~ hierarchical_memory_limit\ ([0-9]+).*total_rss\ ([0-9]+).*total_shmem\ ([0-9]+) ]] || return 1
        limit=$((BASH_REMATCH[1] >> 10)) used=$(((BASH_REMATCH[2] + BASH_REMATCH[3]) >> 10))
    fi
}
