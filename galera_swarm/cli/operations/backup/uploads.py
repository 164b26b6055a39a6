"""Backs up, lists and restores WordPress's uploads for the backup commands, through a backup agent."""

from contextlib import closing
from typing import Any

from galera_swarm.cli.client.hosts import targets
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.backup.agents import Agent, ask_any
from galera_swarm.cli.operations.backup.listing import moment, shown
from galera_swarm.cli.operations.backup.moments import read_moment
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.workstation.terminal.layout import Table
from providers.patience import size_text
from providers.ssh import SshError


def _agent(outputs: Outputs, *, reads_source: bool = False) -> closing[Agent]:
    place = outputs["backup"]["uploads"]
    target = targets(outputs)[place["server"]]
    return closing(
        Agent(
            member="uploads",
            server=place["server"],
            service=place["service"],
            target=target,
            reads_source=reads_source,
        )
    )


def back_up_uploads(outputs: Outputs) -> list[str]:
    """Take a backup of the uploads, if the stack has their volume. Returns why that failed."""
    if "uploads" not in outputs["backup"]:
        return []
    try:
        with _agent(outputs) as agent:
            return agent.run("save_uploads")
    except (OperationError, SshError) as exc:
        return [f"WordPress's uploads were not backed up: {exc}"]


def restore_uploads(outputs: Outputs, *, to: str, backup: str, reads_source: bool) -> list[str]:
    """Restore the uploads as of `to` or `backup`, and return what was left out. Raises OperationError."""
    if "uploads" not in outputs["backup"]:
        message = (
            "this stack has no uploads volume to restore into; enable WordPress with"
            " wordpress.uploads.kind: volume, and run `galera-swarm up`"
        )
        raise OperationError(message)
    until = str(int(read_moment(to).timestamp())) if to else "-"
    with _agent(outputs, reads_source=reads_source) as agent:
        return agent.run("restore_uploads", backup or "-", until)


def listed_uploads(outputs: Outputs, agents: list[Agent]) -> list[dict[str, Any]]:
    """Return the backups of the uploads, newest first, as in `backups --json`."""
    lines = ask_any(agents, "uploads").splitlines() if "uploads" in outputs["backup"] else []
    return [
        {"id": name, "time": moment(at).isoformat(), "bytes": int(size)}
        for name, at, size in map(str.split, reversed(lines))
    ]


def uploads_table(backups: list[dict[str, Any]]) -> Table:
    """Return the second table of `galera-swarm backups`."""
    table = Table("UPLOADS", "TIME (UTC)", "SIZE")
    for backup in backups:
        table.add_row(backup["id"], shown(read_moment(backup["time"])), size_text(backup["bytes"]))
    return table
