# shellcheck shell=bash
# Reads and changes this server's scheduled events without replicating the changes, so that events.sh can run
# them on one member only. $register is the replicated table with each event's intended status and last start.
# This file is specific to MariaDB, and another Galera flavor replaces it.

readonly scheduler_default=OFF # This is the server's default for event_scheduler.

# This query returns one row per event: db, name, status, and the Unix times of its last change by a user and
# its last start.
readonly local_events_sql="SELECT db, name, status, UNIX_TIMESTAMP(modified) AS altered,
    COALESCE(TIMESTAMPDIFF(SECOND, '1970-01-01', last_executed), 0) AS ran FROM mysql.event"

# Prints SQL that either disables all locally enabled events, so that the scheduler starts with none (aside),
# or gives events their status from the register (as-registered; see register.sh).
#
# Only ALTER EVENT updates the scheduler's queue. It computes the next due time from the session's timestamp,
# so setting that to the event's last start makes a missed due time fire at once. A frequent event has missed
# several, so the statement is repeated for each, as soon as the scheduler has taken the previous one.
# Everything else that ALTER EVENT overwrites, such as the character set and definer, belongs to the user and
# is preserved.
#
# `which` selects the events. In mode as-registered, those are the ones whose status differs from a record
# that is not older than their last change, and those that another member's statement has left
# SLAVESIDE_DISABLED for status_record_timeout seconds. A one-time event that has run is disabled.
#
# The SQL uses these names, with times in Unix seconds:
#   e, s              the event on this server, and its row in the register: status, altered, ran (last start)
#   r                 the register's row 'runner'; its `altered` is when the scheduler was last switched
#   first             the event's first due time; the later ones are first + n * interval_seconds
#   interval_seconds  NULL unless the interval is in seconds or minutes, and ALTER EVENT then runs only once
#   since             the time from which to catch up: the event's last change or start, or the scheduler's last
#                     switch, but at most max_catch_up ago (a minute for events that run more often than that)
#   missed            the number of due times between since and now
#   served            the latest due time that has run
#   began             what last_executed is set to; it changes when the scheduler starts the event
#   polls             the checks for that change; after 2 s, the remaining due times are skipped
alter_events() { # aside | as-registered
    local which="e.status = 'ENABLED'" wanted="'DISABLE ON SLAVE'"
    if [[ $1 == as-registered ]]; then
        which="(e.status <> COALESCE(s.status, 'ENABLED') AND s.altered >= UNIX_TIMESTAMP(e.modified))
            OR (e.status = 'SLAVESIDE_DISABLED' AND UNIX_TIMESTAMP(e.modified) < UNIX_TIMESTAMP() - $status_record_timeout)"
        wanted="IF(s.status = 'DISABLED' OR s.ran >= UNIX_TIMESTAMP(e.execute_at), 'DISABLE', 'ENABLE')"
    fi
    cat <<-SQL
		SET SESSION wsrep_on = OFF, sql_log_bin = OFF;
		DELIMITER //
		BEGIN NOT ATOMIC
		    DECLARE error_text TEXT;
		    DECLARE since, served, missed, polls BIGINT;
		    DECLARE began DATETIME;
		    FOR event_row IN (SELECT e.*, $wanted AS wanted, COALESCE(s.ran, 0) AS ran, SUBSTRING_INDEX(e.definer, '@', -1) AS host,
		            UNIX_TIMESTAMP(e.starts) AS first, GREATEST(UNIX_TIMESTAMP(e.modified), COALESCE(r.altered, 0)) AS known_since,
		            CASE WHEN e.interval_field LIKE '%SECOND' THEN e.interval_value
		                WHEN e.interval_field LIKE '%MINUTE' THEN e.interval_value * 60 END AS interval_seconds
		            FROM mysql.event e LEFT JOIN $register s ON s.db = e.db AND s.name = e.name
		            LEFT JOIN $register r ON r.db = '' AND r.name = 'runner' WHERE $which) DO
		        BEGIN
		            DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN
		                GET DIAGNOSTICS CONDITION 1 error_text = MESSAGE_TEXT;
		                SELECT 'trouble', CONCAT(event_row.db, '.', event_row.name, ': ', error_text);
		                SET missed = 0;
		            END;
		            SET timestamp = DEFAULT, served = event_row.ran;
		            SET since = GREATEST(event_row.known_since, event_row.ran, UNIX_TIMESTAMP() - IF(event_row.interval_seconds < 60, 60, $max_catch_up));
		            SET missed = IF(event_row.wanted = 'ENABLE' AND @@global.event_scheduler = 'ON' AND UNIX_TIMESTAMP() >= event_row.first,
		                (UNIX_TIMESTAMP() - event_row.first) DIV event_row.interval_seconds
		                    - IF(since > event_row.first OR since = event_row.ran, (since - event_row.first) DIV event_row.interval_seconds, -1), 0);
		            SET missed = COALESCE(missed, 0);
		            REPEAT
		                SET began = IF(since = served, FROM_UNIXTIME(since), NULL), polls = 0;
		                UPDATE mysql.event SET last_executed = began WHERE db = event_row.db AND name = event_row.name AND starts IS NOT NULL;
		                SET character_set_client = event_row.character_set_client, collation_connection = event_row.collation_connection,
		                    timestamp = since;
		                EXECUTE IMMEDIATE CONCAT('ALTER DEFINER = \`',
		                    REPLACE(LEFT(event_row.definer, CHAR_LENGTH(event_row.definer) - CHAR_LENGTH(event_row.host) - 1), '\`', '\`\`'), '\`',
		                    IF(event_row.host = '', '', CONCAT('@\`', REPLACE(event_row.host, '\`', '\`\`'), '\`')), ' EVENT \`',
		                    REPLACE(event_row.db, '\`', '\`\`'), '\`.\`', REPLACE(event_row.name, '\`', '\`\`'), '\` ', event_row.wanted);
		                WHILE missed > 0 AND polls < 200 AND began <=>
		                        (SELECT last_executed FROM mysql.event WHERE db = event_row.db AND name = event_row.name) DO
		                    SET polls = polls + 1;
		                    DO SLEEP(0.01);
		                END WHILE;
		                SET missed = IF(polls < 200, missed - 1, 0), served = IF(since < event_row.first, event_row.first,
		                    event_row.first + ((since - event_row.first) DIV event_row.interval_seconds + (began IS NOT NULL OR since > event_row.first)) * event_row.interval_seconds);
		                SET since = served;
		            UNTIL missed <= 0 END REPEAT;
		            UPDATE mysql.event SET modified = event_row.modified, db_collation = event_row.db_collation, last_executed =
		                IF(starts IS NULL OR NOT last_executed <=> began, last_executed, FROM_UNIXTIME(NULLIF(event_row.ran, 0)))
		                WHERE db = event_row.db AND name = event_row.name;
		        END;
		    END FOR;
		    SET NAMES utf8mb4;
		    SET timestamp = DEFAULT;
		END //
		DELIMITER ;
		SET SESSION wsrep_on = ON, sql_log_bin = ON;
	SQL
}
