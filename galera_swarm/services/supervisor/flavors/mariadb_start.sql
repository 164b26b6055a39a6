-- A member's server runs these statements before it accepts clients. One of osu_method.sql follows.
SET SESSION sql_mode = '', wsrep_on = OFF, sql_log_bin = OFF;
-- init_connect lets dumps and our monitors read without waiting for other members' commits: a dump would wait
-- for the appliers that its own locks block, and a monitor must report a stalled member. It also makes the
-- reader port's sessions on the writer read-only (fallback.py). The user's init_connect runs afterwards. Ours
-- is a SET, which also works without quorum or with an expired password. MariaDB skips init_connect for
-- accounts with CONNECTION ADMIN.
--
-- MariaDB replicates some statements before it sees that they write, such as CREATE PROCEDURE and SET
-- PASSWORD. So those sessions, and all on a read-only member, get the method RSU, which wsrep_mode refuses
-- first. That is such a member's global value too, so a replica's SQL thread needs its own.
SET @is_reader = 'IS_USED_LOCK(CONCAT(''galera-swarm-reader-'', CONNECTION_ID())) IS NOT NULL';
SET @read_only = (SELECT MIN(variable_name) FROM information_schema.system_variables
    WHERE variable_name IN ('transaction_read_only', 'tx_read_only'));
SET GLOBAL init_connect = CONCAT_WS('; ', CONCAT('SET wsrep_sync_wait = IF(USER() REGEXP ''^(swarm_monitoring|galera_swarm_monitor)@'' OR EXISTS ',
    '(SELECT 1 FROM performance_schema.session_account_connect_attrs WHERE processlist_id = CONNECTION_ID() ',
    'AND attr_name = ''program_name'' AND attr_value IN (''mysqldump'', ''mydumper'')), 0, @@wsrep_sync_wait), ',
    @read_only, ' = @@', @read_only, ' OR ', @is_reader, ', ',
    'wsrep_OSU_method = IF((CONCAT(@@read_only) NOT IN (''0'', ''OFF'') OR ', @is_reader, ') ',
    'AND FIND_IN_SET(''DISALLOW_LOCAL_GTID'', @@wsrep_mode), ''RSU'', @@wsrep_OSU_method)'),
    IF(LENGTH(@@init_connect), @@init_connect, NULL));
SET GLOBAL init_slave = CONCAT_WS('; ', 'SET wsrep_OSU_method = TOI', IF(LENGTH(@@init_slave), @@init_slave, NULL));
-- Our accounts need TLS exactly while this member has our certificate. Each member decides for itself, since
-- an SST or a restore brings the accounts of a server that may differ in that. With a certificate from the
-- user's my.cnf, @tls is NULL and nothing changes.
SET @tls = IF(@@ssl_cert LIKE '/dev/shm/galera-swarm/%', 'SSL', IF(LENGTH(@@ssl_cert), NULL, 'NONE'));
SET @alter = (SELECT CONCAT('ALTER USER ', GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host)), ' REQUIRE ', @tls)
    FROM mysql.global_priv WHERE User IN ('root', 'galera_swarm_agent', 'swarm_monitoring') AND Host <> 'localhost'
    AND IF(JSON_VALUE(Priv, '$.ssl_type') > 0, 'SSL', 'NONE') <> @tls);
EXECUTE IMMEDIATE COALESCE(@alter, 'DO 0');
