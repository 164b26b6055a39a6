# shellcheck shell=bash
# Voting prevents two simultaneous bootstraps, whichever peers each candidate reached. A candidate needs the
# vote of every member that answered or is required, and each member, the candidate too, votes for one
# candidate at a time.
#
# A vote is stored in the volume as MEMBER/EPOCH/ATTEMPT and never expires. It ends when the candidate
# releases it, answers with another epoch or is no longer a candidate, when a member is Primary, or when the
# operator declares the candidate absent.
#
# An epoch is a random id that a member renews whenever it recovers its position. An attempt is a random id
# for one round of collecting votes. A member's answer is its report of its state, on one line (exchange.sh).
#
# From member.sh: note_durably writes a state file and `noted` prints its first line. read_note, read_phase
# and read_field return their text in `result`. State files are in memory (run_dir) or in the volume
# (keep_dir).

read_vote() { read_note "$keep_dir/vote" -; }
current_vote() { noted "$keep_dir/vote" -; }

# Runs the command under a lock, since peers' requests are served by other processes.
_with_vote_locked() {
    local lock status
    exec {lock}>"$run_dir/vote.lock" && take_lock "$lock" || return 1
    "$@"
    status=$?
    exec {lock}>&-
    return "$status"
}

# Prints granted, or the reason for refusing. A voter grants only in the epoch whose position the candidate
# saw.
grant_vote() { # MEMBER EPOCH ATTEMPT EPOCH_OF_THE_VOTER
    _with_vote_locked _grant_vote "$@"
}

_grant_vote() {
    local result current_phase
    read_phase
    current_phase=$result
    read_note "$run_dir/epoch"
    if [[ $4 != "$result" || ! $current_phase =~ ^(parked|failed)$ ]]; then
        printf 'not-now'
        return
    fi
    read_vote
    if [[ $result != - && ${result%%/*} != "$1" ]]; then
        printf 'promised'
        return
    fi
    if note_durably "$keep_dir/vote" "$1/$2/$3"; then printf 'granted'; else printf 'unwritable'; fi
}

# Enters the phase joining, in which no vote is granted. It fails if a vote was granted after PRIOR_VOTE was
# read.
begin_joining() { # PRIOR_VOTE
    _with_vote_locked _begin_joining "$1"
}

_begin_joining() {
    local latest_vote
    latest_vote=$(current_vote)
    [[ $latest_vote == - || $latest_vote == "$1" ]] && set_phase joining
}

# Releases this exact vote, and no other.
release_vote() { _with_vote_locked _release_vote "$1"; } # MEMBER/EPOCH/ATTEMPT

_release_vote() {
    local result
    read_vote
    [[ $result != "$1" ]] || rm -f "$keep_dir/vote"
}

# Releases VOTE if the answers on stdin show that it is obsolete. It must have been read before they were
# requested.
release_obsolete_vote() { # VOTE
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

# Requests every voter's vote for the attempt vote_attempt. On success this member holds all of them and its
# own; otherwise it releases them, and vote_refused has the reason. VOTERS is a comma-separated list, and
# their answers are on stdin.
collect_votes() { # VOTERS
    local result line member epoch answers granted
    answers=$(cat)
    read_note "$run_dir/epoch"
    epoch=$result
    vote_refused=""
    granted=$(grant_vote "$GALERA_MEMBER" "$epoch" "$vote_attempt" "$epoch")
    if [[ $granted != granted ]]; then
        vote_refused="its own vote is promised to $(current_vote)"
        [[ $granted != unwritable ]] || vote_refused="it cannot write its own vote to its volume$(room_left)"
        return 1
    fi
    while IFS= read -r line; do
        read_field "$line" member
        member=$result
        [[ -n $member && ,$1, == *,"$member",* ]] || continue
        granted=$(_request_vote "$line" "$vote_attempt")
        [[ $granted != granted ]] || continue
        vote_refused="$member refused its vote: $(_refusal_text "$granted")"
        release_all_votes <<<"$answers"
        return 1
    done <<<"$answers"
}

# Releases this member's own vote, and those of the members whose answers are on stdin.
release_all_votes() {
    local result line
    while IFS= read -r line; do
        read_field "$line" address
        [[ -z $line ]] || query_peer "$result" release - "$vote_attempt" >/dev/null
    done
    read_note "$run_dir/epoch"
    release_vote "$GALERA_MEMBER/$result/$vote_attempt"
}

# Prints a sorted list of the members whose answers on stdin show this exact vote.
voters_for() { # VOTE
    local line
    while IFS= read -r line; do
        [[ $(answer_field "$line" vote) != "$1" ]] || printf '%s\n' "$(answer_field "$line" member)"
    done | LC_ALL=C sort | paste -sd, -
}

# Requests the vote of the member that sent ANSWER. It prints granted, or the reason for the refusal.
_request_vote() { # ANSWER ATTEMPT
    local result epoch reply
    read_field "$1" epoch
    epoch=$result
    read_field "$1" address
    reply=$(with_longer_timeout query_peer "$result" vote "$epoch" "$2")
    if [[ -n $reply && $reply != *" epoch=$epoch "* ]]; then
        printf 'not-now'
    else
        answer_field "$reply" voted
    fi
}

_refusal_text() { # VOTED
    case $1 in
    promised) printf 'it is promised to another member' ;;
    not-now) printf 'it is no longer parked' ;;
    unwritable) printf 'it cannot write to its volume' ;;
    *) printf 'it did not answer in time' ;;
    esac
}
