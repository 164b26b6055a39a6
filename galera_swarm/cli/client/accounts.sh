# shellcheck shell=bash
# Functions for accounts.py. They run in a member's container, of any release, after LOGIN_OPTIONS
# (providers/member_login.py).
declare client
run_dir=/dev/shm/galera-swarm
login=$(mktemp "$run_dir/login.XXXXXXXX") && chown mysql: "$login" || exit 1
trap 'rm -f "$login"' EXIT

# Writes the option file $login. SECRET is root or monitor. TCP logins use the extra port, if there is one.
use_login() { # USER HOST SECRET
    local port=""
    [[ ! -e $run_dir/crowded.cnf ]] || port=port=3316
    login_options "$1" "$3" >"$login"
    if [[ $2 == localhost ]]; then
        echo skip-ssl
    else
        printf '%s\n' host=127.0.0.1 protocol=tcp "$port" ${GALERA_TLS_CLIENTS:+ssl}
    fi >>"$login"
}

# The client runs as the server's user, by which the server knows the account mysql.
try_login() { # USER HOST SECRET; prints "login", the account and its error, if any, separated by tabs
    local -a as_mysql=(gosu mysql)
    command -v gosu >/dev/null || as_mysql=(chroot --userspec=mysql: --skip-chdir /)
    use_login "$@"
    printf 'login\t%s@%s\t%s\n' "$1" "$2" \
        "$("${as_mysql[@]}" timeout 3 "$client" --defaults-file="$login" -e 'DO 0' 2>&1 </dev/null | grep -m 1 ^ERROR)"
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
