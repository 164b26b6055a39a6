"""Logs in to a member's server from within its container, in any release, with the image's own client."""

#: Bash that defines `client`, and `login_options USER SECRET`, which prints an option file. SECRET is root or
#: monitor. Reads do not wait for a member that applies nothing, and DDL runs on a read-only member too. From
#: 11.4 on, the client would verify the certificate, needlessly within the container.
LOGIN_OPTIONS = r"""
client=$(command -v mariadb || command -v mysql) || { echo 'This image has no SQL client' >&2; exit 1; }
login_options() {
    local password
    IFS= read -r password <"/run/secrets/galera_$2_password"
    password=${password//\\/\\\\} password=${password//\"/\\\"}
    printf '%s\n' '[mysql]' 'init-command=SET wsrep_sync_wait = 0 /*M! , wsrep_OSU_method = TOI */' \
        '[client]' "user=$1" "password=\"$password\"" socket=/run/mysqld/mysqld.sock \
        ${GALERA_TLS_CLIENTS:+disable-ssl-verify-server-cert}
}
"""
#: Bash that becomes the client, as root, with the arguments that follow. Its option file is unlinked at once.
#: While the server is nearly full, the supervisor keeps a login for the extra port, which then wins.
ROOT_CLIENT = f"""{LOGIN_OPTIONS}
login=$(mktemp -p /dev/shm) && login_options root root >"$login" && exec 9<"$login" || exit
cat /dev/shm/galera-swarm/crowded.cnf >>"$login" 2>/dev/null
rm -f "$login"
exec "$client" --defaults-file=/dev/fd/9 """
