"""Queries Aerospike nodes with the info protocol, each through an SSH channel to its own server.

The readiness checks, the removal of a node and `status` use it. `disagreement` judges the answers.
"""

import re
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any, TypedDict

from providers.aerospike.info_protocol import InfoError, ask, checked, number, pairs, seeds
from providers.ssh import Session, SshError, SshInputs, Target, connect

#: Timeouts for the SSH connection, and for a node's reply.
CONNECT_SECONDS = 6.0
REPLY_SECONDS = 10.0
#: How long to wait before retrying an unreachable server.
AGAIN_SECONDS = 5.0
NETWORK = "get-config:context=network"


class NodeInputs(TypedDict):
    """A node as a resource input: its name, which is also its service's, and its server."""

    node: str
    ssh: SshInputs


@dataclass(frozen=True, kw_only=True)
class NodeView:
    """What a node reports about itself and its cluster.

    is_member: it is in a cluster and reaches all of its nodes. remaining: partitions still to migrate.
    size, key: its cluster's number of nodes and cluster key. seeds: each mesh seed's host and port.
    """

    node_id: str
    build: str
    edition: str
    size: int
    key: str
    is_member: bool
    remaining: int
    seeds: tuple[tuple[str, int], ...]

    def shown(self) -> str:
        """Return a description for messages."""
        if not self.is_member:
            return "forming a cluster"
        left = f", {self.remaining} partitions to move" if self.remaining else ""
        return f"cluster {self.key} of {self.size}{left}"


class Nodes:
    """Queries the nodes in parallel, over SSH sessions that are kept open and reopened when they break."""

    def __init__(self, nodes: Sequence[Mapping[str, Any]], port: int) -> None:
        """Prepare the queries. `port` applies to the nodes that have no `port` of their own."""
        self._ports = {str(node["node"]): int(node.get("port", port)) for node in nodes}
        self._ssh = {str(node["node"]): node["ssh"] for node in nodes}
        self._links: dict[str, tuple[AbstractContextManager[Session], Session]] = {}
        self._not_before: dict[str, float] = {}
        self.silent: dict[str, str] = {}
        """The nodes that did not answer the last query, with the reason."""
        self.unreachable: set[str] = set()
        """The subset of `silent` whose server is unreachable."""

    def __enter__(self) -> Nodes:
        return self

    def __exit__(self, *_: object) -> None:
        for name in list(self._links):
            self._drop(name)

    def views(self, names: Sequence[str] | None = None) -> dict[str, NodeView]:
        """Return the view of each node that answers."""
        asked = list(self._ssh if names is None else names)
        with ThreadPoolExecutor(max_workers=max(1, len(asked))) as pool:
            found = dict(zip(asked, pool.map(self._view, asked), strict=True))
        return {name: view for name, view in found.items() if view is not None}

    def ask(self, name: str, *commands: str) -> dict[str, str]:
        """Return a node's answers, including error replies. Raises SshError or InfoError."""
        return over(self.session(name), self._ports[name], name, *commands)

    def run(self, name: str, command: str) -> str:
        """Run one command. Raises RefusedError if the node refuses it, or SshError or InfoError."""
        return checked(command, self.ask(name, command)[command])

    def session(self, name: str) -> Session:
        """Return the session to a node's server. Raises SshError."""
        if name not in self._links:
            link = connect(Target.from_inputs(self._ssh[name]), deadline_seconds=CONNECT_SECONDS)
            self._links[name] = (link, link.__enter__())
        return self._links[name][1]

    def _view(self, name: str) -> NodeView | None:
        if time.monotonic() < self._not_before.get(name, 0.0):
            return None
        try:
            self.session(name)
        except SshError as exc:
            self._not_before[name] = time.monotonic() + AGAIN_SECONDS
            self.silent[name] = str(exc)
            self.unreachable.add(name)
            return None
        self.unreachable.discard(name)
        try:
            view = query_view(self.session(name), self._ports[name], name)
        except (SshError, InfoError) as exc:
            self.silent[name] = str(exc)
            if not self._still_open(name):
                self._drop(name)
            return None
        self.silent.pop(name, None)
        return view

    def _still_open(self, name: str) -> bool:
        try:
            return self.session(name).run("true", timeout_seconds=REPLY_SECONDS).ok
        except SshError:
            return False

    def _drop(self, name: str) -> None:
        link, _ = self._links.pop(name)
        link.__exit__(None, None, None)


def over(server: Session, port: int, name: str, *commands: str) -> dict[str, str]:
    """Send commands to a node through the session to its server. Raises SshError or InfoError."""
    channel = server.open_channel("127.0.0.1", port)
    try:
        channel.settimeout(REPLY_SECONDS)
        return ask(channel, *commands)
    except TimeoutError as exc:
        message = f"{name} did not answer within {REPLY_SECONDS:.0f} s"
        raise InfoError(message) from exc
    except (OSError, EOFError) as exc:
        message = f"the connection to {name} was lost"
        raise InfoError(message) from exc
    finally:
        channel.close()


def query_view(server: Session, port: int, name: str) -> NodeView:
    """Query a node's view. Raises SshError or InfoError."""
    answers = over(server, port, name, "node", "build", "edition", "statistics", NETWORK)
    return _read({command: checked(command, value) for command, value in answers.items()})


def disagreement(
    views: Mapping[str, NodeView],
    silent: Mapping[str, str],
    wanted: Sequence[str],
    *,
    size: int | None = None,
) -> str | None:
    """Return why the wanted nodes do not form one cluster without pending migrations, or None if they do.

    size: the exact cluster size to expect. By default, any size that includes the wanted nodes will do.
    """
    missing = [name for name in wanted if name not in views]
    if missing:
        return f"{missing[0]} does not answer ({silent.get(missing[0], 'not asked yet')})"
    seen = [views[name] for name in wanted]
    apart = len({view.key for view in seen}) > 1
    if apart or not all(view.is_member for view in seen):
        return "; ".join(f"{name}: {views[name].shown()}" for name in wanted)
    sizes = {view.size for view in seen}
    if (sizes != {size}) if size is not None else any(view.size < len(wanted) for view in seen):
        return f"the cluster has {max(sizes)} nodes of {size or len(wanted)}"
    left = sum(view.remaining for view in seen)
    return f"{left} partitions to move" if left else None


def _read(answers: Mapping[str, str]) -> NodeView:
    facts = pairs(answers["statistics"])
    return NodeView(
        node_id=answers["node"],
        build=answers["build"],
        edition=_edition(answers["edition"]),
        size=number(facts, "cluster_size"),
        key=facts.get("cluster_key", ""),
        is_member=facts.get("cluster_is_member") == "true" and facts.get("cluster_integrity") == "true",
        remaining=number(facts, "migrate_partitions_remaining"),
        seeds=tuple(seeds(answers[NETWORK])),
    )


def _edition(text: str) -> str:
    """Extract "Community" from "Aerospike Community Edition"."""
    match = re.search(r"(\w+) Edition", text)
    return match[1] if match else text
