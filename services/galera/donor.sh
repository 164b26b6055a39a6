# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# The donor's side of state transfers. The server knows only what the SST script reports, and the script waits for a
# connection for as long as a partition lasts, or forever if the joiner's address is gone. Meanwhile the donor serves
# no other joiner. So a transfer is aborted when its joiner has left the view, and never because it is slow.

readonly patience_gone=3 # seconds that a joiner may be out of the view, since an eviction may be brief
readonly patience_stranded=10 # seconds as a donor without a transfer

# Prints PID ADDRESS for each SST script that this server runs as a donor. Starts no process.
given_transfers() {
    local place line text
    local -a words
    for place in /proc/[0-9]*; do
        { IFS= read -r line <"$place/stat" && mapfile -d '' -t words <"$place/cmdline"; } 2>/dev/null || continue
        line=${line##*) } # now begins with the state and the parent's PID
        [[ ${line#* } == "$server_pid "* ]] || continue
        text=" ${words[*]} "
        text=${text//\'/}
        [[ $text =~ [\ /]wsrep_sst_[a-z0-9_-]+\ .*--role\ donor\  && $text =~ \ --address\ ([^ ]+)\  ]] || continue
        text=${BASH_REMATCH[1]##*@} text=${text%%/*}
        printf '%s %s\n' "${place#/proc/}" "${text%:*}"
    done
}

# Looks ADDRESS up in the recent views, newest first. Prints the member's id if it is in the current view, "gone" if
# only in an earlier one, and nothing if in none, which means that the user has set wsrep_sst_receive_address.
holder_of() { # ADDRESS  (views on stdin)
    local view one found=""
    while IFS= read -r view; do
        for one in ${view//,/ }; do
            [[ ${one##*/} == "$1" || ${one##*/} == "$1":* ]] || continue
            printf '%s' "${found:-${one%%/*}}"
            return
        done
        found=gone
    done
}

# Runs apart from watch_server, which may be blocked waiting for a dead peer.
watch_given_transfers() {
    local result gives_to=""
    local -A joiner_of=() gone_since=() asked_to_end=() # by the PID of the transfer
    while kill -0 "$server_pid" 2>/dev/null; do
        read_note "$run_dir/status"
        [[ $result == 'synced yes '* && -z $gives_to ]] || consider_given_transfers # Synced: not a donor
        pause 1
    done
}

# Aborts transfers whose joiner has left the view: with TERM, and with KILL three seconds later.
consider_given_transfers() {
    local pid address holder given="" out
    while read -r pid address; do
        given=$address
        holder=$(holder_of "$address" 2>/dev/null <"$run_dir/views")
        [[ -n $holder ]] || continue
        : "${joiner_of[$pid]:=$holder}"
        if [[ $holder != gone && $holder == "${joiner_of[$pid]}" ]]; then
            unset "gone_since[$pid]"
            continue
        fi
        : "${gone_since[$pid]:=$SECONDS}"
        out=$((SECONDS - gone_since[$pid]))
        if ((out >= patience_gone)) && [[ -z ${asked_to_end[$pid]-} ]]; then
            say "The joiner at $address has left the view; cancelling its state transfer"
            asked_to_end[$pid]=yes
            end_given_transfer "$pid" TERM
        elif ((out >= 2 * patience_gone)); then
            end_given_transfer "$pid" KILL
        fi
    done < <(given_transfers)
    [[ $given == "$gives_to" ]] || { gives_to=$given && note "$run_dir/gives" "${given:--}"; }
}

# Signals the processes that the script waits for, not the script, so that it cleans up and reports the failure. The
# server then releases everything that it held for the transfer.
end_given_transfer() { # PID SIGNAL
    local -a waited_for=()
    mapfile -t waited_for < <(with_descendants <<<"$1" | childless)
    ((${#waited_for[@]} == 0)) || kill "-$2" "${waited_for[@]}" 2>/dev/null
}

childless() { # (PIDs on stdin) -> the PIDs that are not the parent of another in the list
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

# ---- a donor without a joiner --------------------------------------------------------------------------------------------

# Galera counts each reason for a desync separately (the transfer, and its backup's lock), and the donor notifies the
# group as each ends. Notifications that were impossible without quorum are sent later, but only one for all of them
# (gcs_join and need_to_join in Galera's gcs.cpp). The member then stays a donor until it leaves the group.
consider_stranding() {
    local result place=0 name
    if ! { read_note "$run_dir/status" && [[ $result == @(donor|joined)' yes '* ]] && read_note "$run_dir/gives" - && [[ $result == - ]]; }; then
        stranded_since=0
        return
    fi
    ((stranded_since)) || stranded_since=$SECONDS
    ((SECONDS - stranded_since >= patience_stranded)) || return 0
    while read -r name _; do # stagger the restarts by seniority
        [[ $name != "$GALERA_MEMBER" ]] || break
        ((place += 1))
    done < <(by_seniority "$(view_now)")
    ((SECONDS - stranded_since >= patience_stranded + 4 * place)) && is_stranded && can_leave || return 0
    say "This member is still a donor although it has no joiner; restarting the server"
    drain
    leave_to_vote
}

# Is the server in the donor state, other than through wsrep_desync or a lock that pauses the provider (FLUSH TABLES
# WITH READ LOCK, a backup, DDL under RSU)? A donor that catches up has that state too, but a queue.
is_stranded() {
    local client
    client=$(program mariadb mysql) || return 1
    [[ $(timeout 4 "$client" --defaults-file="$run_dir/monitor.cnf" --connect-timeout=2 -NBe "SHOW GLOBAL STATUS LIKE 'wsrep_local_recv_queue';
        SHOW GLOBAL STATUS LIKE 'wsrep_local_state'; SELECT @@global.wsrep_desync" 2>/dev/null) == *$'\t0\n'*$'\t2\n0' ]] &&
        [[ $(grep -oE 'Desyncing and pausing|WSREP[]:]* pause$|Provider paused at [0-9a-f]{8}-|resuming provider at' \
            "$log_file" | tail -n 1) == @(|resuming*) ]]
}

# A member that serves clients may leave only if all others in the view do, with none joining or leaving.
can_leave() {
    local address
    ! somebody_is_outside || return 1 # another member may be restarting
    [[ $(noted "$run_dir/status") != joined* ]] || return 0 # it serves nobody, and its joiner may wait until it leaves
    while read -r _ address; do
        [[ $(status_of "$address" /) == 200 ]] || return 1 # 404 means that it is draining
    done < <(others)
    [[ -n $(others) ]]
}

# ---- a joiner that keeps failing -----------------------------------------------------------------------------------------

count_failed_transfer() { # after the server has exited
    local count
    [[ $action == join && ! -e $run_dir/was_primary && ! -s $run_dir/step_down ]] && met_primary || return 0
    read -r count _ <<<"$(noted "$failed_transfers")"
    note "$failed_transfers" "$((count + 1)) $EPOCHSECONDS"
}

# Each attempt loads a donor. From the third failure on, the member waits 30 s, doubling up to 8 minutes; it still votes.
may_retry_transfer() { # otherwise sets verdict
    local count at
    read -r count at <<<"$(noted "$failed_transfers")"
    ((count >= 3 && EPOCHSECONDS >= at && EPOCHSECONDS - at < 30 << (count < 7 ? count - 3 : 4))) || return 0
    verdict=$'verdict=park\ncode=sst-backoff\nreason=its state transfer failed '"$count times in a row"
    verdict+=$'\nuntil=a delay of at most 8 minutes has passed' action=park
    return 1
}

# ---- the choice of a donor -----------------------------------------------------------------------------------------------

# Prints wsrep_sst_donor for a joiner: all Primary members but one, so that they are never all donors at once. Busy
# donors stay in the list, and Galera waits for them: an empty name means any member, unless an earlier entry is
# merely busy or the list ends in a comma. So the spare member donates only when the others are gone. Members that
# were desynced manually are not waited for, since that may last forever. The spare is the writer if possible,
# because a donor commits nothing while its table definitions are copied.
# A server of a newer release series cannot donate to this one; if there is any, only eligible members are listed.
# Free members in the joiner's own segment are listed alone, since Galera picks any entry for an IST. They include the
# spare, unless there are enough joiners to occupy every free member.
donor_list() { # (answers on stdin)
    local result line member own theirs busy="" free="" older="" primaries="" spare asked="" anybody=yes
    local near=" " nearby="" unoccupied=-1 writer=""
    read_server_line
    own=$result
    while IFS= read -r line; do
        [[ $line == *' phase=primary '* ]] || { unoccupied=$((unoccupied - 1)) && continue; }
        read_field "$line" member
        member=$result
        read_field "$line" line
        theirs=${result:--}
        if [[ $own != - && $theirs != - ]] && ((theirs > own)); then
            anybody=""
            continue
        fi
        primaries+="$member,"
        [[ $line != *" segment=${GALERA_SEGMENT:--} "* ]] || near+="$member "
        read_field "$line" gives
        case ${result:--} in
        -)
            if [[ $theirs == "$own" ]]; then free+="$member "; else older+="$member "; fi
            [[ $line != *' writer=yes '* ]] || writer="$member "
            unoccupied=$((unoccupied + 1))
            ;;
        nothing) ;;
        *) busy+="$member " ;;
        esac
    done < <(LC_ALL=C sort -k 2,2)
    spare=$older$writer$free$busy spare=${spare%% *}
    for member in $free$older$busy; do
        [[ $member == "$spare" ]] || asked+="$member,"
    done
    for member in $free$older; do
        [[ $near != *" $member "* || ($member == "$spare" && $unoccupied -lt 1) ]] || nearby+="$member,"
    done
    [[ $nearby != *,*, ]] || nearby=,$nearby nearby=${nearby/,"${writer% }",/,} nearby=${nearby#,} # without the writer
    asked=${nearby:-$asked}
    if [[ -z $anybody ]]; then
        asked=${asked:-$primaries}
        printf '%s' "${asked%,}"
    elif [[ -n $asked ]]; then printf '%s,%s' "$asked" "${asked%%,*}"; else printf '%s' "$primaries"; fi
}

read_given() { # PHASE; the address of this donor's joiner; "nothing" if it has none; "-" if it is no donor
    [[ $1 == primary ]] && read_note "$run_dir/status" && [[ $result == donor* ]] || { result=- && return; }
    read_note "$run_dir/gives" -
    [[ $result != - ]] || result=nothing
}
