-- Changes the status of MariaDB's events, and returns a row for each that fails (schedule.py).
--
-- A frequent event has missed several due times, so ALTER EVENT is repeated for each, as soon as the scheduler
-- has taken the previous one. What the statement overwrites in mysql.event is restored afterwards.
--   first             the event's first due time; the later ones are first + n * interval_seconds
--   interval_seconds  NULL unless the interval is in seconds or minutes, and ALTER EVENT then runs only once
--   since             the time from which to catch up: the event's last change or start, or the scheduler's last
--                     switch, but at most max_catch_up ago (a minute for events that run more often than that)
--   missed            the number of due times between since and now
--   served            the latest due time that has run
--   began             what last_executed is set to; it changes when the scheduler starts the event
--   polls             the checks for that change; after 2 s, the remaining due times are skipped
BEGIN NOT ATOMIC
    DECLARE error_text TEXT;
    DECLARE since, served, missed, polls BIGINT;
    DECLARE began DATETIME;
    FOR event_row IN (SELECT e.*, {wanted} AS wanted, COALESCE(s.ran, 0) AS ran, SUBSTRING_INDEX(e.definer, '@', -1) AS host,
            UNIX_TIMESTAMP(e.starts) AS first, GREATEST(UNIX_TIMESTAMP(e.modified), COALESCE(r.altered, 0)) AS known_since,
            CASE WHEN e.interval_field LIKE '%SECOND' THEN e.interval_value
                WHEN e.interval_field LIKE '%MINUTE' THEN e.interval_value * 60 END AS interval_seconds
            FROM mysql.event e LEFT JOIN {register} s ON s.db = e.db AND s.name = e.name
            LEFT JOIN {register} r ON r.db = '' AND r.name = 'runner' WHERE {which}) DO
        BEGIN
            DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN
                GET DIAGNOSTICS CONDITION 1 error_text = MESSAGE_TEXT;
                SELECT CONCAT(event_row.db, '.', event_row.name, ': ', error_text);
                SET missed = 0;
            END;
            SET timestamp = DEFAULT, served = event_row.ran;
            SET since = GREATEST(event_row.known_since, event_row.ran, UNIX_TIMESTAMP() - IF(event_row.interval_seconds < 60, 60, {max_catch_up}));
            SET missed = IF(event_row.wanted = 'ENABLE' AND @@global.event_scheduler = 'ON' AND UNIX_TIMESTAMP() >= event_row.first,
                (UNIX_TIMESTAMP() - event_row.first) DIV event_row.interval_seconds
                    - IF(since > event_row.first OR since = event_row.ran, (since - event_row.first) DIV event_row.interval_seconds, -1), 0);
            SET missed = COALESCE(missed, 0);
            REPEAT
                SET began = IF(since = served, FROM_UNIXTIME(since), NULL), polls = 0;
                UPDATE mysql.event SET last_executed = began WHERE db = event_row.db AND name = event_row.name AND starts IS NOT NULL;
                SET character_set_client = event_row.character_set_client, collation_connection = event_row.collation_connection,
                    timestamp = since;
                EXECUTE IMMEDIATE CONCAT('ALTER DEFINER = `',
                    REPLACE(LEFT(event_row.definer, CHAR_LENGTH(event_row.definer) - CHAR_LENGTH(event_row.host) - 1), '`', '``'), '`',
                    IF(event_row.host = '', '', CONCAT('@`', REPLACE(event_row.host, '`', '``'), '`')), ' EVENT `',
                    REPLACE(event_row.db, '`', '``'), '`.`', REPLACE(event_row.name, '`', '``'), '` ', event_row.wanted);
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
END
