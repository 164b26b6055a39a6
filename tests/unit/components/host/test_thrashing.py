"""Tests which database servers the watch on a server kills, with a fake /proc and a fake `kill`."""

from dataclasses import dataclass
from pathlib import Path

import pytest

from components.host import priority
from tests.unit.components.host.bash import run_functions

SILENT = "no answer over SQL"


@dataclass(frozen=True, kw_only=True)
class FakeServer:
    """A server between two samples; by default it thrashes. Sizes are in KiB."""

    samples: int = 12
    faults: int = 10
    poll: str = SILENT
    """The result of each poll; empty if the member's supervisor no longer runs."""
    has_joined: bool = True
    written: int = 1
    streamed: int = 0
    """By mariadb-backup in the same container."""
    swapped: int = 0
    phase: str = "joining"
    steps_down: bool = False
    memory_short: str | None = "yes"


CASES = {
    "thrashing": (FakeServer(), True),
    "thrashing with starved scripts": (FakeServer(poll=""), True),
    "thrashing for a short time": (FakeServer(samples=10), False),
    "thrashing in an earlier release": (FakeServer(memory_short=None), True),
    "thrashing before the guard has noticed": (FakeServer(memory_short="", poll=""), True),
    "too busy for polls, with memory to spare": (FakeServer(memory_short="", swapped=400, samples=60), False),
    "paging, and answering": (FakeServer(poll="Synced"), False),
    "paging, and answering without quorum": (FakeServer(poll="cluster status non-Primary"), False),
    "silent for lack of CPU": (FakeServer(faults=1, samples=60), False),
    "frozen": (FakeServer(faults=0, poll="", samples=60), False),
    "in crash recovery, or receiving an SST": (FakeServer(has_joined=False), False),
    "a slow shutdown": (FakeServer(written=200, samples=60), False),
    "thrashing with swap": (FakeServer(swapped=9000), True),
    "thrashing in a shutdown, without swap": (FakeServer(phase="stopping"), True),
    "a shutdown that reads from swap": (FakeServer(phase="stopping", swapped=9000, samples=60), False),
    "the same before an election": (FakeServer(steps_down=True, swapped=9000, samples=60), False),
    "a slow donor": (FakeServer(streamed=200, samples=60), False),
}


@pytest.mark.parametrize(("server", "is_killed"), CASES.values(), ids=CASES)
def test_only_a_thrashing_server_is_killed(server: FakeServer, is_killed: bool, tmp_path: Path) -> None:
    for pid, name in ((7, "mariadbd"), (8, "mariadb-backup"), (9, "mariadb-backup")):
        (tmp_path / f"{pid}/ns").mkdir(parents=True)
        (tmp_path / f"{pid}/comm").write_text(f"{name}\n")
    for pid in (7, 9):  # the latter works in another container
        (tmp_path / f"{pid}/ns/pid").touch()
    (tmp_path / "8/ns/pid").symlink_to(tmp_path / "7/ns/pid")
    for pid in (8, 9):
        (tmp_path / f"{pid}/root").symlink_to(tmp_path / "7/root")
    notes = tmp_path / "7/root/dev/shm/galera-swarm"
    notes.mkdir(parents=True)
    (notes / "serves").write_text("0 yes Synced\n")
    (notes / "phase").write_text(f"{server.phase}\n")
    (tmp_path / "7/status").write_text(f"RssAnon:\t  5000 kB\nVmSwap:\t  {server.swapped} kB\n")
    if server.memory_short is not None:
        (notes / "memory_short").write_text(server.memory_short)
    if server.steps_down:
        (notes / "step_down").touch()
    if server.has_joined:
        (notes / "was_primary").touch()
    done = run_functions(
        tmp_path,
        files=[],
        overrides=priority.program().rpartition("\ncase ")[0],
        values={"poll": server.poll},
        call=f"""set +e; proc_dir=$room; declare -A watched=(); kill() {{ echo "$*"; }}
            for ((n = 1; n <= {server.samples}; n++)); do
                echo "7 (mariadbd) D 1 7 7 0 -1 0 $((n * 9999)) 0 $((n * {server.faults})) 0" >7/stat
                printf '%s\\n' "read_bytes: $((n << 30))" "write_bytes: $((n * {server.written} << 10))" >7/io
                echo "wchar: $((n * {server.streamed} << 10))" >8/io
                echo "wchar: $((n << 30))" >9/io
                [[ -z $poll ]] || echo "$n no $poll" >{notes}/serves
                sample_servers
            done""",
    )
    assert done.stdout == "-KILL 7\n" * is_killed, done.stderr
