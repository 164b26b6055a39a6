"""Drains a server's swarm node for `galera-swarm patch`, and reactivates it, through any manager."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from galera_swarm.cli.client.server_faults import PATCHING_LABEL as LABEL
from galera_swarm.cli.operations.errors import OperationError
from providers.ssh import Session, Target
from providers.swarm import SwarmError
from providers.swarm.docker_view import nodes
from providers.swarm.manager_link import any_manager
from providers.swarm.node_changes import update_node

#: Seconds for the managers to have a leader.
LEADER_SECONDS = 120.0


class Swarm:
    """The steps of `patch` in the swarm. All methods raise SshError or OperationError."""

    def __init__(self, managers: Sequence[Target]) -> None:
        self._managers = managers

    def interrupted(self) -> list[str]:
        """Return the servers that an earlier run has drained and not put back."""
        with self._manager() as manager:
            return [
                node.server
                for node in nodes(manager)
                if LABEL in node.labels and node.availability == "drain"
            ]

    def drain(self, server: str) -> None:
        """Drain a server's node.

        The swarm stops its containers gracefully: a writer hands over, and sessions end when idle.
        """
        with self._manager() as manager:
            for node in (node for node in nodes(manager) if node.server == server):
                update_node(manager, node, availability="drain", labels={LABEL: "yes"})

    def activate(self, server: str) -> None:
        """Let the server's containers start again."""
        with self._manager() as manager:
            for node in (node for node in nodes(manager) if node.server == server):
                update_node(manager, node, availability="active", drop_labels=frozenset({LABEL}))

    @contextmanager
    def _manager(self) -> Iterator[Session]:
        try:
            with any_manager(self._managers, patience_seconds=LEADER_SECONDS, expected=True) as (session, _):
                yield session
        except SwarmError as exc:
            raise OperationError(str(exc)) from exc
