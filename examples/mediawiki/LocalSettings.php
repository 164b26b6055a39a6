<?php
// The official image has no php.ini, and PHP's default shows errors to visitors.
ini_set( 'display_errors', '0' );
ini_set( 'log_errors', '1' );

$wgSitename = 'Wiki';
$wgServer = 'https://wiki.test';
$wgScriptPath = '';
$wgSecretKey = trim( file_get_contents( '/run/secrets/wiki-key' ) );

$wgDBname = 'wiki';
$wgDBservers = [ [
	'type' => 'mysql',
	'host' => 'load-balancer:6446',
	'dbname' => $wgDBname,
	'user' => 'wiki',
	'password' => file_get_contents( '/run/secrets/database-password' ),
	'ssl' => true,
	'sslCAFile' => '/run/secrets/database-ca.pem',
	'load' => 1,
	// Without a limit, a request would wait for a day on a load balancer that has lost power.
	'receiveTimeout' => PHP_SAPI === 'cli' ? null : 30,
] ];

// Any container may get any request, so everything that they share has to be in the database.
$wgMainCacheType = CACHE_DB; // without a main cache, failed logins are not throttled
$wgSessionCacheType = CACHE_DB;
$wgEnableUploads = false;
$wgCacheDirectory = '/var/www/html/cache';

// Caddy connects from swarm.addressPool, and passes on the visitor's address.
$wgCdnServersNoPurge = [ '172.16.128.0/17' ];

$wgEnableEmail = false;
$wgGroupPermissions['*']['createaccount'] = false;
$wgGroupPermissions['*']['edit'] = false;

wfLoadSkin( 'Vector' );
