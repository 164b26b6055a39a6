"""The command line of `galera-swarm sandbox`."""

import math
import sys
from collections.abc import Callable, Sequence
from types import SimpleNamespace

import click

from galera_swarm.launcher.parsing import Argument, Option, Strict, Tree, suggestion, switch
from galera_swarm.sandbox.api.faults import KINDS
from galera_swarm.sandbox.cli import access, faults, lifecycle, machine, plain, serving, status


class _Command(Strict):
    def __init__(self, name: str, run: Callable[..., int], summary: str, *options: Option | Argument) -> None:
        super().__init__(f"sandbox {name}", summary, "", options, run)

    def check_values(self, name: str, values: Sequence[str], *, repeatable: bool = False) -> None:
        if name not in ("--body", "--message", "--revision"):  # these may be empty
            super().check_values(name, values, repeatable=repeatable)


def parse(arguments: Sequence[str] | None) -> SimpleNamespace:
    """Return the options, with the command's function as `run`. Exits with 2 for a bad command line."""
    words = ["sandbox", *(sys.argv[1:] if arguments is None else arguments)]
    length = 3 if words[1:2] in (["plain"], ["fault"]) else 2
    name = " ".join(words[:length])
    if name.endswith((" -h", " --help")):
        listed = [each for each in COMMANDS.values() if each.name.startswith(name.rpartition(" ")[0])]
        print(f"usage: galera-swarm sandbox COMMAND [OPTION ...]\n\n{Tree({'Commands': listed}).overview()}")
        sys.exit(0)
    try:
        if command := COMMANDS.get(name):
            return SimpleNamespace(**command.read(words[length:]), run=command.run)
        problem = f"there is no command {name}{suggestion(name, COMMANDS)}"
    except click.UsageError as error:
        problem = error.format_message()
    print(f"sandbox: {problem}\n  to fix it:  galera-swarm sandbox --help", file=sys.stderr)
    sys.exit(2)


def _number(name: str, meaning: str, default: int | None = None, metavar: str = "N") -> Option:
    return Option(name, type=int, default=default, metavar=metavar, help=meaning)


def _seconds(name: str, meaning: str, default: float | None = None) -> Option:
    return Option(name, type=click.FloatRange(0, math.inf, max_open=True), default=default, help=meaning)


def _several(name: str, metavar: str, meaning: str) -> Option:
    return Option(name, repeatable=True, default=(), metavar=metavar, help=f"{meaning}; can be repeated")


_SERVER = "host name, full name or id of a server"
_PROVISION = _seconds("--provision-seconds", "minimum time to provision an ordered server (default: 0)", 0.0)
_UP = (
    _several("--image", "NAME", "also publish this image for the servers"),
    _several("--os", "CODE", "build this operating system's image now, not at the first order"),
    _PROVISION,
)
_DOWN = (
    switch("--images", "also remove the images, which take minutes to rebuild"),
    switch("--others", "delete the sandboxes of other projects on this machine instead"),
)
_IMAGES = Argument("name", "only these images (default: all that the services use)", nargs=-1, required=False)
_SERVE = (_PROVISION, Option("--revision", default="", help="the code's revision, shown in the process list"))
_JSON = switch("--json", "print JSON")
_LOGS = (
    Argument("node", f"{_SERVER}, or: api, registry"),
    Option("-f", "--follow", is_flag=True, help="keep printing"),
    Option("-n", "--tail", type=int, default=200, metavar="LINES", help="number of lines (default: 200)"),
)
_SSH = (
    Option("-i", "--identity", metavar="FILE", help="private key (default: the server's key in .secrets/)"),
    switch("--console", "without SSH, as from the cloud's console"),
    Argument("node", _SERVER),
    Argument("command", "run this instead of a shell", nargs=-1),
)
_PLAIN = (
    Argument("name", "its host name"),
    Option("--key", required=True, metavar="FILE", help="the public SSH key that it accepts"),
    Option("--user", default="root", help="the SSH user; one other than root gets sudo"),
    _number("--port", "SSH port (default: 22)", 22),
    Option("--behind", metavar="NAME", help="accept SSH only from this plain server"),
    switch("--one-interface", "the private interface only"),
    switch("--nat", "one interface, and SSH at a port of 127.0.0.1"),
    _number("--disk", "an empty spare disk, /dev/xvdc", metavar="GB"),
    switch("--docker", "preinstall Docker, with a daemon.json and a container"),
    switch("--systemd", "boot systemd (Debian 12 only)"),
    _number("--mtu", "MTU of the private interface (default: 1500)", 1500),
    Option("--os", default="DEBIAN_12_64", metavar="CODE", help="DEBIAN_12_64 or DEBIAN_13_64"),
    switch("--reinstall", "erase the server of that name, and keep its address"),
)
_NAMES = Argument("name", "their host names", nargs=-1, required=True)
_FAULT = (
    Option("--kind", type=click.Choice(KINDS), default="fault", help=f"{', '.join(KINDS)} (default: fault)"),
    Option("--service", help="such as SoftLayer_Virtual_Guest; default: any"),
    Option("--method", help="such as getObject; default: any"),
    Option("--hostname", help="only calls about this server; * and ? are wildcards"),
    Option("--when", type=click.Choice(("before", "after")), help="the call's effect (default: before)"),
    _number("--nth", "begin at the N-th matching call (default: 1)"),
    _number("--times", "fire N times, or always with 0 (default: 1)"),
    _number("--per-second", "let N calls pass per second (default: 0)"),
    _seconds("--delay", "seconds to wait first"),
    _seconds("--seconds", "for provision-slow and hide: how long"),
    _number("--status", "for http: the HTTP status (default: 503)"),
    Option("--code", help="for fault: the fault's code"),
    Option("--message", help="for fault: the fault's text"),
    Option("--body", help="for http and bad-body: the answer's body"),
)
_ID = Argument("id", "the fault to remove (default: all)", type=int, required=False)
_NODE = (
    Argument("nodes", _SERVER, metavar="NODE", nargs=-1, required=True),
    Argument("action", faults.NODE_ACTIONS_HELP, type=click.Choice(tuple(faults.NODE_ACTIONS))),
)
_ALL = (
    _Command("up", lifecycle.up, "Start whatever is not running; safe to repeat", *_UP),
    _Command("down", lifecycle.down, "Delete all servers with their data, and stop the API", *_DOWN),
    _Command("images", machine.images, "Pull or build the images, and show them", _IMAGES),
    _Command("check", machine.check, "Check that this machine can run the sandbox, and list what is missing"),
    _Command("serve", serving.serve_command, "Run the API in the foreground, unlike `up`", *_SERVE),
    _Command(
        "status", status.status, "Show servers, API and registry; exit code 3 if the API is down", _JSON
    ),
    _Command("logs", access.logs, "Print the log of a server, the API or the registry", *_LOGS),
    _Command("ssh", access.ssh, "Log in to a server as root, or run one command there", *_SSH),
    _Command("plain add", plain.add, "Create a server without the cloud API, for servers.existing", *_PLAIN),
    _Command("plain list", plain.show, "Print all plain servers as servers.existing"),
    _Command("plain remove", plain.remove, "Delete plain servers with their disks", _NAMES),
    _Command("fault add", faults.add, "Add a fault for matching API calls", *_FAULT),
    _Command("fault list", faults.show, "List the faults, and how often each matched and fired"),
    _Command("fault clear", faults.clear, "Remove one fault, or all", _ID),
    _Command("fault release", faults.release, "Resume provisioning that is on hold"),
    _Command("fault calls", faults.calls, "Count the calls of each method"),
    _Command("fault orders", faults.orders, "List all orders"),
    _Command(
        "fault node", faults.node, "Crash, freeze or disconnect servers without telling the API", *_NODE
    ),
)
COMMANDS = {command.name: command for command in _ALL}
