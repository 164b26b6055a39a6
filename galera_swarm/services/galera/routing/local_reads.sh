# shellcheck shell=bash
# A read waits until its member has applied all earlier commits (wsrep_sync_wait, in server.sh). The writer
# applies them once, before it takes the role. Its sessions then read without waiting, and are called local
# readers here. A session keeps that setting for life, so they must end when the role moves on.
#
# local_reads_file exists while there may be local readers. It is empty while new sessions become such.
# After that it holds "ID TIME": they are the sessions before that id, and the handover began at that time.

readonly local_reads_file=$run_dir/local-reads

# Returns 0 once the server has applied everything that the cluster had committed before this call. It also
# returns 0 if our login is refused, which must not leave the cluster without a writer; reads then go on
# waiting.
catch_up() {
    local output
    output=$(as_supervisor "SELECT 'waiting'; SET wsrep_sync_wait = 1, wsrep_dirty_reads = OFF; SELECT 'current'" 5)
    [[ $? != 124 && $output != waiting ]] || return 1
    [[ $output != *current ]] || allow_local_reads
}

# A value in the user's file applies to the writer too.
allow_local_reads() {
    grep -qsiE '^[^#;]*wsrep.(sync.wait|causal.reads)' "$config_dir/conf.d/50-user.cnf" && return
    : >"$local_reads_file" # This comes first, since a statement may take effect after its client's timeout.
    set_sync_wait 0 || :
}

set_sync_wait() { as_administrator "SET GLOBAL wsrep_sync_wait = $1"; } # VALUE

# Makes new sessions wait again, and returns 0 if local readers remain. After a failure, the next call tries
# again.
has_local_readers() {
    local output
    [[ -e $local_reads_file ]] || return 1
    server_listens || { rm -f "$local_reads_file" && return 1; }
    if [[ ! -s $local_reads_file ]]; then
        # A session that started just after ours may have copied the old value, so the id is a later one's.
        set_sync_wait 1
        output=$(as_supervisor "SET time_zone = SYSTEM;
            SELECT CONCAT_WS(' ', CONNECTION_ID(), NOW()) FROM DUAL WHERE @@global.wsrep_sync_wait")
        [[ -n $output ]] && note "$local_reads_file" "$output" || return 1
    fi
    output=$(as_supervisor "SELECT COUNT(*) FROM information_schema.processlist WHERE $(local_reader_condition)")
    [[ $output != 0 ]] || rm -f "$local_reads_file"
    ((${output:-0} > 0))
}

# Prints an SQL condition on the process list. Our agents choose for themselves, and replicas read no table.
local_reader_condition() {
    local last
    read -r last _ <<<"$(noted "$local_reads_file" 0)"
    printf "(id < %d AND host LIKE '%%:%%' AND host NOT LIKE '127.0.0.1:%%' AND user <> 'galera_swarm_agent'
        AND command NOT LIKE 'Binlog Dump%%')" "$last"
}

# Spares a transaction that began before the handover, since it reads from its snapshot anyway. The dirty
# reads let this work without quorum.
kill_local_readers() {
    local since kills
    read -r _ since <"$local_reads_file" || return 0
    kills=$(as_supervisor "SET time_zone = SYSTEM, wsrep_dirty_reads = ON;
        SELECT CONCAT('KILL CONNECTION ', id, ';') FROM information_schema.processlist WHERE $(local_reader_condition)
        AND $may_be_killed AND id NOT IN (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx WHERE trx_started <= '$since')")
    [[ -z $kills ]] || as_supervisor "SET wsrep_dirty_reads = ON; ${kills%;}"
}
