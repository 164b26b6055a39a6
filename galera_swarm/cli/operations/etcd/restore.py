"""Restores an etcd snapshot: unpacks it on each member as one new cluster, then stops and starts them all.

The current data is not moved until every server has unpacked the snapshot. Afterwards it is kept as
`data.before-restore-<time>`, and no later restore removes it.
"""

import secrets
import shlex
import time
from collections.abc import Sequence
from pathlib import Path

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.etcd.cluster import VOLUME, Member, await_healthy, print_progress
from galera_swarm.cli.operations.etcd.swap import UNPACKED, swap
from galera_swarm.cli.operations.transfer import upload
from providers.etcd.health import FULL
from providers.etcd.volume import INSIDE
from providers.ssh import SshError

_SNAPSHOT, _BEFORE = "restore.db", "data.before-restore"
_UNPACK_SECONDS = 900.0
#: Revisions continue far above any that a client may have seen, so that its watches notice the restore.
_BUMP = 1_000_000_000


def restore(members: Sequence[Member], source: Path) -> None:
    """Put every member at the snapshot's revision. An OperationError says which state is left."""
    if not source.is_file():
        message = f"{source} is not a file: name a snapshot taken by `galera-swarm etcd-snapshot`"
        raise OperationError(message)
    image = _image(members[0])
    urls = {member.name: str(member.config()["initial-advertise-peer-urls"]) for member in members}
    # The name is unique, so a rollback never mistakes another restore's directory for its own.
    aside = f"{_BEFORE}-{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}-{secrets.token_hex(2)}"
    try:
        _prepare(members, source, image, urls)
        swap(members, aside)
    finally:
        _remove_temporary_files(members)
    if await_healthy(members):
        print_progress(f"as when the snapshot was taken, {FULL}")
    print_progress(
        f"{len(members)} members run on {source.name}; the previous data is kept as {aside} in each volume"
    )


def _prepare(members: Sequence[Member], source: Path, image: str, urls: dict[str, str]) -> None:
    try:
        for member in members:
            print_progress(f"{member.name}: uploading {source.name}")
            upload(member.session, source, f"{member.mountpoint()}/{_SNAPSHOT}")
        _unpack(members, image, urls)
    except (SshError, OperationError) as exc:
        message = f"nothing was restored, and the cluster is as it was: {exc}"
        raise OperationError(message) from exc


def _image(member: Member) -> str:
    command = f"docker service inspect -f '{{{{.Spec.TaskTemplate.ContainerSpec.Image}}}}' {member.name}"
    return member.session.must(command, doing=f"asking for the image of {member.name}").strip()


def _unpack(members: Sequence[Member], image: str, urls: dict[str, str]) -> None:
    initial_cluster = ",".join(f"{name}={url}" for name, url in urls.items())
    # A new token keeps members of the previous cluster from joining this one.
    token = f"restored-{int(time.time())}"
    for member in members:
        print_progress(f"{member.name}: unpacking")
        command = [
            *("docker", "run", "--rm", "--network=none", f"--volume={VOLUME}:{INSIDE}", image),
            *("etcdutl", "snapshot", "restore", f"{INSIDE}/{_SNAPSHOT}", f"--data-dir={INSIDE}/{UNPACKED}"),
            *(
                f"--name={member.name}",
                f"--initial-cluster={initial_cluster}",
                f"--initial-cluster-token={token}",
            ),
            f"--initial-advertise-peer-urls={urls[member.name]}",
            *(f"--bump-revision={_BUMP}", "--mark-compacted"),
        ]
        member.session.must(
            f"rm -rf {shlex.quote(member.mountpoint() + '/' + UNPACKED)} && {shlex.join(command)}",
            doing=f"unpacking the snapshot for {member.name}",
            timeout_seconds=_UNPACK_SECONDS,
        )


def _remove_temporary_files(members: Sequence[Member]) -> None:
    """Remove the temporary files. They only take space, so an unreachable server is merely reported."""
    for member in members:
        try:
            path = shlex.quote(member.mountpoint())
            member.session.run(f"cd {path} && rm -rf {_SNAPSHOT} {UNPACKED}", timeout_seconds=60.0)
        except SshError as exc:
            print_progress(f"{member.name}: {_SNAPSHOT} and {UNPACKED} may be left in its volume: {exc}")
