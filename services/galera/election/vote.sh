# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# Voting prevents two simultaneous bootstraps, whichever peers each candidate reached. A candidate needs the vote of
# every member that answered or is required, and each member, the candidate too, votes for one candidate at a time.
#
# A vote (a "promise") is stored in the volume as MEMBER/EPOCH/ATTEMPT and never expires. It ends when the candidate
# releases it, answers with another epoch or is no longer a candidate, when a member is Primary, or when the operator
# declares the candidate absent.

read_promise() { read_note "$keep_dir/vote" -; }
promised() { noted "$keep_dir/vote" -; }

_with_vote_locked() {
    local lock status
    exec {lock}>"$run_dir/vote.lock" && take_lock "$lock" || return 1
    "$@"
    status=$?
    exec {lock}>&-
    return "$status"
}

# Prints granted, or the reason for refusing. A voter grants only in the epoch whose position the candidate saw.
grant_vote() { # MEMBER EPOCH ATTEMPT EPOCH_OF_THE_VOTER
    _with_vote_locked _grant "$@"
}

_grant() {
    local result now
    read_phase
    now=$result
    read_note "$run_dir/epoch"
    if [[ $4 != "$result" || ! $now =~ ^(parked|failed)$ ]]; then
        printf 'not-now'
        return
    fi
    read_promise
    if [[ $result != - && ${result%%/*} != "$1" ]]; then
        printf 'promised'
        return
    fi
    if note_durably "$keep_dir/vote" "$1/$2/$3"; then printf 'granted'; else printf 'unwritable'; fi
}

# Enters the phase joining, in which no vote is granted; fails if a vote was granted after PROMISE was read.
vote_to_join() { # PROMISE
    _with_vote_locked _vote_to_join "$1"
}

_vote_to_join() {
    local now
    now=$(promised)
    [[ $now == - || $now == "$1" ]] && set_phase joining
}

release_vote() { _with_vote_locked _release "$1"; } # MEMBER/EPOCH/ATTEMPT; releases only this exact vote

_release() {
    local result
    read_promise
    [[ $result != "$1" ]] || rm -f "$keep_dir/vote"
}

# Releases PROMISE if the answers show that it is obsolete. It must have been read before they were requested.
review_promise() { # PROMISE  (answers on stdin)
    local result member=${1%%/*} epoch line
    [[ $1 != - && -n $1 ]] || return 0
    epoch=${1#*/} epoch=${epoch%%/*}
    while IFS= read -r line; do
        [[ $line == *" member=$member "* ]] || continue
        read_field "$line" vote
        if [[ $line != *" epoch=$epoch "* || $line == *' phase=primary '* ]] ||
            [[ $line == *' phase=parked '* && $result != "$member/$epoch/"* ]]; then
            release_vote "$1"
        fi
        return 0
    done
    [[ ,$(absent_members), != *,"$member",* ]] || release_vote "$1"
}

# Requests every voter's vote for the attempt vote_attempt. On success this member holds all of them and its own;
# otherwise it releases them, and vote_refused has the reason.
win_votes() { # VOTERS(comma list)  (answers on stdin)
    local result line member epoch answers granted
    answers=$(cat)
    read_note "$run_dir/epoch"
    epoch=$result
    vote_refused=""
    granted=$(grant_vote "$GALERA_MEMBER" "$epoch" "$vote_attempt" "$epoch")
    if [[ $granted != granted ]]; then
        vote_refused="its own vote is promised to $(promised)"
        [[ $granted != unwritable ]] || vote_refused="it cannot write its own vote to its volume$(room_left)"
        return 1
    fi
    while IFS= read -r line; do
        read_field "$line" member
        member=$result
        [[ -n $member && ,$1, == *,"$member",* ]] || continue
        granted=$(_ask_vote "$line" "$vote_attempt")
        [[ $granted != granted ]] || continue
        vote_refused="$member refused its vote: $(_refusal "$granted")"
        give_votes_back <<<"$answers"
        return 1
    done <<<"$answers"
}

give_votes_back() { # (answers on stdin)
    local result line
    while IFS= read -r line; do
        read_field "$line" address
        [[ -z $line ]] || ask_peer "$result" release - "$vote_attempt" >/dev/null
    done
    read_note "$run_dir/epoch"
    release_vote "$GALERA_MEMBER/$result/$vote_attempt"
}

promises_to() { # PROMISE  (answers on stdin) -> the members that show this exact vote, sorted
    local line
    while IFS= read -r line; do
        [[ $(answer_field "$line" vote) != "$1" ]] || printf '%s\n' "$(answer_field "$line" member)"
    done | LC_ALL=C sort | paste -sd, -
}

_ask_vote() { # ANSWER_LINE ATTEMPT -> granted, or why not
    local result epoch reply
    read_field "$1" epoch
    epoch=$result
    read_field "$1" address
    reply=$(ask_patiently ask_peer "$result" vote "$epoch" "$2")
    if [[ -n $reply && $reply != *" epoch=$epoch "* ]]; then
        printf 'not-now'
    else
        answer_field "$reply" voted
    fi
}

_refusal() { # VOTED
    case $1 in
    promised) printf 'it is promised to another member' ;;
    not-now) printf 'it is no longer parked' ;;
    unwritable) printf 'it cannot write to its volume' ;;
    *) printf 'it did not answer in time' ;;
    esac
}
