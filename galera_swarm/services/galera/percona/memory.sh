# shellcheck shell=bash
# Replaces MariaDB's memory.sh, which ends sessions before the server runs out of memory. MySQL's process list
# does not show a session's memory, so no session is ended for it. guard_memory only waits for the server.

guard_memory() { while kill -0 "$server_pid" 2>/dev/null; do pause 10; done; }
record_memory_kill() { :; }
