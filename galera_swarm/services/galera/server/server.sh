# shellcheck shell=bash
# Configures and starts the server. Options that we control follow the user's files, so they take precedence.
#
# From member.sh: `note` writes a state file and `noted` prints its first line. read_note reads such a file
# into `result`. State files are in memory (run_dir) or in the volume (keep_dir).

readonly socket=/run/mysqld/mysqld.sock

galera_library() {
    local path
    for path in /usr/lib/galera/libgalera_smm.so /usr/lib/libgalera_smm.so /usr/lib64/galera-4/libgalera_smm.so \
        /usr/lib64/galera4/libgalera_smm.so; do
        [[ ! -e $path ]] || { printf '%s' "$path" && return; }
    done
    say "This image has no Galera library" >&2
    return 1
}

# These timeouts are for failureDetection `fast`: a dead member delays a write by at most 3 s.
# Galera requires keepalive < suspect < inactive and install < inactive. A member that is silent for
# suspect_timeout is evicted, and returns by IST. pc.recovery is off, so that only the members' election
# bootstraps a Primary component, never a leftover file.
provider_options() {
    printf '%s;' evs.keepalive_period=PT0.5S evs.inactive_check_period=PT0.25S evs.suspect_timeout=PT1.5S \
        evs.inactive_timeout=PT4S evs.install_timeout=PT3S evs.join_retrans_period=PT0.3S gmcast.peer_timeout=PT2S \
        pc.recovery=false pc.wait_prim_timeout=PT15S gcache.recover=yes \
        "gcache.size=${GALERA_GCACHE_MB:-${GALERA_DEFAULT_GCACHE_MB:-256}}M"
    # The later option wins.
    printf '%s' "${GALERA_PROVIDER_OPTIONS-}${GALERA_SEGMENT:+gmcast.segment=$GALERA_SEGMENT;}"
    members_tls_options
}

# Galera verifies the issuer of a peer's certificate, but no name. A socket that accepts both TLS and plain
# connections (socket.dynamic) blocks for up to 0.75 s on each new one (gu_asio_stream_engine.cpp). Several
# such waits can add up, hence the longer timeouts.
members_tls_options() {
    [[ -n ${GALERA_TLS_MEMBERS-} ]] || return 0
    printf '%s;' socket.ssl=yes "socket.ssl_cert=$run_dir/tls/members.pem" "socket.ssl_key=$run_dir/tls/members.pem" \
        "socket.ssl_ca=$run_dir/tls/members-authority.pem"
    [[ $GALERA_TLS_MEMBERS == required ]] || printf '%s;' socket.dynamic=yes evs.suspect_timeout=PT5S \
        evs.inactive_timeout=PT12S evs.install_timeout=PT10S gmcast.peer_timeout=PT6S
}

# One file holds the certificate and its key, so that they are replaced together (tls.sh).
tls_options() {
    [[ -z ${GALERA_TLS_CLIENTS-} ]] || printf '%s\n' "ssl_cert=$run_dir/tls/clients.pem" "ssl_key=$run_dir/tls/clients.pem"
}

# Prints the options that wsrep_sst_galera_swarm selects for an encrypted transfer. With ssl-mode alone,
# MariaDB before 10.11.19, 11.4.13 and 11.8.9 falls back to plain text if a certificate or key is missing
# (MDEV-28233); with encrypt=3 it fails.
transfer_tls_options() {
    [[ -z ${GALERA_TLS_MEMBERS-} ]] || printf '%s\n' '[sst-tls]' transferfmt=socat encrypt=3 ssl-mode=VERIFY_CA \
        "tca=$run_dir/tls/members-authority.pem" "tcert=$run_dir/tls/members.pem" "tkey=$run_dir/tls/members.pem"
}

# Writes my.cnf: our defaults, the user's files, and the options that we control. `cpat` matches the entries
# of the data directory that an SST must not delete. flavor.sh has the *_options that are not defined here.
# With wsrep_sync_wait, a read sees what other members have committed (services/supervisor/server.py).
write_server_config() {
    local library directory
    library=$(galera_library) || return 1
    umask 077
    {
        default_options
        printf '%s\n' '[mysqld]' wsrep_sync_wait=1
        # The user's files are in conf.d.
        for directory in "$config_dir/mariadb.conf.d" "$config_dir/conf.d"; do
            [[ ! -d $directory ]] || printf '!includedir %s/\n' "$directory"
        done
        cat <<-OWNED
			[mysqld]
			datadir=$data_dir
			socket=$socket
			pid_file=/run/mysqld/mysqld.pid
			log_error=$log_file
			port=3306
			bind_address=0.0.0.0
			skip_name_resolve=ON
			$(tls_options)
			$(server_options)
			binlog_format=ROW
			default_storage_engine=InnoDB
			innodb_autoinc_lock_mode=2
			$(! has_single_writer || echo wsrep_auto_increment_control=OFF)
			$(cluster_options)
			wsrep_provider=$library
			wsrep_provider_options="$(provider_options)"
			wsrep_cluster_name=$GALERA_CLUSTER_NAME
			wsrep_node_name=$GALERA_MEMBER
			$(transfer_options)
			wsrep_notify_cmd=$program_dir/notify
			[sst]
			$(transfer_script_options)
			cpat='.*\.pem\$\|.*galera\.cache\$\|.*sst_in_progress\$\|.*\.sst\$\|.*sst-xb-tmpdir\$\|.*gvwstate\.dat\$\|.*grastate\.dat\$\|.*\.err\$\|.*\.log\$\|.*/lost.found\$\|.*/\.galera-swarm\$'
			$(transfer_tls_options)
		OWNED
    } >"$run_dir/my.cnf" && chown mysql: "$run_dir/my.cnf"
    umask 022
    link_log_directories
}

# Links the user's log directories into the volume. Otherwise the logs would be lost with the container, or
# the server would fail if the image lacks the directory. Crash recovery needs the binary log, so it must stay
# with the data. The sed expression prints the directory of each log or audit file that is set to an absolute
# path. Sticky directories such as /tmp (-k) are left alone.
link_log_directories() {
    local directory kept
    my_print_defaults --defaults-file="$run_dir/my.cnf" mysqld server mariadb mariadbd galera 2>/dev/null |
        sed -nE 's#^--[a-z_-]*(log|audit.file)[a-z_-]*=(/.+)/[^/]*$#\2#p' | while read -r directory; do
        kept=$keep_dir/logs$directory
        [[ $directory/ != "$data_dir"/* && $directory/ != "${log_file%/*}"/* && ! -k $directory ]] || continue
        rmdir "$directory" 2>/dev/null
        [[ -L $directory || ! -e $directory ]] && mkdir -p "$kept" "${directory%/*}" && chown -R mysql: "$keep_dir/logs" &&
            ln -sfn "$kept" "$directory"
    done
    return 0
}

# Writes an option file for a client, which keeps the password out of argument lists. While the server is
# nearly full, crowded_file redirects clients to the extra port. There root replaces mysql, which can log in
# only on the socket. The later option wins. Our scripts ask about this member, above all when it applies
# nothing, so their reads do not wait for it to catch up. Their DDL runs on a read-only member too. The agents'
# account needs TLS even on the socket.
client_config() { # FILE USER PASSWORD_FILE [OPTIONS]
    local password before="" after=""
    [[ $2 != galera_swarm_agent ]] || after=${GALERA_TLS_CLIENTS:+ssl}
    [[ ! -e $crowded_file ]] || case $2 in
    galera_swarm_monitor | galera_swarm_agent) before="!include $crowded_file" ;;
    root | mysql) after="!include $crowded_file" ;;
    esac
    password=$(noted "$3")
    password=${password//\\/\\\\} password=${password//\"/\\\"}
    # From 11.4 on, clients would verify the certificate, needlessly on a local socket.
    (umask 077 && printf '%s\n' '[mysql]' 'init-command=SET wsrep_sync_wait = 0 /*M! , wsrep_OSU_method = TOI */' \
        '[client]' ${4:+"$4"} ${before:+"$before"} "user=$2" "password=\"$password\"" "socket=$socket" \
        "${GALERA_TLS_CLIENTS:+disable-ssl-verify-server-cert}" ${after:+"$after"} >"$1") && chown mysql: "$1"
}

# Runs the statements as the account that can see and kill every session.
as_supervisor() { # STATEMENTS [SECONDS]
    local client login=$run_dir/supervisor.cnf
    client=$(program mariadb mysql) || return 1
    [[ -s $login ]] || client_config "$login" mysql "$secrets_dir/galera_monitor_password" "$(monitor_options)"
    printf '%s;\n' "$1" | as_mysql timeout "${2:-1}" "$client" --defaults-file="$login" --force --unbuffered -NB 2>/dev/null
}

# ---- our address on the network we share with the peers ----------------------------------------------------

# Prints an IPv4 address as one number.
ip_number() {
    local IFS=.
    # shellcheck disable=SC2086 # The address is split on its dots.
    set -- $1
    printf '%s' "$((($1 << 24) | ($2 << 16) | ($3 << 8) | $4))"
}

# Parses /proc/net/route on stdin into NETWORK MASK INTERFACE, with numbers; the default route is "0 0
# INTERFACE".
local_networks() {
    local interface destination mask
    while read -r interface destination _ _ _ _ _ mask _; do
        [[ $destination =~ ^[0-9A-F]{8}$ ]] || continue
        printf '%s %s %s\n' "$((16#${destination:6:2}${destination:4:2}${destination:2:2}${destination:0:2}))" \
            "$((16#${mask:6:2}${mask:4:2}${mask:2:2}${mask:0:2}))" "$interface"
    done
}

# A member has an address in each of its networks, and peers cannot reach the one in docker_gwbridge. This
# prints the best one: the address that the peers' name resolves to, then one in a peer's network, then one on
# an interface without the default route.
own_address() { # PEER_ADDRESS...
    local own address peer network mask interface resolved gateway=""
    own=$(hostname -I | tr ' ' '\n' | grep -E '^[0-9.]+$')
    resolved=$(timeout 3 getent ahostsv4 "$GALERA_PEERS" | awk '{ print $1 }')
    for address in $own; do
        [[ $'\n'$resolved$'\n' != *$'\n'"$address"$'\n'* ]] || { printf '%s' "$address" && return; }
    done
    while read -r network mask interface; do
        ((mask != 0)) || { gateway=$interface && continue; }
        for address in $own; do
            ((($(ip_number "$address") & mask) == network)) || continue
            for peer in "$@"; do
                ((($(ip_number "$peer") & mask) == network)) && { printf '%s' "$address" && return; }
            done
        done
    done < <(local_networks </proc/net/route)
    while read -r network mask interface; do
        [[ $mask != 0 && $interface != "$gateway" ]] || continue
        for address in $own; do
            ((($(ip_number "$address") & mask) == network)) && { printf '%s' "$address" && return; }
        done
    done < <(local_networks </proc/net/route)
    printf '%s' "${own%%$'\n'*}"
}

# ---- the state file of the provider ------------------------------------------------------------------------

write_grastate() { # UUID SEQNO SAFE
    local temp_file=$data_dir/grastate.dat.galera-swarm
    printf '# GALERA saved state\nversion: 2.1\nuuid:    %s\nseqno:   %s\nsafe_to_bootstrap: %s\n' "$1" "$2" "$3" >"$temp_file" &&
        chown mysql: "$temp_file" && sync "$temp_file" && mv -f "$temp_file" "$data_dir/grastate.dat" && sync "$data_dir"
}

# ---- its version -------------------------------------------------------------------------------------------

# Prints the version, such as 10.11.14.
server_version() {
    local server
    server=$(program mariadbd mysqld) && "$server" --no-defaults --version | sed 's/.* Ver //; s/[^0-9.].*//'
}

# Returns 0 if the data was last used by a newer release series, and sets result to that version. Then not
# even the data's position may be recovered.
is_newer_data() {
    local own
    own=$(server_series)
    read_note "$keep_dir/server"
    [[ $own != - && -z $(foreign_flavor) && $result =~ ^([0-9]+)\.([0-9]+)\. ]] && ((BASH_REMATCH[1] * 100 + BASH_REMATCH[2] > own))
}

# ---- running -----------------------------------------------------------------------------------------------

# Starts the server in the background, and sets server_pid and log_pid. START_POSITION is "-" if there is
# none. This run of the server records only views with a higher seqno than the caller's view_floor, which is
# -1 for a bootstrap.
start_server() { # ADDRESS START_POSITION OPTION...
    local server address=$1 result tls_required file
    local -a options=("${@:3}")
    server=$(program mariadbd mysqld) || return 1
    if ! clear_transfer; then
        say "Cannot remove the files of an interrupted SST from the volume"
        return 1
    fi
    [[ $2 == - ]] || options+=("--wsrep-start-position=$2")
    # shellcheck disable=SC2207 # Each function prints one word or none.
    options+=($(scheduler_option) $(read_only_option) $(init_file_option) $(server_id_option))
    while read -r file; do
        copy_tls_file "$file" # It may have been renewed while the member was parked.
    done < <(tls_files)
    read_tls_requirement
    [[ $tls_required == OFF ]] || options+=(--require-secure-transport=ON)
    note "$run_dir/secure_transport" "$tls_required"
    rm -f "$run_dir"/{status,was_primary,sst_synced,newest_view,view_now,views,gives,lost,step_down,restart-request,draining,tables}
    rm -f "$run_dir/serves" # The last poll was of the previous server.
    # The supervisor may have missed that server's end, and must claim the writer role again.
    [[ ! -e $run_dir/reserved ]] || ! has_single_writer || : >"$run_dir/lost-quorum"
    ((view_floor < 0)) || note "$run_dir/newest_view" "$((view_floor + 1))"
    read_note "$run_dir/server"
    [[ $result == "$(noted "$keep_dir/server")" ]] || note_durably "$keep_dir/server" "$result" || return 1
    shorten_gcache_scan
    : >"$log_file"
    rm -f "$run_dir/died_at"
    chown mysql: "$log_file"
    # By default, glibc learns to keep freed blocks of up to 32 MiB, so ending a session might free nothing
    # (services/supervisor/memory_guard.py).
    (open_server_fifo; export MALLOC_MMAP_THRESHOLD_=$((4 << 20)) MALLOC_TRIM_THRESHOLD_=$((8 << 20)) &&
        become_mysql "$server" --defaults-file="$run_dir/my.cnf" --wsrep-cluster-address="gcomm://$address" \
            --wsrep-node-address="$node_address" "${options[@]}") &
    server_pid=$!
    tail --pid="$server_pid" -s 0.2 -n +1 -F "$log_file" 2>/dev/null &
    log_pid=$!
}

# After a crash, Galera searches the unused part of the gcache for older write sets, eight bytes at a time
# (gcache_rb_store.cpp). A ring that has not wrapped has none, so its preamble gets the offset of a clean
# shutdown. The newest write sets begin there unless that place is empty, so a wrong guess costs only older
# ones. The used part is read whole. A joiner deletes more than 256 MiB of it instead, since its donor has the
# write sets. The ring begins at byte 1280. Each `cmp` with /dev/zero tests whether a part of the file is
# still unused: the MiB at 256 MiB, the MiB at nine tenths of the file, and the ring's first 24 bytes.
shorten_gcache_scan() {
    local file=$data_dir/galera.cache preamble size crashed=$'^Version: 2\nGID: [0-9a-f-]{36}\nsynced: 0\n\n$'
    { IFS= read -r -d '' -n 1024 preamble <"$file"; } 2>/dev/null && [[ $preamble =~ $crashed ]] || return 0
    size=$(stat -c %s "$file") || return 0
    if [[ $action == join ]] && ((size > 257 << 20)) && ! cmp -s -n "$((1 << 20))" -i "$((256 << 20)):0" "$file" /dev/zero; then
        rm -f "$file" && sync "$data_dir"
        return 0
    fi
    cmp -s -n "$((1 << 20))" -i "$((size * 9 / 10)):0" "$file" /dev/zero || return 0
    cmp -s -n 24 -i 1280:0 "$file" /dev/zero || printf '%soffset: 1280\n\n' "${preamble%?}" 1<>"$file"
}

# The gcache is not synced, so a power cut can tear it. This member's may then fail its start, and a donor's
# every IST. Call this after the server has exited.
avoid_damaged_gcache() {
    [[ ! -e $run_dir/was_primary ]] || return 0
    if grep -qF 'Receiving IST failed' "$log_file"; then
        # The second failure at the same position forces an SST.
        [[ $(noted "$keep_dir/ist-failed") != "$position" ]] || write_grastate "$null_uuid" -1 0
        note "$keep_dir/ist-failed" "$position"
    elif [[ ! -e $run_dir/step_down ]] && grep -qF 'Found saved state' "$log_file" && ! grep -qF 'Passing config to GCS' "$log_file"; then
        say "The server failed while it opened its gcache; deleting galera.cache"
        rm -f "$data_dir/galera.cache"
    fi
}

# Kills SST scripts, which outlive their server and would block the next SST.
kill_sst_scripts() {
    local -a pids=()
    mapfile -t pids < <(grep -las wsrep_sst_ /proc/[0-9]*/cmdline | cut -d / -f 3 | with_descendants)
    ((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" 2>/dev/null
    return 0
}

# Prints the PIDs on stdin and those of all their descendants.
with_descendants() {
    { sed 's/^/root /' && cat /proc/[0-9]*/status 2>/dev/null; } | awk '
        $1 == "root" { root[$2] = 1 }
        $1 == "Pid:" { pid = $2 }
        $1 == "PPid:" { parent[pid] = $2 }
        END { for (pid in parent) for (up = pid; up > 1; up = parent[up]) if (up in root) { print pid; break } }'
}
