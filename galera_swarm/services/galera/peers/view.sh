# shellcheck shell=bash
# The last Primary view lists the members of the cluster when this member last had quorum. notify writes it.
#
# A Primary view consumes a seqno, like a transaction. So the latest run of consecutive views is recorded too:
# a member that is ahead of another only by views has no transaction to lose. These files are in keep_dir:
#   view    UUID SEQNO NAME,NAME,...   SEQNO is -1 if the view's seqno could not be determined
#   quiet   UUID FIRST LAST            the seqnos of that run of views
#   ahead   UUID NAME,NAME,...         see record_members_ahead
#
# From member.sh: `note` writes a state file and `noted` prints its first line. read_note reads such a file
# into `result`. State files are in memory (run_dir) or in the volume (keep_dir).

# Sets view_uuid, view_seqno and view_members. They are "-" if the file is missing or malformed.
read_view() {
    local result
    view_uuid=- view_seqno=- view_members=-
    read_note "$keep_dir/view"
    [[ $result =~ ^($uuid_pattern)\ (-1|[0-9]{1,18})\ ([A-Za-z0-9.,_-]+)$ ]] || return 0
    view_uuid=${BASH_REMATCH[1]} view_seqno=${BASH_REMATCH[2]} view_members=${BASH_REMATCH[3]}
}

# Prints a sorted list of the names in wsrep_notify_cmd's --members UUID/NAME/ADDRESS,...
member_names() { # MEMBERS
    local entry
    for entry in ${1//,/ }; do
        entry=${entry#*/}
        printf '%s\n' "${entry%%/*}"
    done | LC_ALL=C sort -u | paste -sd, -
}

# Prints the seqno of the newest view in the server's log on stdin if it matches UUID and NAMES, and otherwise
# -1. The server logs a view just before it calls notify, from the same thread, and in Galera 4 each Primary
# view has its own seqno. A logged view has the lines "id: UUID:SEQNO" and "status: primary", and "INDEX:
# UUID, NAME" for each member. The awk program keeps the last one, and compares its names (`have`) with NAMES
# (`want`).
logged_seqno() { # UUID NAMES
    awk -v uuid="$1" -v names="$2" '
        /^View:/ || /Recovered view from SST:/ { id = status = list = ""; inside = 1; next }
        inside && $1 == "id:" { id = $2; next }
        inside && $1 == "status:" { status = $2; next }
        inside && /^\t[0-9]+: / { list = list $3 "\n"; next }
        inside && /^  [a-z_]+(\([0-9]+\))?:/ { next }
        { inside = 0 }
        END {
            split(id, at, ":")
            n = split(list, have, "\n") - 1
            m = split(names, want, ",")
            good = at[1] == uuid && status == "primary" && at[2] ~ /^[0-9]+$/ && n == m
            for (i = 1; i <= n; i++) seen[have[i]] = 1
            for (i = 1; i <= m; i++) if (!(want[i] in seen)) good = 0
            print good ? at[2] : -1
        }'
}

# Records the view. While a server runs, an older view never replaces a newer one, because an IST replays past
# views. If the write fails, the file is removed: a missing view parks the member, whereas a stale one would
# mislead it.
record_view() { # UUID NAMES SEQNO
    local result
    read_note "$run_dir/newest_view" -1
    if (($3 >= 0 && $3 < result)); then
        return 0
    fi
    read_note "$keep_dir/view"
    if [[ $result != "$1 $3 $2" ]]; then
        note_durably "$keep_dir/view" "$1 $3 $2" || { forget_view && return 1; }
    fi
    (($3 < 0)) || note "$run_dir/newest_view" "$3"
}

# Tracks the run of views with consecutive seqnos, which had no transaction between them. A run is valid for
# one branch of the history only, so it restarts after a join or a view with an unknown seqno.
record_view_run() { # UUID VIEW_SEQNO
    local result uuid first last
    read_note "$keep_dir/quiet" "- - -1"
    read -r uuid first last <<<"$result"
    if (($2 < 0)); then
        rm -f "$keep_dir/quiet"
    elif [[ $uuid == "$1" ]] && (($2 == last || $2 == last + 1)); then
        note "$keep_dir/quiet" "$1 $first $2"
    else
        note "$keep_dir/quiet" "$1 $2 $2"
    fi
}

# Sets the caller's `quiet` to the first seqno of the run of views that ends at this position, or to "-" if no
# recorded run ends there.
read_view_run() { # UUID SEQNO
    local result
    quiet=-
    read_note "$keep_dir/quiet"
    [[ $result =~ ^($uuid_pattern)\ ([0-9]{1,18})\ ([0-9]{1,18})$ ]] || return 0
    [[ ${BASH_REMATCH[1]} != "$1" || ${BASH_REMATCH[3]} != "$2" ]] || quiet=${BASH_REMATCH[2]}
}

# Records the members of a Primary component that continued without this member. Elections then wait for them
# as for members of the last view, so this member cannot undo the operator's promotion while they are down or
# unreachable.
record_members_ahead() { # UUID NAMES
    [[ $(noted "$keep_dir/ahead") == "$1 $2" ]] || note_durably "$keep_dir/ahead" "$1 $2"
}

# Sets the caller's `ahead` to those members, and adds them to view_members. Call read_view first.
add_members_ahead() { # PHASE
    local result name
    ahead=-
    case $1 in primary | nonprimary) return ;; esac
    read_note "$keep_dir/ahead"
    [[ $result =~ ^($uuid_pattern)\ ([A-Za-z0-9.,_-]+)$ && ${BASH_REMATCH[1]} == "$view_uuid" ]] || return 0
    ahead=${BASH_REMATCH[2]}
    for name in ${ahead//,/ }; do
        [[ ,$view_members, == *,"$name",* ]] || view_members+=,$name
    done
}

# A joiner whose last view has none of the Primary members must not bootstrap without them if all crash now.
# So this adds them to its view.
widen_view() { # "NAME ..."
    local name
    read_view
    [[ $view_uuid != - && -n $1 ]] || return 0
    for name in $1; do
        [[ ,$view_members, != *,"$name",* ]] || return 0
    done
    note_durably "$keep_dir/view" "$view_uuid $view_seqno $view_members,${1// /,}"
}

# Prints the highest view seqno among the Primary members' answers on stdin, or else -1.
newest_primary_view() {
    sed -n 's/.* phase=primary .* view_seqno=\([0-9-]*\) .*/\1/p' | { cat && printf '%s\n' -1; } | sort -rn |
        grep -m 1 -E '^-?[0-9]+$'
}

forget_view() { rm -f "$keep_dir/view" && sync "$keep_dir"; }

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

older_members() {
    local view
    view=$(noted "$run_dir/view_now")
    members_by_age "${view#* }" | sed "/^$GALERA_MEMBER /,\$d"
}
