# shellcheck shell=bash
# Starts the supervisor (services/supervisor), and asks it to drain the clients. It keeps drain_file while
# this member turns clients away before a stop or a backup.

readonly drain_file=$run_dir/draining
: "${python:=/opt/galera-swarm-python/python}"

run_supervisor() {
    PYTHONPATH=$program_dir exec "$python" -S -B -P -X utf8 -m galera_swarm.services.supervisor \
        "$program_dir" "$run_dir" "$data_dir" "$secrets_dir" "$config_dir/conf.d/50-user.cnf" "$socket" \
        "$data_dir/$transfer_dir"
}

# The server starts with the event scheduler off, since its data may come from another member. This saves the
# configured value for the supervisor (events.py), and prints the option that overrides it.
scheduler_option() {
    local server setting=$scheduler_default
    if grep -rqsi event "$config_dir"; then
        # Only then is it worth asking the server, which knows every spelling.
        server=$(program mariadbd mysqld) || return 0
        setting=$(as_mysql "$server" --defaults-file="$run_dir/my.cnf" --verbose --help 2>/dev/null |
            awk '$1 == "event-scheduler" { print $2 }')
    fi
    rm -f "$run_dir"/{runs,switches,leaves}-events
    note "$run_dir/scheduler" "${setting:-OFF}"
    : >"$run_dir/scheduler-new"
    [[ $setting != ON ]] || printf -- --event-scheduler=OFF
}

# Prints the option with which the server starts read-only, if it must. A joiner gets the table only with its
# IST or SST, so it relies on its peers' answers. Only the supervisor switches it off (standby.py, role.py).
read_only_option() {
    rm -f "$read_only_file"
    if [[ -e $read_only_table ]] || grep -qs ' read_only=yes' "$run_dir/answers"; then
        note "$read_only_file" starting
    elif ! has_single_writer; then
        return 0
    fi
    printf -- --read-only=ON
}

# Returns 0 if a poll of the last three seconds found the server Synced, which saves starting a client.
was_just_synced() {
    local stamp="" answer
    { read -r stamp answer <"$run_dir/serves"; } 2>/dev/null
    [[ $stamp =~ ^[0-9]+$ && $answer == 'yes Synced' ]] && ((${EPOCHREALTIME/[.,]/} - stamp < 3000000))
}

# Moves the events and the clients to other members. The supervisor's own timeouts add up to less than ours.
drain() {
    : >"$run_dir/drain-request"
    wait_until 60 has_drained
}

has_drained() { [[ ! -e $run_dir/drain-request ]] || ! is_supervisor_running; }

is_supervisor_running() {
    local result
    read_note "$run_dir/job-run_supervisor"
    is_job_running "${result// /}"
}
