# shellcheck shell=bash
# This is a client for etcd's v3 JSON gateway, in which members register their addresses and claim a bootstrap
# (mode `homogeneous`). It uses socat, which the image has for SST. It connects over TLS with a client
# certificate, or over plain TCP if the member has neither a TLS volume nor a secret with etcd's key.
#
# Keys and values are base64 and numbers are digit strings, so a response has no escapes, and no white space
# or brackets inside strings. A response that does not match exactly counts as none: nothing is known, so
# nothing is allowed.
#
# From member.sh: `note` writes a state file. read_note reads such a file into `result`. State files are in
# memory (run_dir).

: "${etcd_max_bytes:=262144}" # A longer response is truncated, and so rejected.
readonly etcd_timeout=3
# These match a base64 text, a number, and the header of every response. _header has one group.
readonly _b64='[A-Za-z0-9+/]*={0,2}' _digits='"[0-9]{1,20}"'
readonly _header='"header":\{("[a-z_]+":"[0-9]+",?)*\}'

b64() { printf '%s' "$1" | base64 -w0; }

# Prints the response body from the first endpoint that answers, starting with the one that answered last
# time.
etcd_call() { # PATH BODY
    local result last endpoint
    read_note "$run_dir/etcd_endpoint"
    last=$result
    for endpoint in $last ${GALERA_ETCD//,/ }; do
        _etcd_request "$endpoint" "$1" "$2" || continue
        [[ $endpoint == "$last" ]] || note "$run_dir/etcd_endpoint" "$endpoint"
        return 0
    done
    rm -f "$run_dir/etcd_endpoint"
    return 1
}

_etcd_request() { # ENDPOINT PATH BODY
    local reply body
    # HTTP/1.0 avoids chunked responses. shut-none keeps the connection open for writing, because the server
    # treats a half-close as a cancelled request.
    reply=$(printf 'POST %s HTTP/1.0\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: %s\r\n\r\n%s' \
        "$2" "$1" "${#3}" "$3" |
        timeout "$etcd_timeout" socat "-t$etcd_timeout" - "$(_etcd_address "$1"),shut-none" 2>/dev/null |
        head -c "$etcd_max_bytes" | tr '\000' '\001')
    [[ $reply =~ ^HTTP/1\.[01]\ 200\  && $reply == *$'\r\n\r\n'* ]] || return 1
    body=${reply#*$'\r\n\r\n'}
    body=${body//[$' \t\r\n']/}
    [[ $body =~ ^\{[]A-Za-z0-9+/=_{}\":,.[-]*\}$ ]] || return 1
    printf '%s' "$body"
}

# Prints the socat address. A member with a TLS volume (GALERA_TLS_CLIENTS) always uses the certificate there,
# which may change between requests; while it is missing, requests fail. Any other member uses its Docker
# secrets, or plain TCP if it has none for etcd.
_etcd_address() { # ENDPOINT
    local files
    if [[ -n ${GALERA_TLS_CLIENTS-} ]]; then
        files="cafile=$tls_dir/etcd-authority.pem,cert=$tls_dir/etcd.pem,key=$tls_dir/etcd.pem"
    elif [[ -r $secrets_dir/galera_etcd_key ]]; then
        files="cafile=$etcd_authority,cert=$secrets_dir/galera_etcd_certificate,key=$secrets_dir/galera_etcd_key"
    else
        printf 'TCP4:%s,connect-timeout=2' "$1"
        return
    fi
    printf 'OPENSSL:%s,connect-timeout=2,verify=1,%s' "$1" "$files"
}

# ---- keys and values ---------------------------------------------------------------------------------------

# Prints the value of KEY, or of every key under it if it ends in a slash: in base64, one per line. Each turn
# of the loop matches the first entry of "kvs": group 4 is its value, and group 7 the other entries.
etcd_values() { # KEY
    local body query rest list=""
    query="\"key\":\"$(b64 "$1")\""
    [[ $1 != */ ]] || query+=",\"range_end\":\"$(b64 "${1%/}0")\"" # "0" follows "/" in ASCII.
    body=$(etcd_call /v3/kv/range "{$query}") || return 1
    [[ $body =~ ^\{$_header(,\"kvs\":\[(.*)\])?(,\"count\":$_digits)?\}$ ]] || return 1
    rest=${BASH_REMATCH[3]}
    while [[ -n $rest ]]; do
        [[ $rest =~ ^\{\"key\":\"$_b64\"(,\"(create_revision|mod_revision|version)\":$_digits)*(,\"value\":\"($_b64)\")?(,\"lease\":$_digits)?\}(,(\{.*))?$ ]] ||
            return 1
        list+="${BASH_REMATCH[4]}"$'\n' rest=${BASH_REMATCH[7]}
    done
    printf '%s' "$list"
}

# Prints the key's value, or nothing if it does not exist. It fails if etcd does not answer.
etcd_value() { # KEY
    local found
    found=$(etcd_values "$1") || return 1
    [[ -z $found ]] || base64 -d <<<"$found"
}

# Runs a transaction, whose writes happen only if every comparison holds. It prints yes or no, and fails if
# the outcome is unknown. The arguments are the output of the txn_* functions, joined by commas.
etcd_txn() { # COMPARISONS WRITES
    local body
    body=$(etcd_call /v3/kv/txn "{\"compare\":[$1],\"success\":[$2]}") || return 1
    if [[ $body =~ ^\{$_header,\"succeeded\":true(,\"responses\":\[.*\])?\}$ ]]; then
        printf 'yes'
    elif [[ $body =~ ^\{$_header(,\"succeeded\":false)?(,\"responses\":\[\])?\}$ ]]; then
        printf 'no'
    else
        return 1
    fi
}

# The first two print a comparison: KEY does not exist, or KEY has VALUE. The other two print a write.
txn_absent() { printf '{"key":"%s","target":"VERSION","result":"EQUAL","version":"0"}' "$(b64 "$1")"; }
txn_equal() { printf '{"key":"%s","target":"VALUE","result":"EQUAL","value":"%s"}' "$(b64 "$1")" "$(b64 "$2")"; }
txn_delete() { printf '{"request_delete_range":{"key":"%s"}}' "$(b64 "$1")"; }

txn_put() { # KEY VALUE [LEASE]
    printf '{"request_put":{"key":"%s","value":"%s"%s}}' "$(b64 "$1")" "$(b64 "$2")" "${3:+,\"lease\":\"$3\"}"
}

# ---- leases ------------------------------------------------------------------------------------------------

# Creates a lease and prints its id.
etcd_grant() { # SECONDS
    local body
    body=$(etcd_call /v3/lease/grant "{\"TTL\":\"$1\"}") || return 1
    [[ $body =~ ^\{$_header,\"ID\":\"([0-9]{1,19})\",\"TTL\":$_digits\}$ ]] || return 1
    printf '%s' "${BASH_REMATCH[2]}"
}

# Returns 0 if the lease was renewed, 1 if it has expired, and 2 if that is unknown.
etcd_renew() { # LEASE
    local body
    body=$(etcd_call /v3/lease/keepalive "{\"ID\":\"$1\"}") || return 2
    [[ $body =~ ^\{\"result\":\{$_header,\"ID\":\"$1\"(,\"TTL\":\"([0-9]{1,10})\")?\}\}$ ]] || return 2
    [[ -n ${BASH_REMATCH[3]} && ${BASH_REMATCH[3]} != 0 ]]
}

etcd_revoke() { etcd_call /v3/lease/revoke "{\"ID\":\"$1\"}" >/dev/null; } # LEASE
