#!/bin/bash
# Undoes what galera-swarm did to this server. Data is kept, except in the volumes named as arguments.
# `galera-swarm down` runs it; run it yourself on a server that was unreachable then. It can be repeated.
# "Engine" is Docker. In $state, `claim` names the stack, before/ has a file for each thing that the server
# had before the claim, and packages.added lists the packages that the stack installed. Descriptor 9 holds the
# host preparation's lock.
set -uo pipefail
export LC_ALL=C DEBIAN_FRONTEND=noninteractive PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

state=/var/lib/galera-swarm
mounts=$state/encrypted-mounts
mount_mark=.galera-swarm-mounted
data_root=/var/lib/docker
daemon_json=/etc/docker/daemon.json
firewall=/usr/local/sbin/galera-swarm-firewall
stop_containers=/usr/local/sbin/galera-swarm-stop-containers
virtual_ip=/usr/local/sbin/galera-swarm-virtual-ip
priority=/usr/local/sbin/galera-swarm-priority

fail() {
  echo "$*" >&2
  exit 1
}
runs_systemd() { [ -d /run/systemd/system ]; }
engine_pid() { local pid; pid="$(cat /run/docker.pid 2>/dev/null)" && grep -qsx dockerd "/proc/$pid/comm" && echo "$pid"; }
engine_runs() { engine_pid >/dev/null; }
# This looks at the containers' files, which also works while the daemon is down.
engine_is_in_use() { [ -n "$(ls -A "$data_root/containers" 2>/dev/null)" ]; }

stop_engine() {
  local pid
  if runs_systemd; then systemctl stop docker.socket docker.service 2>/dev/null; fi
  pid="$(engine_pid)" || return 0
  kill -TERM "$pid"
  timeout 120 tail -s 0.2 --pid="$pid" -f /dev/null || fail "the Docker daemon does not stop"
}

start_engine() { if runs_systemd; then systemctl start docker.service; else service docker start; fi >/dev/null 2>&1 9>&-; }

remove_swarm_objects() {
  local volume
  if ! engine_runs; then
    [ $# -eq 0 ] || ! command -v dockerd >/dev/null || fail "Docker is not running, so no data was deleted; start it"
    return
  fi
  if [ "$(docker info -f '{{.Swarm.LocalNodeState}}')" != inactive ]; then
    # Leaving the swarm cuts the overlay network first. To the other members that is a crash, which may cost their quorum.
    [ ! -x "$stop_containers" ] || MAINPID="$(engine_pid)" "$stop_containers" hold
    docker swarm leave --force >/dev/null || fail "cannot leave the swarm"
  fi
  docker ps -aq --filter label=com.docker.swarm.task | xargs -r docker rm -f >/dev/null 2>&1
  [ -e "$state/before/gwbridge" ] || docker network rm docker_gwbridge >/dev/null 2>&1
  # The supervisor's Python is no data (components/galera/python_volume.py).
  for volume in galera-swarm-python "$@"; do
    ! docker volume inspect "$volume" >/dev/null 2>&1 || docker volume rm "$volume" >/dev/null || fail "cannot delete the volume $volume"
  done
}

# Docker's unit requires the firewall's, so that requirement goes first.
remove_boot_order() {
  local unit directory
  for directory in /etc/systemd/system/{docker,containerd}.service.d; do
    rm -f "$directory"/{10-galera-swarm,zz-galera-swarm-mounts}.conf
    rmdir "$directory" 2>/dev/null
  done
  if runs_systemd; then systemctl daemon-reload; fi
  for unit in galera-swarm-firewall{,-early}.service; do
    if runs_systemd; then systemctl -q disable "$unit" 2>/dev/null; fi
    rm -f "/etc/systemd/system/$unit"
  done
  if runs_systemd; then systemctl daemon-reload; fi
  if [ -e /etc/init.d/galera-swarm-firewall ]; then
    rm -f /etc/init.d/galera-swarm-firewall
    update-rc.d galera-swarm-firewall remove >/dev/null 2>&1
  fi
  if grep -qs '^# begin galera-swarm$' /etc/default/docker; then
    sed -i '/^# begin galera-swarm$/,/^# end galera-swarm$/d' /etc/default/docker
  fi
}

remove_firewall() {
  local command chain
  [ -x "$firewall" ] || return 0
  "$firewall" remove || fail "cannot remove the firewall rules"
  for command in iptables ip6tables; do
    for chain in INPUT DOCKER ROUTED; do "$command" -w 10 -X "GALERA-SWARM-$chain" 2>/dev/null; done
  done
  rm -f "$firewall"
}

free_automatic_updates() {
  rm -f /etc/apt/apt.conf.d/99zz-galera-swarm /etc/needrestart/conf.d/galera-swarm.conf
  rmdir /etc/needrestart/conf.d /etc/needrestart 2>/dev/null
  [ -e /etc/dnf/automatic.conf ] || return 0
  sed -i -e '/^# begin galera-swarm$/,/^# end galera-swarm$/d' -e 's/^# replaced by galera-swarm: //' /etc/dnf/automatic.conf
  grep -q . /etc/dnf/automatic.conf || rm -f /etc/dnf/automatic.conf
}

restore_daemon_json() {
  [ -e "$state/daemon.json.written" ] || return 0
  if ! cmp -s "$daemon_json" "$state/daemon.json.written"; then
    echo "$daemon_json was edited since, and keeps the registry mirrors that were added to it"
  elif [ -e "$state/before/daemon.json" ]; then
    cat "$state/before/daemon.json" >"$daemon_json" || fail "cannot restore $daemon_json"
  else
    rm -f "$daemon_json"
  fi
  rm -f "$state/daemon.json.written"
}

# The filesystem stays on the disk, and a later `up` mounts it again.
release_disk() {
  local our_entry="^UUID=[^ ]* $data_root [a-z0-9]* noatime,nofail,x-systemd.device-timeout="
  grep -qs "$our_entry" /etc/fstab || return 0
  if engine_is_in_use; then
    echo "the data disk stays mounted at $data_root: other containers are stored on it"
    return
  fi
  stop_engine
  [ ! -e "$data_root/.galera-swarm-disk" ] || umount -R "$data_root" || fail "cannot unmount $data_root"
  sed -i -e "\|$our_entry|d" -e 's/^# replaced by galera-swarm: //' /etc/fstab
  if runs_systemd; then systemctl daemon-reload; fi
  [ ! -e "$state/before/engine" ] || start_engine || fail "the Docker daemon does not start again"
}

# A Docker that the owner has installed or replaced since the claim counts as one that was there before.
record_replaced_engine() {
  command -v dockerd >/dev/null || return 0
  if command -v dpkg >/dev/null; then
    grep -qsx docker.io "$state/packages.added" && dpkg -L docker.io 2>/dev/null | grep '/dockerd$' >/dev/null && return
  else
    grep -qsx docker-ce "$state/packages.added" && rpm -q --quiet docker-ce && return
  fi
  touch "$state/before/engine"
}

# Packages are not purged, which could delete Docker's data. A package that another one needs by now stays.
remove_packages() {
  local added
  [ ! -e "$state/before/engine" ] || sed -i -E '/^(docker|containerd|runc|moby-|apparmor)/d' "$state/packages.added" 2>/dev/null
  mapfile -t added < <(sort -u "$state/packages.added" 2>/dev/null)
  [ ${#added[@]} -gt 0 ] || return 0
  echo "removing the packages that were installed for the stack: ${added[*]}"
  if command -v dpkg >/dev/null; then dpkg --remove "${added[@]}"; else rpm -e "${added[@]}"; fi >/dev/null 2>&1 9>&- ||
    echo "some of these packages stay installed: ${added[*]}"
  # docker.io leaves this behind, and a later purge of its remains would run it and delete the volumes.
  rm -f "$data_root/nuke-graph-directory.sh"
}

remove_engine() {
  [ ! -e "$state/before/engine" ] || return 0
  command -v dockerd >/dev/null || { remove_packages; return; }
  if engine_is_in_use; then
    echo "Docker stays installed: other containers use it"
    return
  fi
  stop_engine
  ip link delete docker0 2>/dev/null
  if [ -e "$daemon_json.before-galera-swarm" ]; then
    mv -f "$daemon_json.before-galera-swarm" "$daemon_json"
  elif [ ! -e "$state/before/daemon-json" ]; then
    rm -f "$daemon_json"
  fi
  remove_packages
  [ -e "$state/before/repository" ] || rm -f /etc/yum.repos.d/docker-ce.repo
}

listed_mounts() { grep -s ^/ "$mounts" || :; }

# On a locked disk the server would stay in the swarm, and other containers would go unseen.
refuse_locked_disk() {
  ! engine_runs || return 0
  listed_mounts | xargs -I @ test -e "@/$mount_mark" ||
    fail "a filesystem listed in $mounts is not mounted; unlock and mount it, or delete its line if the disk is lost"
  [ ! -e "$state/encrypted-disk" ] || [ -e "$data_root/.galera-swarm-disk" ] ||
    fail "the encrypted data disk is not mounted; unlock it, or delete $state/encrypted-disk if the disk is lost"
}

main() {
  [ "$(id -u)" -eq 0 ] || fail "run this as root"
  [ -e "$state/claim" ] || fail "galera-swarm has not claimed this server"
  exec 9>>"$state/host.lock"
  flock -w 600 9 || fail "a host preparation is still running"
  refuse_locked_disk
  [ ! -x "$virtual_ip" ] || "$virtual_ip" remove
  [ ! -x "$priority" ] || "$priority" remove
  record_replaced_engine
  free_automatic_updates
  remove_swarm_objects "$@"
  remove_boot_order
  listed_mounts | xargs -I @ rm -f "@/$mount_mark"
  rm -f "$mounts" "$state/encrypted-disk"
  remove_firewall
  [ ! -s "$state/joined-group" ] || xargs gpasswd -d <"$state/joined-group" >/dev/null 2>&1
  restore_daemon_json
  release_disk
  remove_engine
  [ ! -e "$state/before/engine" ] || remove_packages
  rm -rf --one-file-system "$state" /var/log/galera-swarm-host.log /usr/local/sbin/galera-swarm-{stop-containers,uninstall}
}

main "$@" </dev/null
