"""Asks the backup agents which backup and binary logs lead to the target of a restore.

The agents write a target (`wanted`) as `@SECONDS`, a GTID, `backup` for the end of the backup itself, or `-`
for the present. Their plan begins with `full ID` or `fault REASON`, and its last line has the time and the
GTID at which it ends. A timeline is a span of the binary log within which a GTID is unique.
"""

import re
from contextlib import suppress
from dataclasses import dataclass, replace

from galera_swarm.cli.operations.backup.agents import Agent, ask_any
from galera_swarm.cli.operations.backup.archiving import archive_now, request_archiving
from galera_swarm.cli.operations.backup.listing import moment, shown
from galera_swarm.cli.operations.backup.moments import read_moment
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable

_GTID = re.compile(r"\d+-\d+-\d+")


@dataclass(frozen=True, kw_only=True)
class Plan:
    """The plan of a restore.

    backup: the ID of the backup to start from. text: the restore point, for messages.

    size: the backup's bytes. space: the bytes needed to unpack it. Both are 0 if the agent reports none.
    until, gtid: the time and the transaction at which the plan's logs end.
    unarchived: the writes that a plan for the newest transaction cannot reach; empty if there are none.
    """

    backup: str
    text: str
    size: int = 0
    space: int = 0
    until: int = 0
    gtid: str = ""
    unarchived: str = ""


def target(to: str, backup: str) -> str:
    """Return the target in the agents' notation (services/backup/backup_agent/plan.py).

    Raises OperationError.
    """
    if not to:
        return "backup" if backup else "-"
    if _GTID.fullmatch(to.strip()):
        return to.strip()
    return f"@{int(read_moment(to).timestamp())}"


def planned(agents: list[Agent], backup: str, wanted: str) -> Plan:
    """Return the plan for a target, after archiving the last seconds if it needs them.

    Raises OperationError.
    """
    if wanted == "-" and not agents[0].reads_source:
        return _to_the_present(agents, backup)
    answer = ask_any(agents, "plan", backup, wanted)
    # The present timeline may just have reached a GTID that an ended one has.
    if answer.startswith("full") and not ("\nended " in answer and _GTID.fullmatch(wanted)):
        return read_plan(answer, wanted)
    request_archiving(agents)  # the plan says so if the target is still out of reach
    return read_plan(ask_any(agents, "plan", backup, wanted), wanted)


def replacement(agents: list[Agent], plan: Plan, backup: str, wanted: str) -> str:
    """Return the ID of another backup that now leads to the plan's data, or nothing.

    The cleanup after a backup removes one that an earlier backup and the logs make needless, even while the
    operator confirms its restore.
    """
    with suppress(OperationError):
        now = read_plan(ask_any(agents, "plan", backup, wanted), wanted)
        if now.backup != plan.backup and (now.text, now.gtid) == (plan.text, plan.gtid):
            return now.backup
    return ""


def _to_the_present(agents: list[Agent], backup: str) -> Plan:
    plans = []

    def read_end(readers: list[Agent]) -> int:
        plans.append(read_plan(ask_any(readers, "plan", backup, "-"), "-"))
        return plans[-1].until

    unarchived = archive_now(agents, read_end)
    return replace(plans[-1], unarchived=unarchived)


def read_plan(answer: str, wanted: str) -> Plan:
    """Parse the agents' plan for a target. Raises OperationError if they cannot reach it."""
    lines = [line.split() for line in answer.splitlines()]
    if not lines or lines[0][0] != "full":
        message = answer.removeprefix("fault ").strip() or "the backups do not cover that point in time"
        raise OperationError(message)
    _, at, last = lines[-1]
    if wanted.startswith("@"):
        text = f"{shown(moment(wanted[1:]))} UTC"
    elif _GTID.fullmatch(wanted):
        text = f"the transaction {wanted}"
        member = next((line[1] for line in lines if line[0] == "counted"), "")
        text += (
            f" as numbered on {member}: on other members this GTID is a different transaction"
            if member
            else ""
        )
    else:
        text = f"{shown(moment(at))} UTC, the transaction {last}"
    ended = next((line[1] for line in lines if line[0] == "ended"), "")
    if ended:
        text += f" by the log that ended at {shown(moment(ended))} UTC, before a new GTID timeline began"
    for line in lines:
        if line[0] == "failed":
            text += f" (WARNING: a restore test of this part of the log has failed: {' '.join(line[1:])})"
        elif line[0] == "lacks":
            text += f" (WARNING: {' '.join(line[1:])})"
    size, space = next((map(int, line[1:]) for line in lines if line[0] == "space"), (0, 0))
    return Plan(backup=lines[0][1], text=printable(text), size=size, space=space, until=int(at), gtid=last)
