# shellcheck shell=bash
# Functions for accounts.py. They run in a member's container, of any release.
# The sourced scripts define run_dir, secrets_dir, crowded_file, program, client_config and as_mysql.
. "${program_dir:=/opt/galera-swarm}/member.sh"
. "$program_dir/server.sh"
client=$(program mariadb mysql) && login=$(mktemp "$run_dir/login.XXXXXXXX") || exit 1
trap 'rm -f "$login"' EXIT

# Writes the option file $login. SECRET is root or monitor. TCP logins use the extra port, if there is one.
use_login() { # USER HOST SECRET
    client_config "$login" "$1" "$secrets_dir/galera_$3_password"
    sed -i '/^!include /d' "$login"
    if [[ $2 == localhost ]]; then
        echo skip-ssl
    else
        printf '%s\n' host=127.0.0.1 protocol=tcp ${crowded_file:+port=3316} ${GALERA_TLS_CLIENTS:+ssl}
    fi >>"$login"
}

try_login() { # USER HOST SECRET; prints "login", the account and its error, if any, separated by tabs
    use_login "$@"
    printf 'login\t%s@%s\t%s\n' "$1" "$2" \
        "$(as_mysql timeout 3 "$client" --defaults-file="$login" -e 'DO 0' 2>&1 </dev/null | grep -m 1 ^ERROR)"
}

# Runs the statements as the first account that succeeds.
# The client runs as the container's root, so socket authentication works too.
administer() { # STATEMENTS
    local account errors
    for account in root@localhost root@% galera_swarm_agent@%; do
        use_login "${account%@*}" "${account#*@}" root
        { errors=$(printf '%s\n' "$1" | timeout 8 "$client" --defaults-file="$login" --connect-expired-password -NBr 2>&1 >&3); } 3>&1 && return
        grep -m 1 ^ERROR <<<"$errors" >&2 || echo 'no answer over SQL' >&2
    done
    return 1
}
