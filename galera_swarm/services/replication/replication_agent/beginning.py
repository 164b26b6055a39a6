"""Decides whether replication begins, and how: with a copy, or from this cluster's handover to the source.

A cutover away from this cluster makes it read-only (fences it), and leaves a random token here. If the
configured source is the stack that recorded that token, it already has this cluster's data, and no copy is
needed. The phase `detached` means that this cluster's own cutover is over.

A stack is a galera-swarm cluster. Its table STATE has its agents' state: the `phase`, the `fence` that its
cutover raises on its source, and the `handover` that a finished cutover leaves, with the `position` and
`history` from which that source can follow. The table READ_ONLY exists while a stack is read-only.
"""

import time

from .checks import collisions, examine
from .config import Config
from .errors import ReplicationError
from .last_copy import objections
from .position import Position
from .report import Report
from .server import Server, is_stack, user_databases
from .state import READ_ONLY, STATE, State, read_pairs
from .stored import decode
from .system import log_line
from .upkeep import begin_following


def is_done(config: Config, member: Server, state: State) -> bool:
    """Return whether the cutover from this source is over and nothing asks for replication to begin again."""
    is_asked = _token(member) or _is_another_source(config, state)
    return state.phase == "detached" and not is_asked


def after_cutover(member: Server, state: State) -> Report:
    """Return the report of a cluster that has been cut over.

    A restore keeps a standby read-only, even with data from when it was the primary.
    """
    if read_pairs(member, READ_ONLY) is None or _token(member):
        handover = state.stored.get("handover")
        return Report(state="detached", position=handover["last"] if handover else "")
    problem = (
        "the cluster is read-only, but its data is from a time when it did not replicate. `galera-swarm"
        " recopy` copies the source again; `galera-swarm cutover --force` opens the cluster for writes"
    )
    return Report(state="refused", problems=[problem], checked=time.time())


def _token(member: Server) -> str:
    """Return the token that the standby left when it made this cluster read-only."""
    return (read_pairs(member, READ_ONLY) or {}).get("token", "")


def _is_another_source(config: Config, state: State) -> bool:
    """Return whether the configured hosts or databases are not those that were last replicated."""
    if (hosts := state.stored.get("hosts")) is None:
        return False
    return state.stored.get("wanted") != sorted(config.databases) or not {*hosts} & {*config.source.hosts}


def begin(config: Config, source: Server, member: Server, state: State, *, replaces: bool = False) -> Report:
    """Checks the source. If it passes, the phase becomes `copying` or `following`; else nothing changes.

    replaces: the operator has agreed that the cluster's databases are deleted. `theirs` is the source's
    state. It is read only if a standby has fenced this cluster, since the source may be that standby.
    """
    token = _token(member)
    rows = (read_pairs(source, STATE) if token and not replaces and is_stack(source) else None) or {}
    theirs = decode(rows)
    has_handed_over = "handover" in theirs and theirs["handover"]["token"] == token
    has_fenced_us = "fence" in theirs and theirs["fence"]["token"] == token
    if has_fenced_us and rows["phase"] in ("following", "cutover", "opening"):
        return Report(state="waiting", source=source.name)
    findings = examine(source, member, config.databases)
    clashes = [] if has_handed_over or replaces else collisions(source, member, config.databases)
    problems = [finding.text for finding in (*findings, *clashes) if not finding.is_warning]
    dangers = objections(source, member, state, config.databases) if clashes or replaces else []
    if clashes and not dangers:
        problems.append("`galera-swarm recopy` deletes those databases on this cluster, and copies them.")
    if problems or dangers:
        return Report(
            state="refused", source=source.name, problems=[*dangers, *problems], checked=time.time()
        )
    state.set(
        # An earlier source's accounts stay. Those that the successor copied from here now count as its own.
        accounts=theirs.get("accounts", [])
        if has_handed_over or _is_another_source(config, state)
        else state.stored.get("accounts", []),
        hosts=list(config.source.hosts),
        wanted=sorted(config.databases),
        databases=user_databases(source, config.databases),
        warnings=[finding.text for finding in findings if finding.is_warning],
    )
    if has_handed_over:
        log_line(f"Following {source.name}, to which this cluster has handed over")
        handover = theirs["handover"]
        begin_following(member, state, Position(gtids=handover["position"]), handover["history"])
    else:
        state.set(phase="copying", stopped=None, repair=None, asked=time.time())
    return Report(state="checking", source=source.name, checked=time.time())


def databases_to_copy(config: Config, source: Server, member: Server, state: State) -> list[str]:
    """Return the databases to copy.

    The copy replaces them, so any added since the check must be empty here too.
    """
    databases = user_databases(source, config.databases)
    new = [name for name in databases if name not in state.stored["databases"]]
    if clashes := collisions(source, member, new) if new else []:
        raise ReplicationError(" ".join(finding.text for finding in clashes))
    if dangers := objections(source, member, state, config.databases):
        raise ReplicationError(" ".join(dangers))
    state.set(databases=databases)
    return databases
