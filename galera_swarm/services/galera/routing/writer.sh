# shellcheck shell=bash
# All load balancers send writes to one member, the writer, without coordinating. This file orders the members
# for that role and records the load balancers' health checks. claim.sh takes the role, and lb-health answers
# the checks.
#
# The writer is the oldest member of the current view that can serve clients. The view's ids, which all
# members share, contain the time of joining, so no election is needed, and a returning member comes last.
# On port 9200, load balancers ask whether clients may read here (/), and whether this is the writer
# (/writer):
#   200   yes
#   203   yes, for lack of a better member
#   404   no, but keep existing connections
#   503   no, and close them
#   410   no, and close them without a second check
# A load balancer that is about to stop requests /leaving, and its sessions are closed.

. "${BASH_SOURCE[0]%/*}/poll.sh"

readonly stopping_balancers_dir=$run_dir/leavers
readonly checks_dir=$run_dir/asked drain_file=$run_dir/draining claim_file=$run_dir/writer \
    health_cache_file=$run_dir/serves
# The writer has claim_file. Its reserved_file is not empty from before its claim until its last session of
# the writer port has ended. It has cut_file once those sessions have had their time.
readonly reserved_file=$run_dir/reserved cut_file=$run_dir/cut
readonly recent_seconds=5              # A live load balancer polls again within this time.
# Within this time a dead member has left the view, and a slow one has answered.
readonly silence_seconds=$((3 + ${GALERA_EXTRA_SILENCE_SECONDS:-0}))

# Prints the members of a view, oldest first: NAME ADDRESS. An id is a version 1 UUID, with the time of
# joining. MEMBERS has the form UUID/NAME/ADDRESS:PORT,... The sort key is the id with its three time fields
# reordered, the most significant first.
members_by_age() { # MEMBERS
    local entry id rest address
    for entry in ${1//,/ }; do
        id=${entry%%/*} rest=${entry#*/} address=${entry##*/}
        [[ $id =~ ^$uuid_pattern$ ]] || continue
        [[ ! $address =~ ^(.*):[0-9]+$ ]] || address=${BASH_REMATCH[1]}
        printf '%s%s%s%s %s %s\n' "${id:15:3}" "${id:9:4}" "${id:0:8}" "${id:19}" "${rest%%/*}" "$address"
    done | LC_ALL=C sort | cut -d ' ' -f 2-
}

# Prints the members of the view that this server is in.
current_view() {
    local line
    line=$(noted "$run_dir/view_now")
    printf '%s' "${line#* }"
}

older_members() { members_by_age "$(current_view)" | sed "/^$GALERA_MEMBER /,\$d"; }

younger_members() { members_by_age "$(current_view)" | sed "0,/^$GALERA_MEMBER /d"; }

other_members() { members_by_age "$(current_view)" | sed "/^$GALERA_MEMBER /d"; }

# A writer that a client has locked keeps its role, since a handover would close that client's session. Writes
# wait for the lock, as on a single server.
writes_wait_for_lock() { [[ -e $claim_file && -s $run_dir/locked ]]; }

# Prints the HTTP status from another member's port 9200. It prints 000 if the connection fails, and nothing
# if the connection is accepted but no answer arrives.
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

# ---- the load balancers that poll --------------------------------------------------------------------------

# Records a load balancer's health check. It overwrites the file in place, as all lines have one length. If
# the file were truncated, routing_loop could see it empty. The file is checks_dir/ADDRESS- or ADDRESS-writer,
# after the path, and holds TIME STATUS.
record_check() { # ADDRESS PATH STATUS
    [[ ! $1 =~ ^[0-9.]+$ ]] || printf '%s %s\n' "$EPOCHSECONDS" "$3" 1<>"$checks_dir/$1${2//\//-}"
}

# Prints TIME STATUS for each recent poll.
recent_checks() {
    local file stamp status
    for file in "$checks_dir"/*; do
        stamp="" status=""
        { read -r stamp status <"$file"; } 2>/dev/null
        if [[ $stamp =~ ^[0-9]+$ ]] && ((EPOCHSECONDS - stamp <= recent_seconds)); then
            printf '%s %s\n' "$stamp" "$status" 2>/dev/null # The reader may have closed the pipe.
        fi
    done
}

# Returns ADDRESS=STATUS for each load balancer that has recently polled for the writer.
read_writer_polls() {
    local file stamp status
    result=""
    for file in "$checks_dir"/*-writer; do
        stamp="" status=""
        { read -r stamp status <"$file"; } 2>/dev/null
        file=${file##*/}
        [[ ! $stamp =~ ^[0-9]+$ ]] || ((EPOCHSECONDS - stamp > recent_seconds)) || result+="${file%-writer}=$status "
    done
}

is_polled_for_writer() {
    local result
    read_writer_polls
    [[ -n $result ]]
}

# Returns 0 if all load balancers were asked to keep their sessions, but to send no new ones.
writer_port_is_paused() {
    local result
    read_writer_polls
    [[ ${result//=404/} != *=* ]]
}

# Only a load balancer can tell the sessions of its two ports apart. Each of its polls for the writer says
# whether it has such sessions here or still sends them (HAProxy's `http-check send-state`). This records that
# in place, like record_check. The port is unused if HAProxy has this member DOWN or draining (NOLB), with no
# current session (scur=0).
record_writer_port_use() { # ADDRESS STATE
    local is_used=1
    [[ $2 != @(DOWN|NOLB)*' scur=0/'* ]] || is_used=0
    [[ ! $1 =~ ^[0-9.]+$ ]] || echo "$is_used" 1<>"$run_dir/used-by-$1"
}

# Returns 0 if a load balancer has sessions of the writer port here, or may still send some. Load balancers of
# earlier releases do not report their sessions.
has_writer_sessions() {
    local result poll
    read_writer_polls
    for poll in $result; do
        read_note "$run_dir/used-by-${poll%=*}"
        [[ $poll != *=20[03] && $result != 1 ]] || return 0
    done
    return 1
}

# Records an announced stop. It is accepted only from a load balancer, which has polled for the writer.
record_stopping_balancer() { # ADDRESS
    [[ ! $1 =~ ^[0-9.]+$ || ! -e $checks_dir/$1-writer ]] || : >"$stopping_balancers_dir/$1"
}
