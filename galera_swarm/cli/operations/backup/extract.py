"""Implements `galera-swarm restore --into`, which restores tables or a database into a new database.

The cluster keeps running. A backup agent does the work (services/backup/backup_agent/extract.py).
"""

import hashlib
import json
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass

from galera_swarm.cli.operations.backup.agents import Agent, active_agent, print_progress
from galera_swarm.cli.operations.backup.target import planned, target
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.masking import printable
from providers.ssh import SshError

_PART = r"`(?:[^`]|``)+`|[^`.]+"
_LONGEST_NAME = 64


@dataclass(frozen=True, kw_only=True)
class Request:
    """What to restore into the database `into`: either `database`, or `tables` as (database, table)."""

    into: str
    database: str
    tables: Sequence[tuple[str, str]]


def read_request(tables: Sequence[str], databases: Sequence[str], into: str | None) -> Request:
    """Build the request from the options of `restore`. Raises OperationError."""
    if bool(tables) + len(databases) != 1 or into is None:
        message = "a partial restore needs --into, and either one --database or any number of --table"
        raise OperationError(message)
    return Request(
        into=_name("--into", into),
        database=_name("--database", databases[0]) if databases else "",
        tables=sorted({_table(table) for table in tables}),
    )


def _table(text: str) -> tuple[str, str]:
    if not (parts := re.fullmatch(rf"({_PART})\.({_PART})", text)):
        message = f"--table {printable(text)}: write DATABASE.TABLE, with backticks around a name with a dot"
        raise OperationError(message)
    return _name("--table", parts[1]), _name("--table", parts[2])


def _name(option: str, text: str) -> str:
    name = text[1:-1].replace("``", "`") if re.fullmatch(r"`(?:[^`]|``)+`", text) else text
    if not 0 < len(name) <= _LONGEST_NAME or re.search(r"[\0\ud800-\udfff\U00010000-\U0010ffff]|\s\Z", name):
        message = (
            f'{option} "{printable(text)}": a name has 1 to {_LONGEST_NAME} characters, no emoji,'
            " and no space at its end"
        )
        raise OperationError(message)
    return name


def job_name(request: Request) -> str:
    """Return the name of the agent's job, by which a later command finds it."""
    return f"extract-{hashlib.sha256(request.into.encode()).hexdigest()[:12]}"


def extract(agents: list[Agent], request: Request, *, to: str, backup: str) -> list[str]:
    """Run the partial restore, and return what the copy lacks.

    to, backup: the options that choose the time and the backup; empty if not given. Raises OperationError.
    """
    wanted = target(to, backup)
    plan = planned(agents, backup or "-", wanted)
    print_progress(
        f"restoring into {request.into}, as of {plan.text}{plan.unarchived and f'; {plan.unarchived}'}"
    )
    for candidate in agents:
        with suppress(OperationError, SshError):  # a member that is down receives no copy
            candidate.ask("space")
    job = job_name(request)
    agent = next((agent for agent in agents if agent.is_running(job)), None) or active_agent(agents)
    left_out = agent.run(job, backup or "-", wanted, json.dumps(asdict(request)))
    return [*filter(None, [plan.unarchived]), *(f"left out: {part}" for part in left_out)]
