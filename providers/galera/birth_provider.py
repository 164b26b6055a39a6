"""The initial bootstrap: checks that no member has data, lets one bootstrap, records the cluster UUID.

A permit is a file in the first member's volume that lets it create the cluster; the offer is that permit with
the init scripts. The volume records the permit as unused (`permit`), as having created the data (`made_by`),
and as used up (`born`). `history` is the cluster UUID of a volume's data.

The data that `down` keeps on existing servers needs no bootstrap: its members start by crash recovery.
"""

import hashlib
import json
import shlex
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, NoReturn, NotRequired, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, Resource

from providers.arguments import inputs_of, props_of
from providers.galera.birth_offer import BirthOffer
from providers.galera.errors import GaleraError
from providers.galera.evidence import evidence, last_words
from providers.galera.volume_state import NULL_UUID, VolumeState, is_stopped_cluster, read_volume_state
from providers.patience import DATA_SECONDS, NotYet, Patience, size_text
from providers.ssh import (
    CommandTimedOutError,
    ConnectionLostError,
    Session,
    SshError,
    SshInputs,
    Target,
    UnreachableError,
    connect,
)
from providers.stateless import StatelessProvider, without_provider

#: How long to wait for a member's server to answer.
PATIENCE_SECONDS = 60.0
#: Two attempts at the same bootstrap differ in size by less than this.
_STEP_KILOBYTES = 64

#: Prints that the bootstrap has finished, or why the member refused it (services/supervisor/bootstrap).
_BOOTSTRAP_RESULT = r"""
k={at}/.galera-swarm
[ ! -r "$k/born" ] || echo "born=$(head -n 1 "$k/born")"
sed -n 's/^uuid: */uuid=/p' {at}/grastate.dat 2>/dev/null
[ ! -r "$k/refused/reason" ] || {{
    echo "offer=$(tr '\n' ' ' <"$k/refused/permit")"; echo refused; cat "$k/refused/reason"; }}
"""


class MemberVolume(TypedDict):
    """The location of a member's data: a named volume on its server.

    service: the member's service, if its name differs from the member's. If `volume` is empty, the data is in
    that service's container.
    """

    member: str
    ssh: SshInputs
    volume: str
    service: NotRequired[str]


@dataclass(frozen=True, kw_only=True)
class InitScripts:
    """Scripts that run once, on the new cluster's empty data directory.

    files: file name to path on this machine. They run in the order of their names.
    database: name, character set and collation of the default database, for scripts that select none.
    accounts: user and host of the accounts that the stack declares. These are created after the bootstrap;
    accounts of the same names that a script created are dropped first.
    """

    files: Mapping[str, str] = field(default_factory=dict)
    database: tuple[str, str, str] | None = None
    accounts: Sequence[tuple[str, str]] = ()


@dataclass(frozen=True, kw_only=True)
class ClusterBirthArgs:
    """The member that bootstraps, and the volumes that must still be empty.

    ssh_of_members: all members of the first deployment. Adding members later has no effect.
    first: the name of the member that bootstraps.
    timeout_seconds: how long the first member may take without making progress.
    """

    ssh_of_members: Sequence[MemberVolume]
    first: str
    cluster_name: str
    init_scripts: InitScripts = field(default_factory=InitScripts)
    timeout_seconds: int = DATA_SECONDS


class ClusterBirthProvider(StatelessProvider):
    """Compares no inputs, so the bootstrap never runs a second time."""

    INPUTS: ClassVar = (*inputs_of(ClusterBirthArgs), "init_database", "declared_accounts")

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Let the first member bootstrap, and wait until it is Primary. Data is refused, unless it is kept.

        The permit's ID is derived from the inputs, so an interrupted bootstrap is recognised and resumed.
        GaleraError reports which volume holds data, what the member waits for, or why it gave up. A failed
        bootstrap is not retried in the same run; the next run uploads the scripts as they are by then.
        """
        members = {str(member["member"]): member for member in props["ssh_of_members"]}
        first = members[str(props["first"])]
        permit = permit_id(str(props["cluster_name"]), str(first["member"]), str(first["volume"]))
        states = _inspect_volumes(list(members.values()))
        own = states[str(props["first"])]
        if is_stopped_cluster(str(props["first"]), states) and not own.permit:
            found = {"cluster_uuid": own.history, "needs_peers": len(own.last_members) > 1}
        else:
            _refuse_data(str(props["first"]), states, permit)
            found = {"cluster_uuid": _Bootstrap(first, permit, props).until_primary()}
        return CreateResult(permit, outs={**without_provider(props), **found})


class ClusterBirth(Resource, module="galera", name="ClusterBirth"):
    """The cluster's initial bootstrap and the resulting cluster UUID. Runs only once."""

    cluster_uuid: pulumi.Output[str]
    needs_peers: pulumi.Output[bool | None]
    """The data was kept, and its first member cannot start alone, because others stopped after it."""

    def __init__(self, name: str, args: ClusterBirthArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        scripts = args.init_scripts
        props = {
            **props_of(args, ClusterBirth),
            "init_scripts": dict(scripts.files),
            "init_database": scripts.database and list(scripts.database),
            "declared_accounts": [list(account) for account in scripts.accounts],
        }
        super().__init__(ClusterBirthProvider(), name, props, opts)


def permit_id(cluster_name: str, first: str, volume: str) -> str:
    """Return a permit ID that is the same in every attempt with this cluster, member and volume."""
    text = json.dumps([cluster_name, first, volume])
    return f"birth-{hashlib.sha256(text.encode()).hexdigest()[:24]}"


def _inspect_volumes(members: Sequence[Mapping[str, Any]]) -> dict[str, VolumeState]:
    """Inspect all volumes in parallel. An unreachable server is an error, because it may hold data."""

    def inspect(member: Mapping[str, Any]) -> tuple[str, VolumeState]:
        with connect(Target.from_inputs(member["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
            return str(member["member"]), read_volume_state(server, member)

    with ThreadPoolExecutor(max_workers=len(members)) as pool:
        return dict(pool.map(inspect, members))


def _refuse_data(first: str, states: Mapping[str, VolumeState], permit: str) -> None:
    """Raise GaleraError if a volume holds data that does not stem from this permit."""
    mine = states[first]
    is_ours = permit in (mine.born, mine.made_by, mine.permit)
    foreign = {
        member: state
        for member, state in states.items()
        if not state.is_blank and not (is_ours and _belongs(member, state, first, mine))
    }
    if not foreign:
        return
    listed = "; ".join(f"{member}: {state.shown()}" for member, state in sorted(foreign.items()))
    message = (
        "the initial bootstrap is refused because a volume already holds data: if it is this cluster's,"
        f" restore the stack's state; if nobody needs it, remove the volume on that server; found {listed}"
    )
    raise GaleraError(message)


def _belongs(member: str, state: VolumeState, first: str, mine: VolumeState) -> bool:
    return member == first or (bool(state.history) and state.history == mine.history)


class _Bootstrap:
    """Waits for the first member to bootstrap, and reconnects if the SSH session breaks."""

    def __init__(self, first: Mapping[str, Any], permit: str, props: Mapping[str, Any]) -> None:
        self._first = first
        self._offer = BirthOffer(
            permit,
            props.get("init_scripts") or {},
            props.get("init_database"),
            props.get("declared_accounts") or (),
        )
        self._member, self._service = str(first["member"]), str(first.get("service") or first["member"])
        self._patience = Patience.of(props)
        self._stack = ExitStack()
        self._server: Session | None = None
        self._mountpoint = ""
        self._largest_size = 0

    def until_primary(self) -> str:
        """Return the cluster UUID, once the member has used the permit."""
        with self._stack:
            return self._patience.until(
                self._poll,
                who=self._member,
                gives_up=self._fail,
                passing=(ConnectionLostError, CommandTimedOutError, UnreachableError),
                let_go=self._disconnect,
                describe=self._progress_text,
            )

    def _disconnect(self) -> None:
        self._server = None
        self._stack.close()

    def _poll(self) -> str | NotYet:
        if self._server is None:
            target = Target.from_inputs(self._first["ssh"])
            self._server = self._stack.enter_context(connect(target, deadline_seconds=PATIENCE_SECONDS))
        if not self._mountpoint:
            self._mountpoint = self._place_permit(self._server)
        uuid = self._cluster_uuid(self._server) if self._mountpoint else ""
        return uuid or NotYet("")

    def _place_permit(self, server: Session) -> str:
        """Place the permit unless it is there or used. Returns the mountpoint, "" without a volume yet."""
        state, offer = read_volume_state(server, self._first), self._offer
        is_used = offer.permit in (state.made_by, state.born)
        is_there = (state.permit, state.offer) == (offer.permit, offer.digest)
        if state.mountpoint and not is_used and not is_there:
            offer.place(server, state.mountpoint, self._sent)
        return state.mountpoint

    def _sent(self, name: str, size: int) -> None:
        self._patience.track("sent", (name, size))
        if self._patience.is_time_to_report():
            message = f"{size_text(size // 1024)} of the init script {name} uploaded"
            self._patience.report(self._member, message)

    def _cluster_uuid(self, server: Session) -> str:
        """Return the cluster UUID once the member has recorded the end of this bootstrap, and "" before that.

        Raises GaleraError if the member has refused this offer; the refusal of an earlier one is ignored.
        """
        output = server.must(
            _BOOTSTRAP_RESULT.format(at=shlex.quote(self._mountpoint)),
            doing=("checking whether the initial bootstrap has finished"),
        )
        facts, _, reason = output.partition("\nrefused\n")
        seen = dict(line.split("=", 1) for line in facts.splitlines() if "=" in line)
        uuid = seen.get("uuid", "").strip()
        if seen.get("born") == self._offer.permit and uuid and uuid != NULL_UUID:
            return uuid
        if reason and seen.get("offer", "").split() == self._offer.text.split():
            raise GaleraError(self._refusal(reason))
        return ""

    def _refusal(self, reason: str) -> str:
        first, *rest = reason.strip().splitlines()
        shown = "".join(f"\n  {line}" for line in rest)
        return (
            f"{self._member} cannot bootstrap the cluster: {first}; fix that and run `galera-swarm up`"
            f" again, which resumes here{shown}"
        )

    def _progress_text(self, reason: str) -> str:
        """Return the member's last log line, or `reason` if its server is unreachable."""
        if self._server is None:
            return reason
        lines = last_words(self._server, self._service)
        try:
            self._track_volume(read_volume_state(self._server, self._first))
        except SshError as exc:
            return str(exc)
        return lines[0] if lines else "has not logged anything yet"

    def _track_volume(self, state: VolumeState) -> None:
        """Record the volume's state as progress.

        Only a new maximum size is progress: data that shrinks and grows again is a failed attempt.
        """
        self._largest_size = max(self._largest_size, state.kilobytes // _STEP_KILOBYTES)
        self._patience.track("volume", replace(state, kilobytes=self._largest_size))

    def _fail(self, reason: str) -> NoReturn:
        message = (
            f"{self._member} was permitted to bootstrap but is not Primary, and there was no progress for"
            f" {self._patience.seconds:.0f} s: read its log, then run `galera-swarm up` again"
        )
        if self._server is None:
            message += f" (last seen: {reason})"
        else:
            message += evidence(self._server, self._service)
        raise GaleraError(message)
