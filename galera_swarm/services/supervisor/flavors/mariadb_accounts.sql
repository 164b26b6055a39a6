-- Recreates our accounts on a temporary server, during the initial bootstrap and after init scripts or a
-- restore. The braces stand for SQL: two passwords, and the condition for our accounts' rows.
DELETE FROM mysql.global_priv WHERE {ours};
DELETE FROM mysql.db WHERE {ours};
DELETE FROM mysql.tables_priv WHERE {ours};
DELETE FROM mysql.columns_priv WHERE {ours};
DELETE FROM mysql.procs_priv WHERE {ours};
DELETE FROM mysql.proxies_priv WHERE {ours};
-- These two keep their grants of roles, such as a role that root has created in an init script.
DELETE FROM mysql.roles_mapping WHERE User NOT IN ('root', 'galera_swarm_agent') AND ({ours});
DELETE FROM mysql.db WHERE User = 'PUBLIC' AND Db LIKE 'test%';
FLUSH PRIVILEGES;
-- The accounts get hashes, since a policy plugin may refuse a random or an unchanged password.
SET GLOBAL strict_password_validation = OFF;
SET @login = ' IDENTIFIED BY PASSWORD ''?'' PASSWORD EXPIRE NEVER';
EXECUTE IMMEDIATE CONCAT('CREATE USER root@localhost', REPLACE(@login, '?', PASSWORD({root})));
EXECUTE IMMEDIATE CONCAT('CREATE USER root@''%''', REPLACE(@login, '?', PASSWORD({root})));
EXECUTE IMMEDIATE CONCAT('CREATE USER galera_swarm_agent@''%''', REPLACE(@login, '?', PASSWORD({root})));
GRANT ALL PRIVILEGES ON *.* TO root@localhost WITH GRANT OPTION;
GRANT ALL PRIVILEGES ON *.* TO root@'%', galera_swarm_agent@'%' WITH GRANT OPTION;
INSERT INTO mysql.proxies_priv (Host, User, With_grant) VALUES ('localhost', 'root', 1);
EXECUTE IMMEDIATE CONCAT('CREATE USER galera_swarm_monitor@localhost', REPLACE(@login, '?', PASSWORD({monitor})));
EXECUTE IMMEDIATE CONCAT('CREATE USER galera_swarm_monitor@''127.0.0.1''', REPLACE(@login, '?', PASSWORD({monitor})));
-- It runs a donor's mariadb-backup and closes sessions. Only the server's system user can log in, on the socket.
CREATE USER mysql@localhost IDENTIFIED VIA unix_socket PASSWORD EXPIRE NEVER;
GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, REPLICATION SLAVE ADMIN ON *.* TO mysql@localhost;
GRANT CONNECTION ADMIN ON *.* TO mysql@localhost;
GRANT CREATE TEMPORARY TABLES ON mysql.* TO mysql@localhost;
