"""Fakes of the cluster, the notebook and the repository, as an agent uses them."""

import itertools
import json
import os
import re
import shutil
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any, cast

import pytest

from galera_swarm.services.agent_common.gtid import Gtid
from galera_swarm.services.backup.backup_agent import system
from galera_swarm.services.backup.backup_agent.agent import Agent
from galera_swarm.services.backup.backup_agent.catalogue import Catalogue, read_catalogue
from galera_swarm.services.backup.backup_agent.config import Config
from galera_swarm.services.backup.backup_agent.notebook import TakenError
from galera_swarm.services.backup.backup_agent.schedule import Note, Notes, Standing
from galera_swarm.services.backup.backup_agent.sql import SqlError
from tests.unit.services.backup import made

_TICKS = itertools.count()
_ROW = re.compile(r"REPLACE INTO \S+ VALUES \('(\w+)', _utf8mb4 X'(\w*)', (\d+), _utf8mb4 X'(\w*)'\)")


class FakeClock:
    """The agent's wall clock."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now = 1_800_000_000
        clock = type("Time", (), {**vars(system.time), "time": lambda: self.now})
        monkeypatch.setattr(system, "time", clock)


@dataclass
class FakeMember:
    """A member that numbers every cluster write, and keeps binary log files in its volume."""

    world: World
    name: str
    joined: int
    number: int = 100
    state: int = 4
    started: int = 1_700_000_000
    files: list[tuple[str, str, list[str]]] = field(default_factory=list)
    logged: dict[tuple[int, int], Gtid] = field(default_factory=dict)
    """The last transaction of each domain and server in its files, the newest last."""
    contents: dict[str, bytes] = field(default_factory=dict)
    seqno: int = 100
    ddl: int = 0
    ahead: int = 0
    is_followed: bool = False
    purged: int = 0
    """How many of its files are gone."""

    @cached_property
    def volume(self) -> Path:
        return self.world.root / self.name

    def rotate(self) -> None:
        self.files.append((f"log.{len(self.files) + 1:06}", self.state_of_log, []))
        self._flush()

    @property
    def state_of_log(self) -> str:
        return ",".join(map(str, self.logged.values()))

    def commit(self, number: int, rows: bytes = b"rows", *, logs: bool = True) -> None:
        self.number, self.contents[f"1-1-{number}"] = number, rows
        if logs:
            self.log(Gtid(1, 1, number))
        else:
            self.seqno += 1

    def log(self, gtid: Gtid) -> None:
        self.seqno += 1
        self.logged.pop((gtid.domain, gtid.server), None)
        self.logged[gtid.domain, gtid.server] = gtid
        self.files[-1][2].append(str(gtid))
        self._flush()

    def receive_data(self, *listed: Gtid) -> None:
        """Simulates an SST: the log starts again, and lists only the cluster's domain."""
        self.files.clear()
        self.seqno += 2
        self.logged = {(gtid.domain, gtid.server): gtid for gtid in (*listed, Gtid(1, 1, self.number))}
        self.rotate()

    def _flush(self) -> None:
        name, before, gtids = self.files[-1]
        logged = (made.transaction(gtid, self.contents.get(gtid, b"rows")) for gtid in gtids)
        (file := self.volume / name).write_bytes(made.log(before, logged))
        os.utime(file, ns=(0, system.now() * 10**9 + next(_TICKS)))

    def is_synced(self) -> bool:
        return self.state == 4

    def serves(self) -> bool:
        return self.state in (2, 4)

    def status(self, name: str) -> str:
        return str(
            {
                "Uptime": system.now() - self.started,
                "wsrep_last_committed": self.seqno,
                "wsrep_local_state": self.state,
            }.get(name, "Synced")
        )

    def value(self, statements: str, seconds: float = 0) -> str:
        self.query(statements)
        if name := re.search(r"BINLOG_GTID_POS\(_utf8mb4 X'(\w+)'", statements):
            return next(
                before for file_name, before, _ in self.files if file_name.encode().hex() == name[1].lower()
            )
        if "Binlog Dump" in statements:
            return str(int(self.is_followed))
        if "galera_swarm_replication" in statements:
            return self.world.replication_phase
        if "@@relay_log" in statements:
            return str(int(bool(self.world.replication_phase)))
        answers = {
            "last_gtid": f"1-1-{self.number}",
            "gtid_binlog_pos": self.state_of_log,
            "version": "11.8.9-MariaDB",
            "log_bin_basename": f"{self.volume}/log",
        }
        return answers[statements.rpartition("@@")[2]]

    def download_log(self, name: str, directory: Path, offset: int = 0) -> list[Path]:
        return [Path(shutil.copy(self.volume / name, directory))]

    def query(self, statements: str, seconds: float = 0) -> list[list[str]]:
        if not self.state:
            message = f"{self.name} is silent"
            raise SqlError(message)
        if "@@wsrep_gtid_domain_id" in statements:
            return [["1", "2"]]
        if "information_schema.tables" in statements:
            return self.world.tables
        if statements.startswith("SHOW TABLES FROM mysql"):
            return [["galera_swarm_read_only"]] * self.world.is_read_only
        if "MASTER STATUS" in statements:
            return [[self.files[-1][0], "4"]]
        if "FLUSH" in statements:
            self.rotate()
        if kept := re.fullmatch(r"PURGE BINARY LOGS TO 'log.(\d+)'", statements):
            self.purged = int(kept[1]) - 1
            system.remove(*(self.volume / name for name, _, _ in self.files[: self.purged]))
        if "SHOW BINARY LOGS" in statements:
            return [[name, "1"] for name, _, _ in self.files[self.purged :]]
        if "REPLACE" in statements or "UPDATE" in statements:
            self.world.replicate(self, statements)
        return [[str(self.ddl)]] if "WSREP_REPLICATED" in statements else []


@dataclass
class FakeCluster:
    own: FakeMember

    def others(self) -> list[FakeMember]:
        return [member for member in self.own.world.members if member is not self.own]

    def everybody(self) -> list[FakeMember]:
        return [*self.others(), self.own]

    def anywhere(self, statements: str, only: Callable[[Any], bool] | None = None) -> list[list[str]]:
        for member in filter(only, self.everybody()):
            return member.query(statements)
        message = "no member takes SQL"
        raise SqlError(message)

    def standings(self, seconds: float = 0) -> list[Standing]:
        return [
            Standing(
                member.name,
                f"{member.joined:08x}-c6f2-11f0-9d6e",
                member.state,
                member.ahead - self.own.ahead,
            )
            for member in self.everybody()
        ]


@dataclass
class FakeNotebook:
    """A notebook whose writes are not transactions, so that tests can count the others."""

    rows: Notes
    member: str = "galera-1"

    def read(self) -> Notes:
        return Notes(self.rows)

    def write(self, what: str, text: str = "", *, instead_of: str = "") -> None:
        self.rows[what] = Note(self.member, system.now(), text)
        self.delete(instead_of)

    def redate(self, *keys: str) -> None:
        self.rows.update({key: self.rows[key]._replace(at=system.now()) for key in keys if key in self.rows})

    def cluster_uuid(self) -> str:
        return "ours"

    def delete(self, *keys: str) -> None:
        for key in keys:
            self.rows.pop(key, None)

    @contextmanager
    def claim(self, what: str, *, needed: bool = True) -> Iterator[Callable[[], bool]]:
        if what in self.rows and needed:
            raise TakenError(self.rows[what].member)
        yield lambda: True


@dataclass
class FakeRepository:
    snapshots: list[dict[str, object]] = field(default_factory=list)
    commands: list[tuple[str, ...]] = field(default_factory=list)
    files: dict[str, list[bytes]] = field(default_factory=dict)
    pruned: Iterator[str] = field(default_factory=lambda: iter(()))

    def add(self, *tags: str) -> str:
        identity = f"{len(self.commands):08x}"
        self.commands.append(("backup", *tags))
        self.snapshots.append(made.snapshot(identity, *tags))
        return identity

    def catalogue(self, wanted: str = "-") -> Catalogue:
        return read_catalogue(json.dumps(self.snapshots))

    def open(self) -> Catalogue:
        return self.catalogue()

    owned = catalogue

    def create_directory(self) -> None:
        pass

    def save_files(self, files: Sequence[Path], tags: Sequence[str], parent: str, errors: Path) -> str:
        assert files
        contents, identity = [path.read_bytes() for path in files], self.add(*tags)
        self.files[identity] = contents
        return identity

    def unblocked(self, attempt: Callable[[], object]) -> object:
        return attempt()

    def save_text(self, name: str, text: str, tags: Sequence[str]) -> None:
        self.add(*tags)

    def exclusively(self, *words: str, seconds: float = 0) -> str:
        self.commands.append(words)
        self.snapshots = [snapshot for snapshot in self.snapshots if snapshot["id"] not in words]
        return next(self.pruned, "") if words[0] == "prune" else ""


class World:
    """Three members, the third the youngest. passes_numbers: whether the others learn a session's number."""

    def __init__(self, root: Path) -> None:
        self.root, self.passes_numbers, self.jumps = root, True, list[int]()
        self.notes = Notes(born=Note("galera-1", 1), line=Note("galera-1", 1, "first"))
        self.tables: list[list[str]] = []
        self.is_read_only, self.replication_phase = False, ""
        self.repository, self.writers = FakeRepository(), set[str]()
        self.members = [FakeMember(self, f"galera-{n}", joined=n) for n in (1, 2, 3)]
        for member in self.members:
            for directory in (".galera-swarm", "spool"):
                (member.volume / directory).mkdir(parents=True)
            member.logged[1, 1] = Gtid(1, 1, member.number - 1)
            member.rotate()
            member.commit(member.number)

    def commit(self, count: int = 1) -> None:
        for _ in range(count):
            for member in self.members:
                member.commit(member.number + 1)

    def replicate(self, origin: FakeMember, statements: str) -> None:
        jump = [int(number) for number in re.findall(r"wsrep_gtid_seq_no = (\d+)", statements)]
        self.jumps += jump
        self.writers.add(origin.name)
        for member in self.members:
            member.commit(
                max([member.number + 1, *(jump if self.passes_numbers or member is origin else ())]),
                b"".join(bytes.fromhex(row[3]) for row in _ROW.findall(statements)),
            )
        if line := re.search(r"at = (\d+), note = '(\w+)'", statements):
            self.notes["line"] = Note(origin.name, int(line[1]), line[2])
        if "DELETE" in statements:
            self.notes.pop("apart", None)
        for what, member, at, text in _ROW.findall(statements):
            self.notes[what] = Note(bytes.fromhex(member).decode(), int(at), bytes.fromhex(text).decode())

    def agent(self, n: int) -> Agent:
        member = self.members[n - 1]
        return Agent(
            config=config(member.volume, member.name),
            cluster=cast("Any", FakeCluster(member)),
            notebook=cast("Any", FakeNotebook(self.notes, member.name)),
            repository=cast("Any", self.repository),
        )


def config(volume: Path, member: str = "galera-1", **more: Any) -> Config:
    """Return a Config with all its paths in one directory."""
    (volume / "spool").mkdir(exist_ok=True)
    (volume / ".galera-swarm").mkdir(exist_ok=True)
    places: dict[str, Any] = {"data_dir": volume, "spool": volume / "spool", "secrets_dir": volume / "spool"}
    return Config(member=member, member_host=member, cluster="t", peers="peers", **places, **more)
