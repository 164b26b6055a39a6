# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# Chooses the writer, so that all load balancers send writes to the same member without coordinating, and answers
# their health checks.
#
# The writer is the oldest member of the current view that can serve clients. The view's ids, which all members share,
# contain the time of joining, so no election is needed, and a returning member comes last.
# Load balancers poll two paths on port 9200:   /  may clients read here?   /writer  is this the writer?
#   200 yes   203 yes, for lack of a better member   404 no, but keep existing connections   503 no, and close them
# A load balancer that is about to stop requests /leaving, and its sessions are closed.

# shellcheck source=services/galera/poll.sh
. "${BASH_SOURCE[0]%/*}/poll.sh"

readonly leavers_dir=$run_dir/leavers
readonly asked_dir=$run_dir/asked drain_file=$run_dir/draining claim_file=$run_dir/writer serves_file=$run_dir/serves
readonly recent=5              # seconds within which a live load balancer polls again
# Within this time a dead member has left the view, and a slow one has answered.
readonly silence_seconds=$((3 + ${GALERA_EXTRA_SILENCE_SECONDS:-0}))

# Prints the members of a view, oldest first: NAME ADDRESS. An id is a version 1 UUID, with the time of joining.
by_seniority() { # MEMBERS (UUID/NAME/ADDRESS:PORT,...)
    local one id rest address
    for one in ${1//,/ }; do
        id=${one%%/*} rest=${one#*/} address=${one##*/}
        [[ $id =~ ^$uuid_pattern$ ]] || continue
        [[ ! $address =~ ^(.*):[0-9]+$ ]] || address=${BASH_REMATCH[1]}
        printf '%s%s%s%s %s %s\n' "${id:15:3}" "${id:9:4}" "${id:0:8}" "${id:19}" "${rest%%/*}" "$address"
    done | LC_ALL=C sort | cut -d ' ' -f 2-
}

view_now() { # MEMBERS of the view this server is in
    local line
    line=$(noted "$run_dir/view_now")
    printf '%s' "${line#* }"
}

seniors() { by_seniority "$(view_now)" | sed "/^$GALERA_MEMBER /,\$d"; }

others() { by_seniority "$(view_now)" | sed "/^$GALERA_MEMBER /d"; }

# Prints the HTTP status from another member's port 9200; 000 if the connection fails; nothing if the
# connection is accepted but no answer arrives.
status_of() { # ADDRESS PATH
    local output
    output=$(timeout "$((1 + extra_seconds))" socat -t"$((1 + extra_seconds))" - "TCP4:$1:$health_port,connect-timeout=$extra_seconds.5" \
        <<<"GET $2 HTTP/1.1"$'\r\nHost: member\r\n\r' 2>/dev/null)
    case $? in
    124) ;;
    0) [[ ! $output =~ ^HTTP/1\.[01]\ ([0-9]{3}) ]] || printf '%s' "${BASH_REMATCH[1]}" ;;
    *) printf 000 ;;
    esac
}

# ---- the load balancers that poll ------------------------------------------------------------------------------------

# Overwrites in place (all lines have one length); if the file were truncated, keep_claim could see it empty.
note_asker() { # ADDRESS PATH STATUS
    [[ ! $1 =~ ^[0-9.]+$ ]] || printf '%s %s\n' "$EPOCHSECONDS" "$3" 1<>"$asked_dir/$1${2//\//-}"
}

# Prints TIME STATUS for each recent poll.
askers() {
    local file stamp status
    for file in "$asked_dir"/*; do
        stamp="" status=""
        { read -r stamp status <"$file"; } 2>/dev/null
        if [[ $stamp =~ ^[0-9]+$ ]] && ((EPOCHSECONDS - stamp <= recent)); then
            printf '%s %s\n' "$stamp" "$status" 2>/dev/null # the reader may have seen enough
        fi
    done
}

is_asked_for_writes() {
    local file stamp
    for file in "$asked_dir"/*-writer; do
        stamp=""
        { read -r stamp _ <"$file"; } 2>/dev/null
        [[ ! $stamp =~ ^[0-9]+$ ]] || ((EPOCHSECONDS - stamp > recent)) || return 0
    done
    return 1
}

note_leaver() { # ADDRESS; accepted only from a load balancer, which has polled for the writer
    [[ ! $1 =~ ^[0-9.]+$ || ! -e $asked_dir/$1-writer ]] || : >"$leavers_dir/$1"
}
