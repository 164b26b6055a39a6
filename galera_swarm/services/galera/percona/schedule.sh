# shellcheck shell=bash
# Replaces MariaDB's schedule.sh for Percona XtraDB Cluster. Its events are in the data dictionary, which only
# statements can change, and ALTER EVENT cannot be prepared.
#
# Scheduled events run on one member only, the runner (events.sh). $register is a replicated table with a row
# for each event: the `status` that the user set, when the user `altered` it, and when it last `ran`. Its row
# 'runner' is no event: there `altered` is when the cluster's scheduler was last switched on or off. The
# member that receives an event's statement records it there; the others get the event as SLAVESIDE_DISABLED.
# run_events_sql leaves its output in `answer`.

readonly scheduler_default=ON # This is the server's default for event_scheduler.

# This query returns one row per event: db, name, status, and the Unix times of its last change by a user and
# its last start. From 8.4 on, the status SLAVESIDE_DISABLED is called REPLICA_SIDE_DISABLED.
readonly local_events_sql="SELECT event_schema AS db, event_name AS name,
    REPLACE(status, 'REPLICA_SIDE_', 'SLAVESIDE_') AS status, UNIX_TIMESTAMP(last_altered) AS altered,
    COALESCE(UNIX_TIMESTAMP(CONVERT_TZ(last_executed, time_zone, '+00:00')), 0) AS ran FROM information_schema.events"

# Prints SQL that changes the status of events on this member only:
#   aside           disables all enabled events; a new runner does this before it starts its scheduler
#   as-registered   gives each event its registered status, unless the event is newer than that record.
#                   An event that has been SLAVESIDE_DISABLED for status_record_timeout seconds gets it in any
#                   case, and is enabled if it has no record.
#
# A query builds the statements, which are returned in hex, since names may contain anything, and in the
# event's character set if that is latin1 or a utf8 variant; all others agree on ASCII. It uses these names:
#   e, s, r    the event on this server, its row in the register, and the register's row 'runner'
#   alter_it   the ALTER EVENT statement; it repeats the definer, which would otherwise be replaced
#   since      the session's timestamp for that statement. The next due time is computed from it, so a missed
#              one fires at once. It is the latest of the event's last change, its last start and the
#              scheduler's last switch, but at most max_catch_up seconds ago. A start at the first due time
#              (e.starts) counts as one second later, or that due time would fire again.
alter_events() { # aside | as-registered
    local which="e.status = 'ENABLED'" wanted="'DISABLE ON SLAVE'" tag since client connection hex
    if [[ $1 == as-registered ]]; then
        which="(e.status <> COALESCE(s.status, 'ENABLED') AND s.altered >= UNIX_TIMESTAMP(e.last_altered))
            OR (e.status LIKE '%SIDE_DISABLED' AND UNIX_TIMESTAMP(e.last_altered) < UNIX_TIMESTAMP() - $status_record_timeout)"
        wanted="IF(s.status = 'DISABLED', 'DISABLE', 'ENABLE')"
    fi
    run_events_sql "SELECT 'alter', since, client, connection,
            IF(client = 'latin1', HEX(CONVERT(alter_it USING latin1)), HEX(alter_it))
        FROM (SELECT e.character_set_client AS client, e.collation_connection AS connection,
            GREATEST(UNIX_TIMESTAMP(e.last_altered), COALESCE(r.altered, 0), UNIX_TIMESTAMP() - $max_catch_up,
                COALESCE(s.ran + (s.ran = UNIX_TIMESTAMP(CONVERT_TZ(e.starts, e.time_zone, '+00:00'))), s.ran, 0)) AS since,
            CONCAT('ALTER DEFINER = \`', REPLACE(LEFT(e.definer, CHAR_LENGTH(e.definer)
                    - CHAR_LENGTH(SUBSTRING_INDEX(e.definer, '@', -1)) - 1), '\`', '\`\`'), '\`@\`',
                REPLACE(SUBSTRING_INDEX(e.definer, '@', -1), '\`', '\`\`'), '\` EVENT \`', REPLACE(e.event_schema, '\`', '\`\`'),
                '\`.\`', REPLACE(e.event_name, '\`', '\`\`'), '\` ', $wanted) AS alter_it
            FROM information_schema.events e LEFT JOIN $register s ON s.db = e.event_schema AND s.name = e.event_name
            LEFT JOIN $register r ON r.db = '' AND r.name = 'runner' WHERE $which) AS events;" >&2 || return 0
    printf 'SET SESSION wsrep_on = OFF, sql_log_bin = OFF;\n'
    while IFS=$'\t' read -r tag since client connection hex; do
        [[ $tag == alter ]] || continue
        printf 'SET character_set_client = %s, collation_connection = %s, timestamp = %s;\n' "$client" "$connection" "$since"
        # shellcheck disable=SC2001 # Only bash 5.2 can do this without sed.
        printf '%b;\n' "$(sed 's/../\\x&/g' <<<"$hex")"
    done <<<"$answer"
    printf 'SET NAMES utf8mb4; SET timestamp = DEFAULT; SET SESSION wsrep_on = ON, sql_log_bin = ON;\n'
}
