"""Faults that leave a member alive: no memory, no file descriptors, no processes, and a disk that hangs.

Each fault is held by a shell in a session of its own, which undoes it when its input ends. So the fault also
ends when the run is killed. Each function returns once it has seen the fault take effect.
"""

import re
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.power_cut import WritesKeptError, data_filesystem
from tests.e2e.stack import await_condition
from tests.faults.soak.site import Server

_LONGEST_SECONDS = 900
_EFFECT_SECONDS = 60
#: Fewer than the files that a server never closes, so that the end of a session frees none.
_DESCRIPTORS = 12
_holders: list[tuple[Server, subprocess.Popen[str]]] = []


def _hold(server: Server, begin: str, end: str, **options: Any) -> None:
    script = (
        f"trap '' HUP INT PIPE TERM; {begin} && echo held && timeout -s KILL {_LONGEST_SECONDS} cat; {end}"
    )
    holder = subprocess.Popen(
        ["sh", "-c", script],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
        **options,
    )
    _holders.append((server, holder))
    assert holder.stdout
    assert holder.stdout.readline() == "held\n", f"`{begin}` failed for {server.name}"


def cure(server: Server) -> None:
    """End the server's faults. A frozen filesystem is thawed even if its holder was killed."""
    for entry in [entry for entry in _holders if entry[0] == server]:
        entry[1].communicate()
        _holders.remove(entry)
    with suppress(WritesKeptError, OSError), _data_disk(server) as directory:
        thaw = ["fsfreeze", "--unfreeze", f"/dev/fd/{directory}"]
        subprocess.run(thaw, pass_fds=[directory], capture_output=True, check=False)


@contextmanager
def _data_disk(server: Server) -> Iterator[int]:
    with data_filesystem(Docker(), checkout_layout(), server.guest_id) as (_, directory):
        yield directory


def hang_disk(server: Server) -> None:
    """Writes wait, and their threads cannot be killed. Unlike on a dead disk, reads go on."""
    with _data_disk(server) as directory:
        place = f"/dev/fd/{directory}"
        _hold(server, f"fsfreeze --freeze {place}", f"fsfreeze --unfreeze {place}", pass_fds=[directory])
        # Not in a thread: it could not be killed, and would keep the holder's input open.
        write = subprocess.Popen(["touch", place], pass_fds=[directory])
    threading.Thread(target=write.wait, daemon=True).start()
    time.sleep(1)
    assert write.returncode is None, f"the disk of {server.name} still takes writes"


def _cgroup(server: Server, pid: int, controller: str) -> Path:
    """Return the cgroup of the member's container, which is inside that of its sandbox server."""
    groups = dict(line.split(":", 2)[1:] for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines())
    group = Path(
        f"/sys/fs/cgroup/{controller}{groups[controller]}"
        if controller in groups
        else f"/sys/fs/cgroup{groups['']}"
    )
    assert server.container in str(group.parent), f"{group} is not inside {server.name}"
    return group


def _limit(server: Server, file: Path, *values: int) -> None:
    """Set each value in turn. The first must be accepted."""
    first, *others = (f"echo {value} >{file}" for value in values)
    begin = f"{first} && {{ {'; '.join([*others, ':'])}; }} 2>/dev/null"
    _hold(server, begin, f"{{ echo {file.read_text().strip()} >{file}; }} 2>/dev/null")


def _counter(file: Path, name: str) -> int:
    return int(re.findall(rf"^{name}:?\s+(\d+)", file.read_text(), re.MULTILINE)[0])


def limit_memory(server: Server, pid: int) -> None:
    """Leaves a few MiB for the programs' code. Cgroups v1 refuse a limit that they cannot reach."""
    group = _cgroup(server, pid, "memory")
    file = next(file for name in ("memory.max", "memory.limit_in_bytes") if (file := group / name).exists())
    statistics = group / "memory.stat"
    used = _counter(statistics, "(?:anon|rss)") + _counter(statistics, "shmem")
    faults = _counter(statistics, "pgmajfault")
    _limit(server, file, *(used + (more << 20) for more in (128, 64, 32, 24, 16, 12, 8)))
    await_condition(
        f"{server.name} to reread its programs",
        lambda: not is_running(pid) or _counter(statistics, "pgmajfault") >= faults + 100,
        _EFFECT_SECONDS,
    )


def limit_descriptors(server: Server, pid: int) -> None:
    """Without CAP_SYS_RESOURCE, only the server's own user may change its limit."""
    process = Path(f"/proc/{pid}")
    change, owner = f"prlimit --pid {pid} --nofile={{}}:".format, process.stat()
    restore = f"{change(_counter(process / 'limits', 'Max open files'))} 2>/dev/null"
    _hold(server, change(_DESCRIPTORS), restore, user=owner.st_uid, group=owner.st_gid)
    log = process / "root/dev/shm/galera-swarm/mariadbd.log"
    await_condition(
        f"{server.name} to lack a descriptor",
        lambda: not is_running(pid) or b"Too many open files" in log.read_bytes(),
        _EFFECT_SECONDS,
    )


def limit_processes(server: Server, pid: int) -> None:
    """The scripts cannot start a process, nor the server a thread, until the server has ended."""
    group = _cgroup(server, pid, "pids")
    refused = _counter(group / "pids.events", "max")
    _limit(server, group / "pids.max", _counter(Path(f"/proc/{pid}/status"), "Threads"))
    await_condition(
        f"{server.name} to refuse a process",
        lambda: _counter(group / "pids.events", "max") > refused,
        _EFFECT_SECONDS,
    )


def is_running(pid: int) -> bool:
    return Path(f"/proc/{pid}/root").exists()


def is_killed(pid: int) -> bool:
    """A killed process stays while a thread waits for the disk, and so does its signal."""
    try:
        pending = re.findall(r"^ShdPnd:\s+(\w+)", Path(f"/proc/{pid}/status").read_text(), re.MULTILINE)
    except OSError:
        return True
    return bool(int(pending[0], 16) >> (signal.SIGKILL - 1) & 1)
