# shellcheck shell=bash
# All of a member's scripts source this file. It defines the paths, the logging, and the functions for the
# member's small state files, which their names call notes.
#
# Commands source this file in members of every release. So the names that they use must stay, among them say,
# note, noted, note_durably, phase, program, pause, room_left, as_mysql and take_lock.

: "${data_dir:=/var/lib/mysql}"                 # This is the member's volume.
: "${keep_dir:=$data_dir/.galera-swarm}"        # This state outlives the container.
# The container's own state is kept in memory, since it includes passwords.
: "${run_dir:=/dev/shm/galera-swarm}"
# The server's log is kept in memory, because decisions rely on it, and a full disk would drop lines such as
# that of a lost inconsistency vote.
: "${log_file:=$run_dir/mariadbd.log}"          # MariaDB would append .err to a name without an extension.
: "${secrets_dir:=/run/secrets}"
: "${tls_dir:=/etc/galera-swarm/tls}" # The certificates can change at run time (tls.sh).
: "${config_dir:=/etc/mysql}"
: "${program_dir:=/opt/galera-swarm}"
readonly exchange_port=4569 peers_dir=$keep_dir/peers
# The first exists while the whole cluster is read-only, and the second until this member is opened again
# (services/supervisor/standby_rules.py).
readonly read_only_table=$data_dir/mysql/galera_swarm_read_only.frm read_only_file=$run_dir/read-only
readonly crowded_file=$run_dir/crowded.cnf # services/supervisor/polling/client.py fills it.
# This file holds the count of consecutive failed SSTs and the time of the last (donor.sh).
readonly sst_failures_file=$keep_dir/sst-failures
readonly mark_file=$data_dir/galera-swarm-mark # state.sh describes this file.
readonly null_uuid=00000000-0000-0000-0000-000000000000
readonly uuid_pattern='[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}'

# Returns 0 if every member but the writer is read-only (database.writers).
has_single_writer() { [[ ${GALERA_WRITERS-} == one ]]; }

# A peer in another datacenter gets this much more time to answer.
readonly extra_seconds=${GALERA_EXTRA_ANSWER_SECONDS:-0}

umask 022 # Other users read the state files.

say() { printf 'galera-swarm: %s\n' "$*"; }

# Logs a line with a reason code. Programs rely on the code, never the text; providers/galera/reports.py
# parses it.
report() { say "${2//$'\n'/ } [v1 $1]"; } # CODE TEXT

# Reports why this member does not serve clients, and keeps that in the file `reason` until it changes or is
# cleared.
set_reason() { # CODE TEXT
    note "$run_dir/reason" "${2//$'\n'/ } [v1 $1]"
    report "$@"
}

clear_reason() { rm -f "$run_dir/reason"; }

# Writes a state file. Other processes read it concurrently, so it is replaced atomically. It is not synced to
# disk.
note() { # FILE TEXT
    local result temp_file
    read_id
    temp_file=$1.${result:0:8}
    { printf '%s\n' "$2" >"$temp_file" && mv -f "$temp_file" "$1"; } 2>/dev/null && return
    rm -f "$temp_file" # The volume is probably full, which the caller reports.
    return 1
}

# Writes a state file that survives a power cut once this returns. On a full volume, it frees the reserve to
# make room for the file.
note_durably() { # FILE TEXT
    _note_durably "$1" "$2" && return
    [[ -e $keep_dir/reserve ]] && rm -f "$keep_dir/reserve" && _note_durably "$1" "$2"
}

_note_durably() {
    local result temp_file
    read_id
    temp_file=$1.${result:0:8}
    { printf '%s\n' "$2" >"$temp_file" && sync "$temp_file" && mv -f "$temp_file" "$1"; } 2>/dev/null &&
        sync "${1%/*}" && return
    rm -f "$temp_file"
    return 1
}

# Reserves space, since views and votes must be recorded even on a full volume.
reserve_disk_space() {
    [[ ! -s $keep_dir/reserve ]] || return 0
    { head -c 65536 /dev/urandom >"$keep_dir/reserve" && chown mysql: "$keep_dir/reserve"; } 2>/dev/null ||
        rm -f "$keep_dir/reserve"
}

# Prints a suffix for messages if less than KIB are free on the volume, by default 64 MiB. Otherwise it prints
# nothing.
# shellcheck disable=SC2120 # Other files pass the argument.
room_left() { # [KIB]
    local kilobytes
    kilobytes=$(df -Pk "$data_dir" 2>/dev/null | awk 'NR == 2 { print $4 }')
    [[ ! $kilobytes =~ ^[0-9]+$ ]] || ((kilobytes >= ${1:-65536})) ||
        printf '; the data volume has only %s KiB left' "$kilobytes"
}

# Prints the reason code disk-full if the volume is nearly full, and otherwise CODE.
disk_full_or() { if [[ -n $(room_left) ]]; then printf disk-full; else printf '%s' "$1"; fi; } # CODE

# Reads the first line of a state file.
#
# Frequent reads avoid a subshell: every read_* function that "returns" text leaves it in the variable
# `result`, which its caller declares as a local. Their counterparts (noted, new_id, phase, server_series)
# print it.
read_note() { # FILE [DEFAULT]
    result=""
    if [[ -r $1 ]]; then
        { IFS= read -r result || [[ -n $result ]]; } <"$1" 2>/dev/null || result=""
    fi
    result=${result:-${2-}}
}

# Prints the first line of a state file.
noted() { # FILE [DEFAULT]
    local result
    read_note "$@"
    printf '%s' "$result"
}

# Returns the addresses at which peers were last reached (exchange.sh), separated by commas.
read_known_peers() {
    local file addresses=""
    for file in "$peers_dir"/*; do
        read_note "$file"
        [[ ! $result =~ ^[0-9]+(\.[0-9]+){3}$ ]] || addresses+=,$result
    done
    result=${addresses#,}
}

# Returns sixteen random bytes in hex.
read_id() {
    IFS= read -r result </proc/sys/kernel/random/uuid
    result=${result//-/}
}

new_id() {
    local result
    read_id
    printf '%s' "$result"
}

# Wakes the supervisor after a change to a state file that it depends on. It writes only if the FIFO is empty,
# so it never fills up and blocks, even if its reader has died.
wake_supervisor() { [[ ! -p $run_dir/news ]] || { read -r -t 0 || echo >&0; } <>"$run_dir/news"; }

set_phase() { note "$run_dir/phase" "$1" && wake_supervisor; }

# Returns the phase that peers see: the entrypoint's phase, refined by the status that the server last passed
# to notify. A server that has been in the Primary component and no longer is has the phase nonprimary.
read_phase() {
    local base
    read_note "$run_dir/phase" recovering
    base=$result
    case $base in
    joining | bootstrapping)
        read_note "$run_dir/status" "-"
        case $result in
        synced\ yes\ * | donor\ yes\ *) base=primary ;;
        *\ no\ *) [[ ! -e $run_dir/was_primary ]] || base=nonprimary ;;
        esac
        ;;
    esac
    result=$base
}

phase() {
    local result
    read_phase
    printf '%s' "$result"
}

# Runs a program as the server's user.
as_mysql() { # PROGRAM ARGUMENT...
    if ((EUID == 0)); then
        (become_mysql "$@")
    else
        "$@"
    fi
}

# Replaces this shell with a program that runs as the server's user.
become_mysql() { # PROGRAM ARGUMENT...
    ! command -v gosu >/dev/null || exec gosu mysql "$@"
    exec chroot --userspec=mysql: --skip-chdir / "$@" # Some images have no gosu.
}

# Waits for a file lock, or with `now` returns 1 if it is held. The lock lasts as long as the descriptor, not
# the program that took it. Images without flock have socat.
take_lock() { # DESCRIPTOR [now]
    if command -v flock >/dev/null; then
        flock ${2:+-n} "$1"
    else
        socat -u /dev/null "FD:$1,flock-ex${2:+-nb}" 2>/dev/null
    fi
}

# Prints the path of the first program that exists. Images older than the mariadb-* names only have the mysql*
# ones.
program() { # NAME...
    local name
    for name in "$@"; do
        command -v "$name" && return
    done
    say "This image has none of the programs $*" >&2
    return 1
}

# Returns the release series of this image's server as a number, such as 1011 for 10.11.14, or "-" if it is
# unknown.
read_server_series() {
    read_note "$run_dir/server"
    if [[ $result =~ ^([0-9]+)\.([0-9]+)\. ]]; then
        result=$((BASH_REMATCH[1] * 100 + BASH_REMATCH[2]))
    else
        result=-
    fi
}

server_series() {
    local result
    read_server_series
    printf '%s' "$result"
}

# Sleeps without a fork, so that signals are handled at once.
pause() { # SECONDS
    [[ -n ${pause_fd-} ]] || exec {pause_fd}<> <(:)
    read -r -t "$1" -u "$pause_fd" || :
    keep_seconds_monotonic
}

# Returns 0 as soon as the command CONDITION succeeds, or 1 after SECONDS.
wait_until() { # SECONDS CONDITION...
    local until=$((SECONDS + $1))
    until "${@:2}"; do
        ((SECONDS < until)) || return 1
        pause 0.2
    done
}

# SECONDS follows the server's clock. If that is set back by a year, every wait would last a year longer.
keep_seconds_monotonic() { ((SECONDS >= ${last_seconds:-0})) || SECONDS=${last_seconds:-0}; last_seconds=$SECONDS; }
