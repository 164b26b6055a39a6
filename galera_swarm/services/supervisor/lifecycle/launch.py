"""Prepares the data for an election's verdict, and returns the command that starts the server."""

import re
from collections.abc import Callable, Collection
from dataclasses import dataclass

from galera_swarm.services.supervisor import network, programs
from galera_swarm.services.supervisor.bootstrap.initial import InitialBootstrap
from galera_swarm.services.supervisor.data import gcache
from galera_swarm.services.supervisor.data.grastate import GRASTATE, write_grastate
from galera_swarm.services.supervisor.data.own_answer import OwnAnswer
from galera_swarm.services.supervisor.data.preparation import prepare_bootstrap, prepare_join
from galera_swarm.services.supervisor.data.recovery import Recovery
from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.member import NULL_UUID, Mark
from galera_swarm.services.supervisor.transfers.donor_choice import donor_list
from galera_swarm.services.supervisor.volume import READ_ONLY_TABLE


@dataclass(frozen=True)
class Start:
    """position: UUID:SEQNO, if the server starts from one."""

    command: list[str]
    position: str


@dataclass(frozen=True, kw_only=True)
class Launch:
    """version: the server's, without a suffix. resolve: returns the addresses of the members' shared name."""

    own: OwnAnswer
    recovery: Recovery
    bootstrap: InitialBootstrap
    version: str
    resolve: Callable[[], Collection[str]]
    tls_options: Callable[[], list[str]]

    def prepare(self, held: Round) -> Start | None:
        """Return None if the member must decide again. Raises OSError."""
        address = network.own_address(self.resolve(), [each["address"] for each in held.answers])
        if held.verdict.action == "join":
            return self._join(held, address)
        if held.verdict.action == "bootstrap":
            position = prepare_bootstrap(self.recovery, self.own.data, held)
            say(f"Bootstrapping from {position} as {address}")
        elif self.bootstrap.has_data() or self.bootstrap.create_data():
            position = self._prepare_new_cluster(address)
        else:
            return None
        self.own.history.oldest_to_record = -1
        return self._start(held, position, address, "--wsrep-cluster-address=gcomm://", "--wsrep-new-cluster")

    def _prepare_new_cluster(self, address: str) -> str:
        state, data = self.own.state, self.own.data
        state.activity = "bootstrapping"
        say(f"Bootstrapping the new cluster {self.own.settings.cluster} as {address}")
        if state.volume.has(GRASTATE):
            write_grastate(
                state.volume, data.uuid or NULL_UUID, -1 if data.seqno is None else data.seqno, is_safe=True
            )
        return data.position if data.kind == "position" else ""

    def _join(self, held: Round, address: str) -> Start | None:
        own = self.own
        peers = ",".join(each.address for each in held.standings if each.phase in ("primary", "joining"))
        if not peers.strip(","):  # Galera would bootstrap.
            say("Found no address of a Primary member; asking again")
            return None
        position = prepare_join(self.recovery, own.data, held)
        own.ballot.forget()
        say(f"Joining gcomm://{peers} as {address}, from {position or 'no position'}")
        # Our first view follows theirs, so older views that an IST replays must not be recorded.
        newest = max((each.view.seqno for each in held.primaries if each.view), default=-1)
        own.history.oldest_to_record = newest + 1 if newest >= 0 else -1
        donors = self.recovery.kept.wanted_donor() or donor_list(
            held.answers, own.series, own.settings.segment
        )
        options = (f"--wsrep-cluster-address=gcomm://{peers}", f"--wsrep-sst-donor={donors}")
        return self._start(held, position, address, *options)

    def _start(self, held: Round, position: str, address: str, *options: str) -> Start:
        state, flavor, action = self.own.state, self.recovery.flavor, held.verdict.action
        flavor.clear_transfer()
        if state.volume.read("server") != self.version:
            state.volume.write_durably("server", self.version)
        gcache.shorten_scan(state.volume, is_joining=action == "join")
        state.begin_run()
        state.first_answers = held.answers
        # The role may have missed the previous server's end, and must be claimed again.
        state.has_lost_quorum = state.has_reserved and self.own.settings.has_single_writer
        # Restored data (seqno 0) reaches all other members by SST.
        continues_history = action == "bootstrap" and self.own.data.seqno != 0
        command = flavor.server_command(
            *options,
            f"--wsrep-node-address={address}",
            *[f"--wsrep-start-position={position}"] * bool(position),
            *self._scheduler_options(),
            *self._read_only_options(held),
            *flavor.start_options(self.recovery.log, continues_history=continues_history),
            *self.tls_options(),
        )
        return Start(command, position)

    def _scheduler_options(self) -> list[str]:
        """The server starts with its event scheduler off, since its data may come from another member."""
        state, flavor = self.own.state, self.recovery.flavor
        setting, files = (
            flavor.scheduler_default,
            (path for path in flavor.paths.config.rglob("*") if path.is_file()),
        )
        if any(b"event" in path.read_bytes().lower() for path in files):
            # Only then is it worth asking the server, which knows every spelling.
            printed = programs.output_of(flavor.server_command("--verbose", "--help"))
            setting = [*re.findall(r"(?m)^event-scheduler +(\S+)", printed), "OFF"][0]
        state.scheduler, state.is_scheduler_new = setting, True
        return ["--event-scheduler=OFF"] * (setting == "ON")

    def _read_only_options(self, held: Round) -> list[str]:
        """A joiner gets a standby's table only with its IST or SST, so it relies on its peers' answers."""
        state = self.own.state
        if state.volume.has(READ_ONLY_TABLE) or any(each.get("read_only") == "yes" for each in held.answers):
            state.mark = Mark.STARTED
        return ["--read-only=ON"] * (state.mark is not None or self.own.settings.has_single_writer)
