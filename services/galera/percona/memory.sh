# shellcheck shell=bash
# Replaces MariaDB's memory.sh, which ends sessions before the server runs out of memory. MySQL's process list
# does not show a session's memory, so no session is ended for it.

guard_memory() { :; }
record_memory_kill() { :; }
