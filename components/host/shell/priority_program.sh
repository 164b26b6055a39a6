# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # components/host/priority.py prepends the variables
# The body of the service galera-swarm-priority, which runs as root on every server. `run` has four loops:
# - `prefer` raises the CPU weight and lowers the OOM score of each database member and load balancer that
#   starts. It recognises their containers by the entrypoints in `commands`. It also applies `sysctls`, whose
#   entries are COMMAND FILE VALUE.
# - keep_firewall calls the script `firewall`, which loads its rules again if they were flushed.
# - export_survey runs `survey`, the text of survey.sh, and turns its KEY=value lines into metrics.
# - watch_for_thrashing (thrashing.sh) kills a database server that has run out of memory.
#
# as_metrics first replaces unprintable characters, quotes and backslashes (\134) with `?`. A line `system`
# holds a filesystem's free and used KiB, its free and total inodes, and its mount point, and becomes the
# shares that are left. Most other lines become labels of galera_swarm_server_fact.

export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# Prints the swarm's running containers, and then each one that starts, until Docker stops.
started_containers() {
  local since tasks=(--filter label=com.docker.swarm.task)
  since="$(date +%s)"
  docker ps -q "${tasks[@]}" &&
    docker events --since "$since" --filter event=start "${tasks[@]}" --format '{{.Actor.ID}}'
}

prefer() { # CONTAINER
  local pid command
  read -r pid command < <(docker inspect -f '{{.State.Pid}} {{.Path}}' "$1") || return 0
  [[ $pid != 0 && " ${commands[*]} " == *" $command "* ]] || return 0
  docker update --cpu-shares "$cpu_shares" "$1" >/dev/null
  protect "$pid" || echo "cannot lower the OOM score of the container $1" >&2
  set_sysctls "$pid" "$command" || echo "cannot set the sysctls of the container $1" >&2
}

# A file below /proc/sys/net belongs to the network of the process that opens it. The server's own stays as it is.
set_sysctls() { # PID COMMAND
  local network="/proc/$1/ns/net" entry command file value
  [[ ! $network -ef /proc/self/ns/net ]] || return 0
  for entry in "${sysctls[@]}"; do
    read -r command file value <<<"$entry"
    [[ $command != "$2" ]] || nsenter --net="$network" tee "$file" <<<"$value" >/dev/null || return 1
  done
}

# The parent comes first, so that a child that starts meanwhile inherits the score.
protect() { # PID
  local children child
  echo "$oom_score" 2>/dev/null >"/proc/$1/oom_score_adj" || return 1
  children="$(grep -lsE "^PPid:\s+$1$" /proc/[0-9]*/status | cut -d / -f 3)"
  for child in $children; do protect "$child" || true; done
}

keep_firewall() {
  local checksum=''
  while :; do
    checksum="$(timeout 60 "$firewall" keep "$checksum")"
    sleep "$firewall_seconds"
  done
}

# A call to a stopped Docker would start it through its socket unit.
docker_runs() { grep -qsx dockerd "/proc/$(cat /run/docker.pid 2>/dev/null)/comm"; }

# Turns the lines of survey.sh into metrics. It leaves out what is long, may be secret, or changes all the time.
as_metrics() {
  tr -c '[:print:]\n' '?' | tr '"\134' '??' | tr -s ' ' | awk '
    function disk(of, free, all) { if (all > 0) print "galera_swarm_server_disk_left{mountpoint=\"" value "\",of=\"" of "\"}", free / all }
    { key = value = $0; sub(/=.*/, "", key); sub(/^[^=]*= ?/, "", value); $0 = value }
    key == "system" { sub(/^[^\/]*/, "", value); if (!seen[value]++) { disk("space", $1, $1 + $2); disk("inodes", $3, $4) } }
    key !~ /^(system|data|swarm|engine|kernel|daemon-json|time|memory|available)$/ && !seen[key value]++ {
      print "galera_swarm_server_fact{key=\"" key "\",value=\"" value "\"} 1"
    }'
}

# The volume exists only with monitoring. node_exporter reads its .prom files.
export_survey() {
  local directory facts
  docker_runs && directory="$(docker volume inspect -f '{{.Mountpoint}}' "$metrics_volume" 2>/dev/null)" &&
    facts="$(echo "$survey" | passive=yes awaited_mounts="$awaited_mounts" sh)" || return 0
  echo "$facts" | as_metrics >"$directory/server.new" && chmod 644 "$directory/server.new" && mv "$directory"/server.{new,prom}
}

run() {
  keep_firewall &
  while :; do export_survey; sleep "$survey_seconds"; done &
  watch_for_thrashing &
  while :; do
    if docker_runs; then
      started_containers | while read -r container; do prefer "$container"; done
    fi
    sleep 2
  done
}

# start and stop are for servers without systemd.
start() {
  stop
  setsid "$0" run >"/var/log/$service.log" 2>&1 </dev/null &
  echo $! >"/run/$service.pid"
}

stop() {
  local pid
  pid="$(cat "/run/$service.pid" 2>/dev/null)" || return 0
  if grep -qsa "$service.run" "/proc/$pid/cmdline"; then kill -- "-$pid"; fi
  rm -f "/run/$service.pid"
}

remove() {
  if [ -d /run/systemd/system ]; then systemctl -q disable --now "$service"; else stop; fi
  rm -f "/etc/systemd/system/$service.service" "/etc/init.d/$service" "/var/log/$service.log" "$0"
  [ -d /run/systemd/system ] || update-rc.d "$service" remove >/dev/null
}

case "${1:-}" in
  run) run ;;
  start) start ;;
  stop) stop ;;
  remove) remove ;;
  *) echo "usage: $0 start | stop | remove" >&2 && exit 2 ;;
esac
