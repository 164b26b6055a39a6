# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# Runs each event (CREATE EVENT) on one member, once per due time. By default, an event runs on every member whose
# data came with it; a new event runs only on the member that received the statement, and stops when that member is
# lost.
#
# So event_scheduler is on at one member only, the runner, and the setting acts as a switch for the whole cluster: the
# configured value, until somebody sets it manually. Members coordinate through a table, the register (register.sh).
# The runner records there which events it has started, and its successor at once starts whatever fell due since.

readonly runs_events=$run_dir/runs-events leaves_events=$run_dir/leaves-events

# ---- before a server starts ------------------------------------------------------------------------------------------

# The server starts with the scheduler off, since its data may come from another member. Saves the configured value.
scheduler_option() {
    local server wished=$scheduler_unset
    if grep -rqsi event "$config_dir"; then # only then ask the server, which knows every spelling
        server=$(program mariadbd mysqld) || return 0
        wished=$(as_mysql "$server" --defaults-file="$run_dir/my.cnf" --verbose --help 2>/dev/null |
            awk '$1 == "event-scheduler" { print $2 }')
    fi
    rm -f "$runs_events" "$leaves_events"
    note "$run_dir/scheduler" "${wished:-OFF}"
    [[ $wished != ON ]] || printf -- --event-scheduler=OFF
}

# ---- while the server runs -------------------------------------------------------------------------------------------

keep_events() {
    local result start="" known=OFF wished=OFF configured="" pace=1 asked=0 answer="" from="" into="" trouble="" free_since=""
    local view="" members=""
    trap '' PIPE # a closed session is reopened
    while :; do
        pause "$pace"
        read_phase
        if [[ $result != primary ]]; then
            [[ $result != nonprimary || $known != ON ]] || ! ask_server "SET GLOBAL event_scheduler = OFF;" || known=OFF
            pace=0.25
            [[ $result == nonprimary || -z $into ]] || end_session
            continue
        fi
        read_note "$run_dir/epoch"
        if [[ $result != "$start" ]]; then
            start=$result known=OFF
            end_session
            see_configuration
        fi
        look_after_events
    done
}

# The configured value applies when it has changed, and when the whole cluster starts, which resets a manual setting.
see_configuration() { # sets wished, and configured if that value applies
    local result
    read_note "$run_dir/scheduler" OFF
    wished=$result configured=""
    read_note "$keep_dir/scheduler" "$wished"
    [[ $result == "$wished" ]] || configured=$wished
    read_note "$run_dir/phase"
    [[ $result != bootstrapping ]] || configured=$wished
    note "$keep_dir/scheduler" "$wished"
}

look_after_events() {
    pace=5
    if [[ ! -e $data_dir/mysql/${register#*.}.ibd ]]; then
        configured="" # a new register starts switched on; a stale OFF would undo the manual switch that created it
        if [[ $wished != ON ]]; then # events were never enabled: only check occasionally
            [[ $wished != DISABLED ]] && is_switched_on || return 0
            wished=ON known=ON
        fi
        if ! all_know_events; then # older members still run their own, so do the same
            pace=1
            [[ $known == ON ]] || ! ask_server "SET GLOBAL event_scheduler = ON;" || known=ON
            return
        fi
        ask_server "$(make_register)" || return 0
    fi
    pace=0.5
    follow_register
}

is_switched_on() {
    local result client
    read_note "$run_dir/scheduler_seen"
    [[ $result != OFF ]] || ! was_just_synced || return 1
    client=$(program mariadb mysql) || return 1
    [[ $(timeout 4 "$client" --defaults-file="$run_dir/monitor.cnf" --connect-timeout=2 -NBe \
        'SELECT @@global.event_scheduler' 2>/dev/null) == ON ]]
}

# Members with older scripts run whatever is enabled on them. They do not know /events, and answer it like /.
all_know_events() {
    local address
    while read -r _ address; do
        [[ $(status_of "$address" /events) == 202 ]] || return 1
    done < <(others)
}

follow_register() {
    local line now="" runner="" switch="" wanted="" undone=0 turn begun=""
    [[ $known != ON ]] || begun=$register_begun
    ask_server "$register_statuses $begun $read_register" || return 0
    while IFS=$'\t' read -r line now runner switch wanted undone; do
        [[ $line != register ]] || break
    done <<<"$answer"
    [[ $line == register ]] || { ask_server "$(make_register)"; return; }
    see_view
    if [[ -e $read_only_table ]]; then
        [[ $known == OFF ]] || stop_events
    elif [[ -n $configured ]]; then
        ! ask_server "$(switch_scheduler "$configured")" || configured=""
    elif [[ $now == DISABLED ]]; then
        pace=5
    elif [[ $now != "$known" ]]; then
        say "event_scheduler was set to $now manually; applying that to the whole cluster"
        ! ask_server "SET GLOBAL event_scheduler = OFF; $(switch_scheduler "$now")" || known=OFF
    elif [[ -e $leaves_events ]]; then
        if [[ $runner == "$GALERA_MEMBER" ]]; then give_events_to -; else rm -f "$runs_events"; fi
    else
        take_turn
    fi
}

take_turn() {
    events_turn "$runner" "$wanted" "$members"
    [[ $turn == claim* ]] || free_since=""
    case $switch-$turn in
    1-run) run_events ;;
    0-run) turn=others ;;
    ?-give*) give_events_to "${turn#give }" ;;
    1-want) ask_server "REPLACE INTO $register VALUES ('', 'wanted', '$GALERA_MEMBER', UNIX_TIMESTAMP(), 0);" ;;
    1-claim*)
        : "${free_since:=$SECONDS}"
        ((SECONDS - free_since < ${turn#claim })) || claim_events "$runner"
        ;;
    esac
    [[ $turn == run || $known == OFF ]] || stop_events # it was away, and another member took over
    ((!undone)) || ask_server "$(alter_events as-registered) $see_registered"
}

see_view() { # sets members: their names, oldest first
    local result
    read_note "$run_dir/view_now"
    [[ $result != "$view" ]] || return 0
    view=$result
    members=$(by_seniority "${view#* }" | cut -d ' ' -f 1 | paste -sd ' ')
}

# Chooses the runner: the writer, so that events and clients write on the same member. Live members hand the role
# over; if the runner is gone, the oldest member claims it, or the next one if the oldest does not.
events_turn() { # RUNNER WANTED "NAME ..."; sets turn: run | give NAME | want | claim SECONDS | others
    local name place=0 mine="" runners="" wanteds=""
    for name in $3; do
        [[ $name != "$GALERA_MEMBER" ]] || mine=$place
        [[ $name != "$1" ]] || runners=$place
        [[ $name != "$2" ]] || wanteds=$place
        ((++place))
    done
    turn=others
    if [[ -z $mine ]]; then
        return
    elif [[ -z $runners ]]; then
        turn="claim $((mine * 2))"
        [[ $2 != "$GALERA_MEMBER" ]] || turn="claim 0"
    elif ((runners == mine)); then
        turn=run
        [[ -z $wanteds ]] || ((wanteds >= mine)) || turn="give $2"
    elif ((mine < runners)) && { [[ -z $wanteds ]] || ((mine < wanteds)); }; then
        turn=want
    fi
}

run_events() {
    set_runners_pace
    [[ $known == OFF ]] || return 0
    ask_server "$(alter_events aside) $see_events $await_clock SET GLOBAL event_scheduler = ON;" || return 0
    known=ON undone=1
    note "$runs_events" yes
    say "This member now runs the cluster's events"
}

# Events start on the second, and run again if the runner dies before it has recorded the start. So poll just after
# each second, and once more in case the server was late.
set_runners_pace() {
    local microseconds=$((10#${EPOCHREALTIME#*[.,]})) till=1040000
    ((microseconds >= 300000)) || till=300000
    ((microseconds >= 40000)) || till=40000
    printf -v pace '%d.%06d' "$(((till - microseconds) / 1000000))" "$(((till - microseconds) % 1000000))"
}

stop_events() { # running events still finish
    ask_server "SET GLOBAL event_scheduler = OFF; $register_statuses $register_begun" || return 1
    known=OFF
    rm -f "$runs_events"
}

give_events_to() { # MEMBER, or - when stopping: then a successor is named, and any other can step in
    local next=-
    [[ $1 != - ]] || next=$(tr ' ' '\n' <<<"$members" | grep -vxF -m 1 "$GALERA_MEMBER")
    ask_server "SET GLOBAL event_scheduler = OFF; $register_statuses $register_begun
        REPLACE INTO $register VALUES ('', 'wanted', '$next', UNIX_TIMESTAMP(), 0);
        UPDATE $register SET status = '$1' WHERE db = '' AND name = 'runner';" || return 0
    known=OFF
    rm -f "$runs_events"
    say "Handed the cluster's events over to another member"
}

claim_events() { # the departed RUNNER; of two concurrent claims, Galera commits only one
    ask_server "UPDATE $register SET status = '$GALERA_MEMBER' WHERE db = '' AND name = 'runner' AND status = '$1';
        DELETE FROM $register WHERE db = '' AND name = 'wanted';"
}

# Hands the events over before this member stops, so that the next runner continues at once.
leave_events() {
    [[ -e $runs_events ]] || return 0
    : >"$leaves_events"
    await_limit 5 events_left || say "Could not hand the cluster's events over to another member"
}

events_left() { [[ ! -e $runs_events ]]; }
