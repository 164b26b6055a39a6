"""The step of an etcd restore in which all members stop and the unpacked data replaces theirs.

After any failure, including Ctrl-C, every changed member gets its own data back before any of them starts:
members with diverging data are worse than stopped ones.
"""

import shlex
from collections.abc import Sequence

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.etcd.cluster import Member, print_progress
from galera_swarm.cli.operations.member_services import await_stopped, scale, scaling
from providers.etcd.volume import DATA
from providers.ssh import SshError

#: The directory of the unpacked snapshot in a member's volume.
UNPACKED = "restore.data"
_STOP_SECONDS = 90.0
_LOCK_SECONDS = 30


def swap(members: Sequence[Member], aside: str) -> None:
    """Stop all members, put the unpacked data in place, and start them.

    aside: the new name of each member's previous data in its volume, which must not exist yet.
    Raises OperationError if the swap was aborted or no member was started; it says which state is left.
    """
    touched: list[Member] = []
    try:
        _scale(members, 0)
        _await_stopped(members)
        for member in members:
            touched.append(member)
            _replace_data(member, aside)
    except BaseException as exc:
        _undo(members, touched, aside, exc)
        if not isinstance(exc, SshError | OperationError):
            raise
        message = f"the restore was aborted, and every member has its previous data again: {exc}"
        raise OperationError(message) from exc
    _start(members, "the restored data is in place on every member")


def _replace_data(member: Member, aside: str) -> None:
    """Swap in one shell. `aside` exists from the first change on, and so marks what a rollback must undo."""
    script = (
        f"{_lock_volume(member)} && [ -d {UNPACKED}/member ] && "
        f"if [ -e {DATA} ]; then mv -T {DATA} {aside}; else mkdir {aside}; fi && mv -T {UNPACKED} {DATA}"
    )
    member.session.must(script, doing=f"putting the restored data of {member.name} in place")


def _roll_back(member: Member, aside: str) -> None:
    """Put the member's previous data back.

    The unpacked data is removed first, so that a delayed swap can no longer happen. This is safe to repeat.
    """
    script = (
        f"{_lock_volume(member)} && rm -rf {UNPACKED} && "
        f"if [ -d {aside} ]; then rm -rf {DATA} && mv -T {aside} {DATA}; fi"
    )
    member.session.must(script, doing=f"putting the previous data of {member.name} back in place")


def _lock_volume(member: Member) -> str:
    """Return shell code that locks the volume, since an interrupted command may still run on the server."""
    return f"cd {shlex.quote(member.mountpoint())} && exec 9<. && flock -w {_LOCK_SECONDS} 9"


def _undo(members: Sequence[Member], touched: Sequence[Member], aside: str, cause: BaseException) -> None:
    """Roll back and start all members. Raises OperationError, and starts none, if a rollback fails."""
    stuck = {}
    for member in touched:
        try:
            _roll_back(member, aside)
        except (SshError, OperationError, KeyboardInterrupt) as exc:
            stuck[member.name] = str(exc) or type(exc).__name__
    if not stuck:
        _start(members, "every member has its previous data")
        return
    reasons = "; ".join(f"{name}: {reason}" for name, reason in stuck.items())
    why = str(cause) or type(cause).__name__
    message = (
        f"the restore was aborted ({why}), and all members are left stopped, because these may not have"
        f" their previous data: {reasons}; if their volume contains {aside}, rename it to {DATA}, then run"
        f" `{scaling(_names(members), 1)}` on {members[0].session.name}"
    )
    raise OperationError(message) from cause


def _start(members: Sequence[Member], state: str) -> None:
    remedy = (
        f"{state}, but may not run: `{scaling(_names(members), 1)}` on {members[0].session.name} starts all"
    )
    try:
        _scale(members, 1)
    except SshError as exc:
        message = f"{remedy} ({exc})"
        raise OperationError(message) from exc
    except BaseException:
        print_progress(remedy)
        raise


def _scale(members: Sequence[Member], replicas: int) -> None:
    """Scale all members' services through the first server, which is always a manager."""
    print_progress(f"{'starting' if replicas else 'stopping'} every member")
    scale(members[0].session, _names(members), replicas)


def _names(members: Sequence[Member]) -> list[str]:
    return [member.name for member in members]


def _await_stopped(members: Sequence[Member]) -> None:
    name = await_stopped({member.name: member.session for member in members}, _STOP_SECONDS)
    if name:
        message = f"{name} did not stop within {_STOP_SECONDS:.0f} s, and is still running"
        raise OperationError(message)
