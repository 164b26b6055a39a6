"""Finds a working member among an etcd cluster's declared members, through which resources run etcdctl."""

from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from typing import Any, TypedDict

import pulumi

from providers.etcd.control import ClusterView, member_list, member_status
from providers.etcd.errors import EtcdError
from providers.etcd.volume import VolumeState, inspect_volume
from providers.ssh import Session, SshError, SshInputs, Target, connect

#: How long to wait for another member's server, so that an unreachable one does not hold up the rest.
PEER_SECONDS = 8.0


class EtcdPeer(TypedDict):
    """A member: its name, which is also its service's, its server, and where its peers reach it."""

    name: str
    ssh: SshInputs
    peer_url: pulumi.Input[str]


def others_of(props: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the peers in a member's properties, without the member itself."""
    return [peer for peer in props["peers"] if peer["name"] != props["name"]]


@contextmanager
def any_working_member(
    peers: Sequence[Mapping[str, Any]],
) -> Iterator[tuple[Session, str, ClusterView] | None]:
    """Yield the session, service name and member list of the first member with a majority, or None."""
    with ExitStack() as open_session:
        yield _first(peers, open_session)


def _first(
    peers: Sequence[Mapping[str, Any]], open_session: ExitStack
) -> tuple[Session, str, ClusterView] | None:
    for peer in peers:
        try:
            link = connect(Target.from_inputs(peer["ssh"]), deadline_seconds=PEER_SECONDS)
            session = open_session.enter_context(link)
            view = member_list(session, str(peer["name"]))
        except SshError:
            continue
        if view is not None:
            return session, str(peer["name"]), view
    return None


def has_voting_majority(peers: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether a majority of all members answer as voters, so that a leader can soon be elected."""
    with ThreadPoolExecutor(max_workers=max(1, len(peers))) as pool:
        return sum(pool.map(_is_voter, peers)) * 2 > len(peers)


def _is_voter(peer: Mapping[str, Any]) -> bool:
    try:
        with connect(Target.from_inputs(peer["ssh"]), deadline_seconds=PEER_SECONDS) as session:
            status = member_status(session, str(peer["name"]))
    except SshError, EtcdError:
        return False
    return status is not None and not status.is_learner


def volumes(peers: Sequence[Mapping[str, Any]], volume: str) -> dict[str, VolumeState | None]:
    """Return the state of each member's volume; None if its server is unreachable."""
    with ThreadPoolExecutor(max_workers=max(1, len(peers))) as pool:
        states = pool.map(lambda peer: _volume(peer, volume), peers)
    return {str(peer["name"]): state for peer, state in zip(peers, states, strict=True)}


def _volume(peer: Mapping[str, Any], volume: str) -> VolumeState | None:
    try:
        with connect(Target.from_inputs(peer["ssh"]), deadline_seconds=PEER_SECONDS) as session:
            return inspect_volume(session, volume)
    except SshError:
        return None
