# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # components/preflight/facts.py prepends the variables
# Extends survey.sh with the facts that only the preflight needs, the read-only checks of `up` and `doctor`. The
# entry point tell_facts runs as root over SSH, also before host preparation. `tell KEY` puts KEY= before each
# line of its input. Free space is in MiB. Nothing here changes a file.
#
# The "engine" is the Docker daemon. The `claim` is the file by which a stack marks a server as its own, and
# the file `prepared` exists after host preparation. A `voter` is a swarm manager, and a `view` is a Galera
# member's record of its last Primary component. disk_plan is the data disk's layout, or none; disk_device is
# that disk, and disk_mark our file on it. Functions that are not defined here are those of host preparation.
#
# mounts_file lists the encrypted mount points that Docker must wait for. Such a mount is `unguarded` unless
# it is listed there, shows the file mount_mark, and Docker's unit has mounts_drop_in. `instance` identifies
# the running machine, `counted` is an address that a rate limit has seen, and `would-hide` is Docker data that
# the data disk would cover.
# `offered` is the Docker version that apt would install, and `conflict` a package that this would remove.

tell() { sed "s/^/$1=/"; }

tell_system() {
  local tool
  os_family | tell family
  # shellcheck source=/dev/null
  (. "$os_release" && echo "${PRETTY_NAME:-${ID:-}}") | tell system
  uname -n | tell hostname
  # Containers that serve as servers share the boot id.
  echo "$(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/net)" | tell instance
  tell machine </etc/machine-id
  tell claim <"$state_dir/claim"
  [ ! -s "$state_dir/prepared" ] || echo yes | tell prepared
  ! runs_systemd || timedatectl show -p NTPSynchronized --value | tell synchronized
  getconf _NPROCESSORS_ONLN | tell cores
  for tool in ip ss flock ping; do command -v "$tool" >/dev/null || echo "$tool" | tell lacks; done
}

# UID:GID NAME of the host's processes and login accounts, and of the containers' processes that have secrets.
# NSpid lists a process's id in each namespace, so a container's process has several.
tell_users() {
  local key pid user
  cat /proc/[0-9]*/status | awk '
    $1 == "Name:" { name = $2 } $1 == "Uid:" { uid = $2 } $1 == "Gid:" { gid = $2 }
    $1 == "NSpid:" && uid { print (NF > 2 ? "container-user" : "host-process"), $2, uid ":" gid, name }' |
    while read -r key pid user; do
      if [ "$key" = host-process ] || [ -d "/proc/$pid/root/run/secrets" ]; then echo "$key=$user"; fi
    done | tr -cd '[:print:]\n' | sort -u
  awk -F : '$3 && $7 ~ /sh$/ { print "host-account=" $3 ":" $4, $1 }' /etc/passwd
}

tell_network() {
  local interface address
  ip -o -4 addr show scope global | while read -r _ interface _ address _; do
    echo "${address%/*} $interface $(cat "/sys/class/net/$interface/mtu")"
  done | tell address
  ip -4 route show | tell route
  ss -H -lntup | tell listener
  ! ufw status | grep -q '^Status: active' || echo ufw | tell firewall
  ! systemctl -q is-active firewalld || echo firewalld | tell firewall
  sed -n 's/^src=\([^ ]*\) .*/counted=\1/p' /proc/net/xt_recent/*
}

# Prints `encrypted-mount` for a path's mount point if it is on dm-crypt, also through LVM or RAID, and `unmounted` for
# each directory on the way up to it that fstab lists but that is not mounted.
# It skips the root filesystem, which is always mounted before Docker starts, and the data disk, which Docker's unit
# already requires.
mounts_of() {
  local path
  for path; do
    path="$(readlink -m "$path")"
    until [ "${path:-/}" = / ] || mountpoint -q "$path"; do
      ! findmnt --fstab -M "$path" >/dev/null || echo "unmounted=$path"
      path="$(dirname "$path")"
    done
    if [ "${path:-/}" = / ] || { [ "$disk_plan" != none ] && [ "$path" -ef "$data_root" ]; }; then continue; fi
    ! lsblk -snro TYPE "$(findmnt -nvo SOURCE -M "$path" | tail -n 1)" | grep -qx crypt || echo "encrypted-mount=$path"
  done
}

# Mount points that mounts_file records are always reported as encrypted, because mounts_of cannot detect the
# encryption while a disk is locked.
tell_mounts() {
  local key path
  runs_systemd || return 0
  { grep ^/ "$mounts_file" | tell encrypted-mount; mounts_of "$@"; } | sort -u | while IFS='=' read -r key path; do
    echo "$key=$path"
    [ "$key" = encrypted-mount ] || continue
    grep -qxF "$path" "$mounts_file" && [ -e "$path/$mount_mark" ] && [ -e "$mounts_drop_in" ] || echo "unguarded-mount=$path"
  done
  print_encryption
}

# A docker command would start a daemon that is stopped, through its socket.
tell_engine() {
  local pid root="$data_root"
  if command -v dockerd >/dev/null; then echo installed; elif [ -e /snap/bin/docker ]; then echo snap; elif command -v docker >/dev/null; then echo other; fi | tell engine
  [ ! -e "$state_dir/claim" ] || [ -e "$state_dir/before/engine" ] || echo yes | tell engine-is-ours
  if pid="$(engine_pid)"; then
    { tr '\0' ' ' <"/proc/$pid/cmdline"; echo; } | tell dockerd
    timeout 20 docker info -f '{{json .}}' | tell info
    [ ! -e "$state_dir/claim" ] || timeout 20 docker node ls --format '{{if .ManagerStatus}}{{.ID}}{{end}}' | tell voter
    timeout 20 docker ps --format '{{.Names}} {{.Ports}}' | tell container
    for image in "${images[@]}"; do timeout 20 docker image inspect -f x "$image" >/dev/null || echo "$image" | tell missing-image; done
    root="$(timeout 20 docker info -f '{{.DockerRootDir}}')"
    ! runs_systemd || systemctl is-enabled docker.service | tell at-boot
    stat -L -c 'socket-group=%G' /var/run/docker.sock
    df -P -B1048576 /var/lib/containerd | awk 'NR == 2 { print "free-for-containerd=" $4 }'
    ! grep -qs max-size /etc/docker/daemon.json || echo yes | tell logs-rotate
  else
    printf '%s\n' "${images[@]}" | tell missing-image
  fi
  find "$root/volumes" -mindepth 3 -maxdepth 3 -name grastate.dat -printf '%P\n' | cut -d / -f 1 | tell galera-volume
  (cd "$root/volumes" && grep -H . -- */_data/.galera-swarm/view) | tell view
  tell_mounts "${root:-$data_root}"{,/volumes} /var/lib/containerd
  until [ -d "$root" ]; do root="$(dirname "$root")"; done
  df -P -B1048576 "$root" | awk 'NR == 2 { print "free=" $4 }'
  # A data disk is measured as a device, since it is not mounted at first.
  if [ "$disk_plan" = none ]; then
    df -P -B1048576 "$root" | awk 'NR == 2 { print "disk-size=" $2 }'
  else
    blockdev --getsize64 "$disk_device" | awk '{ printf "disk-size=%d\n", $1 / 1048576 }'
  fi
}

# Of what is mounted, since a disk's name may change at a reboot. A logical volume has not grown yet; its disk has.
data_sectors() {
  local volume="$disk_device"
  [ ! -e "$data_root/$disk_mark" ] || volume="$(mounted_volume)"
  if is_our_logical_volume "$volume"; then cat "$(sysfs_of "$volume")"/slaves/*/size; else disk_sectors "$volume"; fi
}

tell_disk() {
  [ "$disk_plan" != none ] || return 0
  if [ -e "$data_root/$disk_mark" ]; then echo mounted
  elif ! is_block "$disk_device"; then echo missing
  elif is_among "$disk_device" "$(numbers_in_use)"; then echo used
  else content_or_interrupted "$disk_device"; fi | tell disk
  data_sectors | tell disk-sectors
  find "$data_root/volumes" "$data_root/containers" "$data_root/swarm" -mindepth 1 -maxdepth 1 \
    ! -name metadata.db ! -name backingFsBlockDev -print -quit | tell would-hide
}

apt_dry() { timeout 80 apt-get -qq -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= -o APT::Install-Recommends=false "$@" 2>&1; }

# As host preparation does: from the cache if that is complete, else after an update, here of temporary lists and without apt's hooks.
tell_docker_package() {
  local room said lists=() status=0
  room="$(mktemp -d)" && chmod 0755 "$room" && echo '#clear APT::Update;' >"$room/conf" && mkdir "$room/lists" || return 0
  if ! said="$(apt_dry --print-uris install docker.io)" || [[ "$said" = *://* ]]; then
    lists=(-c "$room/conf" -o "Dir::State::Lists=$room/lists" -o Acquire::Retries=1 -o Acquire::http::Timeout=20)
    said="$(apt_dry "${lists[@]}" update)" || status=$?
  fi
  [ "$status" -ne 0 ] || said+=$'\n'"$(apt_dry "${lists[@]}" -s install docker.io)" || status=$?
  sed -n -E 's/^Remv ([^ ]*).*/conflict=\1/p; s/^Inst docker\.io \(([0-9]+:)?([0-9.]+).*/offered=\2/p' <<<"$said"
  [ "$status" -ne 100 ] || { grep -E '^(E: |W: Failed)' <<<"$said" || echo apt fails; } | head -n 1 | tell no-source
  rm -rf "$room"
}

# What host preparation would stumble over.
tell_obstacles() {
  local i
  [ ! -s "$state_dir/prepared" ] || return 0
  for i in "${!features[@]}"; do has_feature "${features[$i]}" || echo "kernel-lacks=${features[$i]}"; done
  ! has_engine || return 0
  if [ "$(os_family)" = debian ]; then
    tell_docker_package
  elif [ "$(os_family)" = redhat ] && [ ! -e /etc/yum.repos.d/docker-ce.repo ]; then
    curl -fsSL --max-time 20 -o /dev/null "$engine_repository" || echo "no-source=$engine_repository does not answer"
  fi
}

tell_facts() {
  tell_system
  print_kernel
  tell_users
  tell_network
  tell_engine
  tell_disk
  tell_obstacles
  echo end=yes
} 2>/dev/null
