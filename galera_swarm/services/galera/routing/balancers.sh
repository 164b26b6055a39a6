# shellcheck shell=bash
# This file decides which addresses may send a PROXY header (loadBalancer.clientAddress). Any container can
# join the overlay network, and a load balancer's address changes, so each health check authenticates its
# sender with `Balancer: NUMBER DIGEST`, a digest of the address and a token
# (components/load_balancer/client_address.py). The check passes only once the server trusts that address.
# These files are in run_dir:
#   balancers/ADDRESS   TIME NUMBER DIGEST of the last check
#   trusted             ,ADDRESS,ADDRESS, as set in the server

readonly balancers_dir=$run_dir/balancers trusted_file=$run_dir/trusted
# Trust ends this long after the last check, since another container may then get the address.
readonly trust_seconds=10

# Verifies a load balancer's digest, and waits until the server trusts its address. lb-health calls this, and
# lb-door renews the result without starting a process.
admit_balancer() { # ADDRESS NUMBER DIGEST
    local token
    token=$(digest_of "load-balancer/$(noted "$run_dir/exchange_token")")
    [[ $1 =~ ^[0-9.]+$ && $2 =~ ^[0-9]{1,3}$ && $3 == "$(digest_of "$1/$token")" ]] || return 1
    note "$balancers_dir/$1" "$EPOCHSECONDS $2 $3"
    for _ in {1..15}; do
        is_trusted "$1" && return
        pause 0.1
    done
    return 1
}

digest_of() { printf '%s' "$1" | sha256sum | cut -c -64; }

is_trusted() { # ADDRESS
    local result
    read_note "$trusted_file"
    [[ $result == *",$1,"* ]]
}

# Runs in the background. It forgets expired addresses, and gives the server the others when they have
# changed.
proxy_trust_loop() {
    local result file wanted
    while pause 0.25; do
        wanted=,
        for file in "$balancers_dir"/*.*.*.*; do
            [[ ${file##*/} =~ ^[0-9]+(\.[0-9]+){3}$ ]] || continue
            read_note "$file" 0
            if ((EPOCHSECONDS - ${result%% *} > trust_seconds)); then rm -f "$file"; else wanted+=${file##*/},; fi
        done
        read_note "$trusted_file" ,
        [[ $result == "$wanted" || ! -e $run_dir/was_primary ]] || set_trusted_proxies "$wanted" || pause 1
    done
}

set_trusted_proxies() { # ,ADDRESS,ADDRESS,
    local client login=$run_dir/trust.cnf
    client=$(program mariadb mysql) && write_kill_login "$login" &&
        as_mysql timeout 4 "$client" --defaults-file="$login" --connect-timeout=2 \
            -e "SET GLOBAL proxy_protocol_networks = '${1#,}'" && note "$trusted_file" "$1"
}

# Prints a LIKE pattern for a load balancer's sessions. The process list shows the client's address, so a
# trusted load balancer sends its number as the client's port.
balancer_host_pattern() { # ADDRESS
    local number
    read -r _ number _ <<<"$(noted "$balancers_dir/$1")"
    if is_trusted "$1"; then printf '%%:%s' "$number"; else printf '%s:%%' "$1"; fi
}
