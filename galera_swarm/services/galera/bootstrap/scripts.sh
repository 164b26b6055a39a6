# shellcheck shell=bash
# Runs the init scripts during the initial bootstrap, in name order, against a private server on the new data.
# They may be scripts written for the official image (stock.sh), or dumps of other servers (adapt_dump and
# recreate_accounts in flavor.sh). The Pulumi program delivers them in $keep_dir/birth, with the permit that
# allows the bootstrap. `failure` gets the reason if a step fails.
#
# From member.sh: `noted` prints a state file's first line. State files are in memory (run_dir) or in the
# volume (keep_dir).

: "${image_scripts_dir:=/docker-entrypoint-initdb.d}"
: "${script_idle_timeout:=600}" # A script may run for this many seconds without visible progress.

run_init_scripts() { # DATADIR
    local dir=$1 script failed=""
    local -a scripts=()
    find_init_scripts
    ((${#scripts[@]})) || return 0
    : >"$run_dir/scripts.begun"
    start_setup_server "$dir" "$secrets_dir/galera_root_password" || return 1
    create_declared_database || failed=yes
    for script in "${scripts[@]}"; do
        [[ -z $failed ]] || break
        restore_root_access "$dir" && run_init_script "$script" "$dir" || failed=yes
    done
    [[ -n $failed ]] || { restore_root_access "$dir" && convert_to_innodb; } || failed=yes
    if ! stop_setup_server && [[ -z $failed ]]; then
        failure="the server exited during the init scripts: $(last_errors "$run_dir/newborn.log")"
        return 1
    fi
    [[ -z $failed ]] && remove_sourceless_replication "$dir" && recreate_accounts "$dir" drop_declared_accounts_sql
}

# Recreates our accounts if root cannot log in. A dump may have replaced the accounts, and the new ones may
# already be in effect.
restore_root_access() { # DATADIR
    init_client -e 'DO 0' 2>/dev/null ||
        { stop_setup_server && recreate_accounts "$1" && start_setup_server "$1" "$secrets_dir/galera_root_password"; }
}

# Converts the tables whose rows Galera would not replicate, while there is still only one copy of them, and
# the rows of MEMORY tables exist. An engine that the user's wsrep_mode replicates stays.
convert_to_innodb() {
    local table tables
    local -a sql=(init_client --binary-mode --default-character-set=utf8mb4 --skip-table --raw -NBe)
    tables=$("${sql[@]}" "SELECT CONCAT('\`', REPLACE(table_schema, '\`', '\`\`'), '\`.\`', REPLACE(table_name, '\`', '\`\`'), '\`')
        FROM information_schema.tables WHERE engine IN ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE')
        AND BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema')
        /*M!100600 AND NOT FIND_IN_SET(CONCAT('REPLICATE_', engine), @@global.wsrep_mode) */" 2>"$run_dir/client.err") ||
        { failure="the tables could not be listed: $(last_errors "$run_dir/client.err")" && return 1; }
    [[ -n $tables ]] || return 0
    while IFS= read -r table; do
        say "Initial bootstrap: converting $table to InnoDB"
        "${sql[@]}" "SET sql_mode = 'ALLOW_INVALID_DATES'; ALTER TABLE $table ENGINE = InnoDB ROW_FORMAT = DYNAMIC" \
            </dev/null 2>"$run_dir/client.err" && continue
        failure="Galera replicates only InnoDB, and the init scripts' table $table cannot be converted: $(last_errors "$run_dir/client.err")"
        return 1
    done <<<"$tables"
}

# A dump may set a replication position (--master-data). It is kept only if a source host, the fourth line of
# master.info, is set too. No server may be running.
remove_sourceless_replication() { # DATADIR
    [[ ! -e $1/master.info || -n $(sed -n 4p "$1/master.info") ]] ||
        rm -f "$1"/{master,multi-master,relay-log}.info "$1"/*-relay-bin.*
}

# Sets the caller's array `scripts` to the files that came with the permit and those in the image. It links
# the former into the image's directory, since scripts may refer to each other by that path.
find_init_scripts() {
    local script LC_ALL=C
    for script in "$image_scripts_dir"/*; do
        [[ ! -f $script || -L $script ]] || scripts+=("$script")
    done
    set -- "$keep_dir"/birth/initdb.d/*
    [[ -f $1 ]] || return 0
    scripts=("$@" "${scripts[@]}")
    ln -sf "$@" "$image_scripts_dir/" 2>/dev/null || :
}

# Creates the default database for scripts that select none, unless a script creates it.
create_declared_database() {
    local name charset collation script
    declared_database=""
    read -r name charset collation <<<"$(noted "$keep_dir/birth/database")"
    [[ -n $name ]] || return 0
    declared_database=$name
    for script in "${scripts[@]}"; do
        ! decompress "$script" 2>/dev/null | creates_database "$name" || return 0
    done
    init_client <<<"CREATE DATABASE IF NOT EXISTS \`$name\` CHARACTER SET $charset COLLATE $collation" 2>"$run_dir/client.err" ||
        { failure="the database $name could not be created: $(last_errors "$run_dir/client.err")" && return 1; }
}

# Returns 0 if the script on stdin creates the database.
creates_database() { # NAME
    local name=${1//\$/\\$}
    LC_ALL=C grep -aiE "(^|[;\"'])[[:space:]]*CREATE[[:space:]]+(DATABASE|SCHEMA)[[:space:]]" |
        LC_ALL=C grep -aiE "[\`[:space:]]$name([\`;\"'[:space:]]|\$)" >/dev/null
}

# This statement replaces a dump's USE `mysql` where its system tables are incompatible with ours.
readonly foreign_accounts_error="SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'accounts of another kind of server: dump with --databases';"

# Prints statements that drop the accounts which the Pulumi program creates later.
drop_declared_accounts_sql() {
    local user host
    [[ -e $keep_dir/birth/accounts ]] || return 0
    while read -r user host; do
        printf "DROP USER IF EXISTS '%s'@'%s';\n" "$user" "$host"
    done <"$keep_dir/birth/accounts"
}

# ---- one script --------------------------------------------------------------------------------------------

# Runs one script and copies its output to the log. If the script fails, this sets failure.
run_init_script() { # FILE DATADIR
    local name=${1##*/} output_file=$2/init-script.out pid status watchdog_pid tail_pid
    say "Initial bootstrap: running the init script $name"
    rm -f "$run_dir/script.idle"
    execute_script "$1" </dev/null >"$output_file" 2>&1 &
    pid=$!
    tail --pid="$pid" -s 0.2 -n +1 -f "$output_file" | mask_secrets &
    tail_pid=$!
    kill_idle_script "$pid" "$2" &
    watchdog_pid=$!
    wait "$pid" 2>/dev/null
    status=$?
    kill "$watchdog_pid" 2>/dev/null
    wait "$tail_pid"
    if [[ -e $run_dir/script.idle ]]; then
        failure="the init script $name did nothing for $script_idle_timeout s and was killed: is it waiting for input?"
    elif ((status != 0)); then
        failure="the init script $name failed: $(last_errors "$output_file")"
    fi
    rm -f "$output_file"
    return "$status"
}

execute_script() { # FILE
    case ${1,,} in
    *.sql | *.sql.gz | *.sql.xz | *.sql.zst) execute_sql_script "$1" ;;
    *.sh) execute_shell_script "$1" ;;
    *) say "Initial bootstrap: skipping ${1##*/}, which is neither SQL nor a shell script" ;;
    esac
}

execute_sql_script() { # FILE
    local -a into=()
    [[ -z $declared_database ]] || ! init_client -e "USE \`$declared_database\`" 2>/dev/null ||
        into=("--database=$declared_database")
    decompress "$1" | adapt_dump "$1" | init_client "${into[@]}"
}

# Prints the file's text. It detects compression by content, not by name.
decompress() { # FILE
    case $(head -c 4 "$1" | od -An -tx1 | tr -d ' \n') in
    1f8b*) gzip -dc "$1" ;;
    fd377a58) xz -dc "$1" ;;
    28b52ffd) zstd -dc "$1" ;;
    *) cat "$1" ;;
    esac
}

# Root's password arrives on a descriptor and stays a shell variable, never an argument or in the environment.
# A delivered script first loses its byte order mark and its carriage returns.
execute_shell_script() { # FILE
    [[ $1 != "$keep_dir"/* ]] || LC_ALL=C sed -i '1s/^\xef\xbb\xbf//; s/\r$//' "$1"
    # shellcheck disable=SC2016 # The inner shell expands these.
    as_mysql env HOME="$run_dir/home" MYSQL_HOME="$run_dir/home" SOCKET="$run_dir/newborn.sock" \
        MYSQL_DATABASE="$declared_database" MARIADB_DATABASE="$declared_database" \
        bash -c '. "$1" && . "$0"' "$1" "$program_dir/stock.sh" 5<"$secrets_dir/galera_root_password"
}

# Kills a script that makes no progress: no output, no change in the data's size, and under 5 s of the
# server's CPU. Fields 14 and 15 of its stat file are its user and system time, in hundredths of a second.
kill_idle_script() { # PID DATADIR
    local last_activity="" activity since=$SECONDS
    while pause 3; do
        activity="$(du -sk "$2" 2>/dev/null | cut -f 1) $(stat -c %s "$2/init-script.out")"
        activity+=" $(awk '{ print int(($14 + $15) / 500) }' "/proc/$(noted "$setup_pid_file")/stat" 2>/dev/null)"
        [[ $activity == "$last_activity" ]] || { last_activity=$activity && since=$SECONDS; }
        ((SECONDS - since >= script_idle_timeout)) || continue
        : >"$run_dir/script.idle"
        # Some of these processes may have exited.
        printf '%s\n' "$1" | with_descendants | xargs -r kill -KILL 2>/dev/null
        return
    done
}

# Prints the last error lines of the files, or else their last lines.
last_errors() { # FILE...
    local text
    text=$(tail -qn 200 "$@" 2>/dev/null)
    text=$(grep -aE '^ERROR|\[ERROR\]' <<<"$text" | grep -av 'Aborting$' || grep -av '^[[:space:]]*$' <<<"$text")
    tail -n 3 <<<"${text:-it printed nothing}" | mask_secrets
}

# Masks root's password, also in shell-quoted form, and passwords in SQL statements. Any output may contain
# them. In the awk program, \047 is a single quote, and `shown` is the password as a shell quotes it. The last
# loop masks the quoted text after each IDENTIFIED or PASSWORD.
mask_secrets() {
    LC_ALL=C awk -v file="$secrets_dir/galera_root_password" '
        function hide(text, word, at, done) {
            while (word != "" && (at = index(text, word))) {
                done = done substr(text, 1, at - 1) "***"
                text = substr(text, at + length(word))
            }
            return done text
        }
        BEGIN { # not by gsub: gawk and mawk treat backslashes in its replacement differently
            getline secret <file
            for (n = split(secret, parts, "\047"); n; n--) shown = (n > 1 ? "\047\\\047\047" : "") parts[n] shown
        }
        {
            line = hide(hide($0, secret), shown)
            done = ""
            while (match(toupper(line), /(IDENTIFIED|PASSWORD) *[ =(][A-Z0-9_ =(]*["\047]/)) {
                done = done substr(line, 1, RSTART + RLENGTH - 1) "***"
                line = substr(line, RSTART + RLENGTH)
                sub(/^(\047\047|""|\\.|[^\047"\\])*/, "", line)
            }
            print done line
            fflush()
        }'
}

# ---- the server and its client -----------------------------------------------------------------------------
# Their files are named `newborn`, after the directory of the new data (birth.sh).

# Relay logs are named after the PID file, so it keeps the usual name.
readonly setup_pid_file=$run_dir/newborn/mysqld.pid

# Stops the server by its PID file. setup_pid is only the wrapping shell, and killing it would leave the
# server running.
stop_setup_server() {
    local pid
    pid=$(noted "$setup_pid_file")
    [[ -n $pid ]] && kill -TERM "$pid" && wait "$setup_pid"
}

# Starts a temporary server and waits until it answers. If it exits instead, this sets failure.
start_setup_server() { # DATADIR ROOT_PASSWORD_FILE OPTION...
    mkdir -p "$run_dir/home" "${setup_pid_file%/*}" && chown mysql: "${setup_pid_file%/*}" || return 1
    run_setup_server "$1" --socket="$run_dir/newborn.sock" --log-error="$run_dir/newborn.log" --pid-file="$setup_pid_file" \
        --max-allowed-packet=1G "${@:3}" &
    setup_pid=$!
    init_client_config "$2" || return 1
    while kill -0 "$setup_pid" 2>/dev/null; do
        ! init_client -e 'SELECT 1' >/dev/null 2>"$run_dir/client.err" || return 0
        pause 0.1
    done
    failure="the server on the new data did not start: $(last_errors "$run_dir/newborn.log")"
    return 1
}

# Writes the option file of the init scripts' client. The user's client options apply, except for how to
# connect.
init_client_config() { # PASSWORD_FILE
    local login=$run_dir/home/.my.cnf directory
    client_config "$run_dir/login" root "$1" || return 1
    {
        printf '[mysql]\ndefault-character-set=utf8mb4\n'
        for directory in "$config_dir/mariadb.conf.d" "$config_dir/conf.d"; do
            [[ ! -d $directory ]] || printf '!includedir %s/\n' "$directory"
        done
        sed "/^init-command=/d; s#^socket=.*#socket=$run_dir/newborn.sock#" "$run_dir/login"
        printf 'host=localhost\nprotocol=socket\n[mysql]\nmax-allowed-packet=1G\nloose-skip-print-query-on-error\n'
    } >"$login"
    rm -f "$run_dir/login"
    chmod 0600 "$login" && chown -R mysql: "$run_dir/home"
}

init_client() {
    local client
    client=$(program mariadb mysql) &&
        as_mysql env HOME="$run_dir/home" "$client" --defaults-file="$run_dir/home/.my.cnf" "$@"
}
