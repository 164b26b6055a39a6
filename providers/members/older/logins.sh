# shellcheck shell=bash
# This tries each of `accounts`, which are words of the form USER@HOST, and prints its error, if any. It then
# prints the server's options. login_options is defined before the script.
declare accounts
run_dir=/dev/shm/galera-swarm
client=$(command -v mariadb || command -v mysql) || exit 1
login=$(mktemp "$run_dir/login.XXXXXXXX") && chown mysql: "$login" || exit 1
trap 'rm -f "$login"' EXIT

# The client runs as the server's user, by which the server knows the account mysql.
as_mysql=(gosu mysql)
command -v gosu >/dev/null || as_mysql=(chroot --userspec=mysql: --skip-chdir /)
port=""
[[ ! -e $run_dir/crowded.cnf ]] || port=port=3316

for account in $accounts; do
    secret=monitor
    [[ $account != root@* && $account != galera_swarm_agent@* ]] || secret=root
    login_options "${account%@*}" "$secret" >"$login"
    if [[ $account == *@localhost ]]; then
        echo skip-ssl
    else
        printf '%s\n' host=127.0.0.1 protocol=tcp "$port" ${GALERA_TLS_CLIENTS:+ssl}
    fi >>"$login"
    printf '%s\t%s\n' "$account" \
        "$("${as_mysql[@]}" timeout 3 "$client" --defaults-file="$login" -e 'DO 0' 2>&1 </dev/null | grep -m 1 ^ERROR)"
done
my_print_defaults --defaults-file="$run_dir/my.cnf" --mysqld 2>/dev/null || :
