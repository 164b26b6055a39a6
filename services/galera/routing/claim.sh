# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# How a member takes the writer role and gives it up. Named locks exist on one member only, so the next writer
# starts only when the former writer has no session of the writer port left. The rules have the numbers of
# "Choosing the writer" in docs/explanation/failover.md. writer.sh describes the files.

# Seconds from the start of a handover until its remaining sessions are cut, and until it ends in any case.
readonly cut_after=5 release_after=15
: "${patience_news:=2}" # seconds

# Background loop: keeps health answers cached and, while load balancers poll for the writer, contends for that role
# in each new view. The FIFO news wakes it, and slow work runs in jobs, because clients wait until a new view is
# handled. The read times out only to notice that the polling has stopped.
keep_claim() {
    local result view="" contender="" noting="" news
    exec {news}<>"$run_dir/news"
    while :; do
        read -r -t "$patience_news" -u "$news" _
        see_off_leavers
        if ! runs_in_component; then
            end_job "$noting"
            noting=""
        elif ! is_at_work "$noting"; then
            keep_noting &
            noting=$!
        fi
        if is_asked_for_writes && read_phase && [[ $result == primary ]]; then
            read_note "$run_dir/view_now"
        else
            result=""
        fi
        if [[ $result != "$view" ]]; then
            view=$result
            end_job "$contender"
            if [[ -n $view ]]; then
                contend "$(seniors | cut -d ' ' -f 2)" "$(juniors | cut -d ' ' -f 2)" &
            else
                resign &
            fi
            contender=$!
        fi
    done
}

is_at_work() { [[ -n $1 ]] && kill -0 "$1" 2>/dev/null; } # PID of a job of this shell

end_job() { # PID
    [[ -z $1 ]] || { kill "$1" && wait "$1"; } 2>/dev/null
}

contend() { # OLDER YOUNGER: the addresses of the view's other members
    local older=$1 younger=${2-} pace handover_began="" closer=""
    local -A silent_since=() refusals=() unanswered_since=()
    trap '' PIPE
    [[ -z $older$younger ]] || coproc asker { exec perl "$program_dir/lb-ask" "$health_port" 2>/dev/null; }
    while :; do
        apply_writer_rules
        pause "$pace"
    done
}

resign() { # for a member that is not Synced and Primary, or that no load balancer polls
    local handover_began="" closer=""
    until hand_over; do
        pause 0.1
    done
}

# Each rule returns 0 if it applies, and the first rule that applies decides.
# Reads, as locals of contend:
#   older, younger            the other members' addresses, one a line
# Reads, as files in $run_dir:
#   serves (serves_file)      the cached health result: yes, spare, behind or no (poll.sh)
#   stalled                   the best HTTP status that a stalled member may return, and the cause (stall.sh)
#   locked                    is not empty while a client's lock stalls the writer (locks.sh)
#   draining (drain_file)     handing-over or leaving, while the member prepares to stop (leaving.sh)
# Reads and writes, as files in $run_dir:
#   writer (claim_file)       exists while this member is the writer
#   reserved (reserved_file)  is not empty from before the claim until the handover has ended
#   cut (cut_file)            exists while the load balancers are to cut the writer port's remaining sessions
# Keeps between turns, as locals of contend:
#   silent_since, refusals    by address, the failed health checks of older members (an_older_one_serves)
#   unanswered_since          by address, when a member stopped answering about its reservation (is_reserved_by)
#   handover_began, closer    the start of a handover, and the PID of the job that closes its sessions (hand_over)
# Sets pace, the seconds until the next turn, which is short while clients may be waiting for a writer.
apply_writer_rules() {
    pace=0.1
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
    { read -r _ serves _ <"$serves_file"; } 2>/dev/null
    read_note "$run_dir/stalled" 200
    stall_status=$result
    if writes_wait_for_lock && ! a_younger_one_took_over; then stall_status=200; fi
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
    if an_older_one_serves; then
        yield_role
        return 0
    fi
    return 1
}

# Rule 3.
_rule_remain_writer() {
    if [[ -e $claim_file ]]; then
        pace=0.4
        return 0
    fi
    return 1
}

# Rule 4.
_rule_yield_while_draining() {
    if [[ -e $drain_file ]] && a_younger_one_serves; then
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
        pace=0.01
    else
        return 1
    fi
    return 0
}

# Rule 6.
_rule_claim() {
    if ! is_reserved_by "$younger"; then
        [[ ! -e $cut_file ]] || rm -f "$cut_file"
        handover_began="" closer="" unanswered_since=()
        say "This member is now the writer of the load balancers"
        : >"$claim_file"
    fi
}

yield_role() {
    unanswered_since=()
    if ! hand_over; then
        return 0
    elif has_several_older_members; then
        pace=1 # another member is next in line, so poll less often
    else
        pace=0.4
    fi
}

has_several_older_members() { [[ $older == *$'\n'* ]]; }

# One step of a handover; 0 when this member has no reservation any more. No step waits for clients,
# so a member that recovers meanwhile becomes the writer again at once.
hand_over() {
    [[ ! -e $claim_file ]] || { rm -f "$claim_file" && say "This member hands the writer role over"; }
    [[ -s $reserved_file ]] || return 0
    : "${handover_began:=$SECONDS}"
    if ! has_writer_sessions || ((SECONDS - handover_began >= release_after)); then
        [[ -n $closer && ! -e $cut_file ]] || kill_cut_sessions
        : >"$reserved_file" # clients are waiting, and a busy server is slow to start rm
        rm -f "$cut_file"
        handover_began="" closer=""
        return 0
    fi
    if [[ -z $closer ]] && writer_port_is_paused; then
        see_off_writers &
        closer=$! handover_began=$SECONDS
    fi
    if [[ ! -e $cut_file ]] && ((SECONDS - handover_began > cut_after)); then
        say "The load balancers cut the writer port's remaining sessions"
        : >"$cut_file"
    fi
    return 1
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

# A younger member takes the role from a writer that was silent or cut off. It gives the role back only to a member
# that serves readers, which a locked one does not. So both would stay writers, and this one would return old rows.
a_younger_one_took_over() {
    local result address
    for address in $younger; do
        read_status_of "$address" /reserved
        [[ $result != 409 ]] || return 0
    done
    return 1
}

a_younger_one_serves() {
    local result address
    for address in $younger; do
        read_status_of "$address" /
        [[ $result != 20[03] ]] || return 0
    done
    return 1
}

# A member that does not answer counts as serving for a while, since it may only be slow. The holder of the claim
# gives it back only when an older member answers 200; otherwise one lost answer would make both refuse writes.
an_older_one_serves() {
    local result address count
    for address in $older; do
        read_status_of "$address" /
        case $result in
        200 | 203)
            unset "silent_since[$address]" "refusals[$address]"
            return 0
            ;;
        "") # connected, but no answer
            if [[ -e $claim_file ]]; then continue; fi
            : "${silent_since[$address]:=$SECONDS}"
            if ((SECONDS - silent_since[$address] < silence_seconds)); then return 0; fi
            ;;
        000) # no connection; counts the second time, since one packet may have been lost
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

# Uses the coprocess, since several process starts a second slow the server down. Falls back if the image lacks perl.
read_status_of() { # ADDRESS PATH
    local into=${asker[1]-} from=${asker[0]-}
    { [[ -n $into && -n $from ]] && echo "$1 $2" >&"$into" && IFS= read -r result <&"$from"; } 2>/dev/null ||
        result=$(status_of "$1" "$2")
}
