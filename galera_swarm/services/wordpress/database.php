<?php
/** Reads the site's database without loading WordPress. Load wp-config.php first. */

namespace GaleraSwarm;

const TIMEOUT_SECONDS = 5;

/** The first column of a query's rows. Throws mysqli_sql_exception. */
function column(string $query): array
{
    mysqli_report(MYSQLI_REPORT_ERROR | MYSQLI_REPORT_STRICT);
    [$host, $port] = explode(':', DB_HOST) + [1 => 3306];
    $flags = defined('MYSQL_CLIENT_FLAGS') ? MYSQL_CLIENT_FLAGS : 0;
    $link = mysqli_init();
    $link->options(MYSQLI_OPT_CONNECT_TIMEOUT, TIMEOUT_SECONDS);
    $link->options(MYSQLI_OPT_READ_TIMEOUT, TIMEOUT_SECONDS);
    @$link->real_connect($host, DB_USER, DB_PASSWORD, DB_NAME, (int) $port, null, $flags);
    return array_column($link->query($query)->fetch_all(), 0);
}

/** Why no new site may be installed beside these tables; empty if it may. */
function installation_obstacle(array $tables, string $prefix): string
{
    $sites = array_filter(
        preg_filter('/postmeta$/', '', $tables),
        static fn (string $other): bool => $other !== $prefix && in_array("{$other}posts", $tables, true),
    );
    $missing = 'the database ' . DB_NAME . " has no site with the table prefix $prefix";
    if ($sites) {
        $found = implode(' or ', $sites);
        return "$missing, but it has another site: set wordpress.tablePrefix to $found";
    }
    $foreign = array_filter($tables, static fn (string $table): bool => !str_starts_with($table, $prefix));
    if ($foreign) {
        return "$missing, but it has other tables, such as " . reset($foreign)
            . ': correct wordpress.tablePrefix, or set wordpress.database to a new database';
    }
    return '';
}
