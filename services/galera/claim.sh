# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# How a member comes to take the writes, and gives them back. writer.sh says whose they are.

# Writing clients may be here. It outlives a claim that was dropped in a moment without quorum, too short for a load balancer to see.
readonly writers_file=$run_dir/had_writes
: "${patience_news:=2}" # seconds

# Beside the entrypoint: keeps the answers ready and, as long as load balancers ask, contends for the writes, in each view
# anew. It is woken by news, and what may take long runs beside it, so that a new view is seen at once: clients wait for that.
# Only that nobody asks any more is no news to anybody.
keep_claim() {
    local told view="" contender="" noting="" news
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
        if ! { is_asked_for_writes && read_phase && [[ $told == primary ]]; }; then
            end_job "$contender"
            view="" contender=""
            [[ ! -e $claim_file ]] || rm -f "$claim_file"
            continue
        fi
        read_note "$run_dir/view_now"
        if [[ $told != "$view" ]]; then
            view=$told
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

contend() { # ADDRESSES of the older members: claims the writes while none of them may serve clients
    local older=$1 pace=0.4
    local -A silent_since=() refusals=()
    [[ $older != *$'\n'* ]] || pace=1 # another one is asked for before this one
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

# The writes go back to an older member that serves again, after a cut of the network for one. Load balancers keep the
# connections that are here, as they cannot tell them from others; so they are ended here, in pauses.
hand_back() {
    local file
    say "An older member is the writer of the load balancers again"
    rm -f "$claim_file"
    for file in "$asked_dir"/*-writer; do
        [[ ! -e $file ]] || { file=${file##*/} && see_off_writers "${file%-writer}" & }
    done
    rm -f "$writers_file" # last: a new view ends this shell at any moment
}

# Until a load balancer has asked again it sends more of them. And while the view changes the server may refuse the statement.
see_off_writers() { # ADDRESS of a load balancer
    await_limit 3 all_asked_since "$EPOCHSECONDS"
    for _ in 1 2 3; do
        [[ ! -e $claim_file ]] && ! end_sessions "$(hosts_behind "$1")" || return 0
        pause 2
    done
}

# One that is silent counts as serving for a while, since it may only be slow. Whoever has the claim gives it back only on an
# older one's word: else both would refuse, for the time of one lost answer.
an_older_one_serves() {
    local told address count
    for address in $older; do
        read_status_of "$address"
        case $told in
        200)
            unset "silent_since[$address]" "refusals[$address]"
            return 0
            ;;
        "" | 000) [[ ! -e $claim_file ]] || continue ;;&
        "")
            : "${silent_since[$address]:=$SECONDS}"
            ((SECONDS - silent_since[$address] >= silence_seconds)) || return 0
            ;;
        000) # twice: one packet may have been lost
            count=${refusals[$address]:-0}
            refusals[$address]=$((count + 1))
            ((count)) || return 0
            ;;
        *) unset "silent_since[$address]" "refusals[$address]" ;;
        esac
    done
    return 1
}

# Processes that start several times a second cost the server beside them more than their own time. An image may lack perl.
read_status_of() { # ADDRESS
    local into=${asker[1]-} from=${asker[0]-}
    { [[ -n $into && -n $from ]] && printf '%s\n' "$1" >&"$into" && IFS= read -r told <&"$from"; } 2>/dev/null ||
        told=$(status_of "$1" /)
}
