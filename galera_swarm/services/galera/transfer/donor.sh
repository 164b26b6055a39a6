# shellcheck shell=bash
# This file handles state transfers that fail, on donors and on joiners. The rules have the numbers of "Failed
# transfers" in docs/internals/member-rules.md. donor_choice.sh chooses the donor.
#
# The rules read server_pid, the server's log, and these files in run_dir:
#   status   Galera's last notification: STATE IS_PRIMARY UUID
#   views    the recent views, newest first
#   gives    the address of this donor's joiner, or "-"; only this script writes it

# A joiner may be out of the view for this many seconds, since an eviction may be brief.
readonly joiner_gone_timeout=3
readonly stuck_donor_timeout=10 # A member may be a donor without a transfer for this many seconds.
readonly aborted_sst_timeout=10 # A joiner waits for this many seconds after its transfer was aborted.

# Sets result to the field `gives` of this member's answer to its peers:
#   -          it is not a donor
#   ADDRESS    it is the donor of the joiner at that address
#   nothing    it is in the donor state without a joiner, for example because it was desynced manually
read_served_joiner() { # PHASE
    read_note "$run_dir/status"
    if [[ $1 != primary || $result != donor* ]]; then
        result=-
        return
    fi
    read_note "$run_dir/gives" -
    if [[ $result == - ]]; then
        result=nothing
    fi
}

# ---- rule 1: a donor aborts a transfer whose joiner has left -----------------------------------------------

# The server knows only what the SST script reports, and the script waits for a connection for as long as a
# partition lasts, or forever if the joiner's address is gone. Meanwhile the donor serves no other joiner.

# Prints PID ADDRESS for each SST script that this server runs as a donor. It starts no process.
donor_transfers() {
    local process_dir line text
    local -a words
    for process_dir in /proc/[0-9]*; do
        { IFS= read -r line <"$process_dir/stat" && mapfile -d '' -t words <"$process_dir/cmdline"; } 2>/dev/null || continue
        line=${line##*) } # The line now begins with the state and the parent's PID.
        [[ ${line#* } == "$server_pid "* ]] || continue
        text=" ${words[*]} "
        text=${text//\'/}
        [[ $text =~ [\ /]wsrep_sst_[a-z0-9_-]+\ .*--role\ donor\  && $text =~ \ --address\ ([^ ]+)\  ]] || continue
        text=${BASH_REMATCH[1]##*@} text=${text%%/*}
        printf '%s %s\n' "${process_dir#/proc/}" "${text%:*}"
    done
}

# Looks ADDRESS up in the recent views on stdin, newest first. It prints the member's id if it is in the
# current view, "gone" if only in an earlier one, and nothing if in none, which means that the user has set
# wsrep_sst_receive_address.
member_id_at() { # ADDRESS
    local view entry found=""
    while IFS= read -r view; do
        for entry in ${view//,/ }; do
            [[ ${entry##*/} == "$1" || ${entry##*/} == "$1":* ]] || continue
            printf '%s' "${found:-${entry%%/*}}"
            return
        done
        found=gone
    done
}

# Runs apart from watch_server, which may be blocked waiting for a dead peer.
watch_donor_transfers() {
    local result current_joiner=""
    local -A joiner_of=() gone_since=() term_sent=() # The keys are the PIDs of the transfers.
    while kill -0 "$server_pid" 2>/dev/null; do
        read_note "$run_dir/status"
        if [[ $result != 'synced yes '* || -n $current_joiner ]]; then # A Synced member is not a donor.
            check_donor_transfers
        fi
        pause 1
    done
}

# Applies rule 1 to each transfer. It keeps the file `gives` current, and its copy in the caller's
# current_joiner.
check_donor_transfers() {
    local pid address joiner=""
    while read -r pid address; do
        joiner=$address
        abort_if_joiner_left "$pid" "$address" "$(member_id_at "$address" 2>/dev/null <"$run_dir/views")"
    done < <(donor_transfers)
    if [[ $joiner != "$current_joiner" ]]; then
        current_joiner=$joiner
        note "$run_dir/gives" "${joiner:--}"
    fi
}

# Rule 1. Aborts with TERM, and with KILL three seconds later. Between calls, watch_donor_transfers keeps:
#   joiner_of[PID]      the first holder of the address; a joiner that has restarted has another id
#   gone_since[PID]     when that joiner left the view
#   term_sent[PID]      set once TERM was sent
# HOLDER is the output of member_id_at.
abort_if_joiner_left() { # PID ADDRESS HOLDER
    local pid=$1 address=$2 holder=$3 seconds_gone
    if [[ -z $holder ]]; then
        return
    fi
    : "${joiner_of[$pid]:=$holder}"
    if [[ $holder != gone && $holder == "${joiner_of[$pid]}" ]]; then
        unset "gone_since[$pid]"
        return
    fi
    : "${gone_since[$pid]:=$SECONDS}"
    seconds_gone=$((SECONDS - gone_since[$pid]))
    if ((seconds_gone >= joiner_gone_timeout)) && [[ -z ${term_sent[$pid]-} ]]; then
        say "The joiner at $address has left the view; cancelling its state transfer"
        term_sent[$pid]=yes
        abort_donor_transfer "$pid" TERM
    elif ((seconds_gone >= 2 * joiner_gone_timeout)); then
        abort_donor_transfer "$pid" KILL
    fi
}

# Signals the processes that the script waits for, not the script, so that it cleans up and reports the
# failure. The server then releases everything that it held for the transfer.
abort_donor_transfer() { # PID SIGNAL
    local -a waited_for=()
    mapfile -t waited_for < <(with_descendants <<<"$1" | leaf_processes)
    ((${#waited_for[@]} == 0)) || kill "-$2" "${waited_for[@]}" 2>/dev/null
}

# Prints those PIDs on stdin that are not the parent of another in the list.
leaf_processes() {
    local pid line
    local -A all=()
    while read -r pid; do
        all[$pid]=yes
    done
    for pid in "${!all[@]}"; do
        { IFS= read -r line <"/proc/$pid/stat"; } 2>/dev/null || { unset "all[$pid]" && continue; }
        line=${line##*) } line=${line#* }
        [[ -z ${all[${line%% *}]-} ]] || all[${line%% *}]=parent
    done
    for pid in "${!all[@]}"; do
        [[ ${all[$pid]} == parent ]] || printf '%s\n' "$pid"
    done
}

# ---- rule 2: a donor without a joiner restarts its server --------------------------------------------------

# Galera counts each reason for a desync separately (the transfer, and its backup's lock), and the donor
# notifies the group as each ends. Notifications that were impossible without quorum are sent later, but only
# one for all of them (gcs_join and need_to_join in Galera's gcs.cpp). The member then stays a donor until it
# leaves the group. Between calls, watch_server keeps stuck_since, which is 0 unless this member is a donor
# without a joiner.
check_stuck_donor() {
    if ! is_donor_without_joiner; then
        stuck_since=0
        return
    fi
    if ((stuck_since == 0)); then
        stuck_since=$SECONDS
    fi
    if is_turn_to_restart "$stuck_since" && is_stuck_donor && can_leave; then
        say "This member is still a donor although it has no joiner; restarting the server"
        drain
        stop_for_election
    fi
}

is_donor_without_joiner() {
    local result
    read_note "$run_dir/status"
    if [[ $result != @(donor|joined)' yes '* ]]; then
        return 1
    fi
    read_note "$run_dir/gives" -
    [[ $result == - ]]
}

# A member waits four seconds longer for each older member, so that two donors do not restart together.
is_turn_to_restart() { # STUCK_SINCE
    local since=$1 older_count=0 name
    if ((SECONDS - since < stuck_donor_timeout)); then
        return 1
    fi
    while read -r name _ && [[ $name != "$GALERA_MEMBER" ]]; do
        older_count=$((older_count + 1))
    done < <(members_by_age "$(current_view)")
    ((SECONDS - since >= stuck_donor_timeout + 4 * older_count))
}

# Returns 0 if the server is in the donor state, other than through wsrep_desync or a lock that pauses the
# provider (FLUSH TABLES WITH READ LOCK, a backup, DDL under RSU). A donor that catches up has that state too,
# but a queue.
is_stuck_donor() { is_idle_in_donor_state && ! is_provider_paused; }

is_idle_in_donor_state() {
    local client values
    client=$(program mariadb mysql) || return 1
    values=$(timeout 4 "$client" --defaults-file="$run_dir/monitor.cnf" --connect-timeout=2 -NBe \
        "SHOW GLOBAL STATUS LIKE 'wsrep_local_recv_queue';
        SHOW GLOBAL STATUS LIKE 'wsrep_local_state'; SELECT @@global.wsrep_desync" 2>/dev/null)
    [[ $values == *$'\t0\n'*$'\t2\n0' ]] # It has no queue, its state is 2 (donor), and wsrep_desync is off.
}

is_provider_paused() {
    local last pausing='Desyncing and pausing|WSREP[]:]* pause$|Provider paused at [0-9a-f]{8}-'
    last=$(grep -oE "$pausing|resuming provider at" "$log_file" | tail -n 1)
    [[ -n $last && $last != resuming* ]]
}

# A member that serves clients may leave only if all others in the view do, with none joining or leaving.
can_leave() {
    local address
    if [[ $(noted "$run_dir/status") == joined* ]]; then
        # It serves nobody, and its joiner may wait until it leaves. A member outside the view may be
        # restarting, but cannot return unless another member is Primary.
        ! has_peer_outside_view || no_peer_is_primary
        return
    elif has_peer_outside_view; then
        return 1 # Another member may be restarting.
    fi
    while read -r _ address; do
        if [[ $(status_of "$address" /) != 200 ]]; then # 404 means that it is draining.
            return 1
        fi
    done < <(other_members)
    [[ -n $(other_members) ]]
}

# Returns 1 if no peer answers, since their state is unknown then.
no_peer_is_primary() {
    local answers
    answers=$(query_all_peers)
    [[ -n $answers && $answers != *' phase=primary '* ]]
}

# ---- rule 3: a joiner that keeps failing waits between attempts --------------------------------------------

# This is called after the server has exited. A join counts as failed if it reached the cluster, but neither
# finished (was_primary) nor was cancelled by this member (step_down). ACTION is the verdict that started the
# server.
count_failed_transfer() { # ACTION
    local count
    if [[ $1 == join && ! -e $run_dir/was_primary && ! -s $run_dir/step_down ]] && has_reached_primary; then
        read -r count _ <<<"$(noted "$sst_failures_file")"
        note "$sst_failures_file" "$((count + 1)) $EPOCHSECONDS"
    fi
}

# Returns 1 and sets verdict and action if the member must wait. A parked member still votes.
may_retry_transfer() {
    local count failed_at
    read -r count failed_at <<<"$(noted "$sst_failures_file")"
    if ! must_back_off "$count" "$failed_at" "$EPOCHSECONDS"; then
        return 0
    fi
    action=park
    verdict=$'verdict=park\ncode=sst-backoff\nreason=its state transfer failed '"$count times in a row"
    verdict+=$'\nuntil=a delay of at most 8 minutes has passed'
    return 1
}

# Rule 3. Each attempt loads a donor. From the third failure on, the delay is 30 s, doubling up to 8 minutes.
must_back_off() { # FAILURES TIME_OF_THE_LAST NOW
    local failures=$1 failed_at=$2 now=$3 delay=480
    if ((failures < 3)); then
        return 1
    elif ((failures < 7)); then
        delay=$((30 * 2 ** (failures - 3)))
    fi
    ((now >= failed_at && now < failed_at + delay)) # A clock that was set back ends the delay.
}

# ---- rule 4: a joiner whose transfer was aborted joins again -----------------------------------------------

# Between calls, watch_server keeps aborted_since, which is 0 unless the transfer was aborted.
check_aborted_transfer() {
    if ! is_transfer_aborted; then
        aborted_since=0
        return
    fi
    ((aborted_since)) || aborted_since=$SECONDS
    ((SECONDS - aborted_since >= aborted_sst_timeout)) || return 0
    join_again "This member dropped out of the view during its state transfer"
    return 1
}

# The SST script of a joiner that was cut off may wait for data for ever.
is_transfer_aborted() {
    local changes
    changes=$(state_changes)
    if [[ $changes == *'JOINER -> OPEN'*'OPEN -> PRIMARY' ]]; then
        # The others went on without this member. Its server requests a new transfer only when that script has
        # ended.
        return 0
    elif [[ $changes == *'OPEN -> JOINER' ]]; then
        # Nobody had a quorum, so the transfer may have survived. If a donor that was cut off reports a
        # failure, Galera no longer knows that this member is its joiner (gcs_group_handle_join_msg).
        sed -n '/JOINER -> OPEN/,$p' "$log_file" | grep -aF '(left the group) failed' >/dev/null
    else
        return 1
    fi
}
