"""A member without a server. Its files are real; its flavor and the free space are fakes."""

from collections.abc import Callable
from pathlib import Path

from galera_swarm.services.supervisor.bootstrap.initial import InitialBootstrap
from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.data.own_answer import OwnAnswer
from galera_swarm.services.supervisor.data.recovery import Recovery
from galera_swarm.services.supervisor.election.ballot import Ballot
from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.flavors.mariadb import MariaDb
from galera_swarm.services.supervisor.member import NULL_UUID, Answer
from galera_swarm.services.supervisor.settings import Paths, Settings
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import Volume

UUID_A = "aaaaaaaa-0000-11f0-8000-00000000000a"
UUID_B = "bbbbbbbb-0000-11f0-8000-00000000000b"
MARK = "galera-swarm-mark"
SETTINGS = Settings(cluster="test", member="galera-1", peers="peers")


def grastate(uuid: str, seqno: int | str, safe: int = 0) -> str:
    head = "# GALERA saved state\nversion: 2.1\n"
    return f"{head}uuid:    {uuid}\nseqno:   {seqno}\nsafe_to_bootstrap: {safe}\n"


ZERO, CRASHED = grastate(NULL_UUID, -1, 1), grastate(UUID_A, -1)


def recovered(uuid: str, seqno: int | str) -> str:
    return f"2026-11-21  3:38:45 0 [Note] WSREP: Recovered position: {uuid}:{seqno}\n"


def summary(data: Data) -> str:
    return f"{data.kind} {'-' if data.seqno is None else data.seqno} {data.flaw}"


def answer(number: int, phase: str = "primary", **more: str) -> Answer:
    own = {"member": f"galera-{number}", "address": f"10.0.0.{number}", "epoch": "0123456789abcdef"}
    return {**own, "phase": phase, "data": "position", "uuid": UUID_A, "seqno": "42", **more}


def round_of(action, *answers: Answer) -> Round:
    primaries = tuple(each["member"] for each in answers if each["phase"] == "primary")
    return Round(Verdict(action, "code", "reason", primaries=primaries), answers)


def paths_below(root: Path) -> Paths:
    names = ("data", "run", "secrets", "tls", "config", "program", "zones", "init_scripts")
    for name in (*names, "data/.galera-swarm"):
        (root / name).mkdir(exist_ok=True)
    for role, password in (("root", "p'q"), ("monitor", "m")):
        (root / "secrets" / f"galera_{role}_password").write_text(f"{password}\n")
    return Paths(socket=root / "mysqld.sock", **{name: root / name for name in names})


class FakeVolume(Volume):
    free_kib, total_kib = 500_000, 1_000_000

    def space_kib(self) -> tuple[int, int]:
        return self.free_kib, self.total_kib


class FakeFlavor(MariaDb):
    """Its crash recovery calls `on_recovery` and prints `log`. Its installation calls `on_install`."""

    def __init__(self, paths: Paths) -> None:
        super().__init__(SETTINGS, paths, "10.11.19")
        self.log, self.recoveries = "", 0
        self.on_recovery: Callable[[], object] = lambda: None
        self.on_install: Callable[[], object] = lambda: None

    def recover(self) -> str:
        self.recoveries += 1
        self.on_recovery()
        return self.log

    def time_zone_statements(self) -> str:
        return ""

    def install_data(self, directory: Path, statements: str) -> None:
        (directory / "ibdata1").touch()
        self.on_install()


class IdleMember:
    """galera-1. flavor: a real one, whose paths are below `root` too."""

    def __init__(self, root: Path, flavor: Flavor | None = None) -> None:
        self.flavor = flavor or FakeFlavor(paths_below(root))
        self.paths = self.flavor.paths
        self.volume = FakeVolume(self.paths.data)
        self.data, self.keep = self.volume.data, self.volume.keep
        self.state = State("galera-1", self.volume, self.paths.log)
        self.history, self.kept = History(self.volume), KeptData(self.volume)
        self.recovery = Recovery(self.state, self.history, self.kept, self.flavor)
        self.own = OwnAnswer(
            SETTINGS,
            self.state,
            self.history,
            Ballot(self.state, self.history.widen_view),
            self.flavor.series,
        )
        self.bootstrap = InitialBootstrap(self.state, self.flavor)

    def put(self, files: dict[str, str]) -> None:
        """Write files below the data directory."""
        for name, text in files.items():
            (self.data / name).parent.mkdir(parents=True, exist_ok=True)
            (self.data / name).write_text(text)

    def with_data(self, saved: str | None = None) -> None:
        (self.data / "mysql").mkdir(exist_ok=True)
        self.put({"ibdata1": ""} | ({} if saved is None else {"grastate.dat": saved}))

    def find(self) -> Data:
        return self.recovery.find_data()
