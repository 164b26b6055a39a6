# shellcheck shell=bash
# Shared by all of a member's scripts: paths, logging, and its small state files ("notes").
# Writes only to keep_dir and run_dir.

: "${data_dir:=/var/lib/mysql}"                 # the volume
: "${keep_dir:=$data_dir/.galera-swarm}"        # state that outlives the container: view, vote, lineage
: "${run_dir:=/dev/shm/galera-swarm}"           # the container's own state; in memory, since it has passwords
# In memory, because decisions rely on it, and a full disk would drop lines such as that of a lost inconsistency vote.
: "${log_file:=$run_dir/mariadbd.log}"          # MariaDB appends .err to a name without an extension
: "${secrets_dir:=/run/secrets}"
: "${tls_dir:=/etc/galera-swarm/tls}" # certificates, which can change at run time (tls.sh)
: "${config_dir:=/etc/mysql}"
: "${program_dir:=/opt/galera-swarm}"
readonly exchange_port=4569 peers_dir=$keep_dir/peers
readonly read_only_table=$data_dir/mysql/galera_swarm_read_only.frm read_only_file=$run_dir/read-only # read_only.sh
readonly crowded_file=$run_dir/crowded.cnf # poll.sh
readonly sst_failures_file=$keep_dir/sst-failures # COUNT TIME of consecutive failures (donor.sh)
readonly mark_file=$data_dir/galera-swarm-mark # state.sh
readonly health_port=9200 null_uuid=00000000-0000-0000-0000-000000000000
readonly uuid_pattern='[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}'

readonly extra_seconds=${GALERA_EXTRA_ANSWER_SECONDS:-0} # extra time for a peer in another datacenter

umask 022 # other users read the state files

say() { printf 'galera-swarm: %s\n' "$*"; }

# Logs a line with a reason code. Programs rely on the code, never the text; providers/galera/reports.py parses it.
report() { say "${2//$'\n'/ } [v1 $1]"; } # CODE TEXT

# Reports why this member does not serve clients, and keeps that in the file `reason` until it changes or is cleared.
set_reason() { # CODE TEXT
    note "$run_dir/reason" "${2//$'\n'/ } [v1 $1]"
    report "$@"
}

clear_reason() { rm -f "$run_dir/reason"; }

# Writes a state file. Other processes read it concurrently, so it is replaced atomically.
note() { # FILE TEXT; not synced to disk
    local result temp_file
    read_id
    temp_file=$1.${result:0:8}
    { printf '%s\n' "$2" >"$temp_file" && mv -f "$temp_file" "$1"; } 2>/dev/null && return
    rm -f "$temp_file" # probably a full volume; the caller reports it
    return 1
}

# On a full volume, frees the reserve to make room for the file.
note_durably() { # FILE TEXT; survives a power cut once this returns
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

reserve_disk_space() { # reserves space, since views and votes must be recorded even on a full volume
    [[ ! -s $keep_dir/reserve ]] || return 0
    { head -c 65536 /dev/urandom >"$keep_dir/reserve" && chown mysql: "$keep_dir/reserve"; } 2>/dev/null ||
        rm -f "$keep_dir/reserve"
}

# shellcheck disable=SC2120 # the other files pass the argument
room_left() { # [KIB]; prints a suffix for messages if less than that is free, by default 64 MiB
    local kilobytes
    kilobytes=$(df -Pk "$data_dir" 2>/dev/null | awk 'NR == 2 { print $4 }')
    [[ ! $kilobytes =~ ^[0-9]+$ ]] || ((kilobytes >= ${1:-65536})) || printf '; the data volume has only %s KiB left' "$kilobytes"
}

disk_full_or() { if [[ -n $(room_left) ]]; then printf disk-full; else printf '%s' "$1"; fi; } # CODE

# Frequent reads avoid a subshell: every read_* function that "returns" text leaves it in the variable `result`. Their
# counterparts (noted, new_id, phase, server_series) print it.
read_note() { # FILE [default]: its first line
    result=""
    if [[ -r $1 ]]; then
        { IFS= read -r result || [[ -n $result ]]; } <"$1" 2>/dev/null || result=""
    fi
    result=${result:-${2-}}
}

noted() { # FILE [default]
    local result
    read_note "$@"
    printf '%s' "$result"
}

read_known_peers() { # ADDRESS,ADDRESS,... at which peers were last reached (exchange.sh)
    local file addresses=""
    for file in "$peers_dir"/*; do
        read_note "$file"
        [[ ! $result =~ ^[0-9]+(\.[0-9]+){3}$ ]] || addresses+=,$result
    done
    result=${addresses#,}
}

read_id() { # sixteen random bytes in hex
    IFS= read -r result </proc/sys/kernel/random/uuid
    result=${result//-/}
}

new_id() {
    local result
    read_id
    printf '%s' "$result"
}

# Wakes routing_loop after a change to a state file that it depends on. Writes only if the FIFO is empty, so it never
# fills up and blocks, even if its reader has died.
wake_routing_loop() { [[ ! -p $run_dir/news ]] || { read -r -t 0 || echo >&0; } <>"$run_dir/news"; }

set_phase() { note "$run_dir/phase" "$1" && wake_routing_loop; }

# The phase that peers see: the entrypoint's phase, refined by the status that the server last passed to notify. A
# server that has been in the Primary component and no longer is has the phase nonprimary.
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

as_mysql() { # runs a program as the server's user
    if ((EUID == 0)); then
        (become_mysql "$@")
    else
        "$@"
    fi
}

become_mysql() { # PROGRAM ARGUMENT...; replaces this shell
    ! command -v gosu >/dev/null || exec gosu mysql "$@"
    exec chroot --userspec=mysql: --skip-chdir / "$@" # for images without gosu
}

# The lock lasts as long as the descriptor, not the program that took it. Images without flock have socat.
take_lock() { # DESCRIPTOR [now]; waits for the lock, or with `now` returns 1 if it is held
    if command -v flock >/dev/null; then
        flock ${2:+-n} "$1"
    else
        socat -u /dev/null "FD:$1,flock-ex${2:+-nb}" 2>/dev/null
    fi
}

# Images older than the mariadb-* names only have the mysql* ones.
program() { # NAME...: the first that exists
    local name
    for name in "$@"; do
        command -v "$name" && return
    done
    say "This image has none of the programs $*" >&2
    return 1
}

# Returns the release series of this image's server as a number: 1011 for 10.11.14; "-" if unknown.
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

# SECONDS follows the server's clock. If that is set back by a year, every wait would last a year longer.
keep_seconds_monotonic() { ((SECONDS >= ${last_seconds:-0})) || SECONDS=${last_seconds:-0}; last_seconds=$SECONDS; }
