# shellcheck shell=bash
# MySQL's process list does not show a session's memory, so no session is ended for it.

guard_memory() { :; }
record_memory_kill() { :; }
