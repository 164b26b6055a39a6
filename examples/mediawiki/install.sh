#!/bin/sh
# Creates MediaWiki's tables and its user Admin, whose password comes from stdin. Run it once.
set -eu
cd /var/www/html

# Galera replicates only InnoDB, and MediaWiki would create its search index with MyISAM.
sed -i 's/ENGINE = MyISAM/ENGINE = InnoDB/' maintenance/tables-generated.sql

# The installer refuses to run if it finds settings. The settings that it writes are not needed.
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
MW_CONFIG_FILE=$scratch/none.php php maintenance/run.php install \
  --confpath "$scratch" --server https://wiki.test --scriptpath= \
  --dbserver load-balancer:6446 --dbssl --dbname wiki --dbuser wiki \
  --dbpassfile /run/secrets/database-password --passfile php://stdin Wiki Admin
