"""Defragments etcd to free the space of compacted revisions, one member at a time and the leader last.

A member does not answer while it is defragmented, so the next one waits until all are healthy again. The
alarm of a full database is no obstacle, since only a defragmentation clears it.
"""

from collections.abc import Sequence

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.etcd.cluster import Member, await_healthy, etcdctl_output, print_progress
from providers.etcd.control import MemberStatus, parse_status

_SECONDS = 600


def defragment(members: Sequence[Member]) -> None:
    """Defragment all members, then clear the alarm of a full database. Raises OperationError."""
    is_full = await_healthy(members)
    leader = _status(members[0]).leader
    before = {member.name: _status(member) for member in members}
    for member in sorted(members, key=lambda member: before[member.name].member_id == leader):
        etcdctl_output(member, "defrag", doing="defragmenting", seconds=_SECONDS)
        is_full = await_healthy(members)
        now = _status(member)
        print_progress(
            f"{member.name}: {before[member.name].db_bytes} bytes before, {now.db_bytes} bytes now"
        )
    if is_full:
        _disarm(members)


def _disarm(members: Sequence[Member]) -> None:
    etcdctl_output(members[0], "alarm", "disarm", doing="clearing the alarm NOSPACE")
    if await_healthy(members):
        message = (
            "every member is defragmented, but the alarm NOSPACE is back: the database holds more than"
            " etcd.quotaMb allows; raise it, run `galera-swarm up`, and `galera-swarm etcd-defrag` again"
        )
        raise OperationError(message)
    print_progress("the alarm NOSPACE is cleared")


def _status(member: Member) -> MemberStatus:
    return parse_status(etcdctl_output(member, "endpoint", "status", "--write-out=json", doing="asking"))
