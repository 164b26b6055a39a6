"""The checks and confirmations of two commands for a read-only cluster that replicates from a source.

`cutover` ends the replication and opens the cluster for writes; `recopy` copies the source's data again. The
replication agent in charge (the holder) does the work.
"""

from collections.abc import Callable, Sequence
from datetime import UTC, datetime

from galera_swarm.cli.client.members import SSH_SECONDS, Member, members_of, query_all
from galera_swarm.cli.client.outputs import Outputs, has_one_writer
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.replication.agents import Agents
from providers.members.requests import failure_of, in_member
from providers.members.root_client import ROOT_CLIENT
from providers.patience import NotYet, Patience
from providers.replication import AgentReport
from providers.ssh import Completed, connect

#: Asks the operator to confirm the described action.
Confirm = Callable[[str], bool]

_OPEN_SECONDS = 60
_CLIENT = f"{ROOT_CLIENT} --host=localhost "
#: Arguments for that client.
_READ_BACK = "-N -e 'SELECT @@global.read_only' </dev/null\n"
_MAKE_WRITABLE = """-e "BEGIN NOT ATOMIC
    DECLARE CONTINUE HANDLER FOR 1146 BEGIN END;
    UPDATE mysql.galera_swarm_replication SET value = 'detached' WHERE name = 'phase';
    DROP TABLE IF EXISTS mysql.galera_swarm_read_only; END" --delimiter=// </dev/null
"""


def cut_over(outputs: Outputs, confirm: Confirm, *, compares: bool = True) -> int:
    """Cut over after the confirmation, and return the exit status. `compares`: check the data first."""
    agents = Agents(outputs)
    holder = agents.required()
    if holder.state == "error":
        message = (
            f"replication has stopped: {'; '.join(holder.problems)}. Nothing was changed. If the source is"
            " permanently lost, run `galera-swarm cutover --force`"
        )
        raise OperationError(message)
    if holder.state in ("following", "lagging"):
        _require(agents.run(holder, "describe") == 0 and confirm("cut over"))
    elif holder.state != "detached":
        message = f"the cluster does not follow its source yet ({holder.state}); see `galera-swarm status`"
        raise OperationError(message)
    return agents.run(holder, "cutover", "--attended", *["--skip-check"] * (not compares))


def force(outputs: Outputs, confirm: Confirm) -> int:
    """Cut over without the source, and return the exit status. Also opens a cluster that has no agents."""
    agents = Agents(outputs)
    holder = agents.holder()
    if holder is None:
        return _make_writable(outputs, confirm)
    print(last_received(holder), flush=True)
    _require(confirm("open this cluster for writes"))
    return agents.run(holder, "force")


def last_received(holder: AgentReport) -> str:
    """Return what a forced cutover keeps, and what it risks."""
    seen = (
        f"{datetime.fromtimestamp(holder.contact, UTC):%Y-%m-%d %H:%M:%S} UTC"
        if holder.contact
        else "unknown"
    )
    return (
        f"Last transaction received: {holder.position or 'none'}\nLast contact with the source: {seen}\n"
        "Later transactions of the source are lost. If it comes back, both accept writes until you stop it."
    )


def _make_writable(outputs: Outputs, confirm: Confirm) -> int:
    members = members_of(outputs)
    serving = [pair for pair in zip(members, query_all(members), strict=True) if pair[1].serves]
    if not serving:
        message = "no member accepts queries; see `galera-swarm status`"
        raise OperationError(message)
    member, answer = serving[0]
    if "read_only" in answer.facts:
        print("The cluster is read-only and not replicating. It lacks later writes to its source or standby.")
        _require(confirm("open this cluster for writes"))
        if failure := failure_of(_run(member, _MAKE_WRITABLE)):
            message = f"{member.name} could not open the cluster: {failure}"
            raise OperationError(message)
    opened = [serving_member for serving_member, _ in serving]
    for candidates in [opened] if has_one_writer(outputs) else [[each] for each in opened]:
        _await_writable(candidates)
    print(f"The cluster accepts writes{'' if 'read_only' in answer.facts else ' already'}.")
    return 0


def _run(member: Member, arguments: str) -> Completed:
    with connect(member.target, deadline_seconds=SSH_SECONDS) as session:
        return in_member(session, member.service, _CLIENT + arguments, seconds=60)


def _await_writable(members: Sequence[Member]) -> None:
    """Wait until one of these members accepts writes.

    A member switches read_only off by itself, a moment after the table is gone.
    """
    who = members[0].name if len(members) == 1 else "the writer"

    def poll() -> NotYet | None:
        failure = ""
        for member in members:
            done = _run(member, _READ_BACK)
            if done.ok and done.stdout.split()[-1:] in (["0"], ["OFF"]):
                return None
            failure = failure or failure_of(done)
        return NotYet(failure or "read_only is on")

    def give_up(reason: str) -> None:
        message = f"{who} has not confirmed that it accepts writes: {reason}; see `galera-swarm logs`"
        raise OperationError(message)

    Patience(_OPEN_SECONDS).until(poll, who=who, gives_up=give_up)


def recopy(outputs: Outputs, confirm: Confirm, tables: Sequence[str] = (), *, differing: bool = False) -> int:
    """Copy the source again, or only `tables` and what is `differing`, and return the exit status."""
    agents = Agents(outputs)
    holder = agents.required()
    if holder.state == "copying":
        print(f"The source is being copied already: {holder.progress}")
        return int(bool(tables or differing))
    if tables or differing:
        what = ", ".join([*tables, *["all that differs from the source"] * differing])
        print(
            f"DELETED on this cluster and copied again: {what}, with the tables whose foreign keys lead"
            " there. Replication pauses meanwhile."
        )
    else:
        print(
            "The cluster becomes read-only. Its databases that the source also has are DELETED and copied"
            " again."
        )
    _require(confirm("replace this cluster's data"))
    return agents.run(
        holder,
        "recopy-tables" if tables or differing else "recopy",
        *(f"--table={table}" for table in tables),
        *["--differing"] * differing,
    )


def _require(goes_on: bool) -> None:
    if not goes_on:
        message = "nothing was changed"
        raise OperationError(message)
