# shellcheck shell=sh
# Prints the state of a server's data disk and Docker as KEY=value lines. It only reads.

PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
[ -s /var/lib/galera-swarm/prepared ] || exit 0

root=$(sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/docker/daemon.json 2>/dev/null)
info=$(timeout 20 docker info -f 'root={{.DockerRootDir}}{{println}}swarm={{json .Swarm}}' 2>&1)
status=$?
reported=$(printf '%s\n' "$info" | sed -n 's/^root=//p')
if [ -n "$reported" ]; then
  root=$reported
  printf '%s\n' "$info" | grep '^swarm='
elif [ "$status" = 124 ]; then
  echo "engine=it has not answered within 20 s"
else
  # Only the last start counts. Docker prints the error that ends it without a log level.
  if [ -d /run/systemd/system ]; then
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

source=$(findmnt --fstab -no SOURCE -M "$root")
if ! is_mounted; then
  echo "disk=is not mounted"
  echo "kernel=$(kernel_error)"
elif findmnt -no OPTIONS -T "$root" | tail -n 1 | grep -Eq '(^|,)(ro|emergency_ro|shutdown)(,|$)'; then
  echo "disk=is read-only"
  [ -z "$source" ] || echo "kernel=$(kernel_error)"
else
  df -Pk "$root" | awk 'NR == 2 { print "free=" $4 }'
fi
