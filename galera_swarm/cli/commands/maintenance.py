"""Declares the `galera-swarm` commands that patch the servers, and repair a broken server."""

from dataclasses import replace
from functools import partial

from galera_swarm.cli.commands.command import YES, Command, Namespace, stack_of
from galera_swarm.cli.commands.confirmation import agrees, confirm_outside_sandbox, needs_confirmation
from galera_swarm.launcher.parsing import Option, switch
from galera_swarm.workstation.errors import ToolError


def _patch(options: Namespace) -> None:
    from galera_swarm.cli.client.hosts import hosts
    from galera_swarm.cli.client.readiness import fragile
    from galera_swarm.cli.operations.deploy.engine_run import EngineStack
    from galera_swarm.cli.operations.last_copy import volatile_data
    from galera_swarm.cli.operations.lifecycle.exclusive import locked
    from galera_swarm.cli.operations.patch.rolling import Patching
    from galera_swarm.cli.operations.patch.server import Server
    from galera_swarm.cli.operations.patch.swarm import Swarm
    from galera_swarm.cli.operations.planned_work import planned_work
    from galera_swarm.cli.status.readiness import Watch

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
        volatile=volatile_data(stack, outputs),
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


def _rejoin(options: Namespace) -> None:
    from galera_swarm.cli.client.hosts import hosts
    from galera_swarm.cli.operations.lifecycle.up import bring_up, refuse_old_members
    from galera_swarm.cli.operations.repair.rejoin import Rejoin
    from galera_swarm.cli.status.readiness import Watch

    stack = stack_of(options)
    outputs = stack.outputs()
    servers = hosts(outputs)
    if options.server not in servers:
        message = f"--server must name one of {', '.join(servers)}; nothing was changed"
        raise ToolError(message)
    refuse_old_members(stack.resources())
    rejoin = Rejoin(
        stack=stack,
        outputs=outputs,
        host=servers[options.server],
        health=partial(Watch(outputs).without, options.server),
        reset_docker=options.reset_docker,
        erase_disk=options.erase_disk,
    )
    print(*rejoin.consequences(), "Then `up` deploys the stack file.", sep="\n", flush=True)
    if not agrees(options, options.server, "reset it", destroys=options.erase_disk):
        message = "nothing was changed"
        raise ToolError(message)
    rejoin.reset()
    confirm = partial(confirm_outside_sandbox, options) if needs_confirmation(options) else None
    bring_up(options.stack, confirm=confirm)


COMMANDS = (
    Command(
        name="patch",
        summary="Install OS updates on one server at a time, and reboot where needed",
        details="Before each server it checks every quorum. The writer goes last and hands over first.\n"
        "It stops at the first problem. If it is interrupted, run it again to continue.",
        options=(
            switch("--reboot", "reboot every server, even without updates", "REBOOT"),
            switch("--dry-run", "only list the pending updates and reboots", "DRY_RUN"),
            Option("--server", default="", metavar="NAME", variable="SERVER", help="only this server"),
            switch("--allow-downtime", "also patch a server that a quorum cannot spare", "ALLOW_DOWNTIME"),
        ),
        run=_patch,
    ),
    Command(
        name="rejoin",
        summary="Make a broken server a fresh swarm node, and keep its data",
        details="It refuses unless all other servers are healthy. It resets Docker on the server, repeats\n"
        "the host preparation, and runs `up`. If it is interrupted, run it again.",
        options=(
            Option("--server", default="", metavar="NAME", variable="SERVER", help="the broken server"),
            switch("--reset-docker", "also delete all Docker images and networks there", "RESET_DOCKER"),
            switch("--erase-disk", "erase its data disk if that cannot be mounted or read", "ERASE_DISK"),
            YES,
        ),
        run=_rejoin,
    ),
)
