# shellcheck shell=bash
# shellcheck disable=SC2034 # The init script uses these variables.
# This file defines what the official image provides to init scripts (docker-entrypoint.sh of
# MariaDB/mariadb-docker and docker-library/mysql). It is sourced before each script. The client logs in
# through ~/.my.cnf, and -uroot -p"$MYSQL_ROOT_PASSWORD" also works. The password comes on stdin, and is not exported; a script
# must export it if a program needs it.

IFS= read -r MYSQL_ROOT_PASSWORD
exec </dev/null
MARIADB_ROOT_PASSWORD=$MYSQL_ROOT_PASSWORD
mysql=(docker_process_sql)

# Newer images have only the mariadb names.
command -v mysql >/dev/null || mysql() { mariadb "$@"; }
command -v mysqladmin >/dev/null || mysqladmin() { mariadb-admin "$@"; }

mysql_note() { printf '[Note] %s\n' "$*"; }
mysql_warn() { printf '[Warning] %s\n' "$*" >&2; }
mysql_error() { printf '[ERROR] %s\n' "$*" >&2 && exit 1; }

docker_process_sql() {
    [[ ${1-} != --dont-use-mysql-root-password ]] || shift
    command "$(type -P mariadb || echo mysql)" ${MYSQL_DATABASE:+"--database=$MYSQL_DATABASE"} "$@"
}

docker_sql_escape_string_literal() {
    local escaped=${1//\\/\\\\}
    escaped=${escaped//$'\n'/\\n}
    printf '%s\n' "${escaped//\'/\\\'}"
}

# The official image sources a script that is not executable, in a shell that exits at the first error.
if [[ ! -x $0 ]]; then
    shopt -s nullglob
    set -eo pipefail
fi
