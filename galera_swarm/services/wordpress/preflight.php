<?php
/**
 * Keeps a replica from starting with settings that would take the site down. The rolling update then stops at
 * its first replica, and the other replicas keep serving.
 */

define('GALERA_SWARM_SETTINGS_ONLY', true);
define('ABSPATH', '/usr/src/wordpress/'); // The image's entrypoint has not filled the web root yet.
require '/var/www/html/wp-config.php';
require '/opt/galera-swarm/database.php';

try {
    $tables = GaleraSwarm\column('SHOW TABLES');
} catch (mysqli_sql_exception) {
    $tables = []; // A replica must start while the database is down. The installer repeats this check.
}
// With lower_case_table_names, the server lists the tables in lower case.
$has_site = array_intersect(["{$table_prefix}options", strtolower("{$table_prefix}options")], $tables);
if (!$has_site && $obstacle = GaleraSwarm\installation_obstacle($tables, $table_prefix)) {
    fwrite(STDERR, "galera-swarm: $obstacle\n");
    exit(1);
}

try {
    if (is_file(GALERA_SWARM_EXTRA_CONFIG)) {
        require GALERA_SWARM_EXTRA_CONFIG;
    }
} catch (Throwable $error) {
    // PHP's message is left out, because it can quote a password.
    $fault = get_class($error) . " in line {$error->getLine()}";
    fwrite(STDERR, "galera-swarm: wordpress.extraConfig fails with $fault; correct it\n");
    exit(1);
}
