"""Commands for the routine care of servers."""

from argparse import Namespace
from dataclasses import replace

from commands.command import Command, option, stack_of, switch
from tools.errors import ToolError


def _patch(options: Namespace) -> None:
    from client.hosts import hosts
    from client.readiness import fragile
    from operations.deploy.engine_run import EngineStack
    from operations.last_copy import only_copies
    from operations.lifecycle.exclusive import locked
    from operations.patch.rolling import Patching
    from operations.patch.server import Server
    from operations.patch.swarm import Swarm
    from operations.planned_work import planned_work
    from status.readiness import Watch

    stack = stack_of(options)
    outputs = stack.outputs()
    known = hosts(outputs)
    servers = {name: Server(host) for name, host in known.items()}
    if options.server and options.server not in servers:
        message = f"the stack has no server {options.server}; its servers are {', '.join(servers)}"
        raise ToolError(message)
    network = outputs.get("topology", {}).get("topology", {}).get("network") or {}
    patching = Patching(
        servers=servers,
        chosen=[options.server] if options.server else list(servers),
        swarm=Swarm([known[name].target() for name in outputs["swarm"]["managers"]]),
        readiness=Watch(outputs).readiness,
        fragile=fragile(outputs),
        only_copies=only_copies(stack, outputs),
        silenced=lambda server: planned_work(outputs, "patch", server=server),
        encrypted=bool(network.get("encrypted")),
        reboot=options.reboot,
        allow_downtime=options.allow_downtime,
    )
    if options.dry_run:
        patching.preview()
        return
    with locked(EngineStack.open(options.stack), "patch") as held:
        replace(patching, unlocked=held.lock.sparing).run()


COMMANDS = (
    Command(
        name="patch",
        summary="Install OS updates on one server at a time, and reboot where needed",
        details="Before each server it checks every quorum. The writer goes last and hands over first.\n"
        "It stops at the first problem. If it is interrupted, run it again to continue.",
        options=(
            switch("--reboot", "reboot every server, even without updates", "REBOOT"),
            switch("--dry-run", "only list the pending updates and reboots", "DRY_RUN"),
            option("--server", default="", metavar="NAME", variable="SERVER", help="only this server"),
            switch("--allow-downtime", "also patch a server that a quorum cannot spare", "ALLOW_DOWNTIME"),
        ),
        run=_patch,
    ),
)
