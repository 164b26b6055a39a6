"""Removes an agent from Consul gracefully, so that a voter leaves the quorum before it is stopped.

The resources `WorkingAgent` and `AgentVolume` call `leave` when an agent is removed or stops being a server.
A marker file in the data volume keeps the agent from starting ("parks" it) when the swarm restarts its
container, until its service is changed or removed, or the agent is declared again.
"""

import shlex
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from providers.consul.api import PATIENCE_SECONDS, Api, any_agent
from providers.consul.errors import ConsulError, NoAnswerError
from providers.patience import Patience
from providers.ssh import Session, SshError, Target, connect
from providers.stateless import whole
from providers.swarm.manager_link import same_server

#: The marker file in the data volume. It holds the role in which the agent left.
MARK = "galera-swarm-left"
#: Seconds for the others to see that the agent has left.
LEAVE_SECONDS = 30.0


def leave(props: Mapping[str, Any]) -> None:
    """Make the agent leave by itself, or have the other servers remove it if it does not answer.

    props: `ssh`, `node`, `role`, `address`, `volume`, `peers` (the `ssh` of the Consul servers), `http_port`,
    `rpc_port`, `token`. A step that is no longer possible, because the server is gone or Consul has no
    leader, only causes a warning, so that the removal can go on.
    """
    reason = _leave_by_itself(props)
    if reason is None and _has_left(props):
        return
    if reason is not None:
        _warn(f"{props['node']} cannot leave Consul by itself: {reason}")
    _force_leave(props)


def _leave_by_itself(props: Mapping[str, Any]) -> str | None:
    """Ask the agent to leave. Returns why it cannot, or None."""
    try:
        with connect(Target.from_inputs(props["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
            _mark(server, str(props["volume"]), str(props["role"]))
            api = _api(server, props)
            api.leader()
            try:
                answer = api.put("/v1/agent/leave")
            except NoAnswerError:
                return None  # The agent exited before it finished its response.
            return None if answer.ok else answer.summary()
    except (SshError, NoAnswerError) as exc:
        return str(exc)


def clear_marker(server: Session, volume: str, *, role: str | None = None) -> None:
    """Remove the marker (with `role`, only that role's), so that a parked agent starts again."""
    if_so = f'[ "$(cat {_MARK_PATH} 2>/dev/null)" = {shlex.quote(role)} ] || exit 0; ' if role else ""
    server.must(f"{_mountpoint(volume)}; {if_so}rm -f {_MARK_PATH}", doing="letting Consul's agent start")


_MARK_PATH = f'"$m/{MARK}"'


def _mountpoint(volume: str) -> str:
    """Return shell code that sets $m to the volume's directory, or exits with 0 if the volume is missing."""
    name = shlex.quote(volume)
    return f"m=$(docker volume inspect -f '{{{{.Mountpoint}}}}' {name} 2>/dev/null) || exit 0"


def _mark(server: Session, volume: str, role: str) -> None:
    server.must(
        f"{_mountpoint(volume)}; echo {shlex.quote(role)} >{_MARK_PATH}", doing="parking Consul's agent"
    )


def _api(server: Session, props: Mapping[str, Any]) -> Api:
    return Api(server, whole(props, "http_port"), str(props["token"]))


def _others(props: Mapping[str, Any]) -> Sequence[Mapping[str, Any]]:
    """Return the Consul servers other than the one that leaves."""
    return [ssh for ssh in props["peers"] if not same_server(ssh, props["ssh"])]


def _has_left(props: Mapping[str, Any]) -> bool:
    """Wait a while for the agent to disappear from the other servers' voters. Clients never vote."""
    others = _others(props)
    if props["role"] != "server" or not others:
        return True
    own = f"{props['address']}:{whole(props, 'rpc_port')}"
    try:
        with any_agent(others, whole(props, "http_port"), str(props["token"])) as api:
            return any(own not in api.peers() for _ in Patience(LEAVE_SECONDS).pauses())
    except ConsulError, SshError:
        # No server is left to count votes: all of Consul is being removed, or is down.
        return True


def _force_leave(props: Mapping[str, Any]) -> None:
    """Remove a server that could not leave by itself from the voters, by its address."""
    own, node = f"{props['address']}:{whole(props, 'rpc_port')}", str(props["node"])
    try:
        with any_agent(_others(props), whole(props, "http_port"), str(props["token"])) as api:
            api.put(f"/v1/agent/force-leave/{node}?prune=true")
            if own in api.peers():
                answer = api.delete(f"/v1/operator/raft/peer?address={own}")
                if not answer.ok:
                    _warn(f"{node} still counts as a Consul server: {answer.summary()}")
    except (ConsulError, SshError) as exc:
        _warn(f"{node} still counts as a Consul server: {exc}")


def _warn(message: str) -> None:
    print(f"warning: {message}", file=sys.stderr)
