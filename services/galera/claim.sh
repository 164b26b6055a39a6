# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# How a member claims the writer role and gives it back. writer.sh defines which member should have it.

# Exists while writing clients may be connected. It outlives a claim lost too briefly for load balancers to notice.
readonly writers_file=$run_dir/had_writes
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
        if ! { is_asked_for_writes && read_phase && [[ $result == primary ]]; }; then
            end_job "$contender"
            view="" contender=""
            [[ ! -e $claim_file ]] || rm -f "$claim_file"
            continue
        fi
        read_note "$run_dir/view_now"
        if [[ $result != "$view" ]]; then
            view=$result
            end_job "$contender"
            contend "$(seniors | cut -d ' ' -f 2)" &
            contender=$!
        fi
    done
}

is_at_work() { [[ -n $1 ]] && kill -0 "$1" 2>/dev/null; } # PID of a job of this shell

end_job() { # PID
    [[ -z $1 ]] || { kill "$1" && wait "$1"; } 2>/dev/null
}

contend() { # ADDRESSES of the older members; claims the writer role while none of them can serve clients
    local older=$1 pace=0.4
    local -A silent_since=() refusals=()
    [[ $older != *$'\n'* ]] || pace=1 # another member is next in line, so poll less often
    trap '' PIPE
    [[ -z $older ]] || coproc asker { exec perl "$program_dir/lb-ask" "$health_port" 2>/dev/null; }
    while :; do
        if an_older_one_serves; then
            [[ ! -e $writers_file ]] || hand_back
        elif [[ ! -e $claim_file ]]; then
            say "This member is now the writer of the load balancers"
            : >"$writers_file"
            : >"$claim_file"
        fi
        pause "$pace"
    done
}

# Returns the writer role to an older member that serves again, for example after a partition. Load balancers cannot
# see where a transaction ends, so this member closes the sessions. They cut what is left (writer.lua).
hand_back() {
    local file
    say "An older member is the writer of the load balancers again"
    rm -f "$claim_file"
    for file in "$asked_dir"/*-writer; do
        [[ ! -e $file ]] || { file=${file##*/} && see_off_writers "${file%-writer}" & }
    done
    rm -f "$writers_file" # last, since a new view can kill this shell at any moment
}

# Retries: a load balancer sends connections until its next check, and the server may refuse during a view change.
see_off_writers() { # ADDRESS of a load balancer
    await_limit 3 all_asked_since "$EPOCHSECONDS"
    for _ in 1 2 3; do
        [[ ! -e $claim_file ]] && ! end_sessions "$(hosts_behind "$1")" || return 0
        pause 2
    done
}

# A member that does not answer counts as serving for a while, since it may only be slow. The holder of the claim
# gives it back only when an older member answers 200; otherwise one lost answer would make both refuse writes.
an_older_one_serves() {
    local result address count
    for address in $older; do
        read_status_of "$address"
        case $result in
        200 | 203)
            unset "silent_since[$address]" "refusals[$address]"
            return 0
            ;;
        "" | 000) [[ ! -e $claim_file ]] || continue ;;&
        "")
            : "${silent_since[$address]:=$SECONDS}"
            ((SECONDS - silent_since[$address] >= silence_seconds)) || return 0
            ;;
        000) # counts the second time, since one packet may have been lost
            count=${refusals[$address]:-0}
            refusals[$address]=$((count + 1))
            ((count)) || return 0
            ;;
        *) unset "silent_since[$address]" "refusals[$address]" ;;
        esac
    done
    return 1
}

# Uses the coprocess, since several process starts a second slow the server down. Falls back if the image lacks perl.
read_status_of() { # ADDRESS
    local into=${asker[1]-} from=${asker[0]-}
    { [[ -n $into && -n $from ]] && printf '%s\n' "$1" >&"$into" && IFS= read -r result <&"$from"; } 2>/dev/null ||
        result=$(status_of "$1" /)
}
