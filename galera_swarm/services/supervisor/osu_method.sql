-- Runs after each change of read_only, for the reason in flavors/mariadb_start.sql. Unlike init_connect,
-- the global value also reaches a session that its pool has reset, and an account with CONNECTION ADMIN.
SET GLOBAL wsrep_OSU_method = IF(CONCAT(@@read_only) NOT IN ('0', 'OFF')
    AND FIND_IN_SET('DISALLOW_LOCAL_GTID', @@wsrep_mode), 'RSU', 'TOI')
