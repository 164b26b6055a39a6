# shellcheck shell=sh
# shellcheck disable=SC2034,SC2154 # components/host/engine.py prepends the variables
# The body of /usr/local/sbin/galera-swarm-stop-containers, which stops containers gracefully before Docker
# stops, since Docker itself gives them only 10 seconds. Docker's systemd unit calls it with `hold`
# (ExecStop), which also keeps the swarm from starting new tasks here, and with `release` (ExecStartPost),
# which undoes that. Without systemd it gets no argument.
#
# A database member gets member_seconds to stop, and any other container gets `seconds`. `filter` limits those
# to swarm tasks on a server that has the owner's containers too. A member's supervisor records its progress in
# the file `worked`. `swarm` runs a docker command with a timeout. managers_rule inserts or deletes the rules
# that drop the swarm managers' traffic. systemd sets MAINPID while the daemon runs.

PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
paused="$state/node-paused"

swarm() { timeout 30 docker "$@" 2>/dev/null; }

# $1 -I or -D. Only the managers' port: the overlay network and its names keep working.
managers_rule() { for end in --sport --dport; do iptables -w 10 "$1" INPUT -p tcp "$end" 2377 -j DROP || return; done; }

# The swarm replaces a stopped task within a second. A node that hears no manager gets no new tasks.
# The only manager always hears itself, but needs nobody else to pause and resume its node.
hold_tasks() {
  node="$(swarm info -f '{{.Swarm.NodeID}} {{.Swarm.Managers}}')"
  if [ "${node#* }" != 1 ]; then
    managers_rule -I
  elif [ "$(swarm node inspect -f '{{.Spec.Availability}}' self)" = active ]; then
    echo "${node% *}" >"$paused" && sync -f "$paused" && swarm node update --availability pause "${node% *}"
  fi
}

# Also after each start of Docker, since the power may fail while the node is paused.
release_tasks() {
  while managers_rule -D 2>/dev/null; do :; done
  [ -e "$paused" ] || return 0
  for pause in 1 2 4 8 15 30; do
    if swarm node update --availability active "$(cat "$paused")"; then
      rm -f "$paused"
      return
    fi
    sleep "$pause"
  done
}

# A member that has the file `worked` ends a hung shutdown itself.
stop_containers() {
  # shellcheck disable=SC2086 # no word, or two
  others="$(docker ps -q $filter)"
  for member in $(swarm ps -q --filter label=com.docker.swarm.task --filter volume=/var/lib/mysql); do
    swarm exec "$member" test -e /dev/shm/galera-swarm/worked || continue
    others="$(echo "$others" | grep -vxF "$member")"
    docker stop -t "$member_seconds" "$member" &
  done
  echo "$others" | xargs -r docker stop -t "$seconds"
  wait
}

case "${1:-}" in
  release) release_tasks ;;
  hold)
    # The daemon has ended by itself, and a client would wait at its socket until systemd gives up.
    [ -n "${MAINPID:-}" ] || exit 0
    trap release_tasks EXIT
    trap 'exit 1' TERM
    hold_tasks
    stop_containers
    ;;
  *) stop_containers ;;
esac >/dev/null
