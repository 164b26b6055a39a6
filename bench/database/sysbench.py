"""sysbench in a container of its own, from Debian's packages: the machine needs nothing but Docker."""

import os
import re
import secrets
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from sandbox.nodes.base_system import BaseSystems
from sandbox.nodes.docker_cli import Docker
from sandbox.nodes.errors import HostError
from sandbox.nodes.image_sources import BOOKWORM
from sandbox.nodes.layout import checkout_layout
from sandbox.nodes.progress import Progress
from tests.e2e.galera_service.members import docker

IMAGE = "galera-swarm-sysbench"
CLIENTS = 8
#: Small enough for the buffer pool: what is measured is the way of a transaction, not the disk's way to read.
TABLES, ROWS = 1, 10000
SECONDS = 4
#: Few enough that no port is used up, which the kernel keeps for a minute after each.
CONNECTIONS = 2000
#: Until caches are warm and the log has its size.
WARM_SECONDS = 4
LONGEST_SECONDS = 300
ACCOUNT = "galera_bench"
_WRITES = "oltp_write_only"
_RUN = ("docker", "run", "--rm", "--interactive", "--network=host")
_RATE = re.compile(r"^\s*transactions:\s+\d+\s+\(([0-9.]+) per sec\.\)$", re.MULTILINE)


class SysbenchError(RuntimeError):
    """sysbench cannot be had, or did not measure."""


@dataclass(frozen=True)
class Door:
    """Where clients reach the database, and the account that `account` made there.

    certificates: a directory with what a client with TLS has: `cacert.pem`, `client-cert.pem` and
        `client-key.pem`, the names that sysbench looks for where it runs. None for clear text.
    rows: of each table.
    """

    host: str
    port: int
    password: str
    certificates: Path | None = None
    tables: int = TABLES
    rows: int = ROWS


def build(image: str = IMAGE, context: Path = Path(__file__).parent) -> None:
    """Have a client's image on this machine, by this machine's way to Debian's packages. Raises
    SysbenchError.
    """
    layout = checkout_layout()
    layout.state.mkdir(exist_ok=True)
    try:
        base, proxies = BaseSystems(Docker(), layout, Progress()).ensure(BOOKWORM)
    except HostError as exc:
        raise SysbenchError(str(exc)) from exc
    command = ["docker", "build", "--quiet", "--network=host", f"--tag={image}", f"--build-arg=BASE={base}"]
    command += [*(f"--build-arg={name}" for name in proxies), str(context)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=os.environ | proxies)
    if done.returncode != 0:
        last = (done.stderr.strip().splitlines() or ["nothing"])[-1]
        message = (
            f"the image {image} cannot be built from Debian's packages: docker said '{last}'; "
            "check the way there, and this machine's apt sources"
        )
        raise SysbenchError(message)


@contextmanager
def account(ask: Callable[[str], object], host: str, port: int) -> Iterator[Door]:
    """A database with an account of its own for the client. ask: says a statement as root."""
    password = secrets.token_hex(16)
    ask(f"CREATE DATABASE {ACCOUNT}")
    try:
        ask(f"CREATE USER {ACCOUNT}@'%' IDENTIFIED BY '{password}'")
        ask(f"GRANT ALL ON {ACCOUNT}.* TO {ACCOUNT}@'%'")
        yield Door(host, port, password)
    finally:
        ask(f"DROP USER IF EXISTS {ACCOUNT}@'%'")
        ask(f"DROP DATABASE {ACCOUNT}")


def make_tables(door: Door) -> None:
    """What the other functions work on."""
    _sysbench(door, "prepare")


def prepare(door: Door) -> None:
    """Make the tables, and have the server warm."""
    make_tables(door)
    _sysbench(door, "run", WARM_SECONDS)


def writing_transactions(door: Door) -> float:
    """How many a second, for all clients together. Each changes two rows, deletes one and inserts one."""
    return rate(_sysbench(door, "run", SECONDS))


def write_for(door: Door, seconds: int, pace: int = 0) -> float:
    """The same for that long, which has to be less than LONGEST_SECONDS. pace: transactions a second."""
    return rate(_sysbench(door, "run", seconds, pace=pace))


def reading_transactions(door: Door) -> float:
    """The same of those that read alone: ten rows by their keys, and four ranges of a hundred."""
    return rate(_sysbench(door, "run", SECONDS, "oltp_read_only"))


def connections(door: Door) -> float:
    """The same of clients that connect anew for each question."""
    return rate(_sysbench(door, "run", 0, "/connect.lua", events=CONNECTIONS))


def rate(report: str) -> float:
    """Transactions a second of sysbench's report. Raises SysbenchError."""
    found = _RATE.search(report)
    if found is None:
        message = f"sysbench reports no transactions:\n{report}"
        raise SysbenchError(message)
    return float(found[1])


@contextmanager
def writing(door: Door) -> Iterator[int]:
    """Clients that write as long as the block lasts; tells their process. Raises SysbenchError if they have
    ended before.
    """
    name = f"{IMAGE}-{secrets.token_hex(3)}"
    arguments, options = _call(door, "run", LONGEST_SECONDS)
    with subprocess.Popen(
        [*_RUN, f"--name={name}", *arguments],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as clients:
        try:
            with suppress(subprocess.TimeoutExpired):  # only to give and close the standard input
                clients.communicate(options, timeout=0.2)
            while not (pid := _process_of(name)) and clients.poll() is None:
                time.sleep(0.05)  # docker tells nobody when the container has begun
            if pid:
                yield pid
            lasted = bool(pid and _process_of(name))
        finally:
            docker("rm", "--force", name, check=False)
        if not lasted:
            message = f"sysbench run at {door.host}:{door.port} failed:\n{clients.communicate()[0]}"
            raise SysbenchError(message)


def _process_of(container: str) -> int:
    """0 if it does not run."""
    return int(docker("inspect", "--format={{.State.Pid}}", container, check=False) or 0)


def _sysbench(
    door: Door, command: str, seconds: int = 0, work: str = _WRITES, events: int = 0, pace: int = 0
) -> str:
    arguments, options = _call(door, command, seconds, work, events)
    done = subprocess.run(
        [*_RUN, *arguments],
        input=f"{options}rate={pace}\n",
        capture_output=True,
        text=True,
        timeout=LONGEST_SECONDS,
        check=False,
    )
    if done.returncode != 0:
        message = f"sysbench {command} at {door.host}:{door.port} failed:\n{done.stdout}{done.stderr}"
        raise SysbenchError(message)
    return done.stdout


def _call(
    door: Door, command: str, seconds: int, work: str = _WRITES, events: int = 0
) -> tuple[list[str], str]:
    """Arguments for docker, and the standard input. The password comes by that: a command line or an
    environment could be read by others.
    """
    options = {
        "mysql-host": door.host,
        "mysql-port": door.port,
        "mysql-user": ACCOUNT,
        "mysql-password": door.password,
        "mysql-db": ACCOUNT,
        "threads": CLIENTS,
        "time": seconds,
        "events": events,
        "rand-type": "uniform",
    }
    place = []
    if door.certificates:
        options["mysql-ssl"] = "on"
        place = [f"--volume={door.certificates}:/certificates:ro", "--workdir=/certificates"]
    # sysbench ignores a script's own options in the file.
    size = [f"--tables={door.tables}", f"--table-size={door.rows}"] if work.startswith("oltp") else []
    arguments = [*place, IMAGE, "--config-file=/dev/stdin", work, *size, command]
    return arguments, "".join(f"{name}={value}\n" for name, value in options.items())
