"""When a member leaves because its disk hangs, with a fake /proc."""

from dataclasses import dataclass

import pytest

from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import UUID_A

EXAMINE = """
turn=0
advance() {
    echo "7 (mariadbd) $thread_state 1" >"$proc_dir/7/task/7/stat"
    echo "1 1 $((turn / wakes_every))" >"$proc_dir/7/task/7/schedstat"
    echo "8 1 sda1 $turn 0 0 0 $((turn / writes_every)) 0 0 0 0" >"$proc_dir/diskstats"
}
pause() { ((++turn < 30)) && advance; }
read_progress() { polled_seqno=10 flow=$own_flow backlog=3; }
sample_activity() { return 2; }
relax_flow_control() { :; }
query_all_peers() { printf "answer member=%s phase=primary view=galera-1,a,b $peer address=1\\n" a b; }
kill() { echo killed >"$run_dir/killed"; }
advance; examine_stall 10 || :
"""


@dataclass(frozen=True)
class FakeServer:
    """By default, a thread waits for a disk that only reads, and the other members go on."""

    own_flow: str = "mute"
    thread_state: str = "D"
    wakes_every: str = "999"
    writes_every: str = "999"
    peer: str = "applied=20 flow=free"
    galera_state: str = "synced"
    mount: str = "8:1 / {} rw - ext4 /dev/sda1 rw"


ZFS = "0:45 / {} rw - zfs tank/docker rw"
CASES = {
    "silent": (FakeServer(), True),
    "answers the poll, but not the sample": (FakeServer(own_flow="free"), True),
    "waits for a lock": (FakeServer(thread_state="S"), False),
    "a slow disk wakes the thread": (FakeServer(wakes_every="10"), False),
    "one long sync on a disk that writes": (FakeServer(writes_every="10"), False),
    "ZFS on a disk that writes": (FakeServer(writes_every="10", mount=ZFS), False),
    "ZFS on a disk that hangs": (FakeServer(mount=ZFS), True),
    "nobody is ahead": (FakeServer(peer="applied=10 flow=free"), False),
    "all disks hang": (FakeServer(peer="applied=20 flow=mute"), False),
    "a donor": (FakeServer(galera_state="donor"), False),
}


@pytest.mark.parametrize(("server", "is_killed"), CASES.values(), ids=CASES)
def test_only_a_hung_disk_costs_a_restart(shell: Shell, server: FakeServer, is_killed: bool) -> None:
    proc = shell.run_dir / "proc"
    for directory in ("7/task/7", "self"):
        (proc / directory).mkdir(parents=True)
    (proc / "self/mountinfo").write_text(f"1 1 {server.mount.format(shell.data)}\n")
    (shell.keep / "view").write_text(f"{UUID_A} 5 galera-1,a,b\n")
    files = {"phase": "joining", "status": f"{server.galera_state} yes u", "was_primary": "", "server_pid": 7}
    for name, text in files.items():
        (shell.run_dir / name).write_text(f"{text}\n")
    output = shell.run(EXAMINE, proc_dir=str(proc), **vars(server))
    assert (shell.run_dir / "killed").exists() == is_killed
    if is_killed:
        assert "[v1 stalled-disk]" in (shell.run_dir / "incident").read_text()
        assert "stalled-disk" not in output, "the container's log may block"
