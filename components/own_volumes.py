"""Keeps a user's service with its volumes: on another server, Docker silently creates empty volumes."""

import pulumi

from components.swarm_service import SERVER_LABEL, SwarmServiceArgs
from galera_swarm.settings import Settings

_PINNED = f"node.labels.{SERVER_LABEL}=="


def guard_volumes(args: SwarmServiceArgs, settings: Settings) -> None:
    """Raise RunError if the service could lose its volumes; only warn if it already runs unpinned.

    components/safeguards.py calls this for each service that a user's program declares after `deploy`.
    """
    if args.everywhere or args.labelled_nodes:
        return
    deployed_on, mounted = _deployed(args.service_name, settings)
    for volume in (volume.name for volume in args.volumes if volume.is_local and not volume.disposable):
        subject = f"the volume {volume} of service {args.service_name}"
        if volume in mounted and deployed_on and deployed_on != args.server:
            message = (
                f'{subject} would stay behind on {deployed_on}. Keep `server="{deployed_on}"`, or give the'
                " volume another name, under which it starts empty unless you have copied the data there"
            )
            raise pulumi.RunError(message)
        if args.server is None:
            message = (
                f"{subject} stays behind whenever the swarm moves the container. Set the service's `server`,"
                " or the volume's `disposable=True` if its data may be lost"
            )
            if volume not in mounted:
                raise pulumi.RunError(message)
            pulumi.log.warn(f"{message}; `docker service ps {args.service_name}` shows its present server")
        elif args.server not in settings.config.servers.names:
            message = (
                f"{subject} needs {args.server}, which is not among the stack's servers. Keep that server, or"
                " move the service first"
            )
            raise pulumi.RunError(message)


def _deployed(service: str, settings: Settings) -> tuple[str | None, set[str]]:
    """Return the server to which the state pins a service, and the names of its volumes there."""
    for resource in settings.deployed:
        if resource["type"] == "docker:index/service:Service" and resource["outputs"].get("name") == service:
            task = resource["outputs"]["taskSpec"]
            rules = (task.get("placement") or {}).get("constraints") or ()
            server = next((rule.removeprefix(_PINNED) for rule in rules if rule.startswith(_PINNED)), None)
            return server, {mount.get("source") for mount in task["containerSpec"].get("mounts") or ()}
    return None, set()
