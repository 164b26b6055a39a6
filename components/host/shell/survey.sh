# shellcheck shell=sh
# The survey of a server, as KEY=value lines. It only reads. Every `status` calls print_survey, so that starts few
# programs. client/server_checks.py judges these facts, and so do the alerts, for which priority_program.sh exports
# them. The preflight adds the slow facts of facts.sh to some of these.
# Optional variables: backups (their directory), awaited_mounts (a command), passive (do not start a stopped Docker).
#
# `root` is Docker's directory, `source` is its device in fstab, and `info` the output of `docker info`. The
# file `prepared` exists after host preparation, and .galera-swarm-disk on our data disk. Among the keys:
#   engine, disk, kernel    why Docker does not answer, its disk's fault, and the kernel's last error about it
#   data, system, backups   a filesystem's free and used KiB, its free and total inodes, and its mount point
#   jump                    CHAIN TARGET of an iptables rule that leads to Docker's chains or to ours
#   needs-chains, closes    Docker should have its iptables chains; our firewall is enabled
#   table, open-ipv6        our nftables table is loaded; our IPv6 rules are missing
#   daemon-json             the file's text, if it has changed since Docker started
#   memory, available       in MiB
#   unknown                 what could not be determined

export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

runs_systemd() { [ -d /run/systemd/system ]; }

# Sets root, info and reported.
print_engine() {
  root=$(sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/docker/daemon.json 2>/dev/null)
  info='' status=1
  # A docker command starts a stopped daemon through its socket.
  if [ -z "${passive:-}" ] || ! runs_systemd || systemctl -q is-active docker; then
    info=$(timeout 20 docker info -f 'root={{.DockerRootDir}}{{println}}swarm={{json .Swarm}}' 2>&1)
    status=$?
  fi
  reported=$(printf '%s\n' "$info" | sed -n 's/^root=//p')
  if [ -n "$reported" ]; then
    root=$reported
    printf '%s\n' "$info" | grep '^swarm='
  elif [ "$status" = 124 ]; then
    echo "engine=it has not answered within 20 s"
  else
    # Only the last start counts. Docker prints the error that ends it without a log level.
    if runs_systemd; then
      journalctl -t dockerd -n 400 --no-pager -o cat
    else
      tail -n 400 /var/log/docker.log
    fi 2>/dev/null | awk '
      /msg="Starting up"/ { error = "" }
      /^(failed to|unable to|panic:|fatal error:|[Ee]rror )|level=fatal/ { error = $0 }
      END { print "engine=" (error ? error : "it is not running") }'
  fi
  root=${root:-/var/lib/docker}
  echo "root=$root"
}

is_mounted() {
  if grep -qs "^UUID=[^ ]* $root [a-z0-9]* noatime,nofail,x-systemd.device-timeout=" /etc/fstab; then
    [ -e "$root/.galera-swarm-disk" ]
  else
    [ -z "$source" ] || mountpoint -q "$root"
  fi
}

kernel_error() {
  name=$(lsblk -dno KNAME "$(findfs "$source")") || { echo "no device has the filesystem $source"; return; }
  dmesg | grep -w "$name" | grep -iE 'error|fail|corrupt' | tail -n 1
} 2>/dev/null

# Sets source.
print_data_disk() {
  source=$(findmnt --fstab -no SOURCE -M "$root")
  if ! is_mounted; then
    echo "disk=is not mounted"
    echo "kernel=$(kernel_error)"
  elif findmnt -no OPTIONS -T "$root" | tail -n 1 | grep -Eq '(^|,)(ro|emergency_ro|shutdown)(,|$)'; then
    echo "disk=is read-only"
    [ -z "$source" ] || echo "kernel=$(kernel_error)"
  fi
}

print_encryption() {
  [ ! -e "$state_dir/encrypted-disk" ] || echo encrypted=yes
  ! runs_systemd || eval "${awaited_mounts:-}" | sed 's/^/awaited=/'
}

# $1 is the key. A network filesystem may hang.
print_space() {
  key=$1
  shift
  rows=$(timeout -k 1 10 df -k --output=avail,used,iavail,itotal,target "$@" 2>/dev/null)
  [ $? -lt 124 ] || { echo "unknown=the free space of $*"; return; }
  printf '%s\n' "$rows" | sed "1d; s/^/$key=/"
}

print_disks() {
  print_space data "$root" "$root/volumes"
  set -- "$state_dir" /var/log /var/lib/containerd /tmp /run
  print_space system /etc "$@"
  for path; do [ -w "$path" ] || [ ! -d "$path" ] || echo "read-only=$path"; done
  [ -z "${backups:-}" ] || print_space backups "$backups"
}

# Docker deletes its jump to DOCKER-USER and inserts it again whenever it creates a network.
filter_rules() {
  filter=$(iptables -w 5 -S) || return
  case $filter in
    *'-A FORWARD -j DOCKER-USER'*) ;;
    *'-A DOCKER-USER -j GALERA-SWARM'*) sleep 1 && filter=$(iptables -w 5 -S) || return ;;
  esac
  printf '%s\n' "$filter"
}

print_rules() {
  if rules=$(filter_rules && iptables -w 5 -t nat -S PREROUTING); then
    printf '%s\n' "$rules" | sed -nE 's/^-A ([A-Z-]+) (.* )?-j ((DOCKER|GALERA-SWARM)[A-Z-]*)$/jump=\1 \3/p'
  else
    echo "unknown=the rules of iptables"
  fi
  [ ! -e /sys/class/net/docker_gwbridge ] ||
    grep -aqE '"iptables" *: *false|--iptables=false' /etc/docker/daemon.json "/proc/$(cat /run/docker.pid)/cmdline" ||
    echo needs-chains=yes
  grep -qx closes=yes "$firewall" || return 0
  echo closes=yes
  ! nft list chain inet galera-swarm forward | grep -q 'jump own' || echo table=yes
  ! rules=$(ip6tables -w 5 -S INPUT) || case $rules in *'-j GALERA-SWARM-INPUT'*) ;; *) echo open-ipv6=yes ;; esac
}

print_kernel() {
  echo "ip-forward=$(cat /proc/sys/net/ipv4/ip_forward)"
  grep -lE '^\s*-?net.ipv4.(ip_forward|conf.all.forwarding)\s*=\s*0' /etc/sysctl.conf /etc/sysctl.d/*.conf |
    sed 's/^/stops-forwarding=/'
  awk '/^MemTotal:/ { print "memory=" int($2 / 1024) } /^MemAvailable:/ { print "available=" int($2 / 1024) }' /proc/meminfo
}

# systemd stops in emergency mode if a device in fstab is missing, unless its line allows that.
print_missing_devices() {
  while read -r device target type options _; do
    case $type:$target:,$options, in swap:* | *:/:* | *,nofail,* | *,noauto,* | *,_netdev,* | *,x-systemd.automount,*) continue ;; esac
    case $device in
      /dev/*) [ -e "$device" ] ;;
      UUID=* | LABEL=* | PARTUUID=* | PARTLABEL=*) findfs "$device" >/dev/null ;;
    esac || echo "missing-device=$device"
  done </etc/fstab
}

print_boot() {
  if runs_systemd; then
    timeout 10 systemctl list-unit-files --no-legend docker.service containerd.service galera-swarm-firewall.service \
      ssh.service ssh.socket sshd.service sshd.socket | sed 's/^/unit=/'
    echo "target=$(readlink /etc/systemd/system/default.target)"
    print_missing_devices
  else
    for link in /etc/rc[2-5].d/S??docker; do [ ! -e "$link" ] || is_linked=yes; done
    [ -n "${is_linked:-}" ] || echo "unit=docker.service disabled"
  fi
  [ -x "$firewall" ] || ! grep -qE '^Requires=galera-swarm-firewall|galera-swarm-firewall boot' \
    /etc/systemd/system/docker.service.d/10-galera-swarm.conf /etc/default/docker || echo "lacks-program=$firewall"
  [ -n "$source" ] || [ ! -e "$root/.galera-swarm-disk" ] || ! mountpoint -q "$root" || echo not-in-fstab=yes
  case $info in *'"AutoLockManagers":true'*) echo autolock=yes ;; esac
}

# The running Docker has accepted an older file. Before release 23 it has no --validate.
print_changed_settings() {
  [ -n "$reported" ] && [ -n "$(find /etc/docker/daemon.json -newer /run/docker.pid)" ] || return 0
  settings=$(tr -d '\r\n' </etc/docker/daemon.json)
  printf 'daemon-json=%s\n' "$settings"
  printf '%s\n' "$settings" | sed -nE 's/.*"(live-restore" *: *true|firewall-backend" *: *"nftables").*/\1/; T; s/".*//; s/^/refused-key=/p'
  ! timeout 10 dockerd --validate 2>&1 | grep -q '^unable to configure' || echo invalid-settings=yes
}

# The service runs for as long as Docker. The pattern does not match its own grep.
print_watchdog() {
  [ -z "$reported" ] || [ ! -x /usr/local/sbin/galera-swarm-priority ] ||
    grep -qa 'galera-swarm-priority.ru[n]' /proc/[0-9]*/cmdline || echo watchdog=stopped
}

print_survey() {
  state_dir=/var/lib/galera-swarm firewall=/usr/local/sbin/galera-swarm-firewall
  [ -s $state_dir/prepared ] || return 0
  print_engine
  print_data_disk
  print_encryption
  {
    print_disks
    print_rules
    print_kernel
    print_watchdog
    print_boot
    print_changed_settings
  } 2>/dev/null
  echo "time=$(date +%s)"
} </dev/null
