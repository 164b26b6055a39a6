"""Docker waits for encrypted filesystems that the server's owner unlocks and mounts, however late.

On the empty mount point it would start without its swarm and its volumes. The wait is a command, not a
dependency: systemd has no mount unit without a line in fstab, and does not retry one that has timed out.
"""

import shlex
from collections.abc import Sequence

from providers.ssh import Session

#: One mount point a line. The owner may edit it, and the preflight reads it back.
ENCRYPTED_MOUNTS = "/var/lib/galera-swarm/encrypted-mounts"
_DROP_IN = f"""[Service]
TimeoutStartSec=infinity
ExecStartPre=/bin/sh -c 'until xargs -I @ mountpoint -q @ <{ENCRYPTED_MOUNTS}; do sleep 1; done'
"""
#: Prints the mount points that Docker waits for: these, and that of a data disk.
AWAITED_MOUNTS = (
    f"{{ grep . {ENCRYPTED_MOUNTS};"
    " sed -n 's/^RequiresMountsFor=//p' /etc/systemd/system/docker.service.d/10-galera-swarm.conf;"
    ' } 2>/dev/null | while read -r path; do mountpoint -q "$path" || echo "$path"; done'
)
HOW_TO_MOUNT = "attach or unlock the disk, and mount it (docs/how-to/encrypted-disks.md)"


def wait_for_mounts(server: Session, mounts: Sequence[str]) -> None:
    """From their next start on, Docker and containerd wait for these. Raises CommandFailedError."""
    server.must(
        f"""set -e; umask 022
put() {{ mkdir -p "${{1%/*}}"; cat >"$1.new"; sync "$1.new"; mv "$1.new" "$1"; }}
put {ENCRYPTED_MOUNTS}
for unit in docker containerd; do
  printf %s {shlex.quote(_DROP_IN)} | put /etc/systemd/system/$unit.service.d/20-galera-swarm-mounts.conf
done
systemctl daemon-reload""",
        doing="making Docker wait for its encrypted disk",
        stdin="".join(f"{mount}\n" for mount in mounts),
    )
