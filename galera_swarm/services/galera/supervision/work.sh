# shellcheck shell=bash
# Waits for a shutdown or a rollback, which answer no SQL and take as long as the data is large. The
# supervisor writes the time of their last progress to worked_file (services/supervisor/work.py).
#
# From member.sh: read_note returns a state file's first line in `result`.

readonly worked_file=$run_dir/worked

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
