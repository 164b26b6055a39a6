# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # components/preflight/reach.py appends the rest of the script
# Connectivity probes for the preflight, the read-only checks of `up` and `doctor`. reach.py appends calls of
# try_peer, try_registry or tell_overlay, and runs the script as root over SSH. Each try_* prints a line of
# KEY=value for each problem. `inside` is empty, or the command that enters a container's network.
# echoes ADDRESS SIZE pings without fragmentation; 28 bytes are headers, and 84 is ping's default size.

export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
inside=()

# A refusal comes from the other side's kernel, so the way there is open.
tcp() {
  local error
  # shellcheck disable=SC2016 # expanded by the inner shell
  if error="$("${inside[@]}" timeout 4 bash -c ': <"/dev/tcp/$0/$1"' "$1" "$2" 2>&1)"; then echo open
  elif [[ "$error" == *refused* ]]; then echo refused
  else echo blocked; fi
}

echoes() { "${inside[@]}" ping -n -q -M 'do' -c 1 -w 3 -s $(($2 - 28)) "$1" >/dev/null 2>&1; }

# $1 name, $2 address, $3 packet size, then TCP ports.
try_peer() {
  local port
  for port in "${@:4}"; do [ "$(tcp "$2" "$port")" != blocked ] || echo "blocked=$1 $port" & done
  if ! command -v ping >/dev/null; then echo "untested=$1"
  elif echoes "$2" "$3"; then :
  elif echoes "$2" 84; then echo "too-large=$1"
  else echo "no-echo=$1"; fi
  wait
}

# $1 name, then pairs of host and port: any of them will do, and later ones are not asked.
try_registry() {
  local name="$1"
  shift
  while [ $# -gt 0 ]; do
    [ "$(tcp "$1" "$2")" != open ] || return 0
    shift 2
  done
  echo "registry=$name"
}

# Prints process id, address and MTU of one container on the network $1.
tell_overlay() {
  local container pid address
  container="$(docker ps -q --filter "network=$1" | head -n 1)"
  [ -n "$container" ] || return 0
  read -r pid address < <(docker inspect -f "{{.State.Pid}} {{(index .NetworkSettings.Networks \"$1\").IPAddress}}" "$container")
  nsenter -t "$pid" -n ip -o addr show to "$address" | while read -r _ interface _; do
    echo "overlay=$pid $address $(nsenter -t "$pid" -n ip -o link show "$interface" | sed 's/.* mtu \([0-9]*\).*/\1/')"
  done
}
