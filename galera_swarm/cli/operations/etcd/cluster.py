"""Opens SSH sessions to the members of a stack's etcd cluster, for the `etcd-*` commands."""

import json
import shlex
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import Any

from galera_swarm.cli.client.hosts import targets
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.errors import OperationError
from providers.etcd.control import etcdctl
from providers.etcd.health import health
from providers.etcd.volume import CONFIG
from providers.patience import Patience
from providers.ssh import Session, SshError, connect

VOLUME = "etcd-data"
SSH_SECONDS = 20.0
HEALTHY_SECONDS = 180.0


@dataclass(frozen=True, kw_only=True)
class Member:
    """A member, and an open session to its server."""

    name: str
    session: Session

    def mountpoint(self) -> str:
        """Return the path of its volume on the server."""
        command = f"docker volume inspect -f '{{{{.Mountpoint}}}}' {VOLUME}"
        return self.session.must(command, doing=f"looking for the volume of {self.name}").strip()

    def config(self) -> dict[str, Any]:
        """Return the configuration that the member runs with."""
        path = shlex.quote(f"{self.mountpoint()}/{CONFIG}")
        return dict(
            json.loads(self.session.must(f"cat {path}", doing=f"reading the configuration of {self.name}"))
        )


@contextmanager
def members_of(outputs: Outputs, *, skip_silent: bool = False) -> Iterator[list[Member]]:
    """Yield all members, in order. `skip_silent` reports and leaves out those on unreachable servers.

    Raises OperationError unless every server answers, or with `skip_silent` when none does.
    """
    if "etcd" not in outputs:
        message = "the stack has no etcd cluster; etcd.enabled turns it on"
        raise OperationError(message)
    ssh_targets = targets(outputs)
    with ExitStack() as sessions:
        members = []
        for entry in outputs["etcd"]["members"]:
            try:
                link = connect(ssh_targets[entry["server"]], deadline_seconds=SSH_SECONDS)
                members.append(Member(name=entry["name"], session=sessions.enter_context(link)))
            except SshError as exc:
                if skip_silent:
                    print_progress(f"{entry['name']} is skipped, its server does not answer: {exc}")
                    continue
                message = f"the server of {entry['name']} does not answer, and nothing was touched: {exc}"
                raise OperationError(message) from exc
        if not members:
            message = "no server of an etcd member is reachable: bring one back first (`galera-swarm status`)"
            raise OperationError(message)
        yield members


def etcdctl_output(member: Member, *words: str, doing: str, seconds: int = 30) -> str:
    """Return the output of an etcdctl command that has to succeed. Raises OperationError."""
    done = etcdctl(member.session, member.name, *words, seconds=seconds)
    if not done.ok:
        message = f"{doing} on {member.name} failed: {done.reason()}"
        raise OperationError(message)
    return done.stdout


def await_healthy(members: Sequence[Member]) -> bool:
    """Wait until every member is healthy. Returns whether the NOSPACE alarm, which is tolerated, is active.

    Raises OperationError naming the unhealthy members.
    """
    for _ in Patience(HEALTHY_SECONDS).pauses():
        sick, is_full = {}, False
        for member in members:
            now = health(member.session, member.name)
            is_full = is_full or now.is_full
            if now.sick:
                sick[member.name] = "; ".join(now.sick.values())
        if not sick:
            return is_full
    reasons = "; ".join(f"{name}: {reason}" for name, reason in sick.items())
    message = f"not every member is healthy after {HEALTHY_SECONDS:.0f} s: {reasons}"
    raise OperationError(message)


def print_progress(text: str) -> None:
    """Print one line of progress."""
    print(text, file=sys.stderr, flush=True)
