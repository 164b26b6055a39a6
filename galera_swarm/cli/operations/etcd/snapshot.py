"""Takes a snapshot of etcd's whole database, and verifies it before downloading it.

`snapshot save` reads one member's data, even if that member is partitioned and far behind. So the member
first has to answer a linearizable read, which needs a majority.
"""

import json
import shlex
from collections.abc import Sequence
from pathlib import Path

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.etcd.cluster import Member, etcdctl_output, print_progress
from galera_swarm.cli.operations.transfer import download
from providers.etcd import EtcdError
from providers.etcd.control import etcdctl, in_container, member_status
from providers.ssh import SshError

_NAME = "snapshot.part"
_INSIDE = f"/var/lib/etcd/{_NAME}"
_SECONDS = 600
_ANY_KEY = "galera-swarm"


def snapshot(members: Sequence[Member], target: Path, *, allow_stale: bool = False) -> None:
    """Save a snapshot to `target`, from the first member that has a quorum and can provide one.

    allow_stale: if no member has a quorum, take it from the most advanced one. Raises OperationError.
    """
    reasons: dict[str, str] = {}
    cut_off = []
    for member in members:
        try:
            read = etcdctl(member.session, member.name, "get", _ANY_KEY, "--consistency=l", "--keys-only")
            if read.ok:
                _take(member, target)
                return
            cut_off.append(member)
            reasons[member.name] = f"it has no quorum: {read.reason()}"
        except (SshError, OperationError) as exc:
            reasons[member.name] = str(exc)
    if allow_stale and _take_stale(cut_off, target, reasons):
        return
    details = "; ".join(f"{name}: {reason}" for name, reason in reasons.items())
    message = f"no member can provide a snapshot: {details}"
    if cut_off and not allow_stale:
        message += (
            "; bring a majority back (`galera-swarm status`), or use --stale for one member's data, which"
            " may lack the latest writes"
        )
    raise OperationError(message)


def _take_stale(members: Sequence[Member], target: Path, reasons: dict[str, str]) -> bool:
    """Try the members, the most advanced first. Returns whether one succeeded; failures go in `reasons`."""
    applied = {member.name: _applied(member) for member in members}
    for member in sorted(members, key=lambda member: applied[member.name], reverse=True):
        try:
            _take(member, target)
        except (SshError, OperationError) as exc:
            reasons[member.name] = str(exc)
        else:
            print_progress(f"{member.name} has no quorum: the latest writes may be missing in {target}")
            return True
    return False


def _applied(member: Member) -> int:
    try:
        status = member_status(member.session, member.name)
    except SshError, EtcdError:
        status = None
    return status.applied if status else -1


def _take(member: Member, target: Path) -> None:
    path = f"{member.mountpoint()}/{_NAME}"
    try:
        etcdctl_output(member, "snapshot", "save", _INSIDE, doing="taking the snapshot", seconds=_SECONDS)
        done = in_container(
            member.session, member.name, "etcdutl", "snapshot", "status", _INSIDE, "--write-out=json"
        )
        if not done.ok:
            message = f"the snapshot is incomplete: {done.reason()}"
            raise OperationError(message)
        status = json.loads(done.stdout)
        download(member.session, path, target)
    finally:
        member.session.run(f"rm -f {shlex.quote(path)}*", timeout_seconds=60.0)
    size = target.stat().st_size
    print_progress(
        f"{target}: revision {status['revision']}, {status['totalKey']} keys, {size} bytes, of {member.name}"
    )
