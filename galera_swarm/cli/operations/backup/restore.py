"""Implements `galera-swarm restore`, which returns a running cluster to a point in time.

The backup agent beside one member, called `first`, prepares the data. Then all members stop and move their
data aside, `first` bootstraps, and the others receive an SST. The old data is not touched until the restored
data is ready, and stays in each volume for a day, and then until a backup has succeeded.

After an interruption the same command resumes. But once a member has started on the restored data, clients
may have written to it. Then the same command is a new restore, and only `--resume` finishes the earlier one.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial

from galera_swarm.cli.client.members import members_of
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.backup.agents import Agent, active_agent, ask_any, print_progress
from galera_swarm.cli.operations.backup.declared import recreate_declared
from galera_swarm.cli.operations.backup.listing import Unreplicated, not_backed_up, unreplicated
from galera_swarm.cli.operations.backup.target import Plan, planned, replacement, target
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.galera.evidence import Evidence, ask_all
from galera_swarm.cli.operations.member_services import await_stopped, scale
from galera_swarm.cli.operations.planned_work import planned_work
from galera_swarm.workstation.errors import PartlyDoneError
from providers.galera.evidence import last_words
from providers.patience import DATA_SECONDS, NotYet, Patience
from providers.ssh import SshError

_STOP_SECONDS = 120.0

#: Asks the operator for confirmation, given the question and the cluster's name.
Confirm = Callable[[str, str], bool]

#: The `swapped` states of the member that has received the restored data, or is about to.
_FIRST = ("first", "begun")
#: Each agent's restore state, by member. Its keys are: `swapped` (empty before a restore, `begun` or `first`
#: on the first member, and `other` on a member that has moved its data aside); `from`, `asked`, `reached` and
#: `bytes` (origin, target, last GTID and size of the prepared data); `untouched` (no server has started on
#: that data); `free` (bytes in the volume); and `serves` (the member accepts queries).
States = Mapping[str, Mapping[str, str]]


def restore(
    outputs: Outputs,
    agents: Sequence[Agent],
    stack: str,
    *,
    to: str,
    backup: str,
    confirm: Confirm,
    absent: Collection[str] = (),
    disables_events: bool = False,
    resumes: bool = False,
) -> None:
    """Restore the whole cluster to a point in time. An OperationError says which state is left.

    to: a time or a GTID. Without it, the end of `backup`, or without that the latest possible time.
    absent: permanently lost members, which are not waited for.
    resumes: only finish a restore that was interrupted.
    """
    cluster, uuid = str(outputs["database"]["clusterName"]), str(outputs["database"]["clusterUuid"])
    wanted, all_members = target(to, backup), [agent.member for agent in agents]
    agents = _present(agents, absent)
    states, unarchived = _states(agents), ""
    interrupted = next((agent for agent in agents if states[agent.member]["swapped"] in _FIRST), None)
    if interrupted and (resumes or _is_repeated(states, interrupted.member, wanted, backup)):
        print_progress("resuming a restore that was interrupted after the first member's data was in place")
        first, behind = interrupted, _behind(states, confirm, cluster)
    elif resumes:
        message = "no restore was interrupted after it had replaced data; nothing was changed"
        raise OperationError(message)
    else:
        if interrupted:
            print_progress(
                "an earlier restore was interrupted; this one replaces it, and --resume would finish it"
            )
        plan = planned(list(agents), backup or "-", wanted)
        if unarchived := plan.unarchived:
            _refuse_to_drop_writes(agents, states, plan)
        first, behind = _unpacker(agents, states, plan), True
        _confirm_restore(confirm, cluster, plan, unreplicated(list(agents)))
        _settle([agent for agent in agents if states[agent.member]["swapped"]])  # abandons the earlier one
        find_other = partial(replacement, list(agents), plan, backup or "-", wanted)
        _fetch(first, uuid, plan, [wanted, *(["no-events"] if disables_events else [])], find_other)
        states = _states(agents)
        _check_space(states, first.member, int(states[first.member].get("bytes") or 0))
    with planned_work(outputs, "restore", stops_database=True):
        if behind:
            _swap(outputs, agents, first, uuid)
        print_progress("starting every member")  # an absent one starts once there is a server for it
        scale(_manager(outputs, agents).session, all_members, 1)
        _await_synced(outputs, agents)
    _finish(agents, stack, cluster, states[first.member])
    if unarchived:
        done = f"{cluster} is restored to the end of its archive"
        raise PartlyDoneError(done, [unarchived])


def _finish(agents: Sequence[Agent], stack: str, cluster: str, restored: Mapping[str, str]) -> None:
    """restored: the state of the member that has received the data."""
    try:
        recreate_declared(stack)
    except OperationError:
        # Finish anyway: a grant on a table that did not exist yet must not block the next restore.
        _settle(agents)
        raise
    _settle(agents)
    print_progress(f"{cluster} is restored; the last transaction in it is {restored['reached']}")
    if "no-events" in restored["from"].split():
        print_progress("its events are disabled; ALTER EVENT … ENABLE starts one")


def _fetch(first: Agent, uuid: str, plan: Plan, words: Sequence[str], find_other: Callable[[], str]) -> None:
    """Prepare the plan's data, from another backup if the planned one has expired meanwhile."""
    try:
        first.run("fetch", uuid, plan.backup, *words)
    except OperationError:
        if not (other := find_other()):
            raise
        first.run("fetch", uuid, other, *words)


def _refuse_to_drop_writes(agents: Sequence[Agent], states: States, plan: Plan) -> None:
    """Refuse if a running cluster has writes that its archive lacks, since `--yes` would skip a mere warning.

    Disaster recovery goes ahead: no member serves, or the whole archive is older than this cluster's backups.
    """
    if not any(state.get("serves") for state in states.values()):
        return
    with suppress(OperationError):
        # The agents' note `born` has the time at which this cluster's backups began.
        notes = (line.split("\t") for line in ask_any(list(agents), "notebook").splitlines())
        if any(note[0] == "born" and int(note[2]) > plan.until for note in notes):
            return
    message = (
        f"the cluster is running, and {plan.unarchived}; nothing was changed. Run the command again once"
        " `galera-swarm status` shows that the binary log is archived, or give up those writes with"
        f" --backup {plan.backup} --to {plan.gtid}"
    )
    raise OperationError(message)


def _is_repeated(states: States, first: str, wanted: str, backup: str) -> bool:
    """Return whether the interrupted restore had this target, and no member has started on its data."""
    _, its_backup, its_target = [*states[first]["from"].split(), "", "", ""][:3]
    is_same = wanted == (states[first].get("asked") or its_target) and its_backup.startswith(backup[:8])
    return is_same and bool(states[first].get("untouched"))


def _behind(states: States, confirm: Confirm, cluster: str) -> bool:
    """Return whether members still have to move their old data aside, for which all of them stop."""
    behind = [name for name, state in states.items() if state["swapped"] not in ("first", "other")]
    if any(state["swapped"] == "first" and state.get("serves") for state in states.values()):
        behind = [name for name in behind if not states[name].get("serves")]  # else it has joined since
        question = f"All members stop, so that {', '.join(behind)} can receive the restored data."
        if behind and not confirm(question, cluster):
            message = "nothing was changed"
            raise OperationError(message)
    return bool(behind)


def _unpacker(agents: Sequence[Agent], states: States, plan: Plan) -> Agent:
    """Return the agent to unpack the backup, preferably not the one that archives.

    Checks every member's space.
    """
    archiver = None
    with suppress(OperationError):
        archiver = active_agent(list(agents))

    def free_space(agent: Agent) -> int:
        state = states[agent.member]
        return int(state.get("free", plan.space)) + (0 if state["swapped"] else int(state.get("bytes") or 0))

    first = min(
        agents,
        key=lambda agent: (
            free_space(agent) < plan.space,
            not states[agent.member]["from"],
            agent is archiver,
        ),
    )
    _check_space(states, first.member, plan.size)
    _require(first.member, free_space(first), plan.space)
    return first


def _settle(agents: Sequence[Agent]) -> None:
    """Clear the agents' restore state, once a restore is finished or abandoned."""
    for agent in agents:
        agent.ask("settle")


def _check_space(states: States, first: str, size: int) -> None:
    """Check that the other members can hold the restored data beside their own.

    The agents of 0.2.0, which `restore` still serves, report no free space.
    """
    for member, state in states.items():
        if member != first and "free" in state:
            _require(member, int(state["free"]), size * 11 // 10)


def _require(member: str, free: int, needed: int) -> None:
    if free < needed:
        message = (
            f"{member} has {free >> 20} MiB free, and needs {needed >> 20} MiB for the restored data beside"
            " its present data; nothing was changed: free space there and run the command again"
        )
        raise OperationError(message)


def _confirm_restore(confirm: Confirm, cluster: str, plan: Plan, tables: Sequence[Unreplicated]) -> None:
    question = (
        f"All members stop, and {cluster} goes back to {plan.text}: every later write is lost. The present"
        " data stays in the volumes for a day, and then until a backup has succeeded."
    )
    if plan.unarchived:
        question += f"\n\nThis may not be the newest data: {plan.unarchived}."
    if tables:
        question += f"\n\n{not_backed_up(tables)} The restore empties or replaces them on every member."
    if not confirm(question, cluster):
        message = "nothing was changed"
        raise OperationError(message)


def _present(agents: Sequence[Agent], absent: Collection[str]) -> list[Agent]:
    names = [agent.member for agent in agents]
    if unknown := sorted(set(absent) - set(names)):
        message = f"{', '.join(unknown)} is not a member: --absent accepts {', '.join(names)}"
        raise OperationError(message)
    if left := [agent for agent in agents if agent.member not in absent]:
        return left
    message = (
        "--absent names every member, so none is left to restore to; `galera-swarm up` replaces lost servers"
    )
    raise OperationError(message)


def _states(agents: Sequence[Agent]) -> dict[str, dict[str, str]]:
    """Return each member's restore state, such as an interrupted restore leaves. Every server must answer."""
    found = {}
    for agent in agents:
        try:
            answer = agent.ask("state")
        except SshError as exc:
            message = (
                f"the server of {agent.member} does not answer, and nothing was touched by this command:"
                f" {exc}; bring it back, or, if it is permanently lost, add --absent {agent.member}"
            )
            raise OperationError(message) from exc
        found[agent.member] = dict(line.partition("=")[::2] for line in answer.splitlines())
    return found


def _swap(outputs: Outputs, agents: Sequence[Agent], first: Agent, uuid: str) -> None:
    """Stop all members and move their data aside. The database is down from here on."""
    print_progress("stopping every member")
    scale(_manager(outputs, agents).session, [agent.member for agent in agents], 0)
    try:
        _await_stopped(agents)
        for agent in [first, *(agent for agent in agents if agent is not first)]:
            agent.ask("swap", "first" if agent is first else "other", uuid)
    except (SshError, OperationError) as exc:
        message = (
            f"the members are stopped, and not all have moved their old data aside: {exc}; run the command"
            " again, with --absent and its name if a member's server is permanently lost"
        )
        raise OperationError(message) from exc


def _manager(outputs: Outputs, agents: Sequence[Agent]) -> Agent:
    """Return an agent whose server is a swarm manager."""
    return next(agent for agent in agents if agent.server in outputs["swarm"]["managers"])


def _await_stopped(agents: Sequence[Agent]) -> None:
    member = await_stopped({agent.member: agent.session for agent in agents}, _STOP_SECONDS)
    if member:
        message = f"{member} did not stop within {_STOP_SECONDS:.0f} s"
        raise OperationError(message)


def _await_synced(outputs: Outputs, agents: Sequence[Agent]) -> None:
    """Wait for the first member to bootstrap and the others to finish their SST, however large it is."""
    names = {agent.member for agent in agents}
    members = [member for member in members_of(outputs) if member.name in names]

    def poll() -> bool | NotYet:
        seen = ask_all(members)
        missing = [state for state in seen if state.phase != "primary"]
        return NotYet("; ".join(_progress(state, agents) for state in missing)) if missing else True

    def give_up(reason: str) -> bool:
        message = (
            f"the restored data is in place, but not all members are Synced: {reason};"
            " `galera-swarm status` shows their progress, and `galera-swarm restore --resume` waits again"
        )
        raise OperationError(message)

    patience = Patience(DATA_SECONDS)
    patience.until(poll, who="members", gives_up=give_up, by_reason=True)


def _progress(state: Evidence, agents: Sequence[Agent]) -> str:
    agent = next(agent for agent in agents if agent.member == state.member)
    try:
        lines = last_words(agent.session, state.member)
    except SshError as exc:
        agent.close()
        lines = [str(exc)]
    return f"{state.member} is {state.phase} ({lines[0].strip() if lines else 'no log output'})"
