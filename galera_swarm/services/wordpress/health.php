<?php
/**
 * The health page: PHP runs, and this replica can read an installed site from the database.
 * It loads no plugin, since plugins hide, lock and redirect the pages of sites that work.
 */

define('GALERA_SWARM_SETTINGS_ONLY', true);
http_response_code(500); // While PHP displays errors, it keeps the status after a fatal error.
require '/var/www/html/wp-config.php';
require '/opt/galera-swarm/database.php';

try {
    $found = GaleraSwarm\column("SELECT 1 FROM {$table_prefix}options WHERE option_name = 'siteurl'");
    $status = $found ? '200 OK' : '503 WordPress is not installed';
} catch (mysqli_sql_exception $error) {
    $is_table_missing = $error->getCode() === 1146;
    $status = $is_table_missing ? '503 WordPress is not installed' : "503 Database error {$error->getCode()}";
}
header("HTTP/1.1 $status");
header('Cache-Control: no-store');
echo "$status\n";
