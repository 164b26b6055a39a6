"""Stand-ins for the parts of a supervisor that run programs, speak SQL or list directories."""

from types import SimpleNamespace
from typing import TYPE_CHECKING, override

from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.data.recovery import Recovery
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.volume import MARK
from tests.unit.services.supervisor.recovery_simulation.fake_galera import CLUSTER

if TYPE_CHECKING:
    from tests.unit.services.supervisor.recovery_simulation.supervisor import Supervisor


def _nothing(*_: object) -> None:
    pass


FAKE_SETTINGS = SimpleNamespace(absent="", segment="", has_single_writer=True)
FAKE_CLAIMS = SimpleNamespace(claim_join=_nothing, claim_bootstrap=_nothing)
#: The cluster has been created before the history begins.
FAKE_BOOTSTRAP = SimpleNamespace(place_data=_nothing, load_permit=_nothing, finish=_nothing)
FAKE_FLAVOR = SimpleNamespace(
    clear_transfer=_nothing,
    server_command=lambda *options: list(options),
    start_options=lambda log, continues_history: [],
    scheduler_default="OFF",
    paths=SimpleNamespace(config=SimpleNamespace(rglob=lambda pattern: [])),
)


class FakeKeptData(KeptData):
    @override
    def _records(self, with_entry: str = "") -> list[str]:
        return []


class FakeRecovery(Recovery):
    @override
    def find_data(self) -> Data:
        volume = self.state.volume
        if volume.entries is None or volume.read(MARK) == "discarded":
            return Data(kind="null" if volume.files else "none")
        return Data(kind="position", uuid=CLUSTER, seqno=len(volume.entries))


class FakeSql:
    """The methods of `Server` that the writer role calls. No client keeps a session."""

    stay_read_only = allow_local_reads = close_read_only_sessions = kill_cut_sessions = _nothing
    has_local_readers = _nothing

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor

    def catch_up(self, *, or_refused: bool) -> bool:
        server = self._supervisor.server
        return bool(server and server.is_synced and self._supervisor.machine.galera.can_replicate(server))

    def accept_writes(self) -> bool:
        if server := self._supervisor.server:
            server.is_read_only = False
            self._supervisor.machine.galera.write()
        return bool(server)

    def refuse_writes(self) -> bool:
        if server := self._supervisor.server:
            server.is_read_only = True
        return True
