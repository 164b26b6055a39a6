-- Closes each session between transactions, when its client is least likely to be sending a statement, which
-- would be lost:
-- - a session that has been idle for a second;
-- - a busy session right after a statement that was seen running, since a pause then begins (after a ping,
--   the next statement would follow at once);
-- - a session with longer pauses, in the first half of a pause of its usual length.
-- After the careful seconds, any moment between transactions will do. Reads of innodb_trx must be more than
-- 0.1 s apart, or InnoDB repeats its cached result and a transaction could be missed. So each turn watches the
-- sessions for at least 120 ms, and then until a busy session has just ended a statement (ended_now), or until
-- 400 ms have passed. The result is the number of sessions that are left.
--
-- Times are in milliseconds:
--   p, t        a session in the process list, and its InnoDB transaction, if it has one
--   s           what was seen of that session: last_query_id, its last running statement; idle_samples, how
--               often it was idle; and total, the sum of its idle times in those samples
--   candidate   an idle session outside a transaction. It is killed if it has run nothing since (latest), and
--               has been idle for at most till, which is 1e12 for any time and -1 for never.
--   target      the session to kill, or 0, for which KILL fails with the ignored error 1094
BEGIN NOT ATOMIC
    DECLARE start, turn DATETIME(6) DEFAULT SYSDATE(6);
    DECLARE sessions, ended_now, target BIGINT DEFAULT 0;
    DECLARE CONTINUE HANDLER FOR 1094 BEGIN END;
    REPEAT
        SET turn = SYSDATE(6);
        REPEAT
            INSERT INTO mysql.galera_swarm_seen
                SELECT id, IF(command = 'Sleep', 0, query_id), command = 'Sleep', IF(command = 'Sleep', time_ms, 0)
                FROM information_schema.processlist WHERE {condition}
                ON DUPLICATE KEY UPDATE last_query_id = IF(command = 'Sleep', last_query_id, query_id),
                    idle_samples = idle_samples + (command = 'Sleep'), total = total + IF(command = 'Sleep', time_ms, 0);
            DO SLEEP(0.004);
            SELECT COUNT(*) INTO ended_now
                FROM information_schema.processlist p JOIN mysql.galera_swarm_seen s ON s.session = p.id
                WHERE p.command = 'Sleep' AND p.query_id = s.last_query_id AND p.time_ms <= 4;
        UNTIL SYSDATE(6) > turn + INTERVAL IF(ended_now, 120, 400) * 1000 MICROSECOND END REPEAT;
        FOR candidate IN (SELECT p.id AS session, p.query_id AS latest, CASE
                WHEN p.time_ms >= 1000 OR SYSDATE(6) > start + INTERVAL {careful_seconds} SECOND THEN 1e12
                WHEN p.query_id = s.last_query_id AND p.time_ms <= 5 THEN 6
                WHEN s.idle_samples >= 10 AND p.time_ms BETWEEN 50 AND s.total / s.idle_samples THEN s.total / s.idle_samples
                ELSE -1 END AS till
            FROM information_schema.processlist p JOIN mysql.galera_swarm_seen s ON s.session = p.id
            LEFT JOIN information_schema.innodb_trx t ON t.trx_mysql_thread_id = p.id
            WHERE {condition} AND p.command = 'Sleep' AND t.trx_id IS NULL) DO
            SET target = (SELECT COALESCE(MAX(id), 0) FROM information_schema.processlist WHERE id = candidate.session
                AND command = 'Sleep' AND query_id = candidate.latest AND time_ms <= candidate.till);
            KILL CONNECTION target;
        END FOR;
        -- Those that were killed are gone after this.
        DO SLEEP(0.01);
        SELECT COUNT(*) INTO sessions FROM information_schema.processlist WHERE {condition};
    UNTIL sessions = 0 OR SYSDATE(6) > start + INTERVAL 15 SECOND END REPEAT;
    SELECT sessions;
END
