# shellcheck shell=bash
# Tells the peers whose donor this member is, and delays a joiner whose transfers keep failing. That is rule 3
# of "Failed transfers" in docs/internals/member-rules.md; services/supervisor/transfers has the others.
#
# The file `status` holds Galera's last notification, as STATE IS_PRIMARY UUID. The supervisor writes the
# address of this donor's joiner to the file `gives`.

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
    read_note "$run_dir/gives" nothing
}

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
