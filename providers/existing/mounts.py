"""Docker waits for encrypted filesystems that the server's owner unlocks and mounts, however late.

On the empty mount point it would start without its swarm and its volumes. The wait is a command, not a
dependency: systemd has no mount unit without a line in fstab, and does not retry one that has timed out.
It looks for a file, since a bind mount of a directory that is still empty is a mount point too.
"""

import shlex
from collections.abc import Sequence

from providers.ssh import Session

#: One mount point a line. The owner may edit it, and the preflight reads it back.
ENCRYPTED_MOUNTS = "/var/lib/galera-swarm/encrypted-mounts"
#: An empty file in each of them.
MOUNT_MARK = ".galera-swarm-mounted"
DROP_INS = tuple(
    f"/etc/systemd/system/{unit}.service.d/20-galera-swarm-mounts.conf" for unit in ("containerd", "docker")
)
_DROP_IN = f"""[Service]
TimeoutStartSec=infinity
ExecStartPre=/bin/sh -c 'until xargs -I @ test -e @/{MOUNT_MARK} <{ENCRYPTED_MOUNTS}; do sleep 1; done'
"""
#: Prints the mount points that Docker waits for: these, and that of a data disk. A filesystem that a running
#: Docker has only lacks its mark.
AWAITED_MOUNTS = f"""{{
grep . {ENCRYPTED_MOUNTS} | while read -r path; do
  [ -e "$path/{MOUNT_MARK}" ] || {{ mountpoint -q "$path" && systemctl -q is-active docker; }} || echo "$path"
done
sed -n 's/^RequiresMountsFor=//p' /etc/systemd/system/docker.service.d/10-galera-swarm.conf |
  while read -r path; do mountpoint -q "$path" || echo "$path"; done
}} 2>/dev/null"""
HOW_TO_MOUNT = "attach or unlock the disk, and mount it (docs/how-to/encrypted-disks.md)"


def wait_for_mounts(server: Session, mounts: Sequence[str]) -> None:
    """From their next start on, Docker and containerd wait for these. Raises CommandFailedError."""
    server.must(
        f"""set -e; umask 022
put() {{ mkdir -p "${{1%/*}}"; cat >"$1.new"; sync "$1.new"; mv "$1.new" "$1"; sync "${{1%/*}}"; }}
for path in {shlex.join(mounts)}; do
  [ ! -e "$path/{MOUNT_MARK}" ] || continue
  mountpoint "$path" >&2
  put "$path/{MOUNT_MARK}" </dev/null
done
printf '%s\\n' {shlex.join(mounts)} | put {ENCRYPTED_MOUNTS}
for path in {shlex.join(DROP_INS)}; do printf %s {shlex.quote(_DROP_IN)} | put "$path"; done
systemctl daemon-reload""",
        doing="making Docker wait for its encrypted disk",
    )
