"""Ensures a recent backup before an upgrade to a newer release, which cannot be undone.

`TriedConfiguration` calls it during `up`, before any member restarts. The members' backup agents take the
backup; their command `ask turn` names the member to back up. A stack without agents is upgraded without one.
"""

import time
from collections.abc import Mapping, Sequence
from typing import Any

from providers.backup_agent import NO_AGENT, ask_agent
from providers.galera.errors import GaleraError
from providers.galera.upgrade_path import UNTOUCHED, MemberRun, Release
from providers.patience import DATA_SECONDS, NotYet, Patience
from providers.release_numbers import numbers_in
from providers.ssh import Completed, SshError, Target, connect

#: How long a backup counts as recent: the interval of a daily schedule.
FRESH_SECONDS = 86_400
_SSH_SECONDS = 15.0


def ensure_backup(
    members: Sequence[Mapping[str, Any]],
    runs: Sequence[MemberRun],
    image: str,
    to: Release,
    *,
    has_agents: bool = False,
) -> None:
    """Raise GaleraError if there is no backup from the last day and none can be taken.

    members: each member's name and `ssh` input. runs: what they run now. to: the release in the new `image`.
    has_agents: whether the stack declares agents, even if none is running.
    An upgrade that has already begun is not held up.
    """
    running = [run.release for run in runs if run.release]
    if not running or max(numbers_in(release.server) for release in running) >= numbers_in(to.server):
        return
    health = _first_answer(members, "ask health")
    if health is None and has_agents:
        message = (
            f"{image} is an irreversible upgrade, and no backup agent is running to take a backup first;"
            f" {UNTOUCHED}: repair the services backup-1, … (`galera-swarm status`) and run `galera-swarm"
            " up` again, or switch backup.enabled off and take a dump"
        )
        raise GaleraError(message)
    if health is None or _is_fresh(health.stdout):
        return
    turn = _first_answer(members, "ask turn")
    taking = [member for member in members if turn and member["member"] == turn.stdout.strip()]
    why = _take_backup(taking[0]) if taking else health.stderr.strip() or "no agent can take one"
    if why:
        message = (
            f"{image} is an irreversible upgrade, the last backup is older than a day, and a new one failed:"
            f" {why}; {UNTOUCHED}: make `galera-swarm backup` succeed, then run `galera-swarm up` again"
        )
        raise GaleraError(message)


def _is_fresh(health: str) -> bool:
    lines = (line.split("\t") for line in health.splitlines())
    ages = (time.time() - int(line[1]) for line in lines if line[0] == "backup")
    return any(-600 < age < FRESH_SECONDS for age in ages)  # a date in the future proves nothing


def _first_answer(members: Sequence[Mapping[str, Any]], request: str) -> Completed | None:
    """Return the first successful answer of an agent, else the last failure. None if no agent is running."""
    refused = None
    for member in members:
        try:
            done = _ask(member, request)
        except SshError:
            continue
        if done.ok:
            return done
        refused = refused if done.exit_status == NO_AGENT else done
    return refused


def _ask(member: Mapping[str, Any], request: str) -> Completed:
    with connect(Target.from_inputs(member["ssh"]), deadline_seconds=_SSH_SECONDS) as server:
        return ask_agent(server, *request.split())


def _take_backup(member: Mapping[str, Any]) -> str:
    """Take a backup on the member and wait for it. Returns why it failed, or "" on success."""
    patience = Patience(DATA_SECONDS)

    def poll() -> str | NotYet:
        done = _ask(member, "look take 1")  # prints "running" or the job's exit status, then its output
        state, _, output = done.stdout.partition("\n")
        last = next((line.strip() for line in reversed(output.splitlines()) if line.strip()), "begins")
        if state == "running":
            return NotYet(last)
        return "" if state == "0" else last

    try:
        begun = _ask(member, "start take")
    except SshError as exc:
        return str(exc)
    if not begun.ok:
        return begun.reason()
    return patience.until(
        poll,
        who=f"backup of {member['member']} before the upgrade",
        gives_up=patience.stuck,
        passing=(SshError,),
        by_reason=True,
    )
