# shellcheck shell=bash
# This file discovers peers in mode `homogeneous`. Every few seconds, each member registers its address and
# state in etcd, under a lease, so that a dead member's entry expires. etcd also records what must happen only
# once:
#   /galera/CLUSTER/nodes/MEMBER   a member's address, state, uuid, seqno and SST bytes, under its lease
#   /galera/CLUSTER/initialized    the permit of the initial bootstrap; written once
#   /galera/CLUSTER/uuid           the cluster UUID; written once
#   /galera/CLUSTER/bootstrap      the member that is bootstrapping, under its lease
# The rules of decide.sh still apply: etcd supplies addresses, and peers are queried directly. While etcd is
# down, no member may bootstrap, but a Primary component is still found through the DNS name that Synced
# members share.
#
# These files are in run_dir:
#   lease, announced   the id of this member's lease, and of the lease under which its entry was last written
#   registered         all members' entries as last read, in base64
#   claim              this member's value of the key `bootstrap`, until it is released
#   etcd_silent        exists while etcd does not answer
#   remembered         exists once etcd has the cluster UUID
#   unregistered       exists once the member stops, and ends registration_loop
#
# From member.sh: `note` writes a state file and `noted` prints its first line. read_note and read_phase
# return their text in `result`. State files are in memory (run_dir).

. "${BASH_SOURCE[0]%/*}/etcd.sh"

: "${etcd_authority:=/opt/galera-swarm/etcd-authority.pem}"
readonly lease_seconds=10
root_key=/galera/$GALERA_CLUSTER_NAME
readonly _etcd_down_reason="etcd does not answer, and without it a member cannot bootstrap"

# Registers this member, and keeps it registered. It sets announced_address, the address in this member's
# entry.
start_discovery() {
    [[ ${GALERA_ETCD-} =~ ^[A-Za-z0-9.-]+:[0-9]+(,[A-Za-z0-9.-]+:[0-9]+)*$ ]] || { say "GALERA_ETCD names no etcd" && exit 1; }
    announced_address=$(own_address)
    register_member
    start_job registration_loop
}

# Revokes the lease after the server has exited, so that peers need not wait for it to expire.
end_discovery() {
    local lease
    lease=$(noted "$run_dir/lease")
    : >"$run_dir/unregistered"
    [[ -z $lease || -e $run_dir/etcd_silent ]] || etcd_revoke "$lease"
}

registration_loop() {
    local result
    while [[ ! -e $run_dir/unregistered ]]; do
        read_phase
        if [[ $result == primary ]]; then pause 3; else pause 1; fi
        register_member
    done
}

# Renews the lease, updates this member's entry, and caches all entries for peer_addresses.
register_member() {
    local result lease entries entry
    if ! { lease=$(_valid_lease) && entries=$(etcd_values "$root_key/nodes/"); }; then
        _report_etcd_down
        return
    fi
    read_phase
    entry=$(own_entry "$result")
    read_note "$run_dir/announced"
    if [[ $lease != "$result" || $'\n'$entries$'\n' != *$'\n'"$(b64 "$entry")"$'\n'* ]]; then
        [[ -n $(etcd_txn "" "$(txn_put "$root_key/nodes/$GALERA_MEMBER" "$entry" "$lease")") ]] || { _report_etcd_down && return; }
        note "$run_dir/announced" "$lease"
    fi
    note "$run_dir/registered" "$entries"
    [[ ! -e $run_dir/etcd_silent ]] || rm -f "$run_dir/etcd_silent"
    record_cluster_uuid
    release_claim
}

# Records that etcd does not answer, and logs that at most every 30 s. It keeps the time in
# outage_reported_at.
_report_etcd_down() {
    if [[ ! -e $run_dir/etcd_silent ]] || ((SECONDS - ${outage_reported_at:-0} >= 30)); then
        say "etcd does not answer (${GALERA_ETCD//,/, }): until it does, this member can join but not bootstrap"
        outage_reported_at=$SECONDS
    fi
    : >"$run_dir/etcd_silent"
}

# Prints the id of this member's lease, which it renews or else replaces.
_valid_lease() {
    local result lease
    read_note "$run_dir/lease"
    lease=$result
    if [[ -n $lease ]]; then
        etcd_renew "$lease"
        case $? in
        0) printf '%s' "$lease" && return ;;
        2) return 1 ;;
        esac
    fi
    lease=$(etcd_grant "$lease_seconds") && note "$run_dir/lease" "$lease" && printf '%s' "$lease"
}

# Prints this member's entry, as JSON. The file `state` begins with EPOCH DATA UUID SEQNO, and counts only in
# the current epoch, the id of this start. The file `status` ends with the running server's cluster UUID.
own_entry() { # PHASE
    local result state=$1 uuid seqno state_epoch bytes=0
    read_note "$run_dir/state" "- - - - -"
    read -r state_epoch _ uuid seqno _ <<<"$result"
    read_note "$run_dir/epoch"
    [[ $state_epoch == "$result" ]] || uuid=- seqno=-
    case $1 in
    primary | nonprimary)
        read_note "$run_dir/status"
        uuid=${result##* }
        read -r state seqno <<<"$(running_state "$1")"
        ;;
    joining)
        bytes=$(du -sb "$data_dir/$transfer_dir" 2>/dev/null) bytes=${bytes%%[!0-9]*}
        ;;
    esac
    printf '{"member":"%s","address":"%s","state":"%s","uuid":"%s","seqno":"%s","sst_bytes":%s}' \
        "$GALERA_MEMBER" "$announced_address" "$state" "$uuid" "$seqno" "${bytes:-0}"
}

# Prints wsrep_local_state_comment and wsrep_last_committed, if the server answers.
running_state() { # PHASE
    local client name value
    local -A server_vars=()
    client=$(program mariadb mysql) || return 1
    while IFS=$'\t' read -r name value; do
        [[ -z $name ]] || server_vars[$name]=$value
    done < <(timeout 2 "$client" --defaults-file="$run_dir/monitor.cnf" --connect-timeout=2 -NBe "SHOW GLOBAL STATUS
        WHERE Variable_name IN ('wsrep_local_state_comment', 'wsrep_last_committed')" 2>/dev/null)
    value=${server_vars[wsrep_local_state_comment]:-$1}
    printf '%s %s' "${value//[^A-Za-z\/]/}" "${server_vars[wsrep_last_committed]:--}"
}

# ---- finding peers -----------------------------------------------------------------------------------------

# Uses both sources: etcd lists members that are not healthy yet, and DNS works when etcd is down.
peer_addresses() {
    { registered_peers && resolved_peers; } | sort -u | without_own_addresses
}

# Prints the members' addresses, as they were last read from etcd.
registered_peers() {
    local value entry
    [[ -r $run_dir/registered && ! -e $run_dir/etcd_silent ]] || return 0
    while read -r value; do
        entry=$(base64 -d <<<"$value" 2>/dev/null | tr -d '\000')
        [[ ! $entry =~ ^\{\"member\":\"[A-Za-z0-9._-]+\",\"address\":\"([0-9.]{7,15})\", ]] || printf '%s\n' "${BASH_REMATCH[1]}"
    done <"$run_dir/registered"
}

# ---- claims that etcd arbitrates ---------------------------------------------------------------------------

# Refuses a Primary component with a UUID other than the recorded one. If etcd is down, our own data decides.
# Each claim_* function vetoes by returning 1, with the reason in `refused` and its remedy in refused_until.
claim_join() { # UUID
    local recorded_uuid
    recorded_uuid=$(etcd_value "$root_key/uuid") || return 0
    [[ -z $recorded_uuid || $recorded_uuid == "$1" ]] || _refuse "the Primary component has the UUID $1, but this cluster was created with $recorded_uuid" \
        "you stop the wrong cluster, or correct $root_key/uuid in etcd"
}

# The initial bootstrap is allowed only with the first permit used, and only until the cluster has a UUID, so
# an interrupted attempt can resume.
claim_initial_bootstrap() { # PERMIT
    local first_permit recorded_uuid
    if ! { first_permit=$(etcd_value "$root_key/initialized") && recorded_uuid=$(etcd_value "$root_key/uuid"); }; then
        _refuse "$_etcd_down_reason" "etcd answers"
    elif [[ -n $recorded_uuid && ($data != position || $uuid != "$recorded_uuid") ]]; then
        _refuse "this cluster already exists with the UUID $recorded_uuid, and is not created again" \
            "a member with that UUID answers, or you delete $root_key/ in etcd"
    elif [[ -n $first_permit && $first_permit != "$1" ]]; then
        _refuse "this cluster was already created, with the permit $first_permit" \
            "a member with its data answers, or you delete $root_key/ in etcd"
    elif [[ -n $first_permit ]]; then
        _claim "$(txn_equal "$root_key/initialized" "$1")" ""
    else
        _claim "$(txn_absent "$root_key/initialized"),$(txn_absent "$root_key/uuid")" "$(txn_put "$root_key/initialized" "$1")"
    fi
}

claim_bootstrap() { # UUID
    local recorded_uuid
    recorded_uuid=$(etcd_value "$root_key/uuid") || { _refuse "$_etcd_down_reason" "etcd answers" || return; }
    if [[ -z $recorded_uuid ]]; then
        _claim "$(txn_absent "$root_key/uuid")" ""
    elif [[ $recorded_uuid != "$1" ]]; then
        _refuse "this member's data has the UUID $1, but this cluster was created with $recorded_uuid" \
            "a member with that UUID answers, or you correct $root_key/uuid in etcd"
    else
        _claim "$(txn_equal "$root_key/uuid" "$1")" ""
    fi
}

# Checks that no other member bootstraps and that the values read still hold, and takes the claim under our
# lease, all in one transaction.
_claim() { # COMPARISONS WRITES
    local lease claim_value outcome
    claim_value="$GALERA_MEMBER $(noted "$run_dir/epoch") $(new_id)"
    lease=$(noted "$run_dir/lease")
    [[ -n $lease && ! -e $run_dir/etcd_silent ]] || { _refuse "$_etcd_down_reason" "etcd answers" || return; }
    note "$run_dir/claim" "$claim_value"
    rm -f "$run_dir/remembered"
    outcome=$(etcd_txn "$(txn_absent "$root_key/bootstrap"),$1" "${2:+$2,}$(txn_put "$root_key/bootstrap" "$claim_value" "$lease")")
    if [[ $outcome != yes ]]; then # The write may have succeeded although its reply was lost.
        [[ $(etcd_value "$root_key/bootstrap") != "$claim_value" ]] || return 0
        _refuse "etcd records that another member is bootstrapping" "that member is Primary, or its lease of $lease_seconds s expires"
    fi
}

_refuse() { # REASON UNTIL
    refused=$1 refused_until=$2
    return 1
}

# The first Primary member records the cluster UUID. An etcd that lost its data gets it from a running Primary
# member.
record_cluster_uuid() {
    local result uuid
    [[ ! -e $run_dir/remembered ]] && read_phase && [[ $result == primary ]] || return 0
    read_note "$run_dir/status"
    uuid=${result##* }
    [[ $uuid =~ ^$uuid_pattern$ && $uuid != "$null_uuid" ]] || return 0
    [[ -z $(etcd_txn "$(txn_absent "$root_key/uuid")" "$(txn_put "$root_key/uuid" "$uuid")") ]] || : >"$run_dir/remembered"
}

# Releases the claim once the bootstrap has succeeded or failed.
release_claim() {
    local result claim
    read_note "$run_dir/claim"
    claim=$result
    [[ -n $claim ]] && read_phase && [[ ! $result =~ ^(birth|bootstrapping)$ ]] || return 0
    [[ -z $(etcd_txn "$(txn_equal "$root_key/bootstrap" "$claim")" "$(txn_delete "$root_key/bootstrap")") ]] || rm -f "$run_dir/claim"
}
