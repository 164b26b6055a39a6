# shellcheck shell=bash
# MariaDB syncs neither db.opt nor the deletion of a definition. A power cut could therefore undo CREATE,
# ALTER or DROP DATABASE, DROP TABLE or DROP VIEW on one member, behind its position. Galera rewrites
# grastate.dat around every DDL statement, and the member syncs those files whenever that has happened.
# The file schema-synced holds the time of the last change of grastate.dat that is covered, and mounts_id at
# that time.
#
# From member.sh: note_durably writes a state file and `noted` prints its first line. State files are in
# memory (run_dir) or in the volume (keep_dir).

schema_sync_loop() {
    while pause 0.5; do
        sync_schema 2>/dev/null # If a database is dropped meanwhile, the next call tries again.
    done
}

# Syncs the directories and db.opt files that have changed, if grastate.dat has been rewritten.
sync_schema() {
    local saved=$data_dir/grastate.dat stamp=$run_dir/schema_synced
    local -a newer_than=()
    # The stamp has the time of the last sync. Any other time counts; if the clock went back, everything is
    # synced.
    [[ -e $saved && ($saved -nt $stamp || $saved -ot $stamp) ]] || return 0
    [[ ! -e $stamp || $saved -ot $stamp ]] || newer_than=(-newer "$stamp")
    touch -r "$saved" "$stamp.$BASHPID" &&
        find "$data_dir" -maxdepth 2 -name '.*' -prune -o '(' -type d -o -name db.opt ')' "${newer_than[@]}" -exec sync {} + &&
        mv -f "$stamp.$BASHPID" "$stamp" &&
        _note_durably "$keep_dir/schema-synced" "$(changed_at "$stamp") $(mounts_id)"
}

changed_at() { find "$1" -printf '%T@'; }

# Prints a value that changes when the page cache may have been lost: at a reboot, or when a file system is
# mounted again.
mounts_id() { { cat /proc/sys/kernel/random/boot_id && ls -di /sys/fs/{ext4,xfs,btrfs}/*; } 2>/dev/null | cksum; }

# This runs once, before sync_schema. It marks the data if the power failed between a schema change and its
# sync. The member then needs an SST to join (state.sh).
check_schema_sync() {
    local time mounts
    read -r time mounts <<<"$(noted "$keep_dir/schema-synced")"
    # InnoDB deletes ibtmp1 at a clean shutdown. An existing mark takes precedence.
    [[ -n $time && -e $data_dir/ibtmp1 && -e $data_dir/grastate.dat && ! -e $mark_file ]] || return 0
    [[ $time == "$(changed_at "$data_dir/grastate.dat")" || $mounts == "$(mounts_id)" ]] ||
        note_durably "$mark_file" unsynced
}
