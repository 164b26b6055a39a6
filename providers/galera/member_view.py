"""Inspects a running member for the readiness checks: its wsrep status, data size and cluster size.

A pinned service runs one member on one server (mode `ordered`). A shared service runs one on each server that
has its label (mode `homogeneous`).
"""

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from providers.galera.sql import values
from providers.members.requests import Container, ask
from providers.ssh import Session
from providers.swarm.docker_view import CLUSTER_LABEL, READ_SECONDS, nodes, wanted_tasks
from providers.swarm.election import must_when_led
from providers.swarm.task_count import place_label as place_label

if TYPE_CHECKING:
    from providers.galera.sql import SqlConnection

_STATUS = (
    "wsrep_local_state_comment",
    "wsrep_cluster_status",
    "wsrep_cluster_state_uuid",
    "wsrep_cluster_size",
    "wsrep_ready",
    "wsrep_last_committed",
)


@dataclass(frozen=True, kw_only=True)
class SqlView:
    """A member's wsrep status, as queried over SQL.

    state: such as "Synced". component: such as "Primary". committed: the last committed seqno.
    """

    state: str
    component: str
    uuid: str
    size: int
    is_ready: bool
    committed: str
    version: str
    address: str

    @property
    def is_synced(self) -> bool:
        """Return whether the member is Synced in a Primary component, and takes queries."""
        return self.state == "Synced" and self.component == "Primary" and self.is_ready


def member_name(service: str, server: str) -> str:
    """Return the name of a member of a shared service. It is named after its server, which holds its data."""
    return f"{service}-{server}"


def _listed(manager: Session, cluster: str, columns: str, doing: str) -> list[str]:
    """Return one line for each member service of the cluster, in the Docker format `columns`."""
    label = shlex.quote(f"label={CLUSTER_LABEL}={cluster}")
    output = must_when_led(
        manager,
        f"docker service ls --filter {label} --format '{columns}'",
        doing=doing,
        timeout_seconds=READ_SECONDS,
    )
    return [line for line in output.splitlines() if line.strip()]


def expected_size(manager: Session, cluster: str, absent: Sequence[str]) -> int:
    """Return the cluster size that its services imply, without the members listed as absent.

    A pinned service counts as at least one, since a member that was stopped by hand is still a member. A
    shared service ("max 1 per node") counts its tasks, but no more than its labelled nodes: a new server
    gets its label only after the remaining members have passed their readiness checks.
    """
    services = _listed(manager, cluster, "{{.Name}} {{.Replicas}}", "counting the members' services")
    pinned: dict[str, int] = {}
    shared: dict[str, int] = {}
    for service, *words in map(str.split, services):
        tasks = wanted_tasks("".join(words[:1]))
        if "(max" in words:
            shared[service] = tasks
        else:
            pinned[service] = max(1, tasks)
    gone = {name for name in absent for service in pinned if f"{name}-".startswith(f"{service}-")}
    return max(1, sum(pinned.values()) - len(gone) + _shared_size(manager, shared, absent))


def _shared_size(manager: Session, services: Mapping[str, int], absent: Sequence[str]) -> int:
    """Return the number of members in shared services, given each service's number of tasks."""
    known = nodes(manager) if services else []
    size = 0
    for service, tasks in services.items():
        names = {member_name(service, node.server) for node in known if place_label(service) in node.labels}
        size += min(tasks, len(names)) - len(names & {*absent})
    return size


def resume_roll(manager: Session, service: str, cluster: str, members: int) -> bool:
    """Resume a rolling update that the swarm has paused, unless a member is not running.

    The swarm pauses when a task exits before it was ever healthy, which here means Synced. Only another
    `service update` resumes it, whatever has become of that task (docs.docker.com, "Apply rolling updates to
    a service").
    """
    replicas = _listed(manager, cluster, "{{.Replicas}}", "counting the members that run")
    if sum(int(line.partition("/")[0]) for line in replicas if "/" in line) < members:
        return False
    manager.must(
        f"docker service update --detach --no-resolve-image {shlex.quote(service)}",
        doing=f"resuming the update of {service}",
        timeout_seconds=READ_SECONDS,
    )
    return True


def own_tables(server: Session, container: str) -> str | None:
    """Return whether the member's system tables match its server version (supervisor/lifecycle/upgrade.py).

    Returns "fit", "behind" during their upgrade, or "failed" with the number of attempts and the reason.
    Empty if the member does not report it, and None if it does not answer.
    """
    reply = ask(server, Container(container), "state")
    return None if reply.failure else str(reply.content.get("tables", ""))


def awaits_upgrade(
    manager: Session, server: Session, container: str, cluster: str, service: str
) -> list[str]:
    """Return the members that are missing only because the upgrade has not reached them yet.

    A member with an older image cannot join once all present members have the newer one. Empty if members are
    missing for another reason. Assumes one service per member.
    """
    services = _listed(manager, cluster, "{{.Name}} {{.Image}}", "comparing the members' images")
    images = dict(line.split(maxsplit=1) for line in services if " " in line)
    view = ask(server, Container(container), "state").content.get("view_now", "")
    present = {entry.split("/")[1] for entry in view.partition(" ")[2].split(",") if "/" in entry}
    older = {name for name, image in images.items() if image != images.get(service)}
    missing = images.keys() - present
    return sorted(missing) if missing and missing == older else []


def sql_view(connection: SqlConnection) -> SqlView:
    """Return the member's wsrep status. Works even before the member accepts queries."""
    names = ", ".join(f"'{name}'" for name in _STATUS)
    status = values(connection, f"SHOW GLOBAL STATUS WHERE Variable_name IN ({names})")
    variables = values(
        connection, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'wsrep_node_address')"
    )
    return SqlView(
        state=status.get("wsrep_local_state_comment", ""),
        component=status.get("wsrep_cluster_status", ""),
        uuid=status.get("wsrep_cluster_state_uuid", ""),
        size=int(status.get("wsrep_cluster_size") or 0),
        is_ready=status.get("wsrep_ready") == "ON",
        committed=status.get("wsrep_last_committed", ""),
        version=variables.get("version", ""),
        address=variables.get("wsrep_node_address", ""),
    )


def data_kilobytes(server: Session, container: str) -> int:
    """Return the size of a container's data volume, or 0 if it cannot be measured."""
    mount = '{{range .Mounts}}{{if eq .Destination "/var/lib/mysql"}}{{.Source}}{{end}}{{end}}'
    done = server.run(
        f'du -sk "$(docker inspect -f {shlex.quote(mount)} {shlex.quote(container)})" | cut -f 1',
        timeout_seconds=READ_SECONDS,
    )
    return int(done.stdout.strip()) if done.stdout.strip().isdigit() else 0
