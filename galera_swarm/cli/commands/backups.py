"""Declares the backup and restore commands of `galera-swarm`. The work is done in operations/backup.

An agent is the backup container beside a member; `ask` runs a query there, and `run` a job.
"""

import json
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from galera_swarm.cli.commands.command import JSON, YES, Command, Namespace, stack_of
from galera_swarm.cli.commands.confirmation import agrees
from galera_swarm.launcher.parsing import Option, switch
from galera_swarm.workstation.errors import PartlyDoneError, ToolError
from galera_swarm.workstation.terminal.layout import show

if TYPE_CHECKING:
    from galera_swarm.cli.client.outputs import Outputs
    from galera_swarm.cli.operations.backup.agents import Agent


@contextmanager
def _readers(options: Namespace) -> Iterator[tuple[Outputs, list[Agent]]]:
    """Yield the agents, which read the repository of `backup.restoreFrom` if there is one."""
    from galera_swarm.cli.operations.backup.agents import agents_of, print_progress

    outputs = stack_of(options).outputs()
    source = "" if options.own else (outputs.get("backup") or {}).get("restoreFrom")
    with agents_of(outputs, reads_source=bool(source)) as agents:
        if source:
            print_progress(
                f"reading the repository of backup.restoreFrom, {source}; --own reads this stack's"
            )
        yield outputs, agents


def _backup(options: Namespace) -> None:
    from galera_swarm.cli.operations.backup.agents import active_agent, agents_of
    from galera_swarm.cli.operations.backup.uploads import back_up_uploads

    outputs = stack_of(options).outputs()
    with agents_of(outputs) as agents:
        if options.take_over:
            active_agent(agents).ask("take-over")
        if missing := active_agent(agents).run("take") + back_up_uploads(outputs):
            done = "the backup is stored and can be restored"
            raise PartlyDoneError(done, missing, f"galera-swarm backup --stack {options.stack}")


def _backups(options: Namespace) -> None:
    if options.find is not None:
        _find(options)
    elif options.since:
        message = "--since limits a search"
        raise ToolError(message, 'add --find WORDS, such as --find "DROP TABLE"')
    else:
        _list(options)


def _find(options: Namespace) -> None:
    from galera_swarm.cli.operations.backup.archiving import archive_now
    from galera_swarm.cli.operations.backup.search import Found, document, row, search

    is_first = iter([True])

    def print_row(statement: Found) -> None:
        if not options.json:
            show(row(statement, has_heading=next(is_first, False)))

    with _readers(options) as (_, agents):
        unarchived = archive_now(agents)
        found = search(agents, options.find, options.since, print_row)
    if options.json:
        print(json.dumps(document(found), indent=2))
    elif not found:
        print("no DDL statement in the archived binary log has these words", file=sys.stderr)
    if unarchived:
        done = "the archive was searched"
        raise PartlyDoneError(done, [unarchived])


def _list(options: Namespace) -> None:
    from galera_swarm.cli.operations.backup.agents import ask_any
    from galera_swarm.cli.operations.backup.listing import (
        document,
        listed,
        not_backed_up,
        stored,
        table,
        troubles,
        unreplicated,
    )
    from galera_swarm.cli.operations.backup.uploads import listed_uploads, uploads_table
    from galera_swarm.cli.operations.errors import OperationError

    with _readers(options) as (outputs, agents):
        text, uploads = listed(agents), listed_uploads(outputs, agents)
        try:
            notes = "" if agents[0].reads_source else ask_any(agents, "notebook")
        except OperationError:  # the cluster is down, which is when the list is needed
            print("warning: the cluster does not answer, so its problems are not listed", file=sys.stderr)
            notes = ""
        backups, tables = stored(text, notes), unreplicated(agents) if notes else []
    if options.json:
        print(
            json.dumps(document(backups, tables, troubles(notes, backups)) | {"uploads": uploads}, indent=2)
        )
        return
    show(table(backups))
    if uploads:
        show("", uploads_table(uploads))
    for text in [*troubles(notes, backups), *([not_backed_up(tables)] if tables else [])]:
        show("", text)


def _verify(options: Namespace) -> None:
    from galera_swarm.cli.operations.backup.agents import active_agent, agents_of

    with agents_of(stack_of(options).outputs()) as agents:
        if missing := active_agent(agents).run("prove", options.backup or "-"):
            done = "the restore test found no fault"
            raise PartlyDoneError(done, missing)


def _copy(options: Namespace) -> None:
    from galera_swarm.cli.operations.backup.agents import agents_of
    from galera_swarm.cli.operations.backup.copy import copy_backups
    from galera_swarm.settings.model.backup import Backup

    if not re.match(r"/|[a-z0-9]+:", options.to or ""):
        message = "--to needs an absolute path, or the URL of a restic repository"
        raise ToolError(message, "for example --to /srv/backups/shop, or --to sftp:vault:/srv/backups/shop")
    stack = stack_of(options)
    outputs = stack.outputs(show_secrets=True)
    with agents_of(outputs) as agents:
        section = Backup.model_validate(stack.config().get("backup", {}))
        password = str(outputs.get("backupPassword"))
        copy_backups(outputs, agents, section, password, options.to, may_create=options.create)


def _restore(options: Namespace) -> None:
    if options.uploads:
        _restore_uploads(options)
    elif _names_a_part(options):
        _restore_part(options)
    else:
        _restore_cluster(options)


def _names_a_part(options: Namespace) -> bool:
    return (options.table, options.database, options.into) != (None, None, None)


def _restore_uploads(options: Namespace) -> None:
    from galera_swarm.cli.operations.backup.uploads import restore_uploads

    is_part = _names_a_part(options)
    if is_part or options.absent or options.keep_events or options.resume or (options.to and options.backup):
        message = "--uploads restores no database, and takes either --to or --backup"
        raise ToolError(message, "leave out the other options")
    with _readers(options) as (outputs, agents):
        source = agents[0].reads_source
        if missing := restore_uploads(outputs, to=options.to, backup=options.backup, reads_source=source):
            done = "the missing uploads are restored"
            raise PartlyDoneError(done, missing)


def _restore_part(options: Namespace) -> None:
    from galera_swarm.cli.operations.backup.extract import extract, read_request

    request = read_request(options.table or (), options.database or (), options.into)
    if options.absent or options.keep_events or options.resume:
        message = "--absent, --keep-events and --resume are for a restore of the whole cluster"
        raise ToolError(message, "leave them out")
    with _readers(options) as (_, agents):
        if missing := extract(agents, request, to=options.to, backup=options.backup):
            done = f"the copy is in {request.into}"
            raise PartlyDoneError(done, missing)


def _restore_cluster(options: Namespace) -> None:
    from galera_swarm.cli.operations.backup.restore import restore

    def confirm(question: str, cluster: str) -> bool:
        print(question, file=sys.stderr)
        return agrees(options, cluster, "restore it")

    if options.resume and (options.to or options.backup):
        message = "--resume finishes the interrupted restore, whatever its target was"
        raise ToolError(message, "leave out --to and --backup, or --resume")
    absent = options.absent.replace(",", " ").split()
    with _readers(options) as (outputs, agents):
        restore(
            outputs,
            agents,
            options.stack,
            to=options.to,
            backup=options.backup,
            confirm=confirm,
            absent=absent,
            disables_events=agents[0].reads_source and not options.keep_events,
            resumes=options.resume,
        )
    if "uploads" in outputs.get("backup", {}):
        print(
            "WordPress's uploads are unchanged; `galera-swarm restore --uploads` restores them",
            file=sys.stderr,
        )


_BACKUP = Option(
    "--backup", default="", metavar="ID", variable="BACKUP", help="use this backup (see `backups`)"
)
_OWN = switch("--own", "read this stack's repository although backup.restoreFrom is set", "OWN")

COMMANDS = (
    Command(
        name="backup",
        summary="Take a backup now",
        options=(
            switch(
                "--take-over",
                "continue a lost stack's repository; its cluster can no longer write there",
                "TAKE_OVER",
            ),
        ),
        run=_backup,
    ),
    Command(
        name="backups",
        summary="List the backups and the moments that can be restored",
        details="With --find it lists the DDL statements in the archived binary log instead, each with the\n"
        "value of `restore --to` for the moment just before it.",
        options=(
            Option(
                "--find",
                metavar="WORDS",
                variable="FIND",
                help='list statements with these words, in this order: "DROP TABLE orders"',
            ),
            Option(
                "--since", default="", metavar="MOMENT", variable="SINCE", help="search only from then on"
            ),
            _OWN,
            JSON,
        ),
        run=_backups,
    ),
    Command(
        name="verify-backup",
        summary="Run a restore test on a scratch server beside a member",
        options=(_BACKUP,),
        run=_verify,
    ),
    Command(
        name="backup-copy",
        summary="Copy new backups into a second repository that the servers cannot reach",
        details="It runs restic on this machine, creates the repository, and applies backup.keep to it.\n"
        "restic's own environment variables give the repository's keys and its password,\n"
        "which is required: for example RESTIC_PASSWORD_FILE.",
        options=(
            Option("--to", metavar="REPOSITORY", variable="TO", help="a directory, or a URL of restic"),
            switch("--create", "create the repository although the stack has been copied before", "CREATE"),
        ),
        run=_copy,
    ),
    Command(
        name="restore",
        summary="Restore tables, a database or the whole cluster to a point in time",
        details="With --into, tables or a database go into a new database of the running cluster, and\n"
        "nothing is overwritten. Without it, the whole cluster goes back: all members stop, later writes\n"
        "are lost, and it asks for confirmation first.\n\n"
        "Without --to and --backup it restores the newest transaction. If that cannot be archived\n"
        "first, it refuses to stop a running cluster.",
        options=(
            Option(
                "--to",
                default="",
                metavar="MOMENT",
                variable="TO",
                help='"2026-12-18 16:20:05" (UTC, unless +01:00 or Europe/Berlin follows), "10 minutes ago",'
                " or a GTID",
            ),
            _BACKUP,
            Option(
                "--table",
                repeatable=True,
                metavar="DB.TABLE",
                variable="TABLE",
                help="restore only this table; can be repeated",
            ),
            Option(
                "--database",
                repeatable=True,
                metavar="DB",
                variable="DATABASE",
                help="restore only this database",
            ),
            Option("--into", metavar="NEW_DB", variable="INTO", help="the database to create for them"),
            switch("--uploads", "restore only WordPress's missing uploads, and no database", "UPLOADS"),
            _OWN,
            switch("--keep-events", "with backup.restoreFrom: leave the events enabled", "KEEP_EVENTS"),
            switch("--resume", "only finish a restore that was interrupted", "RESUME"),
            Option(
                "--absent",
                default="",
                metavar="MEMBERS",
                variable="ABSENT",
                help="members that are permanently lost",
            ),
            YES,
        ),
        run=_restore,
    ),
)
