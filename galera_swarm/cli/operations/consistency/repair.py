"""Implements `resync`, which replaces a member's data by an SST, and `acknowledge`, which clears incidents.

An incident is a member's record that it lost an inconsistency vote or was resynced, and where its old data
is. A member's `epoch` changes whenever it restarts.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from galera_swarm.cli.client.consistency import Incident, findings_in
from galera_swarm.cli.client.members import SSH_SECONDS, Answer, Member, members_of, query_all
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from galera_swarm.workstation.errors import PartlyDoneError
from providers.members.requests import ask
from providers.patience import Patience
from providers.ssh import connect

#: For a member to hand over its clients, stop, and come back as a joiner.
RESTART_SECONDS = 600
_COMMAND_SECONDS = 600
#: The reason codes of a member that is parked because its SST cannot succeed.
_STUCK = ("sst-backoff", "donor-missing")

#: Asks the operator about a member, by its name.
Confirm = Callable[[str], bool]


def resync(outputs: Outputs, name: str, donor: str, confirm: Confirm) -> None:
    """Replace one member's data with a copy from `donor`, or any other. Raises OperationError."""
    members = members_of(outputs)
    member = _named(members, name)
    require_donor(name, donor, _answers(members))
    print(
        f"{name} will restart and take a full copy (SST) from {donor or 'another member'}."
        f" Whatever only {name} holds, including rows of tables that are not InnoDB, leaves the cluster."
        " Its old data is kept in its volume if there is room."
    )
    if not confirm(name):
        message = "nothing was changed"
        raise OperationError(message)
    answers = _answers(members)
    require_donor(name, donor, answers)
    _ask(member, "resync", donor=donor)
    now = _await_return(member, answers[name].notes.get("epoch"))
    new = set(now.findings.incidents) - set(answers[name].findings.incidents)
    if _why_stuck(answers[name]):  # the earlier attempt has moved the data aside
        new = {incident for incident in now.findings.incidents if incident.data == "kept"} or new
    where = max(new, key=lambda incident: incident.time).location if new else "not kept"
    source = _donor_of(member)
    if not source or donor not in ("", source):
        fault = f"it copied from {source}, not from {donor}" if source else "its log shows no state transfer"
        message = f"{name} is Synced again, but {fault}; run the command again. Old data: {where}"
        raise OperationError(message)
    print(f"{name} is Synced again, with the data of {source}. Old data: {where}")
    print("Verify with `galera-swarm check-consistency`.")


def _donor_of(member: Member) -> str:
    """Return the donor of the running server's first state transfer, as Galera has logged it.

    The result is empty without one.
    """
    pattern = rf"\({re.escape(member.name)}\): State transfer from \S+ \((.+)\) complete"
    found = re.search(pattern, "\n".join(_ask(member, "transfers")["lines"]))
    return found[1] if found else ""


def _why_stuck(answer: Answer) -> str:
    reason = answer.report("reason")
    return reason.text if reason and reason.code in _STUCK else ""


def require_donor(name: str, donor: str, answers: Mapping[str, Answer]) -> None:
    """Raise OperationError unless this member can be resynced, and another Synced member can be its donor."""
    if not answers[name].serves and not _why_stuck(answers[name]):
        message = (
            f"{name} is {answers[name].failure or answers[name].state}, and only a member that accepts"
            " queries can be resynced; for a parked one use `galera-swarm discard`"
        )
        raise OperationError(message)
    able = [
        other
        for other, answer in answers.items()
        if other != name and answer.serves and answer.state == "Synced"
    ]
    if able and donor and donor not in able:
        message = f"--donor must name another member that is Synced: {', '.join(able)}"
        raise OperationError(message)
    if not able:
        message = f"no other member is Synced, so {name} has no donor; see `galera-swarm status`"
        raise OperationError(message)


def _await_return(member: Member, former_start: str | None) -> Answer:
    """Wait until the member serves with a new epoch; without a limit while it reports progress."""
    patience, shown = Patience(RESTART_SECONDS), ""
    for _ in patience.pauses():
        (answer,) = query_all([member])
        has_restarted = answer.notes.get("epoch", former_start) != former_start
        if has_restarted and answer.serves:
            return answer
        if has_restarted and (reason := _why_stuck(answer)):
            message = (
                f"{member.name} is {reason}. It keeps trying; see `galera-swarm logs {member.name}`, or run"
                " this command again with another --donor"
            )
            raise OperationError(message)
        state = answer.state if has_restarted else "restarting"
        if state != shown:
            print(f"{member.name}: {state}", flush=True)
            shown = state
        if answer.facts.get("phase") == "joining" and has_restarted:
            patience.track("joining", patience.elapsed)
        if worked := answer.worked:
            patience.track("worked", worked)
    message = f"{member.name} is still {shown}; `galera-swarm status` shows what it is waiting for"
    raise OperationError(message)


def acknowledge(outputs: Outputs, name: str, *, delete_data: bool, confirm: Confirm) -> None:
    """Acknowledge the lost votes of one member or, without a name, of all. Raises OperationError."""
    members = members_of(outputs)
    chosen = [_named(members, name)] if name else members
    answers = _answers(chosen)
    due = {member.name: due_incidents(answers[member.name], delete_data=delete_data) for member in chosen}
    missing = []
    for member in (member for member in chosen if due[member.name]):
        for incident in due[member.name]:
            print(f"{member.name}: {printable(str(incident))}\n  old data: {incident.location}")
        if delete_data and not confirm(member.name):
            message = f"nothing was changed on {member.name}"
            raise OperationError(message)
        times = [incident.time for incident in due[member.name]]
        after = findings_in(_ask(member, "acknowledge", times=times, deletes_data=delete_data))
        left = [incident for incident in after.incidents if delete_data and incident.time in times]
        missing += [
            f"the old data of {member.name} is not deleted: it is {old_data.location}" for old_data in left
        ]
        is_deleted = delete_data and not left
        print(f"{member.name}: acknowledged{', and its old data is deleted' if is_deleted else ''}.")
    if silent := [f"{member} ({answer.failure})" for member, answer in answers.items() if answer.failure]:
        message = f"could not query {', '.join(silent)}; see `galera-swarm status`"
        if len(silent) == len(chosen):
            raise OperationError(message)
        missing.append(message)
    if missing:
        done = "the members that answered have no unacknowledged report"
        raise PartlyDoneError(done, missing)
    if not any(due.values()):
        print("There is nothing to acknowledge" + (", and no old data." if delete_data else "."))


def due_incidents(answer: Answer, *, delete_data: bool) -> list[Incident]:
    """Return the incidents that the command acts on.

    Raises OperationError if it might delete the only copy of the data.
    """
    incidents = answer.findings.incidents
    if delete_data and incidents and not answer.serves:
        member = answer.notes.get("member", "the member")
        message = f"{member} has not rejoined yet, so its old data stays; run this again once it is Synced"
        raise OperationError(message)
    return [incident for incident in incidents if incident.is_new or delete_data]


def _answers(members: Sequence[Member]) -> dict[str, Answer]:
    return dict(zip((member.name for member in members), query_all(members), strict=True))


def _named(members: Sequence[Member], name: str) -> Member:
    for member in members:
        if member.name == name:
            return member
    message = f"name a member with --member: {', '.join(member.name for member in members)}"
    raise OperationError(f"{name} is not in this stack; {message}" if name else message)


def _ask(member: Member, request: str, **arguments: object) -> Mapping[str, Any]:
    with connect(member.target, deadline_seconds=SSH_SECONDS) as session:
        reply = ask(session, member.service, request, seconds=_COMMAND_SECONDS, **arguments)
    if reply.failure:
        message = f"{member.name} did not carry out the command: {reply.failure}"
        raise OperationError(message)
    return reply.content
