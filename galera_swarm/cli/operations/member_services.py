"""Stops and starts all Galera or etcd members for a restore. Each is a swarm service of the same name."""

from collections.abc import Iterable, Mapping

from providers.containers import list_containers, still_running
from providers.galera.work import track_shutdown
from providers.patience import Patience
from providers.ssh import Session


def scaling(services: Iterable[str], replicas: int) -> str:
    """Return the command that scales the services on a swarm manager."""
    return "docker service scale --detach " + " ".join(f"{name}={replicas}" for name in services)


def scale(manager: Session, services: Iterable[str], replicas: int) -> None:
    """Scale the services without waiting. Raises SshError."""
    manager.must(scaling(services, replicas), doing="scaling the members")


def await_stopped(sessions: Mapping[str, Session], seconds: float) -> str | None:
    """Wait until each service has stopped on its own server. Returns one that still runs, or None."""
    patience = Patience(seconds)
    for name, session in sessions.items():
        command = still_running(list_containers(name))
        for _ in patience.pauses():
            if not (left := session.must(command, doing=f"looking for {name}").split()):
                break
            track_shutdown(session, left, patience)
        else:
            return name
    return None
