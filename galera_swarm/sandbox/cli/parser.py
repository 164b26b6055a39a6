"""The command line of `galera-swarm sandbox`. Each command sets `run` to the function that implements it."""

import argparse
import sys
from difflib import get_close_matches

from galera_swarm.sandbox.api.faults import KINDS
from galera_swarm.sandbox.cli import access, faults, lifecycle, machine, plain, serving, status


def parse(arguments: list[str] | None) -> argparse.Namespace:
    """Return the options. Exits for an unknown word, and for an empty value that would mean the default."""
    parser = build_parser()
    words = sys.argv[1:] if arguments is None else arguments
    options, unknown = parser.parse_known_args(words)
    if unknown:
        nearest = get_close_matches(unknown[0].lower(), vars(options).keys() - {"run"})
        hint = f" (did you mean --{nearest[0].replace('_', '-')}?)" if nearest else ""
        parser.error(f"unrecognized arguments: {' '.join(unknown)}{hint}")
    for word, following in zip(words, [*words[1:], None], strict=True):
        name, equals, value = word.partition("=")
        may_be_empty = words[0] in ("ssh", "serve") or name in ("--body", "--message")
        if name.startswith("--") and (value if equals else following) == "" and not may_be_empty:
            parser.error(f"{name} is set but empty; give it a value, or leave it out")
    return options


def build_parser() -> argparse.ArgumentParser:
    """Return the parser of `python -m galera_swarm.sandbox`; the chosen command's function is in `run`."""
    parser = argparse.ArgumentParser(
        prog="galera-swarm sandbox",
        description="An emulation of SoftLayer's API, whose servers are containers on this machine.",
    )
    commands = parser.add_subparsers(title="commands", required=True, metavar="COMMAND")
    _add_lifecycle(commands)
    _add_inspection(commands)
    _add_plain(commands)
    _add_faults(commands)
    return parser


def _seconds(text: str) -> float:
    value = float(text)
    if not 0 <= value < float("inf"):
        message = "must be a number of seconds, 0 or more"
        raise argparse.ArgumentTypeError(message)
    return value


def _add_lifecycle(commands: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    up = commands.add_parser("up", help="start whatever is not running; safe to repeat")
    up.add_argument(
        "--image",
        action="append",
        default=[],
        metavar="NAME",
        help="also publish this image for the servers; can be repeated",
    )
    up.add_argument(
        "--os",
        action="append",
        default=[],
        metavar="CODE",
        help="build this operating system's image now, not at the first order; can be repeated",
    )
    up.set_defaults(run=lifecycle.up)
    down = commands.add_parser("down", help="delete all servers with their disks and data, and stop the API")
    down.add_argument(
        "--images", action="store_true", help="also remove the images, which take minutes to rebuild"
    )
    down.add_argument(
        "--others",
        action="store_true",
        help="delete the sandboxes of other projects on this machine instead",
    )
    down.set_defaults(run=lifecycle.down)
    images = commands.add_parser("images", help="pull or build the images, and show them")
    images.add_argument(
        "name", nargs="*", metavar="NAME", help="only these images (default: all that the services use)"
    )
    images.set_defaults(run=machine.images)
    check = commands.add_parser(
        "check", help="check that this machine can run the sandbox, and list what is missing"
    )
    check.set_defaults(run=machine.check)
    serve = commands.add_parser(
        "serve", help="run the API in the foreground (`up` does it in the background)"
    )
    for command in (up, serve):
        command.add_argument(
            "--provision-seconds",
            type=_seconds,
            default=0.0,
            metavar="N",
            help="minimum time to provision an ordered server (default: 0)",
        )
    serve.add_argument("--revision", default="", help="the code's revision, shown in the process list")
    serve.set_defaults(run=serving.serve_command)


def _add_inspection(commands: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    show = commands.add_parser(
        "status", help="show servers, API and registry; exit code 3 if the API is down"
    )
    show.add_argument("--json", action="store_true", help="print JSON")
    show.set_defaults(run=status.status)
    logs = commands.add_parser("logs", help="print the log of a server, the API or the registry")
    logs.add_argument(
        "node", metavar="NODE", help="host name, full name or id of a server, or: api, registry"
    )
    logs.add_argument("-f", "--follow", action="store_true", help="keep printing")
    logs.add_argument(
        "-n", "--tail", type=int, default=200, metavar="LINES", help="number of lines (default: 200)"
    )
    logs.set_defaults(run=access.logs)
    ssh = commands.add_parser("ssh", help="log in to a server as root, or run one command there")
    ssh.add_argument(
        "-i",
        "--identity",
        metavar="FILE",
        help="private key (default: the server's key in .secrets/)",
    )
    ssh.add_argument("--console", action="store_true", help="without SSH, as from the cloud's console")
    ssh.add_argument("node", metavar="NODE", help="host name, full name or id of a server")
    ssh.add_argument(
        "command", nargs=argparse.REMAINDER, metavar="COMMAND", help="run this instead of a shell"
    )
    ssh.set_defaults(run=access.ssh)


def _add_plain(commands: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    servers = commands.add_parser("plain", help="manage servers without the cloud API, for servers.existing")
    actions = servers.add_subparsers(title="actions", required=True, metavar="ACTION")
    add = actions.add_parser("add", help="create one, and print it as an item of servers.existing")
    add.add_argument("name", metavar="NAME")
    add.add_argument("--key", required=True, metavar="FILE", help="the public SSH key that it accepts")
    add.add_argument("--user", default="root", help="the SSH user; one other than root gets sudo")
    add.add_argument("--port", type=int, default=22, help="SSH port (default: 22)")
    add.add_argument("--behind", metavar="NAME", help="accept SSH only from this plain server")
    add.add_argument("--one-interface", action="store_true", help="the private interface only")
    add.add_argument("--nat", action="store_true", help="one interface, and SSH at a port of 127.0.0.1")
    add.add_argument("--disk", type=int, metavar="GB", help="an empty spare disk, /dev/xvdc")
    add.add_argument(
        "--docker", action="store_true", help="preinstall Docker, with a daemon.json and a container"
    )
    add.add_argument("--systemd", action="store_true", help="boot systemd (Debian 12 only)")
    add.add_argument("--mtu", type=int, default=1500, help="MTU of the private interface (default: 1500)")
    add.add_argument("--os", default="DEBIAN_12_64", metavar="CODE", help="DEBIAN_12_64 or DEBIAN_13_64")
    add.add_argument(
        "--reinstall", action="store_true", help="erase the server of that name, and keep its address"
    )
    add.set_defaults(run=plain.add)
    actions.add_parser("list", help="print all of them as servers.existing").set_defaults(run=plain.show)
    remove = actions.add_parser("remove", help="delete servers with their disks")
    remove.add_argument("name", nargs="+", metavar="NAME")
    remove.set_defaults(run=plain.remove)


def _add_faults(commands: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    fault = commands.add_parser("fault", help="inject faults into the API or a server, and undo them")
    actions = fault.add_subparsers(title="actions", required=True, metavar="ACTION")
    add = actions.add_parser("add", help="add a fault for matching API calls")
    add.add_argument("--kind", choices=KINDS, default="fault", help="the kind of fault (default: fault)")
    add.add_argument("--service", help="such as SoftLayer_Virtual_Guest; default: any")
    add.add_argument("--method", help="such as getObject; default: any")
    add.add_argument("--hostname", help="only calls about this server; * and ? are wildcards")
    add.add_argument(
        "--when", choices=("before", "after"), help="before or after the call's effect (default: before)"
    )
    add.add_argument("--nth", type=int, metavar="N", help="begin at the N-th matching call (default: 1)")
    add.add_argument("--times", type=int, metavar="N", help="fire N times, or always with 0 (default: 1)")
    add.add_argument("--per-second", type=int, metavar="N", help="let N calls pass per second (default: 0)")
    add.add_argument("--delay", type=_seconds, metavar="N", help="seconds to wait first")
    add.add_argument("--seconds", type=_seconds, metavar="N", help="for provision-slow and hide: how long")
    add.add_argument("--status", type=int, help="for http: the HTTP status (default: 503)")
    add.add_argument("--code", help="for fault: the fault's code")
    add.add_argument("--message", help="for fault: the fault's text")
    add.add_argument("--body", help="for http and bad-body: the answer's body")
    add.set_defaults(run=faults.add)
    actions.add_parser("list", help="list the faults, and how often each matched and fired").set_defaults(
        run=faults.show
    )
    clear = actions.add_parser("clear", help="remove one fault, or all")
    clear.add_argument("id", nargs="?", type=int, help="the fault to remove (default: all)")
    clear.set_defaults(run=faults.clear)
    actions.add_parser("release", help="resume provisioning that is on hold").set_defaults(run=faults.release)
    actions.add_parser("calls", help="count the calls of each method").set_defaults(run=faults.calls)
    actions.add_parser("orders", help="list all orders").set_defaults(run=faults.orders)
    node = actions.add_parser("node", help="crash, freeze or disconnect servers without telling the API")
    node.add_argument("nodes", nargs="+", metavar="NODE", help="host name, full name or id of a server")
    node.add_argument("action", choices=tuple(faults.NODE_ACTIONS), help=faults.NODE_ACTIONS_HELP)
    node.set_defaults(run=faults.node)
