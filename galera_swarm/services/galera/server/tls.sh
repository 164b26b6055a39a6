# shellcheck shell=bash
# This file manages the certificates for clients and for traffic between members. The latter has its own CA,
# since any certificate from that CA can join the cluster. The Pulumi program writes them to a volume that
# only root can read (providers/galera/tls_files.py). The database server uses copies in memory, and reloads
# them while it runs. Each certificate shares a file with its key, so that they are replaced together.
#
# From member.sh: `note` writes a state file. read_note reads such a file into `result`. State files are in
# memory (run_dir).

tls_files() {
    [[ -z ${GALERA_TLS_CLIENTS-} ]] || printf '%s\n' clients.pem
    [[ -z ${GALERA_TLS_MEMBERS-} ]] || printf '%s\n' members.pem members-authority.pem
}

# Waits for the certificates, without which no server starts.
await_certificates() {
    local file
    while read -r file; do
        (umask 077 && mkdir -p "$run_dir/tls") && chown mysql: "$run_dir/tls"
        until copy_tls_file "$file"; do
            set_reason no-certificates "Waiting for certificates: $file is not in the volume at $tls_dir yet"
            pause 5
        done
    done < <(tls_files)
}

# Copies the file with its modification time, which is how a renewal is detected.
copy_tls_file() { # NAME
    local temp_file=$run_dir/tls/new
    { cp -p "$tls_dir/$1" "$temp_file" && chown mysql: "$temp_file" && mv -f "$temp_file" "$run_dir/tls/$1"; } 2>/dev/null
}

# Returns 0 if the two modification times differ. An older time counts too, since a clock may have been set
# back.
has_changed() { [[ $1 -nt $2 || ($1 -ot $2 && -e $1) ]]; } # FILE COPY

# Reloads changed certificates. This is called periodically while the server runs, and starts no process
# unless a file has changed. A failed reload is retried at the next call.
renew_certificates() {
    local file client login output
    local -a renewed=()
    for file in "$run_dir"/tls/*.pem; do
        ! has_changed "$tls_dir/${file##*/}" "$file" || renewed+=("${file##*/}")
    done
    ((${#renewed[@]})) || return 0
    client=$(program mariadb mysql) && login=$(mktemp "$run_dir/login.XXXXXXXX") || return 1
    for file in "${renewed[@]}"; do
        copy_tls_file "$file"
    done
    client_config "$login" mysql "$secrets_dir/galera_monitor_password"
    # This reloads Galera's certificates too (sql_reload.cc). wsrep_dirty_reads allows the statement without
    # quorum, which the server may have lost because its peers reject the old certificate.
    if output=$(as_mysql timeout 4 "$client" --defaults-file="$login" --connect-timeout=2 \
        -e 'SET SESSION wsrep_dirty_reads = ON; FLUSH LOCAL SSL' 2>&1); then
        say "Loaded the new certificates: ${renewed[*]}"
    else
        say "Cannot load the new certificates yet: ${output//$'\n'/; }"
        touch -d @0 "${renewed[@]/#/$run_dir/tls/}"
    fi
    rm -f "$login"
}

# ---- clients without TLS -----------------------------------------------------------------------------------

# Sets the caller's tls_required to ON or OFF. Plain connections are refused only if two files agree:
# `clients`, written before the stack's own clients change, and `demanded`, written after they have. So no
# client is locked out while TLS is being required, or made optional again.
read_tls_requirement() {
    local result
    tls_required=OFF
    [[ -n ${GALERA_TLS_CLIENTS-} && -e $tls_dir/demanded ]] || return 0
    read_note "$tls_dir/clients"
    [[ $result != required ]] || tls_required=ON
}

# Updates require_secure_transport, which is dynamic, but which only root may set. This is called
# periodically, and starts no process unless the setting has changed.
apply_tls_requirement() {
    local result tls_required client login output
    read_tls_requirement
    read_note "$run_dir/secure_transport" OFF
    [[ $result != "$tls_required" ]] || return 0
    client=$(program mariadb mysql) && login=$(mktemp "$run_dir/login.XXXXXXXX") || return 1
    client_config "$login" root "$secrets_dir/galera_root_password"
    if output=$(as_mysql timeout 4 "$client" --defaults-file="$login" --connect-timeout=2 \
        -e "SET GLOBAL require_secure_transport = $tls_required" 2>&1); then
        note "$run_dir/secure_transport" "$tls_required"
        say "$([[ $tls_required == ON ]] && printf 'Refusing clients without TLS' || printf 'Accepting clients without TLS')"
    else
        say "Cannot set require_secure_transport = $tls_required yet: ${output//$'\n'/; }"
    fi
    rm -f "$login"
}
