# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# Determines what this member's volume holds, and the data's position. Read-only, except for the server's recovery run
# (--wsrep-recover), which writes only what crash recovery writes.
#
# Sets: data (none | null | foreign | position | unknown), uuid, seqno, safe; and why, when data is unknown.

# Reads grastate.dat, and ignores all of it if the UUID or seqno is malformed (a power cut leaves it empty).
read_grastate() { # sets saved_uuid saved_seqno saved_safe
    local file=$data_dir/grastate.dat uuid_line seqno_line safe_line
    saved_uuid=- saved_seqno=- saved_safe=-
    [[ -r $file ]] || return 0
    uuid_line=$(sed -n 's/^uuid:[[:space:]]*\([0-9a-f-]*\)[[:space:]]*$/\1/p' "$file")
    seqno_line=$(sed -n 's/^seqno:[[:space:]]*\(-\{0,1\}[0-9]*\)[[:space:]]*$/\1/p' "$file")
    safe_line=$(sed -n 's/^safe_to_bootstrap:[[:space:]]*\([01]\)[[:space:]]*$/\1/p' "$file")
    [[ $uuid_line =~ ^$uuid_pattern$ && $seqno_line =~ ^(-1|[0-9]{1,18})$ ]] || return 0
    saved_uuid=$uuid_line saved_seqno=$seqno_line saved_safe=${safe_line:--}
}

# Prints UUID:SEQNO from "Recovered position:" in the recovery log on stdin, without the GTID that may follow a comma.
recovered_position() {
    sed -n "s/.*WSREP[]:]* Recovered position:[[:space:]]*\([0-9a-f-]\{36\}:-\{0,1\}[0-9]*\).*/\1/p" | tail -n 1
}

# Does the volume hold anything besides our state files and what a server without data leaves behind?
has_strange_files() {
    local one
    for one in "$data_dir"/* "$data_dir"/.[!.]*; do
        [[ -e $one ]] || continue
        case ${one##*/} in
        .galera-swarm | lost+found | galera.cache | gvwstate.dat | grastate.dat | sst_in_progress | .sst) ;;
        aria_log* | ib_logfile* | ib_buffer_pool | ibtmp* | *.err | *.log | *.pid | *.pem | *.sock | sst-xb-tmpdir | auto.cnf) ;;
        *) return 0 ;;
        esac
    done
    return 1
}

made_by() { noted "$data_dir/galera-swarm-birth"; } # the permit that created this data; an SST removes it

find_state() {
    data=unknown uuid=- seqno=- safe=- why=""
    read_grastate
    safe=$saved_safe
    if [[ -e $data_dir/sst_in_progress || $saved_uuid == "$null_uuid" ]]; then
        data=null
    elif [[ -n $(other_server) ]]; then
        why="the data belongs to $(other_server), which this image does not run: revert database.flavor"
    elif [[ ! -e $data_dir/ibdata1 && ! -d $data_dir/mysql ]]; then
        data=none
        ! has_strange_files || data=foreign
    elif [[ $saved_uuid != - ]] && ((saved_seqno >= 0)); then
        data=position uuid=$saved_uuid seqno=$saved_seqno
    else
        recover_state
    fi
}

# Seconds until the next try. Short at first: a killed recovery does not mean bad data, and all peers are waiting.
recovery_delay() { # FAILED_TRIES
    printf '%s' "$(($1 < 6 ? 1 << ($1 - 1) : 30))"
}

recover_state() {
    local position found
    position=$(run_recovery | recovered_position)
    if [[ ! $position =~ ^($uuid_pattern):(-?[0-9]+)$ ]]; then
        why="the server's --wsrep-recover did not report a position"
        return
    fi
    found=${BASH_REMATCH[1]} seqno=${BASH_REMATCH[2]}
    if [[ $found == "$null_uuid" ]] || ((seqno < 0)); then
        seqno=-
        unrecovered_state
    elif [[ $saved_uuid != - && $saved_uuid != "$found" ]]; then
        seqno=-
        why="grastate.dat has the cluster UUID $saved_uuid, but the data has $found"
    else
        data=position uuid=$found
    fi
}

# Classifies data without a position. If a bootstrap permit created it, nothing has been committed to it yet.
unrecovered_state() {
    if [[ -n $(made_by) ]]; then
        data=none
        [[ $saved_uuid == - ]] || { data=position uuid=$saved_uuid seqno=0; }
    elif [[ $saved_uuid == - ]]; then
        data=foreign
    else
        data=null
    fi
}

run_recovery() { # prints the log of the recovery run
    local out=$run_dir/recovery.log server
    server=$(program mariadbd mysqld) || return 1
    rm -f "$out" "$run_dir/recovery.err"
    as_mysql "$server" --defaults-file="$run_dir/my.cnf" "${recovery_options[@]}" >"$out" 2>&1 &
    recovery_pid=$!
    wait "$recovery_pid" || printf '%s --wsrep-recover ended with status %s\n' "${server##*/}" "$?" >>"$out"
    [[ ! -e $run_dir/recovery.err ]] || cat "$run_dir/recovery.err" >>"$out"
    cat "$out"
}
