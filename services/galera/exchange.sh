# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # names are shared with the files this is sourced beside
# How members ask and answer one another: one line there, one line and its seal back, over TCP port 4569.
#
# A line is sealed with the exchange token, so nobody without the token learns or forges anything; a nonce in the request
# is sealed into the reply, so an old reply proves nothing.
#   request:  VERB CLUSTER MEMBER EPOCH TO_EPOCH ATTEMPT NONCE SEAL      VERB: ask | vote | release
#   reply:    answer KEY=VALUE ...           (the line of decide.sh's table, with vote= and voted= of this member)
#             SEAL over NONCE and that line

# A remembered address is often a dead container's, and every round of questions waits for it.
readonly remembered_connect_seconds=0.3

seal() { # TEXT; sets sealed
    local told
    sealed=""
    read_note "$run_dir/exchange_token"
    [[ -n $told ]] && sealed=$(sha256sum < <(printf '%s\n%s\n%s' "$told" "$1" "$told")) && sealed=${sealed%% *}
}

# ---- peers whose names Docker's DNS has lost ----------------------------------------------------------------------
# Each member records the address at which it last heard each peer, as asker or as answerer, and passes the list on in its
# answers. An address only says where to ask: whoever is there counts by its sealed answer alone.

remember_peer() { # MEMBER ADDRESS
    local told
    [[ $1 =~ ^[A-Za-z0-9][A-Za-z0-9._-]*$ && $1 != "$GALERA_MEMBER" && $2 =~ ^[0-9]+(\.[0-9]+){3}$ ]] || return 0
    read_note "$peers_dir/$1"
    [[ $told == "$2" ]] || note "$peers_dir/$1" "$2" || :
}

# Recorded addresses, and those that peers passed on in the last round; one a line, possibly repeated.
remembered_peers() {
    local told addresses
    read_known_peers
    addresses=$told
    read_note "$run_dir/passed_on"
    for told in ${addresses//,/ } ${told//,/ }; do
        printf '%s\n' "$told"
    done
}

# A week, since after a long partition the peer may return as a second Primary component.
forget_departed_peers() {
    local file
    read_view
    for file in "$peers_dir"/*; do
        if [[ ,$view_members, == *,"${file##*/}",* ]]; then
            touch -c "$file"
        elif [[ -e $file ]] && ((EPOCHSECONDS - $(stat -c %Y "$file") > 7 * 86400)); then
            rm -f "$file"
        fi
    done 2>/dev/null
}

listening_among() { # ADDRESS... -> those that accept a connection
    local address
    for address; do
        socat -u /dev/null "TCP4:$address:$exchange_port,connect-timeout=$remembered_connect_seconds" 2>/dev/null &&
            printf '%s\n' "$address" &
    done
}

# ---- answering ---------------------------------------------------------------------------------------------------

# This member's own line, from its notes. "-" stands for what it does not know.
own_answer() { # [voted]
    local told data uuid seqno safe now epoch of_epoch line quiet ahead at flow backlog
    read_note "$run_dir/epoch" 00000000
    epoch=$told
    read_phase
    now=$told
    read_note "$run_dir/state" "- unknown - - -"
    read -r of_epoch data uuid seqno safe <<<"$told"
    if [[ $now =~ ^(primary|nonprimary)$ ]]; then # how far a server that runs has come is not said, and not asked
        read_note "$run_dir/status"
        uuid=${told##* } data=unknown seqno=- safe=-
    elif [[ $of_epoch != "$epoch" ]]; then # the start changed while we looked
        data=unknown uuid=- seqno=- safe=-
    fi
    read_view
    count_ahead "$now"
    read_quiet "$uuid" "$seqno"
    line="answer member=$GALERA_MEMBER epoch=$epoch phase=$now data=$data uuid=$uuid seqno=$seqno safe=$safe"
    read_permit && line+=" permit=$told"
    read_operator_word discard && line+=" discard=$told"
    read_operator_word consent && line+=" consent=$told"
    line+=" view_uuid=$view_uuid view_seqno=$view_seqno view=$view_members quiet=$quiet ahead=$ahead"
    read_lineage "$now" "$data" "$uuid" "$seqno" && line+=" lineage=$told"
    read_promise && line+=" vote=$told voted=${1:--}"
    read_given "$now" && line+=" gives=$told"
    read_server_line && line+=" line=$told"
    line+=${GALERA_SEGMENT:+ segment=$GALERA_SEGMENT}
    ! read_progress 3000000 || line+=" applied=$at flow=$flow"
    [[ ! -e $read_only_table ]] || line+=" read_only=yes"
    read_note "$run_dir/stalled"
    [[ -z $told ]] || line+=" stalled=${told#* }"
    [[ ! -e $run_dir/left_stalled ]] || line+=" leaving=yes"
    read_known_peers
    [[ -z $told ]] || line+=" peers=$told"
    printf '%s' "$line"
}

read_progress() { # MICROSECONDS; sets at, flow and backlog as stall.sh noted them; 1 if that is longer ago
    local stamp=""
    { read -r stamp at flow backlog <"$run_dir/progress"; } 2>/dev/null
    [[ $stamp =~ ^[0-9]+$ ]] && ((${EPOCHREALTIME/[.,]/} - stamp < $1))
}

# yes: a birth permit lies here, it has not been used, and the data, if any, is of its making.
read_permit() { # after find_state
    local permit
    read_note "$run_dir/permit"
    permit=$told
    [[ -z $permit ]] || read_note "$keep_dir/born"
    if [[ -n $permit && $told != "$permit" && ($data == none || $(made_by) == "$permit") ]]; then
        told=yes
    else
        told=no
    fi
}

# What an operator put down in the volume, by hand and for this one purpose: discard, consent (docs: recovery by hand).
read_operator_word() { # NAME
    read_note "$keep_dir/operator/$1" -
    [[ $told =~ ^[a-z0-9:-]+$ ]] || told=-
}

# Who is gone for good by the operator's word: as the program wrote it into the volume, else as the environment says.
absent_members() {
    local told
    read_note "$keep_dir/operator/absent" "${GALERA_ABSENT:-}"
    [[ $told =~ ^[A-Za-z0-9,._-]*$ ]] || told=""
    printf '%s' "$told"
}

# A peer ends its side of the connection when it has asked. socat would give the answer half a second from there, and
# on a busy machine no answer is that fast.
keep_listening() { # PORT PROGRAM
    while :; do
        as_mysql socat -t30 -T30 "TCP4-LISTEN:$1,fork,reuseaddr,max-children=64,backlog=64" "EXEC:$2" 2>/dev/null
        pause 1
    done
}

# Load balancers ask so often that a process for each question would cost more than anything else here.
keep_answering_balancers() {
    local door=$program_dir/lb-door asked=$program_dir/lb-health
    while perl -c "$door" 2>/dev/null; do
        as_mysql perl "$door" "$health_port" "$run_dir" "$asked" 10
        pause 0.1 # a load balancer that finds nobody twice, 0.25 s apart, ends all sessions
    done
    keep_listening "$health_port" "$asked" # an image without perl, or without one of the modules: Red Hat has them one by one
}

serve_request() { # one request on stdin, the reply on stdout; silence for whatever is not sealed
    local request line verb cluster from from_epoch to_epoch attempt nonce their_seal sealed voted=-
    IFS= read -r -t 10 -n 1024 request || return 0
    [[ $request =~ ^[A-Za-z0-9._\ -]+$ ]] || return 0
    read -r verb cluster from from_epoch to_epoch attempt nonce their_seal <<<"$request"
    [[ $cluster == "$GALERA_CLUSTER_NAME" && -n $nonce && ${#their_seal} == 64 ]] || return 0
    seal "request ${request% *}"
    [[ $sealed == "$their_seal" ]] || return 0
    remember_peer "$from" "${SOCAT_PEERADDR-}"
    case $verb in
    ask) ;;
    vote) voted=$(grant_vote "$from" "$from_epoch" "$attempt" "$to_epoch") ;;
    release) release_vote "$from/$from_epoch/$attempt" ;;
    *) return 0 ;;
    esac
    line=$(own_answer "$voted")
    seal "reply $nonce $line"
    printf '%s\n%s\n' "$line" "$sealed"
}

# ---- asking ------------------------------------------------------------------------------------------------------

resolved_lines() { timeout "$((${ask_limit:=$((2 + extra_seconds))} + 1))" getent ahostsv4 "$GALERA_PEERS"; }

resolved_peers() { resolved_lines | awk '{ print $1 }' | sort -u; }

without_own() { # (addresses on stdin)
    local own address
    own=" $(hostname -I 2>/dev/null) "
    while read -r address; do
        [[ $own == *" $address "* ]] || printf '%s\n' "$address"
    done
}

# How long a peer may take to answer. One that is gone does not even accept the connection; but on a machine that is
# overloaded everybody is slow, and who never waits longer never hears all that count.
set_ask_limit() { # SECONDS without a decision
    ask_limit=$((2 + extra_seconds + $1 / 5))
    ((ask_limit <= 20)) || ask_limit=20
}

# Who has answered just now is there, and may only be slow, or its disk, on which a vote is written down. To begin anew for
# that costs everybody more than to wait.
ask_patiently() { # ask_peer... | ask_all
    local ask_limit=$((${ask_limit:-2} + 6))
    "$@"
}

# One peer's answer, with the address it was reached at; nothing if it is silent, slow, or not one of us.
ask_peer() { # ADDRESS VERB TO_EPOCH ATTEMPT [SECONDS to connect]
    local told nonce request reply line sealed
    read_id
    nonce=$told
    read_note "$run_dir/epoch"
    request="$2 $GALERA_CLUSTER_NAME $GALERA_MEMBER $told $3 $4 $nonce"
    seal "request $request"
    reply=$(timeout "${ask_limit:=$((2 + extra_seconds))}" socat -t"$ask_limit" - "TCP4:$1:$exchange_port,connect-timeout=${5:-$((2 + extra_seconds))}" \
        <<<"$request $sealed" 2>/dev/null | head -c 8192)
    line=${reply%%$'\n'*}
    [[ $line =~ ^answer\ [A-Za-z0-9=,.:_/\ -]+$ ]] && seal "reply $nonce $line" && [[ $sealed == "${reply#*$'\n'}" ]] || return 0
    printf '%s address=%s\n' "$line" "$1"
}

ask_all() { # every peer at once; their answers, one a line
    local told address dir
    local -a pids=()
    local -A connect_seconds=()
    dir=$(mktemp -d "$run_dir/asked.XXXXXXXX")
    for address in $(remembered_peers | without_own); do
        connect_seconds[$address]=$remembered_connect_seconds
    done
    for address in $(peer_addresses); do
        connect_seconds[$address]=$((2 + extra_seconds))
    done
    for address in "${!connect_seconds[@]}"; do
        ask_peer "$address" ask - - "${connect_seconds[$address]}" >"$dir/$address" &
        pids+=("$!")
    done
    ((${#pids[@]} == 0)) || wait "${pids[@]}"
    collect_answers "$dir"
    rm -rf "$dir"
}

collect_answers() { # DIRECTORY with a file for each address
    local told file line passed_on=""
    for file in "$1"/*; do
        read_note "$file"
        line=$told
        [[ -n $line ]] || continue
        read_field "$line" member
        remember_peer "$told" "${file##*/}"
        read_field "$line" peers
        [[ ! $told =~ ^[0-9.,]+$ ]] || passed_on+=,$told
        printf '%s\n' "$line"
    done
    read_note "$run_dir/passed_on"
    [[ $told == "$passed_on" ]] || note "$run_dir/passed_on" "$passed_on" || :
}

table() { # SECONDS_WAITED  (answers of the others on stdin) -> the table for decide.sh
    printf 'self %s\nabsent %s\n%s\n' "$GALERA_MEMBER" "$(absent_members)" "$(own_answer)"
    (($1 < 10)) || printf 'waited long\n'
    cat
}

read_field() { # LINE KEY
    told=" $1 "
    if [[ $told == *" $2="* ]]; then
        told=${told#*" $2="} told=${told%% *}
    else
        told=""
    fi
}

answer_field() { # LINE KEY
    local told
    read_field "$@"
    printf '%s' "$told"
}
