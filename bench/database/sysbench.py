"""sysbench in a container of its own, from Debian's packages: the machine needs nothing but Docker."""

import os
import re
import secrets
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.sandbox.nodes.base_system import BaseSystems
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.image_sources import BOOKWORM, Release
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.progress import Progress
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.members import docker

IMAGE = "galera-swarm-sysbench"
CLIENTS = 8
#: Small enough for the buffer pool, since the aim is to measure commits, not disk reads.
TABLES, ROWS = 1, 10000
SECONDS = 4
#: Few enough not to run out of ports, which the kernel holds for a minute after each connection.
CONNECTIONS = 2000
#: Until caches are warm and the log has its size.
WARM_SECONDS = 4
LONGEST_SECONDS = 300
ACCOUNT = "galera_bench"
_WRITES = "oltp_write_only"
_RUN = ("docker", "run", "--rm", "--interactive", "--network=host")
_RATE = re.compile(r"^\s*transactions:\s+\d+\s+\(([0-9.]+) per sec\.\)$", re.MULTILINE)


class SysbenchError(RuntimeError):
    """sysbench cannot be built, or produced no measurement."""


@dataclass(frozen=True)
class Access:
    """Where clients reach the database, and the password of the account that `account` created there.

    certificates: a directory with a TLS client's `cacert.pem`, `client-cert.pem` and `client-key.pem`, which
    sysbench looks for in its working directory. None for plain text. rows: per table.
    """

    host: str
    port: int
    password: str
    certificates: Path | None = None
    tables: int = TABLES
    rows: int = ROWS


def build(image: str = IMAGE, context: Path = Path(__file__).parent, release: Release = BOOKWORM) -> None:
    """Builds a client's image, with this machine's apt sources and proxies. Raises SysbenchError."""
    layout = checkout_layout()
    layout.state.mkdir(exist_ok=True)
    try:
        base, proxies = BaseSystems(Docker(), layout, Progress()).ensure(release)
    except HostError as exc:
        raise SysbenchError(str(exc)) from exc
    command = ["docker", "build", "--quiet", "--network=host", f"--tag={image}", f"--build-arg=BASE={base}"]
    command += [*(f"--build-arg={name}" for name in proxies), str(context)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=os.environ | proxies)
    if done.returncode != 0:
        last = (done.stderr.strip().splitlines() or ["nothing"])[-1]
        message = (
            f"the image {image} cannot be built from Debian's packages: docker printed '{last}'; "
            "check the way there, and this machine's apt sources"
        )
        raise SysbenchError(message)


@contextmanager
def account(run_sql: Callable[[str], object], host: str, port: int) -> Iterator[Access]:
    """Create a temporary database and account for the client. `run_sql` runs a statement as root."""
    password = secrets.token_hex(16)
    run_sql(f"CREATE DATABASE {ACCOUNT}")
    try:
        run_sql(f"CREATE USER {ACCOUNT}@'%' IDENTIFIED BY '{password}'")
        run_sql(f"GRANT ALL ON {ACCOUNT}.* TO {ACCOUNT}@'%'")
        yield Access(host, port, password)
    finally:
        run_sql(f"DROP USER IF EXISTS {ACCOUNT}@'%'")
        run_sql(f"DROP DATABASE {ACCOUNT}")


def writer_account(balancers: Balancers) -> AbstractContextManager[Access]:
    """Return an `account` on the writer port of a cluster's only load balancer."""
    (front,) = balancers.endpoints
    return account(lambda statement: balancers.members.sql(1, statement), front.host, front.port)


def make_tables(access: Access) -> None:
    """Creates the tables that the workloads use."""
    _sysbench(access, "prepare")


def prepare(access: Access) -> None:
    """Creates the tables, and warms the server up."""
    make_tables(access)
    _sysbench(access, "run", WARM_SECONDS)


def writing_transactions(access: Access) -> float:
    """Return the write transactions per second of all clients.

    Each changes two rows, deletes one and inserts one.
    """
    return rate(_sysbench(access, "run", SECONDS))


def write_for(access: Access, seconds: int, pace: int = 0) -> float:
    """Run the same workload for `seconds`, which must be below LONGEST_SECONDS.

    `pace` is in transactions per second.
    """
    return rate(_sysbench(access, "run", seconds, pace=pace))


def reading_transactions(access: Access) -> float:
    """Return the read-only transactions per second: ten rows by their keys, and four ranges of a hundred."""
    return rate(_sysbench(access, "run", SECONDS, "oltp_read_only"))


def connections(access: Access) -> float:
    """Return the queries per second of clients that reconnect for each."""
    return rate(_sysbench(access, "run", 0, "/connect.lua", events=CONNECTIONS))


def rate(report: str) -> float:
    """Return the transactions per second in sysbench's report. Raises SysbenchError."""
    found = _RATE.search(report)
    if found is None:
        message = f"sysbench reports no transactions:\n{report}"
        raise SysbenchError(message)
    return float(found[1])


@contextmanager
def running(access: Access, work: str = _WRITES, clients: int = CLIENTS) -> Iterator[int]:
    """Runs clients for the block, and yields their PID. Raises SysbenchError if they exit early."""
    name = f"{IMAGE}-{secrets.token_hex(3)}"
    arguments, options = _call(access, "run", LONGEST_SECONDS, work, clients=clients)
    with subprocess.Popen(
        [*_RUN, f"--name={name}", *arguments],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as process:
        try:
            with suppress(subprocess.TimeoutExpired):  # only to write and close stdin
                process.communicate(options, timeout=0.2)
            while not (pid := _process_of(name)) and process.poll() is None:
                time.sleep(0.05)  # docker does not signal the container's start
            if pid:
                yield pid
            lasted = bool(pid and _process_of(name))
        finally:
            docker("rm", "--force", name, check=False)
        if not lasted:
            message = f"sysbench run at {access.host}:{access.port} failed:\n{process.communicate()[0]}"
            raise SysbenchError(message)


def _process_of(container: str) -> int:
    """Return the PID of the container's main process; 0 if it does not run."""
    return int(docker("inspect", "--format={{.State.Pid}}", container, check=False) or 0)


def _sysbench(
    access: Access, command: str, seconds: int = 0, work: str = _WRITES, events: int = 0, pace: int = 0
) -> str:
    arguments, options = _call(access, command, seconds, work, events)
    done = subprocess.run(
        [*_RUN, *arguments],
        input=f"{options}rate={pace}\n",
        capture_output=True,
        text=True,
        timeout=LONGEST_SECONDS,
        check=False,
    )
    if done.returncode != 0:
        message = f"sysbench {command} at {access.host}:{access.port} failed:\n{done.stdout}{done.stderr}"
        raise SysbenchError(message)
    return done.stdout


def _call(
    access: Access, command: str, seconds: int, work: str, events: int = 0, clients: int = CLIENTS
) -> tuple[list[str], str]:
    """Return docker's arguments and stdin. The password is on stdin, where other users cannot read it."""
    options = {
        "mysql-host": access.host,
        "mysql-port": access.port,
        "mysql-user": ACCOUNT,
        "mysql-password": access.password,
        "mysql-db": ACCOUNT,
        "threads": clients,
        "time": seconds,
        "events": events,
        "rand-type": "uniform",
    }
    place = []
    if access.certificates:
        options["mysql-ssl"] = "on"
        place = [f"--volume={access.certificates}:/certificates:ro", "--workdir=/certificates"]
    # sysbench ignores a script's own options in the file.
    size = [f"--tables={access.tables}", f"--table-size={access.rows}"] if work.startswith("oltp") else []
    arguments = [*place, IMAGE, "--config-file=/dev/stdin", work, *size, command]
    return arguments, "".join(f"{name}={value}\n" for name, value in options.items())
