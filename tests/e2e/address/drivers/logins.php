<?php
// Arguments: a host, and mysqli or pdo. Logs in once for each password on stdin, and prints the user or the error.
while (($line = fgets(STDIN)) !== false) {
    try {
        $link = $argv[2] === 'pdo'
            ? new PDO("mysql:host=$argv[1];dbname=shop", 'app', trim($line))
            : new mysqli($argv[1], 'app', trim($line), 'shop');
        foreach ($link->query('SELECT CURRENT_USER() AS user') as $row) {
            echo $row['user'], "\n";
        }
    } catch (Exception $error) {
        echo $error->getMessage(), "\n";
    }
    $link = null;
}
