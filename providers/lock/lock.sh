# shellcheck shell=bash
# Holds a stack's lock on one server for as long as the workstation keeps talking (providers/lock/server_lock.py).
# Arguments: the lock file, the directory of the state copy, and the seconds of silence after which the lock expires.
umask 077
lock=$1 version=$2/version seconds=$3
exec 9>>"$lock" || exit 1
echo 'galera-swarm ready'
read -r -t "$seconds" holder || exit 0
if ! flock -w 3 9; then
  echo "galera-swarm held $(cat "$lock")"
  exit 0
fi
echo "galera-swarm previous $(cat "$lock")"
printf '%s\n' "$holder" >"$lock"
if [ -e "$lock.running" ]; then outcome=abandoned; else outcome=locked; fi
echo "galera-swarm $outcome $(cat "$version" 2>/dev/null)"
while read -r -t "$seconds" event text; do
  case $event in
  running) : >"$lock.running" ;;
  ended) rm -f "$lock.running" ;;
  version) [ ! -e "$version" ] || { printf '%s\n' "$text" >"$version.begun" && mv "$version.begun" "$version"; } ;;
  esac
done
