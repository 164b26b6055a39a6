# shellcheck shell=bash
# This file implements the peer protocol on TCP port 4569. A request has one line, and a reply has one line
# plus its signature.
#
# The signature is a SHA-256 hash keyed with the exchange token: without the token, nobody gets a reply or can
# forge one. The reply's signature covers the request's nonce, so an old reply cannot be replayed.
#   request:  VERB CLUSTER MEMBER EPOCH TO_EPOCH ATTEMPT NONCE SIGNATURE    VERB: ask | vote | release | watch
#   reply:    answer KEY=VALUE ...      (the line of decide.sh's table, with vote= and voted= of this member)
#             SIGNATURE over NONCE and that line
#
# Every verb gets the member's answer, which is its state. `vote` also asks for its vote in a bootstrap
# election, `release` ends that vote, and `watch` keeps the connection open for heartbeats. An epoch is a
# random id that a member renews whenever it recovers its position.
#
# From member.sh: `note` writes a state file. read_note, read_phase and read_field return their text in
# `result`. State files are in memory (run_dir) or in the volume (keep_dir).

# A remembered address often belongs to a dead container, and every round of queries waits for it.
readonly known_peer_connect_timeout=0.3

# Sets the caller's variable `signature`.
sign() { # TEXT
    local result
    signature=""
    read_note "$run_dir/exchange_token"
    [[ -n $result ]] && signature=$(sha256sum < <(printf '%s\n%s\n%s' "$result" "$1" "$result")) && signature=${signature%% *}
}

# ---- peers whose names Docker's DNS has lost ---------------------------------------------------------------
# Each member records the address at which it last reached each peer, as client or server, and passes the list
# on in its answers. An address is only a hint: whatever listens there counts only through its signed answer.

record_peer() { # MEMBER ADDRESS
    local result
    [[ $1 =~ ^[A-Za-z0-9][A-Za-z0-9._-]*$ && $1 != "$GALERA_MEMBER" && $2 =~ ^[0-9]+(\.[0-9]+){3}$ ]] || return 0
    read_note "$peers_dir/$1"
    [[ $result == "$2" ]] || note "$peers_dir/$1" "$2" || :
}

# Prints the recorded addresses and those that peers passed on in the last round, one per line, possibly
# repeated.
known_peer_addresses() {
    local result addresses
    read_known_peers
    addresses=$result
    read_note "$run_dir/passed_on"
    for result in ${addresses//,/ } ${result//,/ }; do
        printf '%s\n' "$result"
    done
}

# ---- answering ---------------------------------------------------------------------------------------------

# Prints this member's answer, which is built from its state files. "-" means unknown. decide.sh describes the
# fields that elections use. The others are:
#   vote, voted         the vote that this member has granted, and its reply to this request for one (vote.sh)
#   gives, segment      the joiner that it is the donor of, and its datacenter's number (donor_choice.sh)
#   applied, flow       its last polled seqno, and its state of flow control
#   stalled, leaving    why it has stopped applying, and whether it is about to restart for that reason
#   read_only, writer   whether the cluster is read-only, and whether the load balancers send writes here
#   peers               the addresses at which it last reached its peers
own_answer() { # [VOTED]
    local result data uuid seqno safe flaw current_phase epoch state_epoch line quiet ahead polled_seqno flow
    read_note "$run_dir/epoch" 00000000
    epoch=$result
    read_phase
    current_phase=$result
    read_note "$run_dir/state" "- unknown - - -"
    read -r state_epoch data uuid seqno safe flaw <<<"$result"
    if [[ $current_phase =~ ^(primary|nonprimary)$ ]]; then
        # A running server's seqno is neither reported nor needed.
        read_note "$run_dir/status"
        uuid=${result##* } data=unknown seqno=- safe=-
    elif [[ $state_epoch != "$epoch" ]]; then # The epoch changed between the two reads.
        data=unknown uuid=- seqno=- safe=-
    fi
    read_view
    add_members_ahead "$current_phase"
    read_view_run "$uuid" "$seqno"
    line="answer member=$GALERA_MEMBER epoch=$epoch phase=$current_phase data=$data uuid=$uuid seqno=$seqno safe=$safe"
    read_permit && line+=" permit=$result"
    read_override discard && line+=" discard=$result"
    read_override consent && line+=" consent=$result"
    line+=" view_uuid=$view_uuid view_seqno=$view_seqno view=$view_members quiet=$quiet ahead=$ahead"
    read_lineage "$current_phase" "$data" "$uuid" "$seqno" && line+=" lineage=$result"
    read_vote && line+=" vote=$result voted=${1:--}"
    read_served_joiner "$current_phase" && line+=" gives=$result"
    read_server_series && line+=" line=$result"
    [[ $data == unknown ]] || line+=${flaw:+ flaw=$flaw}
    line+=${GALERA_SEGMENT:+ segment=$GALERA_SEGMENT}
    ! read_progress || line+=" applied=$polled_seqno flow=$flow"
    [[ ! -e $read_only_table ]] || line+=" read_only=yes"
    [[ ! -e $run_dir/writer ]] || line+=" writer=yes"
    read_note "$run_dir/stalled"
    [[ -z $result ]] || line+=" stalled=${result#* }"
    [[ ! -e $run_dir/left_stalled ]] || line+=" leaving=yes"
    read_known_peers
    [[ -z $result ]] || line+=" peers=$result"
    printf '%s' "$line"
}

# Sets the caller's polled_seqno and flow from the supervisor's last poll. It returns 1 if that is over three
# seconds old.
read_progress() {
    local stamp=""
    { read -r stamp polled_seqno flow <"$run_dir/progress"; } 2>/dev/null
    [[ $stamp =~ ^[0-9]+$ ]] && ((${EPOCHREALTIME/[.,]/} - stamp < 3000000))
}

# Returns yes if the volume has an unused bootstrap permit, and any data in it was created under that permit.
# The caller must have set `data`.
read_permit() {
    local permit
    read_note "$run_dir/permit"
    permit=$result
    [[ -z $permit ]] || read_note "$keep_dir/born"
    if [[ -n $permit && $result != "$permit" && ($data == none || $(creating_permit) == "$permit") ]]; then
        result=yes
    else
        result=no
    fi
}

# Reads an override that the operator wrote into the volume for a manual recovery: discard or consent.
read_override() { # NAME
    read_note "$keep_dir/operator/$1" -
    [[ $result =~ ^[a-z0-9:-]+$ ]] || result=-
}

# Prints the members that the operator declared permanently gone: from the volume, or else from the
# environment.
absent_members() {
    local result
    read_note "$keep_dir/operator/absent" "${GALERA_ABSENT:-}"
    [[ $result =~ ^[A-Za-z0-9,._-]*$ ]] || result=""
    printf '%s' "$result"
}

# A peer half-closes the connection after its request. By default socat then waits only 0.5 s for the reply,
# which is too short on a busy machine.
answer_peers() {
    while :; do
        as_mysql socat -t30 -T30 "TCP4-LISTEN:$exchange_port,fork,reuseaddr,max-children=64,backlog=64" \
            "EXEC:$program_dir/answer" 2>/dev/null
        pause 1
    done
}

# Reads one request from stdin, and prints the reply. A request without a valid signature gets none.
serve_request() {
    local request line verb cluster from from_epoch to_epoch attempt nonce their_signature signature voted=-
    IFS= read -r -t 10 -n 1024 request || return 0
    [[ $request =~ ^[A-Za-z0-9._\ -]+$ ]] || return 0
    read -r verb cluster from from_epoch to_epoch attempt nonce their_signature <<<"$request"
    [[ $cluster == "$GALERA_CLUSTER_NAME" && -n $nonce && ${#their_signature} == 64 ]] || return 0
    sign "request ${request% *}"
    [[ $signature == "$their_signature" ]] || return 0
    record_peer "$from" "${SOCAT_PEERADDR-}"
    case $verb in
    ask | watch) ;;
    vote) voted=$(grant_vote "$from" "$from_epoch" "$attempt" "$to_epoch") ;;
    release) release_vote "$from/$from_epoch/$attempt" ;;
    *) return 0 ;;
    esac
    line=$(own_answer "$voted")
    sign "reply $nonce $line"
    printf '%s\n%s\n' "$line" "$signature"
    [[ $verb != watch ]] || hold_lifeline
}

# ---- asking ------------------------------------------------------------------------------------------------

# Prints the addresses of the DNS name that all members share.
resolved_peers() {
    timeout "$((${peer_timeout:=$((2 + extra_seconds))} + 1))" getent ahostsv4 "$GALERA_PEERS" | awk '{ print $1 }' | sort -u
}

# Filters this container's addresses out of stdin.
without_own_addresses() {
    local own address
    own=" $(hostname -I 2>/dev/null) "
    while read -r address; do
        [[ $own == *" $address "* ]] || printf '%s\n' "$address"
    done
}

# Sets the timeout for a peer's answer. A dead peer does not even accept the connection, but on an overloaded
# machine every peer is slow, and a fixed timeout might never collect all required answers. SECONDS is the
# time that has passed without a decision.
set_peer_timeout() { # SECONDS
    peer_timeout=$((2 + extra_seconds + $1 / 5))
    ((peer_timeout <= 20)) || peer_timeout=20
}

# Extends the timeout for peers that have just answered. They are alive but may be slow, as may the disk that
# records their vote, and restarting the election costs more than waiting.
with_longer_timeout() { # COMMAND...
    local peer_timeout=$((${peer_timeout:-2} + 6))
    "$@"
}

# Sets request, which includes its signature, and nonce.
read_request() { # VERB TO_EPOCH ATTEMPT
    local result signature
    read_id
    nonce=$result
    read_note "$run_dir/epoch"
    request="$1 $GALERA_CLUSTER_NAME $GALERA_MEMBER $result $2 $3 $nonce"
    sign "request $request"
    request+=" $signature"
}

is_signed_reply() { # NONCE LINE SIGNATURE
    local signature
    [[ $2 =~ ^answer\ [A-Za-z0-9=,.:_/\ -]+$ ]] && sign "reply $1 $2" && [[ $signature == "$3" ]]
}

# Prints one peer's answer and its address. It prints nothing if the peer is unreachable, too slow, or lacks
# the token.
query_peer() { # ADDRESS VERB TO_EPOCH ATTEMPT [CONNECT_SECONDS]
    local nonce request reply line
    read_request "$2" "$3" "$4"
    reply=$(timeout "${peer_timeout:=$((2 + extra_seconds))}" socat -t"$peer_timeout" - "TCP4:$1:$exchange_port,connect-timeout=${5:-$((2 + extra_seconds))}" \
        <<<"$request" 2>/dev/null | head -c 8192)
    line=${reply%%$'\n'*}
    is_signed_reply "$nonce" "$line" "${reply#*$'\n'}" || return 0
    printf '%s address=%s\n' "$line" "$1"
}

# Queries all peers in parallel, and prints one answer per line.
query_all_peers() {
    local result address dir
    local -a pids=()
    local -A connect_seconds=()
    dir=$(mktemp -d "$run_dir/asked.XXXXXXXX")
    for address in $(known_peer_addresses | without_own_addresses); do
        connect_seconds[$address]=$known_peer_connect_timeout
    done
    for address in $(peer_addresses); do
        connect_seconds[$address]=$((2 + extra_seconds))
    done
    for address in "${!connect_seconds[@]}"; do
        query_peer "$address" ask - - "${connect_seconds[$address]}" >"$dir/$address" &
        pids+=("$!")
    done
    ((${#pids[@]} == 0)) || wait "${pids[@]}"
    collect_answers "$dir"
    rm -rf "$dir"
}

# Prints the answers in the directory, which has a file for each address, and records the peers' addresses.
collect_answers() { # DIRECTORY
    local result file line relayed=""
    for file in "$1"/*; do
        read_note "$file"
        line=$result
        [[ -n $line ]] || continue
        read_field "$line" member
        record_peer "$result" "${file##*/}"
        read_field "$line" peers
        [[ ! $result =~ ^[0-9.,]+$ ]] || relayed+=,$result
        printf '%s\n' "$line"
    done
    read_note "$run_dir/passed_on"
    [[ $result == "$relayed" ]] || note "$run_dir/passed_on" "$relayed" || :
}

# Prints the input for decide.sh. The other members' answers are on stdin.
election_table() { # SECONDS_WAITED
    printf 'self %s\nabsent %s\n%s\n' "$GALERA_MEMBER" "$(absent_members)" "$(own_answer)"
    (($1 < 10)) || printf 'waited long\n'
    cat
}

# Returns the value of a field in an answer, or nothing if it is missing.
read_field() { # LINE KEY
    result=" $1 "
    if [[ $result == *" $2="* ]]; then
        result=${result#*" $2="} result=${result%% *}
    else
        result=""
    fi
}

answer_field() { # LINE KEY
    local result
    read_field "$@"
    printf '%s' "$result"
}
