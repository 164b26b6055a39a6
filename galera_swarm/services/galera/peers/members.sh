# shellcheck shell=bash
# Lists the members of the current view, and asks them whether they serve clients.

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

other_members() { members_by_age "$(current_view)" | sed "/^$GALERA_MEMBER /d"; }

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
