# shellcheck shell=bash
# This file lets a member take the writer role and give it up. Named locks exist on one member only, so the
# next writer starts only when the former writer has no session of the writer port left. The rules have the
# numbers of "Choosing the writer" in docs/explanation/failover.md. writer.sh describes the files.
#
# Members ask each other on their health port. For / the status is 200 or 203 if the member serves clients,
# and for /reserved it is 409 if the member has reserved the role. The status is 000 if the connection fails,
# and empty if no answer arrives. The read_* functions return their text in `result`.

. "${BASH_SOURCE[0]%/*}/local_reads.sh"

# These are the seconds from the start of a handover until its remaining sessions are cut, and until it ends
# in any case.
readonly cut_after=5 release_after=15
: "${wakeup_timeout:=2}" # This is in seconds.

# This background loop keeps health answers cached and, while load balancers poll for the writer, contends for
# that role in each new view. The FIFO `news` wakes it, and slow work runs in jobs, because clients wait until
# a new view is handled. The read times out only to notice that the polling has stopped.
routing_loop() {
    local result view=- contender_pid="" poller_pid="" wakeup_fd routing_pid=$BASHPID
    exec {wakeup_fd}<>"$run_dir/news"
    while :; do
        read -r -t "$wakeup_timeout" -u "$wakeup_fd" _
        drain_stopping_balancers
        if ! is_in_primary_component; then
            stop_job "$poller_pid"
            poller_pid=""
        elif ! is_job_running "$poller_pid"; then
            health_poll_loop &
            poller_pid=$!
        fi
        if is_polled_for_writer && read_phase && [[ $result == primary ]]; then
            read_note "$run_dir/view_now"
        else
            result=""
        fi
        if [[ $result != "$view" ]] || { [[ -n $view ]] && ! is_job_running "$contender_pid"; }; then
            view=$result
            stop_job "$contender_pid"
            if [[ -n $view ]]; then
                contend_for_writer "$(older_members | cut -d ' ' -f 2)" "$(younger_members | cut -d ' ' -f 2)" &
            else
                resign_as_writer &
            fi
            contender_pid=$!
        fi
    done
}

# Returns 0 if that job still runs.
is_job_running() { [[ -n $1 ]] && kill -0 "$1" 2>/dev/null; } # PID

# If routing_loop dies, its jobs must end, because its successor starts its own.
is_routing() { is_job_running "${routing_pid:-$$}"; }

stop_job() { # PID
    [[ -z $1 ]] || { kill "$1" && wait "$1"; } 2>/dev/null
}

# Applies the writer rules until the view changes. The arguments are the addresses of the view's other
# members. The coprocess status_client sends their health checks.
contend_for_writer() { # OLDER YOUNGER
    local older=$1 younger=${2-} interval handover_start="" closer_pid=""
    local -A silent_since=() refusals=() unanswered_since=()
    trap '' PIPE
    [[ -z $older$younger ]] || coproc status_client { exec perl "$program_dir/lb-ask" "$health_port" 2>/dev/null; }
    while is_routing; do
        apply_writer_rules
        pause "$interval"
    done
}

# Gives the role up on a member that is not Synced and Primary, or that no load balancer polls.
resign_as_writer() {
    local handover_start="" closer_pid=""
    until hand_over; do
        pause 0.1
    done
    while is_routing && [[ -e $local_reads_file ]]; do
        pause 0.4
        hand_over
    done
}

# Each rule returns 0 if it applies, and the first rule that applies decides.
# The rules read these locals of contend_for_writer:
#   older, younger            the other members' addresses, one a line
# They read these files in run_dir:
#   serves                    the cached health result: yes, spare, behind or no (poll.sh)
#   stalled                   the best HTTP status that a stalled member may return, and the cause (stall.sh)
#   locked                    is not empty while a client's lock stalls the writer (locks.sh)
#   draining (drain_file)     handing-over or leaving, while the member prepares to stop (leaving.sh)
# They read and write these files in run_dir:
#   writer (claim_file)       exists while this member is the writer
#   reserved (reserved_file)  is not empty from before the claim until the handover has ended
#   cut (cut_file)            exists while the load balancers are to cut the writer port's remaining sessions
# Between turns, they keep these locals of contend_for_writer:
#   silent_since, refusals    by address, the failed health checks of older members (older_member_serves)
#   unanswered_since          by address, when a member stopped answering about its reservation (is_reserved_by)
#   handover_start            when a handover began; closer_pid is the job that closes its sessions (hand_over)
# They set interval, the seconds until the next turn, which is short while clients may be waiting for a
# writer.
apply_writer_rules() {
    interval=0.1
    if _rule_yield_if_unable; then return; fi
    if _rule_yield_to_older_member; then return; fi
    if _rule_remain_writer; then return; fi
    if _rule_yield_while_draining; then return; fi
    if _rule_reserve; then return; fi
    _rule_claim
}

# Rule 1. The cached poll is empty for a moment whenever it is rewritten, which must not count as a refusal.
_rule_yield_if_unable() {
    local result serves="" stall_status drain
    { read -r _ serves _ <"$health_cache_file"; } 2>/dev/null
    read_note "$run_dir/stalled" 200
    stall_status=$result
    if writes_wait_for_lock && ! younger_member_took_over; then stall_status=200; fi
    read_note "$drain_file"
    drain=$result
    if [[ $serves == no || $serves == behind || $stall_status != 200* || $drain == leaving ]]; then
        yield_role
        return 0
    fi
    return 1
}

# Rule 2.
_rule_yield_to_older_member() {
    if older_member_serves; then
        yield_role
        return 0
    fi
    return 1
}

# Rule 3.
_rule_remain_writer() {
    if [[ -e $claim_file ]]; then
        interval=0.4
        return 0
    fi
    return 1
}

# Rule 4.
_rule_yield_while_draining() {
    if [[ -e $drain_file ]] && younger_member_serves; then
        yield_role
        return 0
    fi
    return 1
}

# Rule 5. A member reserves first and asks afterwards, in its next turn. So of two members that reserve at the
# same time, at least one sees the other's reservation, and the younger member withdraws.
_rule_reserve() {
    if is_reserved_by "$older"; then
        hand_over
    elif [[ ! -s $reserved_file ]]; then
        echo yes >"$reserved_file"
        interval=0.01
    else
        return 1
    fi
    return 0
}

# Rule 6. The former writer's last commits may still be in this member's queue.
_rule_claim() {
    if ! is_reserved_by "$younger" && catch_up; then
        [[ ! -e $cut_file ]] || rm -f "$cut_file"
        handover_start="" closer_pid="" unanswered_since=()
        say "This member is now the writer of the load balancers"
        : >"$claim_file"
    fi
}

yield_role() {
    unanswered_since=()
    if ! hand_over; then
        return 0
    elif has_several_older_members; then
        interval=1 # Another member is next in line, so this one polls less often.
    else
        interval=0.4
    fi
}

has_several_older_members() { [[ $older == *$'\n'* ]]; }

# Performs one step of a handover, and returns 0 when this member has no reservation any more. No step waits
# for clients, so a member that recovers meanwhile becomes the writer again at once.
hand_over() {
    local has_readers=""
    [[ ! -e $claim_file ]] || { rm -f "$claim_file" && say "This member hands the writer role over"; }
    if has_local_readers; then
        if may_close_gently; then has_readers=yes; else kill_local_readers; fi
    fi
    [[ -s $reserved_file ]] || return 0
    : "${handover_start:=$SECONDS}"
    if { [[ -z $has_readers ]] && ! has_writer_sessions; } || ((SECONDS - handover_start >= release_after)); then
        [[ -n $closer_pid && ! -e $cut_file ]] || kill_cut_sessions
        : >"$reserved_file" # Clients are waiting, and a busy server is slow to start rm.
        rm -f "$cut_file"
        handover_start="" closer_pid=""
        return 0
    fi
    if [[ -z $closer_pid ]] && writer_port_is_paused; then
        close_writer_sessions &
        closer_pid=$! handover_start=$SECONDS
    fi
    if [[ ! -e $cut_file ]] && ((SECONDS - handover_start > cut_after)); then
        say "The load balancers cut the writer port's remaining sessions"
        : >"$cut_file"
    fi
    return 1
}

# Returns 0 while sessions get time to end between transactions. Without quorum they get none, because the
# other members do not wait for this one.
may_close_gently() {
    [[ -s $reserved_file ]] && ((SECONDS - ${handover_start:-$SECONDS} <= cut_after)) && is_in_primary_component
}

# A member that does not answer may still be the writer. It counts until Galera has had time to evict it,
# after which it cannot commit. Earlier releases never answer 409.
is_reserved_by() { # ADDRESSES
    local result address reserved=1
    for address in $1; do
        read_status_of "$address" /reserved
        if [[ -z $result || $result == 000 ]]; then
            : "${unanswered_since[$address]:=$SECONDS}"
            ((SECONDS - unanswered_since[$address] > silence_seconds)) || reserved=0
        else
            unset "unanswered_since[$address]"
            [[ $result != 409 ]] || reserved=0
        fi
    done
    return "$reserved"
}

# A younger member takes the role from a writer that was silent or cut off. It gives the role back only to a
# member that serves readers, which a locked one does not. So both would stay writers, and this one would
# return old rows.
younger_member_took_over() {
    local result address
    for address in $younger; do
        read_status_of "$address" /reserved
        [[ $result != 409 ]] || return 0
    done
    return 1
}

younger_member_serves() {
    local result address
    for address in $younger; do
        read_status_of "$address" /
        [[ $result != 20[03] ]] || return 0
    done
    return 1
}

# A member that does not answer counts as serving for a while, since it may only be slow. The holder of the
# claim gives it back only when an older member answers 200; otherwise one lost answer would make both refuse
# writes.
older_member_serves() {
    local result address count
    for address in $older; do
        read_status_of "$address" /
        case $result in
        200 | 203)
            unset "silent_since[$address]" "refusals[$address]"
            return 0
            ;;
        "") # It accepted the connection, but did not answer.
            if [[ -e $claim_file ]]; then continue; fi
            : "${silent_since[$address]:=$SECONDS}"
            if ((SECONDS - silent_since[$address] < silence_seconds)); then return 0; fi
            ;;
        000) # A failed connection counts only the second time, since one packet may have been lost.
            if [[ -e $claim_file ]]; then continue; fi
            count=${refusals[$address]:-0}
            refusals[$address]=$((count + 1))
            if ((count == 0)); then return 0; fi
            ;;
        *) unset "silent_since[$address]" "refusals[$address]" ;;
        esac
    done
    return 1
}

# Returns the HTTP status of another member. It uses the coprocess, since starting several processes a second
# slows the server down. It falls back to status_of if the image lacks perl.
read_status_of() { # ADDRESS PATH
    local client_in=${status_client[1]-} client_out=${status_client[0]-}
    { [[ -n $client_in && -n $client_out ]] && echo "$1 $2" >&"$client_in" && IFS= read -r result <&"$client_out"; } 2>/dev/null ||
        result=$(status_of "$1" "$2")
}
