# shellcheck shell=bash
# Delays the join of a member whose server the supervisor has killed for a stall (services/supervisor/stalls).
# The supervisor leaves the file left_stalled then.

# A member that stalls after every join pauses the cluster each time. So from the second stall within ten
# minutes, it backs off before it joins: 30 s, doubling up to 8 minutes.
count_stall() {
    rm -f "$run_dir"/{progress,locked,relaxed}
    [[ -e $run_dir/left_stalled ]] || return 0
    rm -f "$run_dir/left_stalled"
    ((SECONDS - ${join_not_before:-0} < 600)) || stalls=0
    join_not_before=$((SECONDS + (${stalls:=0} ? 15 << (stalls < 5 ? stalls : 5) : 0)))
    ((++stalls))
}

# Returns 1 and sets verdict and action if the member must wait before it joins. A waiting member still votes.
# A full disk does not delay a member that needs an SST, which deletes the old data.
may_join() {
    local room=""
    [[ $data != position || -n $(verdict_field discard) ]] || room=$(room_left)
    if [[ -n $room ]]; then
        verdict=$'verdict=park\ncode=disk-full\nreason=the disk is full'"$room"$'\nuntil=64 MiB are free on the data disk'
    elif ((SECONDS < ${join_not_before:-0})); then
        verdict=$'verdict=wait\ncode=stall-backoff\nreason=this member stopped applying transactions '"$stalls times in a row"
        verdict+=$'\nuntil=a delay of at most 8 minutes has passed'
    else
        return 0
    fi
    action=park
    return 1
}
