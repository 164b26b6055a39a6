# shellcheck shell=bash
# shellcheck disable=SC2154 # names are shared with the files this is sourced beside
# MySQL 8 upgrades its system tables itself, before it accepts clients.

check_system_tables() { :; }
upgrade_tables_until_done() { :; }
record_synced() { note "$run_dir/once_synced" yes; } # for health
