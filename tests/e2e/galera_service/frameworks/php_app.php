<?php
// Serves one request for each line of input: a connection with that query.
require 'database.php';

while ($query = fgets(STDIN)) {
    echo openDatabase()->query($query)->fetchColumn(), "\n";
}
