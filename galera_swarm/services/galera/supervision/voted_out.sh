# shellcheck shell=bash
# A member that loses Galera's inconsistency vote leaves the cluster, and an SST overwrites its data. That
# data may hold changes that were acknowledged and that no other member has, so the event is recorded and the
# data is moved aside first. So is other data that is not shown to be contained in the cluster's. A check that
# forbids the join puts its reason into `verdict`, the entrypoint's decision, and the member then waits.
#
# $keep_dir/voted-out/TIME/ holds:
#   event         POSITION, VOTES and STATEMENT, with tabs between them ("-" without a vote); it is missing
#                 after `galera-swarm resync`
#   pending       until the data has been dealt with
#   data/         the old data directory; or `not-kept`, with the reason
#   acknowledged  by the operator
#
# From member.sh: `note` writes a state file and `noted` prints its first line. State files are in memory
# (run_dir) or in the volume (keep_dir).

readonly voted_out_dir=$keep_dir/voted-out resync_file=$keep_dir/operator/resync
# This file holds the donor that a resync named. It stays until this member is Primary: after a failed SST,
# another donor would deliver the very data that the operator has rejected.
readonly donor_file=$keep_dir/operator/donor

# Searches the log for the messages of replicator_smm.cpp, and for that of wsrep-lib after a failed commit.
is_inconsistency_logged() {
    local verdicts='(Inconsistency detected|Vote 0 .* is inconsistent|Failed to (vote on|apply write set)|Got negative vote|Node consistency compromi|[^ ]* ?Reversing history)'
    local time_and_thread='[0-9][-0-9:.TZ+ ]*' # The log also quotes statements, which can span lines.
    grep -qsaE "^$time_and_thread\[ERROR\][^:]*[]:] $verdicts" "$log_file" || died_before_verdict
}

# The server stores the position of a transaction that it failed to apply, and then waits for the vote. A kill
# or crash in between leaves no verdict, so the failure counts as a lost vote. The message is from
# wsrep_applier.cc. If the log is lost with the container, recover_state looks for the failed write set
# instead. The file died_at has the last polled seqno (save_last_poll). Only a failure after that seqno
# counts.
died_before_verdict() {
    local position=""
    { read -r _ position _ <"$run_dir/died_at"; } 2>/dev/null
    [[ $position =~ ^[0-9]+$ ]] && LC_ALL=C awk -v at="$position" '
        / apply failed: -?[0-9]+, seqno [0-9]+$/ && $NF + 0 > at + 0 { found = 1 }
        END { exit !found }' "$log_file"
}

# Keeps the last polled position if the server has failed.
save_last_poll() { # EXIT_STATUS
    (($1 == 0)) || [[ ! -e $run_dir/progress ]] || mv -f "$run_dir/progress" "$run_dir/died_at"
}

# The server's log is lost with the container, so its verdict is saved at once. The data's position has passed
# the transaction that failed, so an IST would silently leave it out. Galera guards against that with a zero
# UUID in grastate.dat, but only warns if it cannot write one, as on a full btrfs (saved_state.cpp). mark_file
# is in the data directory, and the next start reads it (state.sh).
mark_inconsistent() {
    if ! is_inconsistency_logged || [[ $(noted "$mark_file") == inconsistent ]]; then
        return 0
    fi
    if ! note_durably "$mark_file" inconsistent; then
        # This needs no space, and forces an SST even if the container ends. Until then, find_state reads the
        # log.
        rm -f "$data_dir/grastate.dat" && sync "$data_dir"
    fi
}

# Records an event if the server's log says that it has lost an inconsistency vote.
record_lost_vote() {
    local position votes statement
    mark_inconsistent
    position=$(grep -aE '\[ERROR\].*(is inconsistent with group|Inconsistent by consensus|Could not reach consensus)' "$log_file" |
        grep -aoE -m 1 "$uuid_pattern:[0-9]+" | head -n 1)
    [[ -n $position ]] && ! grep -qs "^$position"$'\t' "$voted_out_dir"/*/event || return 0
    votes=$(votes_on "$position" <"$log_file")
    statement=$(timeout 60 perl "$program_dir/write-set" "$data_dir/galera.cache" "${position#*:}" 2>/dev/null |
        iconv -c -f UTF-8 -t UTF-8 2>/dev/null)
    record_event "$position" "$votes" "$statement"
    report voted-out "Voted out of the cluster as inconsistent at $position ($votes): ${statement:-statement unknown}"
}

record_event() { # POSITION [VOTES STATEMENT]
    local record_dir=$voted_out_dir/$EPOCHSECONDS
    mkdir -p "$record_dir" 2>/dev/null || { rm -f "$keep_dir/reserve" && mkdir -p "$record_dir"; }
    note_durably "$record_dir/event" "$1"$'\t'"${2:--}"$'\t'"${3:--}" && note_durably "$record_dir/pending" yes
}

# Returns 0 if a record whose data has not been dealt with has that entry.
is_pending() { # ENTRY
    local pending
    for pending in "$voted_out_dir"/*/pending; do
        [[ ! -e ${pending%/*}/$1 ]] || return 0
    done
    return 1
}

# Sets must_keep_data if this member's data may hold writes that the cluster lacks, and the operator has not
# discarded it. If there is no room to keep that data, it sets verdict and returns 1.
may_overwrite() {
    must_keep_data=""
    [[ ($data == lost || $flaw == inconsistent) && $(noted "$keep_dir/operator/discard") != unusable ]] || return 0
    must_keep_data=yes
    ! has_room_for_copy || return 0
    verdict=$'verdict=park\ncode=no-room\nreason=this member may hold writes that the cluster lacks, and has no room to keep a copy'
    verdict+=$(room_left)$'\nuntil=you free some space, or delete the data with `galera-swarm discard` (discard unusable)'
    return 1
}

# Commits this member to keeping its data, whatever happens to the free space afterwards.
record_data_to_keep() {
    local pending
    [[ -n ${must_keep_data-} ]] || return 0
    is_pending event || record_event "${uuid/#-/$null_uuid}:${seqno/#-/-1}" || return 1
    for pending in "$voted_out_dir"/*/pending; do
        [[ ! -e ${pending%/*}/event ]] || break
    done
    mkdir -p "${pending%/*}/data" && sync "${pending%/*}"
}

# Prints the votes from the server's log on stdin, such as "galera-1: success, galera-2: error 1146".
votes_on() { # POSITION
    # This member's own success is not logged as a vote if the others had already decided.
    sed -nE -e "s/.*Vote 0 \(success\) on $1 .*/$GALERA_MEMBER Success/p" \
        -e "s/.*Member [0-9]+\(([A-Za-z0-9._-]+)\) (initiates|responds to) vote on $1,[0-9a-f]+:/\1 /p" |
        LC_ALL=C awk '{
        codes = ""
        for (n = 2; n < NF; n++) if ($n == "Error_code:") codes = codes " " ($(n + 1) + 0)
        print $1 ": " ($2 == "Success" ? "success" : "error" codes) }' | LC_ALL=C sort -u | paste -sd, | sed 's/,/, /g'
}

# Sets wanted_donor, which is empty if any member may donate. If that donor is not Primary, it sets verdict
# and returns 1. Galera would abort a joiner whose only donor is not in the component, after the data has been
# moved aside.
has_wanted_donor() {
    wanted_donor=$(noted "$resync_file")
    [[ -e $resync_file ]] || wanted_donor=$(noted "$donor_file")
    [[ -n $wanted_donor ]] || return 0
    [[ $(grep -F " member=$wanted_donor " "$run_dir/answers") != *' phase=primary '* ]] || return 0
    action=park
    verdict=$'verdict=park\ncode=donor-missing\nreason='"its resync must copy from $wanted_donor,"
    verdict+=$' which is not Primary\nuntil=that member is back, or `galera-swarm resync` names another donor'
    return 1
}

# Starts a requested resync, or returns 1 if there is none. This is called only when joining a Primary
# component, so that a resync never discards the only copy.
take_resync_request() {
    local record_dir=$voted_out_dir/$EPOCHSECONDS
    [[ -e $resync_file ]] && note_durably "$donor_file" "$(noted "$resync_file")" &&
        mkdir -p "$record_dir" && mv -f "$resync_file" "$record_dir/pending"
}

# Runs before an SST, once the data is marked as discarded, so that an interrupted move resumes at the next
# start.
move_data_aside() {
    local pending record_dir
    for pending in "$voted_out_dir"/*/pending; do
        [[ -e $pending && (-d ${pending%/*}/data || -e $data_dir/ibdata1) ]] || continue
        record_dir=${pending%/*}
        if [[ -d $record_dir/data ]] || { has_room_for_copy && mkdir "$record_dir/data"; }; then
            find_old_data -exec mv -t "$record_dir/data" {} + && chown mysql: "$record_dir/data" &&
                sync "$record_dir/data" "$data_dir" || return 1
            say "Moved the old data to $record_dir/data before the SST"
        else
            note "$record_dir/not-kept" "the volume had no room for a second copy"
            say "The volume has no room to keep the old data; the SST overwrites it, as the operator asked"
        fi
    done
}

# Runs find on the entries of the data directory that belong to the data.
find_old_data() { # FIND_ACTION...
    find "$data_dir" -mindepth 1 -maxdepth 1 ! -name .galera-swarm ! -name lost+found ! -name grastate.dat ! -name galera.cache \
        ! -name '*.pem' ! -path "$mark_file" "$@"
}

# After the SST, a tenth of the volume (the disk alert's threshold) or the size of the data must be free,
# whichever is less. Binary and relay logs (NAME.000001) and query logs do not count: moving them takes no
# space, and an SST brings at most one freshly rotated binary log.
has_room_for_copy() {
    local kilobytes
    local -a is_log=(-type f -regex '.*\.\([0-9]+\|log\)' ! -name 'aria_log.*')
    kilobytes=$(find_old_data ! \( "${is_log[@]}" \) -exec du -sk {} + | awk '{ sum += $1 } END { print sum + 0 }')
    df -Pk "$data_dir" | awk -v data="$kilobytes" 'NR == 2 { spare = $2 / 10; exit !($4 >= data + (spare < data ? spare : data)) }'
}
