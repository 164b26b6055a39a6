"""Reads members' progress in crash recovery, rollback, SST and shutdown, so that waits do not time out.

A member answers no SQL then, but logs its progress and reports the time as `worked`
(services/supervisor/work.py).
"""

import re
import shlex

from providers.galera.rolled_member import LOG_SECONDS, READ_SECONDS
from providers.members.requests import Container, ask
from providers.patience import Patience
from providers.ssh import Session
from providers.swarm.docker_view import CLUSTER_LABEL


def recent_work(manager: Session, cluster: str) -> list[tuple[str, str, str]]:
    """Return what the cluster's members have just logged: the text, the member and the ID of its start."""
    label = shlex.quote(f"label={CLUSTER_LABEL}={cluster}")
    logs = f"timeout {LOG_SECONDS} docker service logs --raw --since 2m --tail 400"
    command = f"docker service ls -q --filter {label} | xargs -r -n 1 -P 0 {logs}"
    done = manager.run(command, timeout_seconds=READ_SECONDS)
    return re.findall(r"galera-swarm: (.*) \[v1 working (\S+) (\w+)", done.stdout)


def track_shutdown(server: Session, containers: list[str], patience: Patience) -> None:
    """Extend the wait for these containers while a member among them makes progress."""
    if patience.elapsed > patience.seconds / 2:
        for container in containers:
            if worked := ask(server, Container(container), "state", seconds=5).content.get("worked"):
                patience.track(f"{container} worked", worked)
