# shellcheck shell=bash
# Runs each event (CREATE EVENT) on one member, once per due time. By default, an event runs on every member
# whose data came with it; a new event runs only on the member that received the statement, and stops when
# that member is lost.
#
# So event_scheduler is on at one member only, the runner, and the setting acts as a switch for the whole
# cluster: the configured value, until somebody sets it manually. Members coordinate through a table, the
# register (register.sh). The runner records there which events it has started, and its successor at once
# starts whatever fell due since.
#
# From member.sh: `note` writes a state file. read_note and read_phase return their text in `result`. State
# files are in memory (run_dir) or in the volume (keep_dir).

readonly runner_file=$run_dir/runs-events handover_file=$run_dir/leaves-events

# ---- before a server starts --------------------------------------------------------------------------------

# The server starts with the scheduler off, since its data may come from another member. This saves the
# configured value, and prints the option that overrides it.
scheduler_option() {
    local server scheduler_setting=$scheduler_default
    if grep -rqsi event "$config_dir"; then
        # Only then is it worth asking the server, which knows every spelling.
        server=$(program mariadbd mysqld) || return 0
        scheduler_setting=$(as_mysql "$server" --defaults-file="$run_dir/my.cnf" --verbose --help 2>/dev/null |
            awk '$1 == "event-scheduler" { print $2 }')
    fi
    rm -f "$runner_file" "$handover_file"
    note "$run_dir/scheduler" "${scheduler_setting:-OFF}"
    [[ $scheduler_setting != ON ]] || printf -- --event-scheduler=OFF
}

# ---- while the server runs ---------------------------------------------------------------------------------

# Coordinates the events for as long as the container runs. The functions in this file and in register.sh
# share its locals:
#   scheduler_state        the value of event_scheduler that this loop last set; any other was set manually
#   scheduler_setting      the configured event_scheduler (ON, OFF or DISABLED), or ON if a user switched it on
#                          before the register existed; a new register starts with it
#   configured             the configured value, until it has been written to the register
#   interval               the seconds until the next poll; 5 if run_events_sql cannot open a session
#   events_in, events_out  the pipes to and from the SQL client (open_events_session)
#   request_id, answer     the number and the output of the last statements (run_events_sql)
#   last_error             the error that was logged last (log_event_error)
#   view, members          the current view, and its members' names, oldest first (load_view_members)
#   vacant_since           when this member noticed that there is no runner (act_on_event_role)
events_loop() {
    local result known_epoch="" scheduler_state=OFF scheduler_setting=OFF configured="" interval=1 \
        request_id=0 answer="" events_out="" events_in="" last_error="" vacant_since=""
    local view="" members=""
    trap '' PIPE # A closed session is reopened.
    while :; do
        pause "$interval"
        read_phase
        if [[ $result != primary ]]; then
            [[ $result != nonprimary || $scheduler_state != ON ]] ||
                ! run_events_sql "SET GLOBAL event_scheduler = OFF;" || scheduler_state=OFF
            interval=0.25
            [[ $result == nonprimary || -z $events_in ]] || close_events_session
            continue
        fi
        read_note "$run_dir/epoch"
        if [[ $result != "$known_epoch" ]]; then
            known_epoch=$result scheduler_state=OFF
            close_events_session
            load_scheduler_setting
        fi
        coordinate_events
    done
}

# Sets scheduler_setting, and also `configured` if that value applies. The configured value applies when it
# has changed, and when the whole cluster starts, which resets a manual setting.
load_scheduler_setting() {
    local result
    read_note "$run_dir/scheduler" OFF
    scheduler_setting=$result configured=""
    read_note "$keep_dir/scheduler" "$scheduler_setting"
    [[ $result == "$scheduler_setting" ]] || configured=$scheduler_setting
    read_note "$run_dir/phase"
    [[ $result != bootstrapping ]] || configured=$scheduler_setting
    note "$keep_dir/scheduler" "$scheduler_setting"
}

# Runs one poll. The register is created only once events are enabled.
coordinate_events() {
    interval=5
    if [[ ! -e $data_dir/mysql/${register#*.}.ibd ]]; then
        # A new register starts switched on. A stale OFF would undo the manual switch that created it.
        configured=""
        if [[ $scheduler_setting != ON ]]; then # Events were never enabled, so an occasional check is enough.
            [[ $scheduler_setting != DISABLED ]] && is_scheduler_on || return 0
            scheduler_setting=ON scheduler_state=ON
        fi
        run_events_sql "$(create_register_sql)" || return 0
    fi
    interval=0.5
    apply_register
}

# Returns 0 if event_scheduler is ON. A fresh OFF from the health poll (scheduler_seen) saves the query.
is_scheduler_on() {
    local result client
    read_note "$run_dir/scheduler_seen"
    [[ $result != OFF ]] || ! was_just_synced || return 1
    client=$(program mariadb mysql) || return 1
    [[ $(timeout 4 "$client" --defaults-file="$run_dir/monitor.cnf" --connect-timeout=2 -NBe \
        'SELECT @@global.event_scheduler' 2>/dev/null) == ON ]]
}

# Reads the register and acts on it. act_on_event_role and the functions that it calls share these locals:
#   runner, wanted   the member that runs the events, and an older member that wants to take over
#   switch           1 if the scheduler is switched on for the cluster, otherwise 0
#   unapplied        the number of events whose status here differs from the register's
#   role             what this member must do (choose_event_role)
apply_register() {
    local line actual_state="" runner="" switch="" wanted="" unapplied=0 role record_starts=""
    [[ $scheduler_state != ON ]] || record_starts=$record_starts_sql
    run_events_sql "$record_statuses_sql $record_starts $read_register_sql" || return 0
    while IFS=$'\t' read -r line actual_state runner switch wanted unapplied; do
        [[ $line != register ]] || break
    done <<<"$answer"
    [[ $line == register ]] || { run_events_sql "$(create_register_sql)"; return; }
    load_view_members
    if [[ -e $read_only_table ]]; then
        [[ $scheduler_state == OFF ]] || stop_events
    elif [[ -n $configured ]]; then
        ! run_events_sql "$(switch_scheduler_sql "$configured")" || configured=""
    elif [[ $actual_state == DISABLED ]]; then
        interval=5
    elif [[ $actual_state != "$scheduler_state" ]]; then
        say "event_scheduler was set to $actual_state manually; applying that to the whole cluster"
        ! run_events_sql "SET GLOBAL event_scheduler = OFF; $(switch_scheduler_sql "$actual_state")" ||
            scheduler_state=OFF
    elif [[ -e $handover_file ]]; then
        if [[ $runner == "$GALERA_MEMBER" ]]; then hand_events_to -; else rm -f "$runner_file"; fi
    else
        act_on_event_role
    fi
}

# The cases are SWITCH-ROLE: 1 if the cluster's scheduler is on, and the result of choose_event_role.
act_on_event_role() {
    if has_single_writer; then follow_writer "$runner"; else choose_event_role "$runner" "$wanted" "$members"; fi
    [[ $role == claim* ]] || vacant_since=""
    case $switch-$role in
    1-run) run_events ;;
    0-run) role=others ;;
    ?-give*) hand_events_to "${role#give }" ;;
    1-want) run_events_sql "REPLACE INTO $register VALUES ('', 'wanted', '$GALERA_MEMBER', UNIX_TIMESTAMP(), 0);" ;;
    1-claim*)
        : "${vacant_since:=$SECONDS}"
        ((SECONDS - vacant_since < ${role#claim })) || claim_events "$runner"
        ;;
    esac
    # Another member may have taken over while this one was away.
    [[ $role == run || $scheduler_state == OFF ]] || stop_events
    ((!unapplied)) || run_events_sql "$(alter_events as-registered) $snapshot_register_sql"
}

# Sets members to the names in the current view, oldest first.
load_view_members() {
    local result
    read_note "$run_dir/view_now"
    [[ $result != "$view" ]] || return 0
    view=$result
    members=$(members_by_age "${view#* }" | cut -d ' ' -f 1 | paste -sd ' ')
}

# Sets role to "run", "give NAME", "want", "claim SECONDS" or "others". The runner should be the writer, so
# that events and clients write on the same member. Live members hand the role over. If the runner is gone,
# the oldest member claims it, or the next one if the oldest does not.
choose_event_role() { # RUNNER WANTED "NAME ..."
    local name rank=0 own_rank="" runner_rank="" wanted_rank=""
    for name in $3; do
        [[ $name != "$GALERA_MEMBER" ]] || own_rank=$rank
        [[ $name != "$1" ]] || runner_rank=$rank
        [[ $name != "$2" ]] || wanted_rank=$rank
        ((++rank))
    done
    role=others
    if [[ -z $own_rank ]]; then
        return
    elif [[ -z $runner_rank ]]; then
        role="claim $((own_rank * 2))"
        [[ $2 != "$GALERA_MEMBER" ]] || role="claim 0"
    elif ((runner_rank == own_rank)); then
        role=run
        [[ -z $wanted_rank ]] || ((wanted_rank >= own_rank)) || role="give $2"
    elif ((own_rank < runner_rank)) && { [[ -z $wanted_rank ]] || ((own_rank < wanted_rank)); }; then
        role=want
    fi
}

# Sets role like choose_event_role. An event runs as its definer, and so fails on any member but the writer.
follow_writer() { # RUNNER
    role=others
    if [[ ! -e $claim_file ]]; then
        [[ $1 != "$GALERA_MEMBER" ]] || role="give -"
    elif [[ $1 == "$GALERA_MEMBER" ]]; then
        role=run
    else
        role="claim 0" # The former writer is read-only, and stops its scheduler at its next poll.
    fi
}

# Switches the scheduler on as the runner. The events are disabled first, and act_on_event_role then enables
# them from the register, which starts those that fell due.
run_events() {
    set_runner_interval
    [[ $scheduler_state == OFF ]] || return 0
    run_events_sql "$(alter_events aside) $snapshot_events_sql $await_clock_sql SET GLOBAL event_scheduler = ON;" || return 0
    scheduler_state=ON unapplied=1
    note "$runner_file" yes
    say "This member now runs the cluster's events"
}

# Events start on the second, and run again if the runner dies before it has recorded the start. So poll just
# after each second, and once more in case the server was late: `interval` ends at the next x.04 s or x.3 s.
set_runner_interval() {
    local microseconds=$((10#${EPOCHREALTIME#*[.,]})) till=1040000
    ((microseconds >= 300000)) || till=300000
    ((microseconds >= 40000)) || till=40000
    printf -v interval '%d.%06d' "$(((till - microseconds) / 1000000))" "$(((till - microseconds) % 1000000))"
}

# Switches the scheduler off. Events that are running still finish.
stop_events() {
    run_events_sql "SET GLOBAL event_scheduler = OFF; $record_statuses_sql $record_starts_sql" || return 1
    scheduler_state=OFF
    rm -f "$runner_file"
}

# Makes MEMBER the runner. A stopping member passes "-": it then names a successor, and any other member can
# step in.
hand_events_to() { # MEMBER
    local next=-
    [[ $1 != - ]] || next=$(tr ' ' '\n' <<<"$members" | grep -vxF -m 1 "$GALERA_MEMBER")
    run_events_sql "SET GLOBAL event_scheduler = OFF; $record_statuses_sql $record_starts_sql
        REPLACE INTO $register VALUES ('', 'wanted', '$next', UNIX_TIMESTAMP(), 0);
        UPDATE $register SET status = '$1' WHERE db = '' AND name = 'runner';" || return 0
    scheduler_state=OFF
    rm -f "$runner_file"
    say "Handed the cluster's events over to another member"
}

# Takes over from a runner that has left. Of two concurrent claims, Galera commits only one.
claim_events() { # RUNNER
    run_events_sql "UPDATE $register SET status = '$GALERA_MEMBER' WHERE db = '' AND name = 'runner' AND status = '$1';
        DELETE FROM $register WHERE db = '' AND name = 'wanted';"
}

# Hands the events over before this member stops, so that the next runner continues at once.
hand_over_events() {
    [[ -e $runner_file ]] || return 0
    : >"$handover_file"
    wait_until 5 has_released_events || say "Could not hand the cluster's events over to another member"
}

has_released_events() { [[ ! -e $runner_file ]]; }
