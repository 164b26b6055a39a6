"""Declares the `galera-swarm` commands that inspect a running stack, or connect to it."""

import json
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

import click

from galera_swarm.cli.commands.command import JSON, Command, Namespace, stack_of
from galera_swarm.launcher.parsing import Argument, Option, switch
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.terminal.device import device_of

if TYPE_CHECKING:
    from providers.server_checks import Finding


def _status(options: Namespace) -> int:
    from galera_swarm.cli.status.show import show

    if options.watch:
        if options.json or options.all:
            message = f"--watch and --{'json' if options.json else 'all'} cannot be combined"
            raise ToolError(message)
        return _watch(options)
    return show(
        stack_of(options), json_format=options.json, members_only=options.members, everything=options.all
    )


def _watch(options: Namespace) -> int:
    from galera_swarm.cli.status.watch import watch

    return watch(stack_of(options))


def _doctor(options: Namespace) -> int:
    from galera_swarm.cli.operations.doctor.examination import doctor

    return doctor(options.stack, json_format=options.json, conclude=partial(_conclude, options))


def _conclude(options: Namespace, findings: Sequence[Finding]) -> None:
    from galera_swarm.cli.status.after_doctor import conclude

    conclude(stack_of(options), findings)


def _output(options: Namespace) -> None:
    from galera_swarm.cli.client.stack import NotDeployedError

    stack = stack_of(options)
    outputs = stack.all_outputs(show_secrets=options.show_secrets)
    if not outputs:
        raise NotDeployedError(stack.name)
    if options.name and options.name not in outputs:
        message = f"stack {stack.name} has no output {options.name}; it has {', '.join(sorted(outputs))}"
        raise ToolError(message)
    value = outputs[options.name] if options.name else outputs
    if isinstance(value, str) and not options.json:
        print(value.removesuffix("\n"))
    elif options.name or options.json:
        print(json.dumps(value, indent=2))
    else:
        for name, section in sorted(outputs.items()):
            text = section if isinstance(section, str) and "\n" not in section else json.dumps(section)
            is_long = len(text) > 200 and not options.show_secrets and device_of().is_terminal
            print(f"{name}: {f'(long; to print it: galera-swarm output {name})' if is_long else text}")


def _connect(options: Namespace) -> None:
    from galera_swarm.cli.operations.connect.details import declared_users
    from galera_swarm.cli.operations.connect.show import Request, show

    stack = stack_of(options)
    request = Request(**{name: value for name, value in vars(options).items() if value and name != "stack"})
    show(stack.outputs(), declared_users(stack.resources()), request)


def _pass_to_client(context: click.Context, option: click.Parameter, is_given: bool) -> None:
    """Collect the client's options in the order in which they were typed."""
    context.params.setdefault("output", []).extend(option.opts[-1:] if is_given else ())


def _sql(options: Namespace) -> int:
    from galera_swarm.cli.operations.shell.sql import run_sql

    outputs = stack_of(options).outputs()
    return run_sql(
        outputs,
        statement=options.execute,
        member=options.member,
        database=options.database,
        output=options.output,
    )


def _ssh(options: Namespace) -> int:
    from galera_swarm.cli.operations.shell.ssh import run_ssh

    return run_ssh(stack_of(options).outputs(), options.server, options.words)


def _docker(options: Namespace) -> int:
    from galera_swarm.cli.operations.shell.docker import run_docker

    return run_docker(stack_of(options), options.words)


def _logs(options: Namespace) -> int:
    from galera_swarm.cli.operations.shell.logs import parse_since, show_logs, show_server_log

    if kinds := [kind for kind in ("slow", "audit") if getattr(options, kind)]:
        if len(kinds) > 1 or options.since:
            problem = "--slow, --audit and --since cannot be combined; give only one"
            raise ToolError(problem)
        outputs = stack_of(options).outputs()
        return show_server_log(outputs, options.name, kinds[0], follow=options.follow)
    since = parse_since(options.since) if options.since else 0
    return show_logs(stack_of(options).outputs(), options.name, since=since, follow=options.follow)


COMMANDS = (
    Command(
        name="status",
        summary="Show the state of servers, members and services",
        details="Exit code 0: healthy. 2: a member is not Synced, or backups, alerts or another check fail.\n"
        "1: the state could not be determined, or nothing is deployed.",
        options=(
            JSON,
            switch("--all", "show every row in a terminal too, as a pipe gets them"),
            switch("--watch", "refresh the screen until Ctrl-C"),
            switch("--members", "let only the members decide the exit code"),
        ),
        run=_status,
    ),
    Command(name="watch", summary="Same as `status --watch`", run=_watch),
    Command(
        name="doctor",
        summary="Check the servers without changing anything, and list every problem with its fix",
        details="Checks login, sudo, OS, clock, memory, disk, ports, swarm, routes, registries and the\n"
        "network between the servers. `up` runs these checks before it touches a new existing server.\n"
        "On a running stack it also checks the overlay network, and all that `status` checks of a server.\n"
        "Exit code 0: no problems. 2: problems. 1: the configuration is invalid.",
        options=(JSON,),
        run=_doctor,
    ),
    Command(
        name="output",
        summary="Print the stack's outputs: addresses, certificates, passwords",
        options=(
            Argument("name", "print only this output, in full", required=False),
            switch("--show-secrets", "print secrets instead of [secret]"),
            switch("--json", "print JSON"),
        ),
        is_target=False,
        uses_ssh=False,
        run=_output,
    ),
    Command(
        name="connect",
        summary="Print connection settings for applications, with every endpoint and the CA",
        details="Formats: a plain URL, an option file for the `mariadb` client, a JDBC URL, code for\n"
        "SQLAlchemy and Go, an HAProxy configuration for the application's host, and the CA certificate.\n"
        "None holds a password.",
        options=(
            Option("--user", metavar="NAME", help="the account (default: the first declared, or root)"),
            Option("--database", metavar="NAME", help="the database (default: the one in its grants)"),
            switch("--reader", "use the reader port instead of the writer port"),
            Option("--host", metavar="NAME", help="use only this name, such as a DNS name of the virtual IP"),
            Option("--ca-file", metavar="PATH", help="where the application keeps the CA (default: ca.pem)"),
            Option(
                "--format",
                type=click.Choice(("url", "mariadb", "jdbc", "sqlalchemy", "go", "haproxy", "ca")),
                help="print only this, ready to save",
            ),
        ),
        is_target=False,
        uses_ssh=False,
        run=_connect,
    ),
    Command(
        name="sql",
        summary="Open a SQL shell as root on the writer, or run a script from stdin",
        details="It runs the member's own client through SSH, so it needs no route to the private network\n"
        "and no password. Without a terminal it prints tab-separated rows and stops at the first error.\n"
        "`source FILE` and LOAD DATA LOCAL read files on this machine; in the interactive shell, that needs\n"
        "the `mariadb` client to be installed here.",
        options=(
            Argument("database", "the default database", required=False, default=""),
            Option("-e", "--execute", metavar="STATEMENT", help="run this and exit"),
            Option("--member", default="", metavar="NAME", help="connect to this member, not to the writer"),
            *(
                Option(short, name, is_flag=True, expose_value=False, callback=_pass_to_client, help=text)
                for short, name, text in (
                    ("-N", "--skip-column-names", "omit the column names"),
                    ("-B", "--batch", "print tab-separated rows"),
                    ("-r", "--raw", "do not escape values"),
                    ("-t", "--table", "print tables"),
                    ("-E", "--vertical", "print each column on its own line"),
                    ("-H", "--html", "print HTML"),
                    ("-X", "--xml", "print XML"),
                )
            ),
        ),
        is_target=False,
        run=_sql,
    ),
    Command(
        name="ssh",
        summary="Open a root shell on a server, or run a command there",
        details="Exits with the exit code of the command. Put -- before a command that has a --stack option.",
        options=(
            Argument("server", "the name of a server, or of a member that runs on it"),
            Argument("words", "run this instead of a shell", nargs=-1, metavar="COMMAND"),
        ),
        is_target=False,
        run=_ssh,
    ),
    Command(
        name="docker",
        summary="Run your `docker` client against a swarm manager, for example to deploy a Compose file",
        details="It connects over SSH to the first manager that answers, and exits with the client's code.\n"
        "`docker stack deploy` also gets the declared users' passwords and the CA as Docker secrets\n"
        "(docs/how-to/compose.md). Put -- before a command that starts with an option, or has --stack or --.",
        options=(Argument("words", "such as: service ls", nargs=-1, metavar="COMMAND"),),
        is_target=False,
        run=_docker,
    ),
    Command(
        name="logs",
        summary="Print the logs of a member or service, including its earlier containers",
        details="It reads them on each server, so it also works while the swarm has no quorum.",
        options=(
            Argument("name", "a member or swarm service, as `status` lists them"),
            Option("-f", "--follow", is_flag=True, help="keep printing, across restarts, until Ctrl-C"),
            Option("--since", metavar="TIME", help='30s, 10m, 2h, 1d, or a time: "2026-12-18 16:20" (UTC)'),
            switch("--slow", "print a member's slow log instead"),
            switch("--audit", "print a member's audit log instead"),
        ),
        is_target=False,
        run=_logs,
    ),
)
