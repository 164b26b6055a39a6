"""`EtcdMember`, the readiness check of one etcd member: it votes, and every voter is healthy."""

import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, NoReturn
from urllib.parse import urlsplit

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, UpdateResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.etcd.control import MemberStatus, etcdctl, last_error, member_status
from providers.etcd.errors import EtcdError
from providers.etcd.health import FULL, health_of_voters
from providers.etcd.leave import leave
from providers.etcd.peers import EtcdPeer, any_working_member, others_of
from providers.patience import START_SECONDS, NotYet, Patience
from providers.pki import ExpiryChecks
from providers.ssh import Session, SshError, SshInputs, Target, connect
from providers.stateless import StatelessProvider, without_provider

#: Seconds for a server to answer again after its session broke.
RECONNECT_SECONDS = 20.0
REFRESH_SECONDS = 5.0
#: The interval between the writes that unblock a member (`_check_membership`), and their lease's lifetime.
WRITE_ENTRY_SECONDS, LEASE_SECONDS = 10.0, 10


@dataclass(frozen=True, kw_only=True)
class EtcdMemberArgs:
    """The member to wait for.

    name: the member's and its service's name. peers: all members, including this one.
    triggers: the IDs of everything that restarts the member. A dependency alone does not repeat the check.
    restarts: the member restarts in this run, even if no trigger changed.
    timeout_seconds: how long the member may take without making progress.
    """

    server_id: pulumi.Input[str]
    ssh: SshInputs
    name: str
    peer_url: pulumi.Input[str]
    peers: Sequence[EtcdPeer]
    triggers: Sequence[pulumi.Input[str]] = ()
    restarts: pulumi.Input[bool | None] = None
    timeout_seconds: int = START_SECONDS


class EtcdMemberProvider(StatelessProvider):
    """The readiness check that the next member waits for. Deleting it removes the member gracefully."""

    INPUTS: ClassVar = inputs_of(EtcdMemberArgs)
    IDENTITY: ClassVar = ("server_id", "name")
    GOES_WITH: ClassVar = ("server_id",)
    COMPARED: ClassVar = all_but(INPUTS, "restarts", "timeout_seconds")
    DUE: ClassVar = ("restarts",)
    DELETE_FIRST: ClassVar = True

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Wait until the member is healthy. Raises EtcdError, with its last log line, if progress stops."""
        found = _Wait(props, is_new=True).until_healthy()
        return CreateResult(str(props["name"]), outs={**without_provider(props), **found})

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Wait again, because the member restarts or its connection settings have changed.

        While other members' certificates are expired, the previous outputs are kept (`pki.expired`).
        """
        found = _Wait(_news, is_new=False).until_healthy()
        return UpdateResult(outs={**self.taken_over(_olds, _news), **found})

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Record the current state. A member that is down is neither an error nor a change to apply."""
        try:
            with connect(Target.from_inputs(props["ssh"]), deadline_seconds=REFRESH_SECONDS) as server:
                status = member_status(server, str(props["name"]))
        except SshError, EtcdError:
            status = None
        return self.found(id_, {**props, **(_outputs(status) if status else {"state": "Unreachable"})})

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Leave while the others still run, so that the quorum shrinks before the container stops."""
        leave(_props)


class EtcdMember(ResourceOf[EtcdMemberArgs], module="etcd", name="EtcdMember"):
    """A readiness check that passes when the member votes and every voter of the cluster is healthy."""

    state: pulumi.Output[str]
    """"Voter"; after a refresh also "Learner", "Leaderless" or "Unreachable"."""
    cluster_id: pulumi.Output[str]
    member_id: pulumi.Output[str]
    version: pulumi.Output[str]

    PROVIDER = EtcdMemberProvider


class _Wait:
    """Polls one member until it is healthy."""

    def __init__(self, props: Mapping[str, Any], *, is_new: bool) -> None:
        self._props, self._is_new = props, is_new
        self._name, self._peer_url = str(props["name"]), str(props["peer_url"])
        self._others = others_of(props)
        self._patience = Patience.of(props)
        self._detail = ""
        self._next_write = WRITE_ENTRY_SECONDS
        self._expiry = ExpiryChecks(self._patience, self._name, "member")

    def until_healthy(self) -> dict[str, Any]:
        """Return the resource's outputs; empty if only other members' expired certificates are in the way."""
        return self._patience.until(
            self._poll,
            who=self._name,
            gives_up=self._fail,
            passing=(SshError,),
            describe=lambda reason: f"{reason}; {self._detail}" if self._detail else reason,
        )

    def _fail(self, reason: str) -> NoReturn:
        message = f"{self._name}: {reason}, and there was no progress for {self._patience.seconds:.0f} s"
        message += f"; expired certificates: {self._expiry.expired}" if self._expiry.expired else ""
        raise EtcdError(message + (f"; its log ends with: {self._detail}" if self._detail else ""))

    def _poll(self) -> dict[str, Any] | NotYet:
        target = Target.from_inputs(self._props["ssh"])
        with connect(target, deadline_seconds=RECONNECT_SECONDS) as server:
            status = member_status(server, self._name)
            if status is None:
                self._detail = last_error(server, self._name)
                if self._waits_for_renewal_only(server, None):
                    return {}
                self._check_membership(write_entry=True)
                return NotYet("it does not answer")
            # Only a learner's growth is progress: a voter's data grows whenever clients write.
            grown = status.db_bytes if status.is_learner else 0
            self._patience.track("status", (status.is_learner, status.leader, grown))
            if status.is_learner:
                return self._promote(status.member_id)
            return _outputs(status) if self._is_healthy(server) else NotYet("not every member is healthy")

    def _is_healthy(self, server: Session) -> bool:
        """Return whether every voter is healthy. A full database only causes a warning.

        Waiting would not clear it, and it must not block the rolling restart that applies a larger quota.
        """
        now = health_of_voters(server, self._name)
        if now.sick:
            self._detail = "; ".join(f"{who}: {why}" for who, why in now.sick.items())
            if self._waits_for_renewal_only(server, now.sick):
                return True
            self._check_membership(write_entry=False)
            return False
        if now.is_full:
            print(f"warning: {self._name}: {FULL}", file=sys.stderr, flush=True)
        return True

    def _waits_for_renewal_only(self, server: Session, sick: Mapping[str, str] | None) -> bool:
        """Return whether the only obstacle is that other members' certificates have expired (`pki.expired`).

        sick: unhealthy members by client URL. None, or this member's own name in it, means that no majority
        answers. A member without a majority serves no client, but still presents its certificate to its
        peers.
        """
        if self._is_new:
            return False
        urls = {str(peer["name"]): urlsplit(str(peer["peer_url"])) for peer in self._props["peers"]}
        endpoints = {name: (url.hostname or "", url.port or 0) for name, url in urls.items()}
        names = {url.hostname: name for name, url in urls.items()}
        missing = None
        if sick is not None and self._name not in sick:
            missing = [names.get(urlsplit(url).hostname, url) for url in sick]
        return self._expiry.needs_only_renewal(server, self._name, endpoints, missing)

    def _check_membership(self, *, write_entry: bool) -> None:
        """Raise EtcdError if the cluster has removed the member. With `write_entry`, also write a log entry.

        A member that has received a snapshot counts it as applied only with the next log entry. If the log is
        5000 entries ahead until then, it rejects its own first request and serves no client (seen with
        3.6.6). The entry is a lease, which expires without leaving anything behind.
        """
        if self._patience.elapsed < self._next_write:
            return
        self._next_write = self._patience.elapsed + WRITE_ENTRY_SECONDS
        with any_working_member(self._others) as link:
            if link is None:
                return
            if not link[2].of(self._name, self._peer_url):
                message = (
                    f"{self._name}: the cluster has removed it, but the state still lists it: run"
                    " `galera-swarm refresh`, then `galera-swarm up` to add it again"
                )
                raise EtcdError(message)
            if write_entry:
                etcdctl(link[0], link[1], "lease", "grant", str(LEASE_SECONDS))

    def _promote(self, member_id: str) -> NotYet:
        """Try to promote the learner to a voter. The leader refuses until it has caught up."""
        self._detail = ""
        with any_working_member(self._others) as link:
            if link is None:
                return NotYet("a learner, and no member is reachable to promote it")
            done = etcdctl(link[0], link[1], "member", "promote", member_id)
            self._detail = "" if done.ok else done.reason()
        return NotYet("a learner that is catching up")


def _outputs(status: MemberStatus) -> dict[str, Any]:
    return {
        "state": "Learner" if status.is_learner else "Voter" if status.leader else "Leaderless",
        "cluster_id": status.cluster_id,
        "member_id": status.member_id,
        "version": status.version,
    }
