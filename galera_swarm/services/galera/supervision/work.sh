# shellcheck shell=bash
# Crash recovery, rollback, SST and shutdown answer no SQL, and take as long as the data is large. The
# kernel's counters show their progress. The file `worked` in run_dir holds the time of the last progress.
# Commands and kill_when_idle use these signs of progress in place of fixed timeouts.
#
# From member.sh: `note` writes a state file and `noted` prints its first line. read_note and read_phase
# return their text in `result`. State files are in memory (run_dir).

readonly worked_file=$run_dir/worked

# Reports progress every ten seconds. is_process_active keeps its state in these locals:
#   bytes_of, ticks_of   each process's disk I/O and CPU time, by PID
#   cpu_only_samples     the samples that showed CPU time since the last one that showed I/O
work_report_loop() {
    local cpu_only_samples=0
    local -A bytes_of=() ticks_of=() # The keys are PIDs.
    note "$worked_file" 0
    while pause 10; do
        report_work
    done
}

report_work() {
    local result process_dir current_phase counters
    read_phase
    current_phase=$result
    if [[ $current_phase == failed || ($current_phase == *primary && ! -e $run_dir/step_down) ]]; then
        bytes_of=() ticks_of=() cpu_only_samples=0
        return
    fi
    for process_dir in "$proc_dir"/[0-9]*; do
        read_note "$process_dir/comm" 2>/dev/null
        counters='read|write'
        case $result in
        mariadbd | mysqld) # A joiner caches write sets even if its transfer hangs.
            [[ ! -d $data_dir/$transfer_dir ]] || continue
            [[ $current_phase != joining ]] || counters='read'
            ;;
        mariadb-backup | mariabackup | xtrabackup | [mx]bstream) ;;
        *) continue ;;
        esac
        is_process_active "${process_dir##*/}" "$counters" || continue
        note "$worked_file" "$EPOCHSECONDS"
        report "working $GALERA_MEMBER $(noted "$run_dir/epoch")" \
            "$result is working: $((bytes_of[${process_dir##*/}] >> 20)) MiB read or written, $((ticks_of[${process_dir##*/}] / 100)) s of CPU"
    done
}

# Another MiB of disk I/O counts. So does 3 % of a core, but alone for only ten minutes, since a hung thread
# may spin. COUNTERS is a pattern for the lines of /proc/PID/io to add up. stat[13] and stat[14] are the user
# and system time, in hundredths of a second.
is_process_active() { # PID COUNTERS
    local bytes=0 name value before=${ticks_of[$1]-}
    local -a stat
    { read -ra stat <"$proc_dir/$1/stat"; } 2>/dev/null || return 1
    ticks_of[$1]=$((stat[13] + stat[14]))
    while read -r name value; do
        [[ ! $name =~ ^($2)_bytes: ]] || ((bytes += value))
    done < <(as_mysql cat "$proc_dir/$1/io" 2>/dev/null) # A container's root may not read that file.
    if ((bytes - ${bytes_of[$1]:=$bytes} >= 1 << 20)); then
        bytes_of[$1]=$bytes cpu_only_samples=0
    else
        [[ -n $before ]] && ((ticks_of[$1] - before >= 30 && ++cpu_only_samples <= 60))
    fi
}

# Waits for a server that is shutting down. Seconds are counted, so that a frozen machine does not use them
# up.
kill_when_idle() { # PID
    local result seen="" idle=0
    while ((idle++ < 60)); do
        pause 1
        kill -0 "$1" 2>/dev/null || return 0
        read_note "$worked_file"
        [[ $result == "$seen" ]] || seen=$result idle=1
    done
    say "The server's shutdown has made no progress for 60 s; killing it"
    kill -KILL "$1" 2>/dev/null
}

# InnoDB rolls interrupted transactions back in the background. An applier that needs one of their rows waits,
# and flow control then stops the cluster. So a recovery run with a slow shutdown first finishes a rollback of
# 100,000 rows or more. The run keeps the position, and is tried once. A slow shutdown also purges undo logs,
# which takes time, so the run precedes only a join, never a bootstrap. After a run, this sets verdict and
# returns 1, since the peers' answers are old by then.
finish_rollback() {
    [[ $data == position && $flaw != ddl && -z $(verdict_field discard) ]] || return 0
    grep -qsE 'in total [0-9]{6,} row operations to undo' "$run_dir/recovery.log" || return 0
    rm -f "$run_dir/recovery.log"
    set_reason recovering "Rolling back interrupted transactions before joining"
    (become_mysql "$(program mariadbd mysqld)" --defaults-file="$run_dir/my.cnf" "${recovery_options[@]}" --innodb-fast-shutdown=0) 2>&1 &
    local pid=$!
    kill_when_idle "$pid"
    wait_for "$pid"
    verdict=$'verdict=wait\ncode=recovering\nreason=the rollback has ended with status '$waited
    return 1
}
