# shellcheck shell=bash
# Determines what this member's volume holds, and the data's position. docs/internals/member-rules.md lists
# the states.
#
# find_state sets data, uuid, seqno, safe (safe_to_bootstrap) and flaw. `data` is position (usable, at
# uuid:seqno), none, null (unusable), foreign (never in a cluster), lost (without a position), or unknown,
# with unknown_reason. `flaw` is no, or why the data may not match its position: ddl, inconsistent, filled or
# unfilled.
#
# Galera writes a zero UUID into grastate.dat during DDL, during a state transfer and after an inconsistency,
# so that UUID alone proves nothing. mark_file says more. It is part of the data directory, so an SST or a
# restore removes it:
#   discarded                   the data is being moved aside or replaced
#   inconsistent                Galera found that the data differs from the cluster's
#   unsynced                    a power cut may have undone a schema change (schema_sync.sh)
#   bootstrap UUID SEQNO FLAW   a bootstrap from this position has not finished
#
# From member.sh: note_durably writes a state file and `noted` prints its first line. State files are in
# memory (run_dir) or in the volume (keep_dir).

# Reads grastate.dat into saved_uuid, saved_seqno and saved_safe. It ignores the whole file if the UUID or
# seqno is malformed, since a power cut can leave it empty.
read_grastate() {
    local file=$data_dir/grastate.dat uuid_line seqno_line safe_line
    saved_uuid=- saved_seqno=- saved_safe=-
    [[ -r $file ]] || return 0
    uuid_line=$(sed -n 's/^uuid:[[:space:]]*\([0-9a-f-]*\)[[:space:]]*$/\1/p' "$file")
    seqno_line=$(sed -n 's/^seqno:[[:space:]]*\(-\{0,1\}[0-9]*\)[[:space:]]*$/\1/p' "$file")
    safe_line=$(sed -n 's/^safe_to_bootstrap:[[:space:]]*\([01]\)[[:space:]]*$/\1/p' "$file")
    [[ $uuid_line =~ ^$uuid_pattern$ && $seqno_line =~ ^(-1|[0-9]{1,18})$ ]] || return 0
    saved_uuid=$uuid_line saved_seqno=$seqno_line saved_safe=${safe_line:--}
}

# Prints UUID:SEQNO from "Recovered position:" in the recovery log on stdin, without the GTID that may follow
# a comma.
recovered_position() {
    sed -n "s/.*WSREP[]:]* Recovered position:[[:space:]]*\([0-9a-f-]\{36\}:-\{0,1\}[0-9]*\).*/\1/p" | tail -n 1
}

# Returns 0 if the volume holds anything besides our state files and what a server without data leaves behind.
has_foreign_files() {
    local entry
    for entry in "$data_dir"/* "$data_dir"/.[!.]*; do
        [[ -e $entry ]] || continue
        case ${entry##*/} in
        .galera-swarm | lost+found | galera.cache | gvwstate.dat | grastate.dat | sst_in_progress | .sst) ;;
        aria_log* | ib_logfile* | ib_buffer_pool | ibtmp* | *.err | *.log | *.pid | *.pem | *.sock | sst-xb-tmpdir | auto.cnf) ;;
        *) return 0 ;;
        esac
    done
    return 1
}

# Prints the bootstrap permit under which this data was created. An SST removes that record.
creating_permit() { noted "$data_dir/galera-swarm-birth"; }

find_state() {
    local mark marked_uuid marked_seqno marked_flaw
    data=unknown uuid=- seqno=- safe=- flaw=no unknown_reason=""
    read_grastate
    safe=$saved_safe
    read -r mark marked_uuid marked_seqno marked_flaw <<<"$(noted "$mark_file")"
    if [[ $mark != @(discarded|bootstrap) ]] && is_inconsistency_logged; then
        # The disk had no room for the mark.
        mark=inconsistent
    elif [[ $saved_uuid == "$null_uuid" && -z $mark ]]; then # Releases up to 0.4.0 wrote no mark.
        # An unfinished record of voted_out.sh has the same information: `event` reports the vote, `data` is
        # the moved data.
        ! is_pending event || mark=inconsistent
        ! is_pending data || mark=discarded
    fi
    if [[ $mark == discarded || -d $data_dir/$transfer_dir ]]; then
        # An SST creates that directory before it deletes anything.
        data=null
    elif [[ -n $(foreign_flavor) ]]; then
        unknown_reason="the data belongs to $(foreign_flavor), which this image does not run: revert database.flavor"
    elif [[ ! -e $data_dir/ibdata1 && ! -d $data_dir/mysql ]]; then
        data=none
        ! has_foreign_files || data=foreign
        [[ $saved_uuid != "$null_uuid" ]] || data=null # An empty joiner leaves this behind.
    elif [[ $mark == bootstrap && $marked_seqno == 0 && ! -e $keep_dir/view ]]; then
        # The data was restored, and InnoDB has the backup's position.
        data=position uuid=$marked_uuid seqno=0
    elif ! has_saved_uuid || ((saved_seqno < 0)); then
        recover_state
    elif [[ -z $mark && ! -e $data_dir/ibtmp1 ]]; then # InnoDB deletes ibtmp1 when it shuts down.
        data=position uuid=$saved_uuid seqno=$saved_seqno
    elif write_grastate "$saved_uuid" -1 0; then
        # A read lock also saves the seqno, which InnoDB may not have flushed.
        recover_state
    else
        unknown_reason="grastate.dat cannot be written"
    fi
    [[ $mark != inconsistent || -d $data_dir/$transfer_dir ]] || data=null flaw=inconsistent
}

has_saved_uuid() { [[ $saved_uuid != - && $saved_uuid != "$null_uuid" ]]; }

# Prints the seconds until the next try. The first delays are short: a killed recovery does not mean bad data,
# and all peers are waiting.
recovery_delay() { # FAILED_TRIES
    printf '%s' "$(($1 < 6 ? 1 << ($1 - 1) : 30))"
}

# Returns 0 if an SST may replace data that fails to recover. That is the case if the operator has discarded
# it, or if it looks like an SST that lost power just before its sync: three retries have failed, the UUID is
# zero, neither a full disk nor another flavor explains the failures, and a Primary member can send the data
# again. The old data must fit beside it.
is_beyond_recovery() { # FAILED_TRIES
    [[ $(noted "$keep_dir/operator/discard") != unusable ]] || return 0
    read_grastate
    (($1 >= 3)) && [[ $saved_uuid == "$null_uuid" && -z $(room_left)$(foreign_flavor) ]] || return 1
    has_room_for_copy && ! was_replaced_before && [[ $(query_all_peers) == *' phase=primary '* ]]
}

# If recovery fails again after that SST, the cause lies outside the data, and further copies would fill the
# disk.
was_replaced_before() {
    local event
    for event in "$voted_out_dir"/*/event; do
        if [[ ! -e ${event%/*}/acknowledged ]] && grep -qs "^$null_uuid:" "$event"; then
            return 0
        fi
    done
    return 1
}

# Returns 0 if recovery was given up for an SST, but no member is Primary any longer. The election may need
# this member's position. This reads data, uuid and verdict.
must_recover_again() {
    [[ $data == lost && $uuid == - ]] || return 1
    [[ $(verdict_field code) == position-lost && $(noted "$keep_dir/operator/discard") != unusable ]]
}

# Removes these instructions of the operator from the volume.
forget_overrides() { # NAME...
    [[ ! -d $keep_dir/operator ]] || { rm -f "${@/#/$keep_dir/operator/}" && sync "$keep_dir/operator"; }
}

# Recovers the position from InnoDB. It reads the locals mark and marked_* of find_state, which hold the
# fields of mark_file.
recover_state() {
    local position found before=""
    local -a failed_files=()
    [[ $saved_uuid != "$null_uuid" || -n $mark ]] || before=$(table_definitions)
    position=$(run_recovery | recovered_position)
    if [[ ! $position =~ ^($uuid_pattern):(-?[0-9]+)$ ]]; then
        unknown_reason="the server's --wsrep-recover did not report a position"
        return
    fi
    found=${BASH_REMATCH[1]} seqno=${BASH_REMATCH[2]}
    if [[ $found == "$null_uuid" ]] || ((seqno < 0)); then
        seqno=-
        classify_unrecovered_data
    elif has_saved_uuid && [[ $saved_uuid != "$found" ]]; then
        seqno=-
        unknown_reason="grastate.dat has the cluster UUID $saved_uuid, but the data has $found"
    else
        data=position uuid=$found
        # flaw=ddl means that the data may not match the position. It has four causes:
        # 1. The server died during DDL, unless that was an ALTER TABLE which the recovery has rolled back.
        has_saved_uuid || { was_alter_undone "$before" && write_grastate "$uuid" -1 0; } || flaw=ddl
        # 2. An unfinished bootstrap from the same position began with that flaw.
        [[ $mark != bootstrap || $marked_seqno != "$seqno" || $marked_flaw == no ]] || flaw=ddl
        # 3. A schema change may not have reached the disk.
        [[ $mark != unsynced ]] || flaw=ddl
        # 4. The last write failed here, and the container may have ended before the vote on that failure.
        #    A table that was filled after the failure shows that the vote was over, and may have the only copy of its rows.
        mapfile -t failed_files < <(failed_write_sets "$seqno")
        [[ $flaw != no || -n $mark ]] || flaw=$(copied_table_flaw "${failed_files[@]}")
        [[ ${#failed_files[@]} == 0 || $flaw == filled ]] || flaw=ddl
    fi
}

# An applier saves a write set that it cannot apply as GRA_THREAD_SEQNO_v2.log (wsrep_binlog.cc), and stores
# that seqno as its position. No later write commits until the vote is over. An ignored error leaves the same
# file, so the file does not prove an inconsistency.
failed_write_sets() { compgen -G "$data_dir/GRA_*_${1}[._]*"; } # SEQNO

# CREATE TABLE ... SELECT writes no undo log on the client's member, so InnoDB records no position for it
# there. The other members commit the table before its rows. Galera does not treat it as DDL, so its
# definition is newer than grastate.dat. This prints filled or unfilled for the newest such table. It prints
# no if there is none, or if the server logs an error. The table must also be newer than each FILE. The
# pipeline yields DATABASE/TABLE of the newest definition, and a temporary server then looks for a row in it.
copied_table_flaw() { # [FILE...]
    local table file out=$run_dir/copied_table
    local -a is_newer=()
    for file in "$data_dir/grastate.dat" "$@"; do
        is_newer+=(-newer "$file")
    done
    table=$(find "$data_dir" -maxdepth 2 -name '[!#]*.frm' "${is_newer[@]}" -printf '%T@ %P\n' |
        grep -vE ' (mysql|sys)/' | sort -n | sed -nE '$s|^\S+ ([[:alnum:]_@/]+)\.frm$|\1|p')
    # The name is quoted in MariaDB's encoding of file names, where @0060 is a backtick and @002e a dot.
    table=${table//@0060/@0060@0060}
    rm -f "$out"
    [[ -z $table ]] || run_setup_server "$data_dir" --bootstrap "${install_options[@]}" --disable-log-error --secure-file-priv= >&2 <<-SQL
		SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED;
		SET NAMES utf8, sql_mode = '', sql_big_selects = ON, max_statement_time = 0;
		SET @name = CONVERT(CONVERT(BINARY '@0060${table/\//@0060@002e@0060}@0060' USING filename) USING utf8);
		EXECUTE IMMEDIATE CONCAT("SELECT IF(EXISTS(SELECT 1 FROM ", @name, "), 'filled', 'unfilled') INTO OUTFILE '$out'");
	SQL
    noted "$out" no
}

# Returns 0 if the other members need an SST because of such a table. They do not if it is empty here, or if a
# peer reports rows in its own: an SST could then overwrite the only copy of its rows.
must_share_copied_table() {
    [[ $flaw != unfilled ]] && ! grep -qsw flaw=filled "$run_dir/answers" || return 1
    [[ $flaw == filled ]] || grep -qsw flaw=unfilled "$run_dir/answers"
}

# Prints the path and inode of each table definition. A definition that is replaced gets another inode.
table_definitions() { find "$data_dir" -maxdepth 2 '(' -name '*.frm' -o -name '*.par' ')' -printf '%P %i\n' | LC_ALL=C sort; }

# InnoDB records the position after a DDL statement has committed, so an IST might run the statement a second
# time. An ALTER TABLE is known to be rolled back if crash recovery deleted its new definition and replaced no
# other. Altering a partitioned table is not atomic. DEFINITIONS is the output of table_definitions from
# before the recovery.
was_alter_undone() { # DEFINITIONS
    local temp_definition='/#sql-alter-[^ ]*\.frm '
    [[ $(grep -c "$temp_definition" <<<"$1") == 1 && $(grep -v "$temp_definition" <<<"$1") == "$(table_definitions)" ]]
}

# Classifies data for which InnoDB has no position. Every bootstrap erases it until the first view is stored.
classify_unrecovered_data() {
    read_view
    if [[ $mark == bootstrap ]]; then
        data=position uuid=$marked_uuid seqno=$marked_seqno flaw=ddl
    elif [[ -n $(creating_permit) && ! -e $keep_dir/born ]]; then
        # This is the initial bootstrap, so nothing has been committed yet.
        data=none
        ! has_saved_uuid || { data=position uuid=$saved_uuid seqno=0; }
    elif [[ $saved_uuid != - && $view_uuid != - ]]; then
        # The exact position is lost. The seqnos of the lineage's last bootstrap and of the last view are
        # lower bounds.
        seqno=$(noted "$keep_dir/lineage") seqno=${seqno##*,} seqno=${seqno%%/*}
        [[ $seqno =~ ^[0-9]+$ ]] || seqno=0
        data=lost uuid=$view_uuid seqno=$((seqno > view_seqno ? seqno : view_seqno))
    elif has_saved_uuid; then
        data=lost uuid=$saved_uuid seqno=0
    else
        data=foreign
    fi
}

# Prepares the data for a bootstrap, and sets position. Flawed data may hold a change that no write set
# describes. The cluster then skips a seqno, which no gcache has, so that Galera gives every other member an
# SST.
prepare_bootstrap() {
    local first=$seqno
    [[ $data == position ]] && ! must_share_copied_table || flaw=ddl
    [[ $flaw == ddl ]] || flaw=no
    record_last_gtid || return 1
    note_durably "$mark_file" "bootstrap $uuid $seqno $flaw" || return 1
    if [[ $flaw != no ]]; then
        say "A schema change or write may be incomplete here, so the other members will receive an SST"
        first=$((seqno + 1))
        rm -f "$data_dir/galera.cache" || return 1
    fi
    rm -f "$voted_out_dir"/*/pending "$data_dir/sst_in_progress"
    position=$uuid:$first
    forget_overrides resync donor discard &&
        extend_lineage "$uuid" "$seqno" && write_grastate "$uuid" "$first" 1
}

# A bootstrap continues from the binary log's last GTID. This records InnoDB's last GTID, from which the
# backup agent learns whether unlogged writes followed.
record_last_gtid() {
    local log=$run_dir/recovery.log file=$data_dir/galera-swarm-bootstraps
    [[ -d $keep_dir/backup && $data == position && $seqno != 0 ]] || return 0
    grep -qs "Recovered position: $uuid:$seqno" "$log" || : "$(run_recovery)"
    sed -n "s/.*Recovered position: .*,/$EPOCHSECONDS /p" "$log" >>"$file" && sync "$file" "$data_dir"
}

# Runs the server's crash recovery and prints its log.
run_recovery() {
    local out=$run_dir/recovery.log server
    server=$(program mariadbd mysqld) || return 1
    rm -f "$out" "$run_dir/recovery.err"
    as_mysql "$server" --defaults-file="$run_dir/my.cnf" "${recovery_options[@]}" >"$out" 2>&1 &
    recovery_pid=$!
    wait "$recovery_pid" || printf '%s --wsrep-recover ended with status %s\n' "${server##*/}" "$?" >>"$out"
    [[ ! -e $run_dir/recovery.err ]] || cat "$run_dir/recovery.err" >>"$out"
    cat "$out"
}
