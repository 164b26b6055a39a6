"""Declares the `galera-swarm` commands that test the alerts, find slow queries and collect a bug report."""

import json

import click

from galera_swarm.cli.commands.command import FILE, JSON, Command, Namespace, stack_of
from galera_swarm.launcher.parsing import Option, switch
from galera_swarm.workstation.errors import PartlyDoneError
from galera_swarm.workstation.terminal.layout import show

_POSITIVE = click.IntRange(min=1)


def _test_alert(options: Namespace) -> int:
    from galera_swarm.cli.operations.monitoring.delivery import send_test_alert

    return send_test_alert(stack_of(options).outputs())


def _top_queries(options: Namespace) -> None:
    from galera_swarm.cli.operations.monitoring.top_queries import document, table, top_queries

    outputs = stack_of(options).outputs(show_secrets=True)
    password = outputs["databaseRootPassword"]
    found, missing = top_queries(outputs, password, seconds=options.seconds, everything=options.all)
    if options.json:
        print(json.dumps(document(found, options.limit), indent=2))
    else:
        show(table(found, options.limit))
    if missing:
        done = "the queries of some members are listed"
        raise PartlyDoneError(done, missing)


def _report(options: Namespace) -> None:
    from galera_swarm.cli.operations.bug_report.archive import write_report

    write_report(stack_of(options), options.file, lines=options.lines)


COMMANDS = (
    Command(
        name="test-alert",
        summary="Send a test alert to every receiver, and show what each answered",
        details="The stack's Alertmanager sends it, so it pages whoever is on call. It resolves\n"
        "after a minute. Exit code 0: every receiver accepted it. 2: one did not. 1: nothing was sent.",
        run=_test_alert,
    ),
    Command(
        name="top-queries",
        summary="List the queries that took the most time, summed over all members",
        details="It needs database.queryStatistics. Without --seconds it counts since each member started.",
        options=(
            Option(
                "--seconds",
                type=_POSITIVE,
                default=0,
                metavar="N",
                variable="FOR",
                help="measure only the next N seconds",
            ),
            Option("--limit", type=_POSITIVE, default=10, metavar="N", help="list N queries (default: 10)"),
            switch("--all", "include sessions in a system database or in none, such as health checks", "ALL"),
            JSON,
        ),
        run=_top_queries,
    ),
    Command(
        name="report",
        summary="Write an archive for a bug report: configuration, status, logs and versions",
        details="The stack's secrets are removed. It also works when servers are down or `up` has failed.",
        options=(
            Option(
                "--file", type=FILE, metavar="FILE", variable="FILE", help="where to write the .tar.gz file"
            ),
            Option(
                "--lines", type=_POSITIVE, default=2000, metavar="N", help="lines of each log (default: 2000)"
            ),
        ),
        run=_report,
    ),
)
