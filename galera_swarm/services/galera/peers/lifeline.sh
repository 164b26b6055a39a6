# shellcheck shell=bash
# Holds the lifelines that peers keep to this member, so that they learn of its server's exit at once
# (services/supervisor/eviction). Only the server holds the FIFO $run_dir/server_alive open for writing.
#
# read_phase (member.sh) returns its text in `result`.

readonly heartbeat_seconds=2

# The process that becomes the server calls this.
open_server_fifo() {
    local _fifo
    rm -f "$run_dir/server_alive" && mkfifo -m 0666 "$run_dir/server_alive" && exec {_fifo}<>"$run_dir/server_alive"
}

# Prints this member's phase as a heartbeat, until its server has exited.
hold_lifeline() {
    local result writing reading
    [[ -p $run_dir/server_alive ]] || return 0
    # Opening a FIFO only for reading would block if the server has already exited.
    # shellcheck disable=SC2094
    exec {writing}<>"$run_dir/server_alive" {reading}<"$run_dir/server_alive" {writing}>&-
    while read_phase && printf '%s\n' "$result"; do
        read -r -t "$heartbeat_seconds" -u "$reading"
        (($? > 128)) || return 0
    done
}
