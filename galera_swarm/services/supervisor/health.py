"""Decides the answers to the load balancers' health checks.

200   yes
203   yes, for lack of a better member
404   no, but keep the existing sessions
503   no, and close them
410   no, and close them, since this member has handed the writes over, or taken them
"""

from galera_swarm.services.supervisor.member import Drain, Health, Member

PORT = 9200
#: May clients connect at all? Is this the writer? Is this a member for the reader port?
ANY, WRITER, READER = "/", "/writer", "/reader"
SERVING = (200, 203)


def health_answer(path: str, member: Member, *, is_writer: bool, is_cut: bool) -> tuple[int, str]:
    """Return the status and its reason.

    is_cut: that port's sessions have had their time to end, on a former writer or, for readers, on a new one.
    """
    for_writes = path == WRITER
    # A handover would close the session that holds the lock. So writes wait, as on a single server.
    is_stalled = member.stall_status != 200 and not (for_writes and is_writer and member.is_locked)
    if member.phase != "primary":
        return 503, member.phase
    if member.health is Health.NO:
        return 503, member.reason
    if for_writes and is_cut:
        return 410, "no longer the writer"
    if is_stalled:
        return member.stall_status, f"does not apply transactions ({member.stall_cause})"
    if member.drain is Drain.ALL or (member.drain is Drain.READERS and not for_writes):
        return 404, "draining"
    if member.is_different and not (for_writes and is_writer):
        return 404, "differs from the writer"
    if member.health is Health.BEHIND:
        return 404, member.reason
    if for_writes and (not is_writer or member.has_lost_quorum):
        return 404, f"{member.reason}, but an older member takes the writes"
    if path == READER and is_writer:
        return 410 if is_cut else 404, f"{member.reason}, but it takes the writes"
    if member.health is Health.SPARE:
        return 203, f"{member.reason}, but no other member serves"
    return 200, member.reason
