"""The checks of a server's Docker and of its swarm node. Each returns its finding, or an empty text.

server_checks.py gives each check its severity and remedy. `server.seen.local` is the swarm state that the
server's own Docker reports, or None, with the reason in `engine`. `server.node` is the managers' view of it.
"""

import re

from galera_swarm.cli.client.server_findings import Server
from galera_swarm.cli.client.server_survey import StuckTask
from providers.swarm.docker_view import SERVER_LABEL, LocalSwarm

#: `patch` sets this node label while it drains a node, which distinguishes its drain from an operator's.
PATCHING_LABEL = "galera-swarm.patching"
#: Errors that come from Docker's stores of images, networks and volume names.
_DAMAGED_STORE = re.compile(
    r"layer does not exist|failed to (register|get) layer|/overlay2/|/btrfs/subvolumes/|graphdriver"
    r"|invalid database|freelist|freepages|network controller|metadata database|\bpage \d+"
)
#: A manager's failed attempt can leave its Raft log locked and its port bound, which fails later attempts.
_REJOIN_ERRORS = ("failed to rejoin cluster", "file already locked", "bind: address already in use")
LOST_PORT_ERROR = re.compile("port is already allocated")


def needs_restart(local: LocalSwarm) -> bool:
    """Return whether the manager has stopped, as on a full disk, and cannot start again without a leader."""
    return any(text in local.error for text in _REJOIN_ERRORS)


def no_answer(server: Server) -> str:
    return "" if server.seen.local else f"Docker does not answer: {server.seen.engine}"


def damaged_store(server: Server) -> str:
    return no_answer(server) if _DAMAGED_STORE.search(server.seen.engine) else ""


def failed_state(server: Server) -> str:
    local = server.seen.local
    if not local or local.state in ("active", "inactive") or local.is_leaderless:
        return ""
    error = f": {local.error.rstrip('.: ')}" if local.error else ""
    return f"its swarm state is '{local.state}'{error}"


def stopped_manager(server: Server) -> str:
    local = server.seen.local
    return failed_state(server) if local and needs_restart(local) and not server.has_leader else ""


def has_left(server: Server) -> str:
    return "it has left the swarm" if server.seen.local and server.seen.local.state == "inactive" else ""


def cannot_join(server: Server) -> str:
    return "" if server.has_leader else has_left(server)


def removed(server: Server) -> str:
    is_removed = server.has_leader and not server.node
    return "its node was removed from the swarm, or belongs to another swarm" if is_removed else ""


def unavailable(server: Server) -> str:
    node = server.node
    return (
        f"its node's availability is '{node.availability}'" if node and node.availability != "active" else ""
    )


def being_patched(server: Server) -> str:
    return unavailable(server) if server.node and PATCHING_LABEL in server.node.labels else ""


def no_contact(server: Server) -> str:
    node = server.node
    is_apart = node and (node.state == "down" or (node.role == "manager" and not node.reachable))
    return "Docker runs, but the swarm's managers have no contact with its node" if is_apart else ""


def lost_task(server: Server) -> str:
    """Report a task that is stuck in the state Accepted, which normally lasts milliseconds."""
    lost = (task for task in server.tasks if task.state.startswith("Accepted") and "second" not in task.state)
    return next((f"Docker has lost a task of {task.service} ({task.state})" for task in lost), "")


def lost_port(server: Server) -> str:
    return _failing(server, LOST_PORT_ERROR)


def damaged_image(server: Server) -> str:
    return _failing(server, _DAMAGED_STORE)


def _failing(server: Server, error: re.Pattern[str]) -> str:
    def fails_twice(task: StuckTask) -> bool:
        return bool(error.search(task.error) and error.search(task.earlier_error))

    failing = filter(fails_twice, server.tasks)
    return next((f"Docker cannot start {task.service}: {task.error}" for task in failing), "")


def undeclared(server: Server) -> str:
    """Report a node whose role, label or ID differs from what the stack has declared or recorded."""
    if not (node := server.node):
        return ""
    if node.role != server.role:
        return f"its node is a {node.role}, but should be a {server.role}"
    if node.labels.get(SERVER_LABEL) != server.name:
        return f"its node lacks the label {SERVER_LABEL}={server.name}"
    if server.recorded_node not in (None, node.node_id):
        return "it has joined the swarm as a node that the stack has not recorded"
    return ""
