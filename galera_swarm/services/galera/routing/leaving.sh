# shellcheck shell=bash
# Closes client sessions without failing a write: all sessions when this member is about to stop, or the
# sessions of a load balancer that is about to stop.
#
# Load balancers learn everything from their health checks. The answer follows drain_file: with "handing-over"
# the member takes no new readers, and with "leaving" no new writers either. Only the writer has claim_file.
#
# as_supervisor SQL SECONDS runs statements as the account that can see and kill every session. The process
# list shows a TCP client as HOST:PORT, so the pattern %:% matches all of them. recent_checks (writer.sh)
# prints TIME STATUS for each recent health check.

# First the reader port sends no new connections, and then the writer port, which starts the handover
# (claim.sh). Then the sessions are closed between transactions. Each step has a timeout, so that the member
# always stops.
drain() {
    hand_over_events
    is_polled_for_writer || return 0
    say "Draining client connections"
    note "$drain_file" handing-over
    wait_until 3 all_checked_since "$EPOCHSECONDS"
    [[ ! -e $claim_file ]] || wait_until 15 has_no_long_transaction
    close_sessions %:% pause_writer_port
}

pause_writer_port() {
    note "$drain_file" leaving
    wait_until 3 writer_port_is_paused || say "A load balancer has not repeated its health check"
}

# Returns 0 as soon as the command CONDITION succeeds, or 1 after SECONDS.
wait_until() { # SECONDS CONDITION...
    local until=$((SECONDS + $1))
    until "${@:2}"; do
        ((SECONDS < until)) || return 1
        pause 0.2
    done
}

# New clients wait during a handover, so long transactions get their time before it.
has_no_long_transaction() {
    [[ -z $(as_supervisor "SET time_zone = SYSTEM; SELECT id FROM information_schema.innodb_trx
        JOIN information_schema.processlist ON id = trx_mysql_thread_id
        WHERE $(spared_user=galera_swarm_agent host_condition %:%) AND trx_started < NOW() - INTERVAL 1 SECOND" 4) ]]
}

# Load balancers cannot see where a transaction ends, so the former writer closes their sessions. A replica's
# session never pauses, and the replica resumes by itself. The local readers (local_reads.sh) end with them.
close_writer_sessions() {
    # While the member is leaving, drain closes all sessions.
    [[ $(noted "$drain_file") == leaving ]] || or_condition=$(local_reader_condition) close_sessions "$(balancer_host_patterns)" &
    kill_balancer_sessions "command LIKE 'Binlog Dump%'"
}

# Ends the sessions that load balancers have cut because a handover timed out.
# The server notices a closed connection only between statements, so a procedure would keep its locks and go
# on committing. The kernel lists established connections (state 01) in hex, with the address reversed.
kill_cut_sessions() {
    local connected
    connected=$(awk '$4 == "01" { printf "%s,", $3 }' "${proc_dir:-/proc}/net/tcp")
    kill_balancer_sessions "command <> 'Sleep' AND NOT FIND_IN_SET(CONCAT(
        HEX(REVERSE(INET6_ATON(SUBSTRING_INDEX(host, ':', 1)))), ':',
        LPAD(CONV(SUBSTRING_INDEX(host, ':', -1), 10, 16), 4, '0')), '$connected')"
}

# Kills the load balancers' sessions that match an SQL condition on the process list.
kill_balancer_sessions() { # CONDITION
    local kills
    kills=$(as_supervisor "SELECT CONCAT('KILL CONNECTION ', id, ';') FROM information_schema.processlist
        WHERE $(host_condition "$(balancer_host_patterns)") AND $may_be_killed AND $1" 4)
    [[ -z $kills ]] || as_supervisor "${kills%;}" 4
}

# Prints a LIKE pattern for the sessions of each load balancer, including one that no longer polls.
balancer_host_patterns() {
    local file hosts=()
    for file in "$checks_dir"/*-writer; do
        file=${file##*/}
        hosts+=("$(balancer_host_pattern "${file%-writer}")")
    done
    printf '%s' "${hosts[*]}"
}

# Prints an SQL condition for sessions from these hosts. If drain_stopping_balancers has set only_existing,
# the condition leaves out sessions that start later. It also leaves out those of spared_user, and adds those
# that meet or_condition.
host_condition() { # PATTERNS
    printf "(host LIKE '%s'%s)%s" "${1// /\' OR host LIKE \'}" "${or_condition:+ OR $or_condition}" \
        "${only_existing:+ AND id < CONNECTION_ID()}"
    [[ -z ${spared_user-} ]] || printf " AND user <> '%s'" "$spared_user"
}

# Returns 0 if every load balancer has checked strictly after TIME, since times are recorded in whole seconds.
all_checked_since() { # TIME
    local stamp
    while read -r stamp _; do
        ((stamp > $1)) || return 1
    done < <(recent_checks)
}

# Returns 0 if every recent health check got 404, which means draining. The backup agent uses this before a
# backup.
all_notified() { ! grep -qv ' 404$' < <(recent_checks); }

# Closes the sessions of load balancers that announced a stop, so that their clients reconnect through
# another. Later sessions stay, because a load balancer serves clients again while it waits for a transaction.
drain_stopping_balancers() {
    local file
    for file in "$stopping_balancers_dir"/*; do
        [[ -e $file ]] || continue
        rm -f "$file"
        only_existing=yes close_sessions "$(balancer_host_pattern "${file##*/}")" &
    done
}

# Closes TCP sessions, never within a transaction (close_idle_sessions in flavor.sh). Only our own programs
# use the socket and the loopback address.
# HOSTS are LIKE patterns, by default all clients. COMMAND runs once the login is ready, which can take
# seconds.
close_sessions() { # [HOSTS [COMMAND]]
    local left login
    login=$(mktemp "$run_dir/login.XXXXXXXX") || return 1
    write_kill_login "$login"
    "${2:-:}"
    left=$(close_idle_sessions "$login" "${1-%:%}")
    rm -f "$login"
    [[ $left == 0 ]] || say "Sessions that were never idle between transactions and remain open: ${left:-unknown}"
}

# Writes an option file for an account that can kill sessions. It prefers the account mysql, since root's
# password may have changed since this container got its secret. It uses root in clusters that were created
# before mysql had the privilege.
write_kill_login() { # FILE
    local client
    client=$(program mariadb mysql) || return 1
    client_config "$1" mysql "$secrets_dir/galera_monitor_password"
    # root is denied on the extra port, so this tries the socket's spare connection.
    [[ ! -s $crowded_file ]] || as_mysql timeout 4 "$client" --defaults-file="$1" -e 'DO 0' 2>/dev/null ||
        sed -i '/^!include /d' "$1"
    grep -q 'CONNECTION[ _]ADMIN' \
        < <(as_mysql timeout 4 "$client" --defaults-file="$1" --connect-timeout=2 -NBe 'SHOW GRANTS' 2>/dev/null) ||
        client_config "$1" root "$secrets_dir/galera_root_password"
}
