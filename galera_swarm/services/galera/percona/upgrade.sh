# shellcheck shell=bash
# Replaces MariaDB's upgrade.sh, which runs mariadb-upgrade. MySQL 8 upgrades its system tables itself, before
# it accepts clients.

check_system_tables() { :; }
upgrade_tables_until_done() { :; }
record_synced() { note "$run_dir/once_synced" yes; } # The container's health check reads this file.
