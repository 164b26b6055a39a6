# shellcheck shell=bash
# This file performs the initial bootstrap ("birth" in stored names). It happens once per cluster, and only
# with a permit: a token that the Pulumi resource ClusterBirth writes into one member's volume.
#
# The data is built in a separate directory, with accounts and init scripts, and then moved into place. After
# a kill at any point, the next start begins again or continues. The volume's directory .galera-swarm holds
# these entries:
#   birth/        the input: the permit, and the init scripts with their settings (providers/galera/birth_offer.py)
#   refused/      the same after a failure, without the scripts and with a file reason; nothing is retried automatically
#   newborn.tmp/  being built; a restart discards it         newborn/  complete, being moved into place
#   born          the permit that was used
# In the data directory, galera-swarm-birth has the permit that created the data; an SST removes it.
#
# The last functions complete the image's time zones, and load and update the time zone tables at any start.
#
# From member.sh: `note` writes a state file and `noted` prints its first line. State files are in memory
# (run_dir) or in the volume (keep_dir).

: "${zones_dir:=/usr/share/zoneinfo}"

# Copies an unused bootstrap permit from the volume to run_dir, or records there that none exists.
load_permit() {
    local permit
    archive_refused_permit
    permit=$(noted "$keep_dir/birth/permit")
    [[ $permit =~ ^[A-Za-z0-9._:-]{1,200}$ ]] || permit=""
    if [[ -n $permit && $permit == "$(noted "$keep_dir/born")" ]]; then
        # A kill came between the two steps of finish_initial_bootstrap.
        rm -rf "$keep_dir/birth"
        permit=""
    fi
    [[ $permit == "$(noted "$run_dir/permit")" ]] || note "$run_dir/permit" "$permit"
}

# Builds the new data directory, including the accounts and whatever the init scripts create.
create_initial_data() { # PERMIT
    local permit=$1 dir=$keep_dir/newborn.tmp offer
    say "Initial bootstrap: creating the data directory (permit $permit)"
    offer=$(cat "$keep_dir/birth/permit")
    failure="the data directory could not be created"
    rm -rf "$dir" "$keep_dir/refused"
    if are_zstd_dumps_complete && mkdir -m 0700 "$dir" && chown mysql: "$dir" && install_data "$dir" &&
        run_init_scripts "$dir"; then
        printf '%s\n' "$permit" >"$dir/galera-swarm-birth"
        chown mysql: "$dir/galera-swarm-birth"
    elif [[ $offer == "$(cat "$keep_dir/birth/permit")" ]]; then
        refuse_initial_bootstrap "$failure"
        return 1
    fi
    if [[ $offer != "$(cat "$keep_dir/birth/permit")" ]]; then
        say "Initial bootstrap: the init scripts have changed; starting again"
        return 1
    fi
    sync && mv "$dir" "$keep_dir/newborn" && sync "$keep_dir"
}

# Refuses an empty or truncated dump in zstd. settings/checks/init_scripts.py does that earlier for all other
# formats, but Python cannot read this one.
are_zstd_dumps_complete() {
    local file beginning
    for file in "$keep_dir"/birth/initdb.d/*; do
        [[ -f $file && $(head -c 4 "$file" | od -An -tx1) == ' 28 b5 2f fd' ]] || continue
        beginning=$(zstd -dc "$file" 2>/dev/null | head -c 1000 | tr -d '\0')
        if [[ $beginning != *[![:space:]]* ]]; then
            failure="the init script ${file##*/} is empty, which usually means that the dump failed"
            return 1
        elif [[ $beginning =~ --\ (MySQL|MariaDB)\ dump\  ]] &&
            [[ $(zstd -dc "$file" | tail -c 262144 | tr -d '\0') != *'-- Dump completed'* ]]; then
            failure="the init script ${file##*/} is a truncated dump, without the last line \"-- Dump completed\""
            return 1
        fi
    done
}

# Records the failure and withdraws the permit until a new one arrives, since retries would fail the same way
# forever.
refuse_initial_bootstrap() { # REASON
    local reason
    reason="$1$(room_left)"
    say "Initial bootstrap failed: ${reason//$'\n'/$'\n'galera-swarm:   | }"
    rm -rf "$keep_dir/newborn.tmp"
    note_durably "$keep_dir/birth/reason" "$reason" && archive_refused_permit
}

# Moves the input of a failed bootstrap to `refused`. This is also called at startup, in case a kill
# interrupted refuse_initial_bootstrap.
archive_refused_permit() {
    [[ -e $keep_dir/birth/reason ]] || return 0
    rm -rf "$keep_dir/refused" "$keep_dir/birth/initdb.d"
    mv "$keep_dir/birth" "$keep_dir/refused" && sync "$keep_dir"
}

# Runs a server without networking or replication.
run_setup_server() { # DATADIR OPTION...
    local dir=$1 server
    shift
    server=$(program mariadbd mysqld) || return 1
    as_mysql "$server" --defaults-file="$run_dir/my.cnf" --datadir="$dir" "${setup_options[@]}" "$@"
}

# Moves the new data into place. Each entry is renamed atomically, so after a kill the next start moves the
# rest.
place_initial_data() {
    local entry
    [[ -d $keep_dir/newborn ]] || return 0
    for entry in "$keep_dir"/newborn/* "$keep_dir"/newborn/.[!.]*; do
        [[ -e $entry ]] || continue
        mv "$entry" "$data_dir/" || return 1
    done
    sync "$data_dir" && rmdir "$keep_dir/newborn" && sync "$keep_dir"
}

# Marks the permit as used once the cluster is Primary. Until then, a restart finds the permit and continues.
finish_initial_bootstrap() { # PERMIT
    note_durably "$keep_dir/born" "$1" && rm -rf "$keep_dir/birth" && note "$run_dir/permit" "" &&
        say "Initial bootstrap: the cluster is created (permit $1)"
}

# Prints the file's first line as an SQL string.
sql_text() { # FILE
    local text
    text=$(noted "$1")
    text=${text//\\/\\\\} text=${text//\'/\'\'}
    printf "'%s'" "$text"
}

# Adds the former names of zones, such as US/Eastern, which newer images list but have no files for. The tables
# are loaded from the files, and TZ names one of them.
link_former_time_zones() {
    local target name
    while read -r target name; do
        [[ -e $zones_dir/$name || ! -e $zones_dir/$target ]] ||
            { mkdir -p "$(dirname "$zones_dir/$name")" && ln -s "$zones_dir/$target" "$zones_dir/$name"; }
    done < <(time_zone_links)
}

# Prints a zone and another name for it on each line.
time_zone_links() {
    [[ ! -e $zones_dir/tzdata.zi ]] || sed -n 's/^L //p' "$zones_dir/tzdata.zi"
}

# Clusters created by earlier releases have no time zones. Each member loads its own, since MariaDB does not
# replicate these tables. This function retries, because a server that has just become Primary may answer late
# or lose quorum.
load_time_zones() {
    local client login tries=0 errors_file=$run_dir/zones.out
    client=$(program mariadb mysql 2>/dev/null) &&
        program mariadb-tzinfo-to-sql mysql_tzinfo_to_sql >/dev/null 2>&1 || return 0
    login=$(mktemp "$run_dir/login.XXXXXXXX") || return 1
    client_config "$login" root "$secrets_dir/galera_root_password"
    until ensure_time_zones 2>"$errors_file" || ! kill -0 "$server_pid" 2>/dev/null; do
        ((++tries < 5)) || { say "Could not load the time zones; retrying at the next start: $(last_errors "$errors_file")" && break; }
        pause 3
    done
    rm -f "$login"
}

# Loads or updates the time zones, with `client` and `login` of load_time_zones. A partial load cannot be
# rolled back, so the file `zones` marks a load in progress.
ensure_time_zones() {
    local known
    if [[ ! -e $keep_dir/zones ]]; then
        known=$(timeout 10 "$client" --defaults-file="$login" -NBe 'SELECT COUNT(*) FROM mysql.time_zone_name') || return 1
        [[ $known == 0 ]] || { update_time_zones; return; }
    fi
    note_durably "$keep_dir/zones" begun &&
        { printf 'SET SESSION wsrep_on = OFF, sql_log_bin = OFF;\n' && time_zone_statements; } |
        timeout 120 "$client" --defaults-file="$login" mysql >/dev/null &&
        rm -f "$keep_dir/zones" && say "Loaded the image's time zones"
}

# Loads the zones again when the image brings other rules than at the last start, or names that the tables
# lack. Clients are connected, and a server does not start without its default zone. So nothing is truncated:
# a name moves to its new rules once they are complete. It uses `client` and `login` of load_time_zones.
#
# The awk program keeps only the statements that add zones. It turns the INSERT of a zone's name into a
# REPLACE, and holds that back (`held`) until the next zone begins. Rules that no name refers to are deleted
# afterwards. The file `tzdata` has the first line of tzdata.zi, which names the release of the loaded rules.
update_time_zones() {
    local release named session='SET SESSION wsrep_on = OFF, sql_log_bin = OFF, autocommit = 1;'
    local -a sql=(timeout 600 "$client" --defaults-file="$login" -NB mysql)
    release=$(noted "$zones_dir/tzdata.zi" unknown)
    named=$("${sql[@]}" -e 'SELECT Name FROM time_zone_name LIMIT 1000000') || return 1
    if [[ $(noted "$keep_dir/tzdata" "$release") != "$release" ]] || lacks_time_zone_names "$named"; then
        time_zone_statements | awk -v session="$session" '
            BEGIN { print session }
            /^INSERT INTO time_zone / { print held }
            /^INSERT INTO time_zone_name/ { held = "REPLACE" substr($0, 7); next }
            /^INSERT|^SET @time_zone_id/, /;$/ { print }
            END { print held }' | "${sql[@]}" || return 1
        # MariaDB refuses a subquery in a statement that changes these tables.
        named=$("${sql[@]}" -e 'SELECT Time_zone_id FROM time_zone_name LIMIT 1000000') || return 1
        printf "$session DELETE FROM %s WHERE Time_zone_id NOT IN (${named//$'\n'/,});\n" \
            time_zone{,_transition,_transition_type} | "${sql[@]}" || return 1
        say "Updated the time zones; those already in use keep their old rules until the next restart"
    fi
    note "$keep_dir/tzdata" "$release"
}

lacks_time_zone_names() { # LOADED_NAMES
    local name
    while read -r _ name; do
        [[ ! -e $zones_dir/$name || $'\n'$1$'\n' == *$'\n'"$name"$'\n'* ]] || return 0
    done < <(time_zone_links)
    return 1
}
