#!/bin/sh
# Starts Grafana with the password that its file has now: by itself it looks there only when it makes its first account.
word=/run/secrets/monitoring_grafana_password

if [ -s "$GF_PATHS_DATA/grafana.db" ]; then
    grafana cli --homepath "$GF_PATHS_HOME" --config "$GF_PATHS_CONFIG" \
        admin reset-admin-password --password-from-stdin <"$word" ||
        echo 'galera-swarm: the password of admin stays as it was' >&2
fi
exec /run.sh
