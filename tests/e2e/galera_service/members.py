"""Galera members as plain containers: started, killed, stopped, wiped, and asked over SQL."""

import contextlib
import functools
import json
import secrets
import subprocess
import threading
import time
import zlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pymysql

from components.dead_peers import MEMBER_SYSCTLS
from components.galera.member_files import CAPABILITIES
from components.galera.python_volume import PYTHON_VOLUME
from components.galera.timeouts import galera_environment
from galera_swarm.cli.client.consistency import Findings, findings_in
from galera_swarm.services.agent_common.login import ALLOW_DDL
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from providers.backup.tools import python_command
from tests.e2e.cloud import alone, build_image, inspect_container
from tests.e2e.ledger import AS_ON_THE_WRITER, Connection
from tests.member_scripts import program_dir

SERVICE = Path(__file__).parents[3] / "galera_swarm" / "services" / "galera"
IMAGE = "mariadb:10.11"
NOTES = "/var/lib/mysql/.galera-swarm"
RUN_DIR = "/dev/shm/galera-swarm"
ASK_STATE = """echo '{"request": "state"}' | /opt/galera-swarm/ask"""
LIMIT_SECONDS = 150.0
"""The default timeout; long, since the machine may be busy with other tests."""
DEFAULT_TIMEOUTS = tuple(map("=".join, galera_environment(Database(), wan=False).items()))
"""The settings of a new stack's failure detection. Members without them run as with `fast`."""
STORE_POSITION = "SET wsrep_on = OFF; FLUSH LOCAL ENGINE LOGS"
"""InnoDB also does this by itself, once a second."""


def docker(*words: str, stdin: str | None = None, check: bool = True, timeout: float = 120) -> str:
    done = subprocess.run(
        ["docker", *words], input=stdin, capture_output=True, text=True, timeout=timeout, check=False
    )
    if check:
        assert done.returncode == 0, f"docker {' '.join(words)}: {done.stderr}"
    return done.stdout.strip()


@functools.cache
def python_volume() -> str:
    """Return a volume with the supervisor's Python. It is kept for later runs, like an image."""
    build_image(image := Backup().agent_image)
    recipe = [*python_command("", image), docker("image", "inspect", "--format={{.Id}}", image)]
    name = f"{PYTHON_VOLUME.name}-{zlib.crc32(repr(recipe).encode()):08x}"
    with alone():
        if not docker("run", "--rm", f"--volume={name}:/tools", image, "ls", "/tools/python", check=False):
            docker(*python_command(name, image)[1:])
    return name


def address_of(container: str, network: str) -> str:
    return str(inspect_container(container)["NetworkSettings"]["Networks"][network]["IPAddress"])


def eventually(what: str, ask: Callable[[], bool], seconds: float = LIMIT_SECONDS) -> float:
    """Waits for a condition, and returns how long it took."""
    start = time.monotonic()
    while not ask():
        assert time.monotonic() - start < seconds, f"not within {seconds} s: {what}"
        time.sleep(0.25)
    return time.monotonic() - start


@contextlib.contextmanager
def cut_off(container: str, match: str = "", target: str = "DROP") -> Iterator[None]:
    """Silently drops the packets of a container: all, or those that the iptables options match."""
    process = inspect_container(container)["State"]["Pid"]

    def drop(action: str) -> None:
        for chain in ("INPUT", "OUTPUT"):
            rule = f"nsenter --net=/proc/{process}/ns/net iptables -w {action} {chain} {match} -j {target}"
            subprocess.run(rule.split(), check=True, timeout=30)

    drop("-A")
    try:
        yield
    finally:
        with contextlib.suppress(subprocess.CalledProcessError):  # a restarted container has lost the rules
            drop("-D")


@dataclass
class Members:
    """A cluster of its own: network, volumes and secrets under one prefix; `close` leaves nothing."""

    scratch: Path
    image: str = IMAGE
    flavor: str = ""
    """The name of a flavor that is not MariaDB."""
    mounts: Sequence[str] = ()
    """Further mounts, each as `--volume` takes it."""
    settings: Sequence[str] = ()
    """Further environment variables, each as NAME=VALUE."""
    scripts: dict[int, Path] = field(default_factory=dict)
    """Script directories that members run instead of the service's own, by member number."""
    named: bool = True
    """Whether members that start get the name that they all share in the DNS."""
    prefix: str = field(default_factory=lambda: f"gsvc-{secrets.token_hex(3)}")
    password: str = "p'q\\\"r für 100€"
    started: set[int] = field(default_factory=set)

    def __post_init__(self) -> None:
        docker("network", "create", self.prefix)
        (self.scratch / "secrets").mkdir()
        self._secret("root_password", self.password)
        self._secret("monitor_password", "monitor-word")
        self._secret("exchange_token", secrets.token_hex(16))
        (self.scratch / "user.cnf").write_text("[mysqld]\nmax_connections=77\n")

    def _secret(self, name: str, value: str) -> None:
        (self.scratch / "secrets" / f"galera_{name}").write_text(value + "\n")

    def name(self, n: int) -> str:
        return f"{self.prefix}-{n}"

    def start(self, *numbers: int, absent: str = "", permit: str = "", more: Sequence[str] = ()) -> None:
        """Starts members; several that start together get `restart_on_failure`.

        more: settings of this start alone, each as NAME=VALUE.
        """
        for n in numbers:
            docker("rm", "-f", self.name(n), check=False)
            if permit:
                self.in_volume(n, f"mkdir -p {NOTES}/birth && echo {permit} >{NOTES}/birth/permit")
            docker(
                *("run", "--detach", "--name", self.name(n), "--network", self.prefix),
                *(("--network-alias", f"{self.prefix}-peers") if self.named else ()),
                *("--entrypoint", "/opt/galera-swarm/entrypoint"),
                f"--volume={python_volume()}:{PYTHON_VOLUME.target}:ro",
                *(
                    "--volume",
                    f"{self.name(n)}:/var/lib/mysql",
                    "--volume",
                    f"{self.scripts.get(n, program_dir())}:/opt/galera-swarm:ro",
                ),
                *self._of_flavor(),
                *(f"--sysctl={key}={value}" for key, value in MEMBER_SYSCTLS.items()),
                *(f"--cap-add={name}" for name in CAPABILITIES),
                *(f"--volume={mount}" for mount in self.mounts),
                *("--volume", f"{self.scratch / 'secrets'}:/run/secrets:ro"),
                *("--volume", f"{self.scratch / 'user.cnf'}:/etc/mysql/conf.d/50-user.cnf:ro"),
                *("--env", f"GALERA_MEMBER=galera-{n}", "--env", f"GALERA_PEERS={self.prefix}-peers"),
                *("--env", "GALERA_CLUSTER_NAME=t", "--env", f"GALERA_ABSENT={absent}"),
                *("--label", f"com.docker.swarm.service.name={self.name(n)}"),
                *(f"--env={setting}" for setting in (*self.settings, *more)),
                *("--env", "GALERA_BUFFER_POOL_MB=32", self.image),
            )
            self.started.add(n)
        if len(numbers) > 1:
            self.restart_on_failure(*numbers)

    def _of_flavor(self) -> list[str]:
        """Return the options for a flavor, as the program sets them."""
        return ["--user=0", f"--env=GALERA_FLAVOR={self.flavor}"] if self.flavor else []

    def bootstrap(self, *numbers: int) -> None:
        """Bootstraps a cluster of these members, each Synced before the next starts, unless it exists.

        Two that join a single member at once may leave all three without quorum; the program never does that
        either.
        """
        if self.started.issuperset(numbers):
            self.start(*(n for n in numbers if not self.running(n)))
            self.synced(*numbers)
            return
        first, *others = numbers
        self.start(first, permit="permit-1")
        self.synced(first, size=1)
        for count, n in enumerate(others, start=2):
            self.start(n)
            self.synced(n, size=count)

    def restart_on_failure(self, *numbers: int) -> None:
        """From now on, restarts a member whose server exits, as the swarm does.

        When two members join at once, Galera may lose quorum for a moment. That fails a running state
        transfer, and Galera aborts its joiner.
        """
        docker("update", "--restart", "on-failure", *map(self.name, numbers))

    def kill(self, *numbers: int) -> None:
        """Kills whole containers with SIGKILL. Several are frozen first, so that none evicts another."""
        if len(numbers) > 1:
            docker("pause", *map(self.name, numbers), check=False)
        docker("kill", *map(self.name, numbers))

    def kill_server(self, n: int, signal: str = "KILL") -> None:
        """Sends a signal to the database server alone. The container may exit before this returns."""
        self.inside(n, f"kill -{signal} {self.state(n, 'server_pid')}", check=False)

    def lifelines(self, n: int) -> int:
        """Counts the Primary peers whose death this member would notice at once."""
        return len(self.state(n, "lifelines").split())

    def state(self, n: int, name: str) -> str:
        """Returns one value of the request `state`, or nothing if the member does not reply."""
        older = f"cd {RUN_DIR} && " + ("ls lifeline-*" if name == "lifelines" else f"cat {name}")  # 0.7.0
        found = self.inside(
            n, f"[ -x /opt/galera-swarm/ask ] || {{ {older}; exit; }}; {ASK_STATE}", check=False
        )
        return str(json.loads(found)[name]) if found.startswith("{") else found

    def ask(self, n: int, request: str, **arguments: object) -> Any:
        """Sends a request to the member's supervisor, and returns the reply."""
        line = json.dumps({"request": request, **arguments})
        return json.loads(docker("exec", "-i", self.name(n), "/opt/galera-swarm/ask", stdin=f"{line}\n"))

    def supervisor(self, n: int) -> str:
        """Returns its PID, or nothing."""
        return self.inside(n, "pgrep -P 1 -f 'services.superviso[r]'", check=False)

    def signal_supervisor(self, n: int, signal: str = "KILL") -> None:
        self.inside(n, f"kill -{signal} {self.supervisor(n)}")

    def findings(self, n: int) -> Findings:
        return findings_in(self.ask(n, "status"))

    def await_lifelines(self, *numbers: int) -> None:
        eventually("all lifelines", lambda: all(self.lifelines(n) == len(numbers) - 1 for n in numbers))

    def stop(self, n: int) -> float:
        """Stops a member gracefully, and returns how long it took."""
        start = time.monotonic()
        docker("stop", "--time", "100", self.name(n))
        took = time.monotonic() - start
        code = inspect_container(self.name(n))["State"]["ExitCode"]
        assert code != 137, f"galera-{n} did not end within 100 s and was killed"
        return took

    def wipe(self, n: int) -> None:
        docker("rm", "-f", self.name(n))
        docker("volume", "rm", self.name(n))

    def in_volume(self, n: int, script: str) -> str:
        """Runs a shell script beside the member, with its volume."""
        volume = f"{self.name(n)}:/var/lib/mysql"
        return docker("run", "--rm", "--volume", volume, "--entrypoint", "bash", self.image, "-c", script)

    def inside(self, n: int, script: str, check: bool = True) -> str:
        return docker("exec", self.name(n), "bash", "-c", script, check=check)

    def log(self, n: int) -> str:
        done = subprocess.run(
            ["docker", "logs", self.name(n)], capture_output=True, text=True, timeout=60, check=False
        )
        return done.stdout + done.stderr

    def evidence(self, n: int) -> str:
        return "\n".join(line for line in self.log(n).splitlines() if line.startswith("galera-swarm:"))

    def running(self, n: int) -> bool:
        return bool(inspect_container(self.name(n))["State"]["Running"])

    def address(self, n: int) -> str:
        return address_of(self.name(n), self.prefix)

    @contextlib.contextmanager
    def connection(
        self, n: int, seconds: int = 3, port: int = 3306
    ) -> Iterator[pymysql.Connection[pymysql.cursors.Cursor]]:
        """Yield a connection as root, which reads what this member has now, even if it applies nothing.

        `seconds` is the timeout for each answer.
        """
        made = Connection(
            host=self.address(n),
            port=port,
            user="root",
            password=self.password.encode(),
            autocommit=True,
            init_command=f"SET wsrep_sync_wait = 0 {ALLOW_DDL}",
            connect_timeout=seconds,
            read_timeout=seconds,
            write_timeout=seconds,
        )
        with made:
            yield made

    def sql(self, n: int, statement: str, seconds: int = 60) -> tuple[tuple[object, ...], ...]:
        with self.connection(n, seconds) as made, made.cursor() as cursor:
            cursor.execute(statement)
            return tuple(cursor.fetchall())

    def root_client(self, n: int, statement: str, *, check: bool = True) -> str:
        """Run SQL through the member's socket, where even a member that rejects queries can be repaired.

        Poll without `check` while a member turns read-only: it closes the sessions that are logging in.
        """
        program = "$(command -v mariadb || command -v mysql) --socket=/run/mysqld/mysqld.sock"
        program += f" --init-command='{AS_ON_THE_WRITER}'"
        client = f'MYSQL_PWD="$(cat /run/secrets/galera_root_password)" {program} -uroot -NBe "{statement}"'
        return self.inside(n, client, check)

    @contextlib.contextmanager
    def unrestricted(self, *numbers: int) -> Iterator[None]:
        """Lets these members make writes that Galera does not replicate, as an empty wsrep_mode does."""
        ((mode,),) = self.sql(numbers[0], "SELECT @@wsrep_mode")
        for n in numbers:
            self.sql(n, "SET GLOBAL wsrep_mode = ''")
        try:
            yield
        finally:
            for n in numbers:
                self.sql(n, f"SET GLOBAL wsrep_mode = '{mode}'")

    def status(self, n: int) -> dict[str, str]:
        try:
            rows = self.sql(n, "SHOW GLOBAL STATUS LIKE 'wsrep_%'", seconds=3)
        except pymysql.Error, AssertionError:
            return {}
        return {str(name): str(value) for name, value in rows}

    def is_synced(self, n: int, size: int) -> bool:
        status = self.status(n)
        return (
            status.get("wsrep_local_state_comment") == "Synced"
            and status.get("wsrep_cluster_status") == "Primary"
            and status.get("wsrep_cluster_size") == str(size)
        )

    def synced(self, *numbers: int, size: int = 0, seconds: float = LIMIT_SECONDS) -> float:
        """Waits until all of these are Synced in a Primary component of that size; returns the seconds."""
        start = time.monotonic()
        wanted = size or len(numbers)
        try:
            for n in numbers:
                eventually(f"galera-{n} Synced", functools.partial(self.is_synced, n, wanted), seconds)
        except AssertionError as error:
            last = [f"galera-{n}: {self.evidence(n).splitlines()[-1:]}" for n in numbers]
            raise AssertionError("\n".join([str(error), *last])) from None
        return time.monotonic() - start

    def parked(self, n: int, *texts: str, seconds: float = LIMIT_SECONDS) -> str:
        """Waits until the member reports that it is parked, with these texts."""

        def has_reported() -> bool:
            lines = [line for line in self.evidence(n).splitlines() if ": parked for " in line]
            return bool(lines) and all(text in lines[-1] for text in texts)

        eventually(f"galera-{n} parked, saying {texts}", has_reported, seconds)
        return self.evidence(n)

    def uuid(self, n: int) -> str:
        return self.status(n)["wsrep_cluster_state_uuid"]

    def close(self) -> None:
        for n in self.started:
            docker("rm", "-f", "-v", self.name(n), check=False)
            docker("volume", "rm", self.name(n), check=False)
        docker("network", "rm", self.prefix, check=False)


class Ledger:
    """Writes rows through some members until it is stopped; knows which were acknowledged, and when."""

    def __init__(self, members: Members, numbers: tuple[int, ...]) -> None:
        self.members = members
        self.acknowledged: list[tuple[float, str]] = []
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._write, args=(n,)) for n in numbers]
        members.sql(numbers[0], "CREATE DATABASE IF NOT EXISTS ledger")
        members.sql(numbers[0], "CREATE TABLE IF NOT EXISTS ledger.rows_ (id VARCHAR(40) PRIMARY KEY)")

    def __enter__(self) -> Ledger:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *exc: object) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _write(self, n: int) -> None:
        while not self._stop.is_set():
            try:
                with self.members.connection(n) as made, made.cursor() as cursor:
                    while not self._stop.is_set():
                        row = f"{n}-{secrets.token_hex(8)}"
                        cursor.execute("INSERT INTO ledger.rows_ VALUES (%s)", (row,))
                        self.acknowledged.append((time.monotonic(), row))
                        self._stop.wait(0.05)
            except pymysql.Error, OSError, AssertionError:
                self._stop.wait(0.1)

    def await_writes(self, rows: int = 100) -> None:
        """Wait for further rows; by default, for more than the receive queue of a stalled member holds."""
        enough = len(self.acknowledged) + rows
        eventually(f"{rows} writes", lambda: len(self.acknowledged) >= enough)

    def longest_gap(self, since: float) -> float:
        """Return the longest time without an acknowledged row after a moment."""
        moments = sorted(moment for moment, _ in self.acknowledged if moment >= since)
        return max((b - a for a, b in zip([since, *moments], moments, strict=False)), default=float("inf"))

    def verify(self, *numbers: int) -> None:
        """Assert that every acknowledged row is on every one of these members."""
        wanted = {row for _, row in self.acknowledged}
        assert wanted, "nothing was written"
        for n in numbers:
            # A Synced member may still be applying the last rows.
            deadline = time.monotonic() + 30
            while True:
                have = {str(row[0]) for row in self.members.sql(n, "SELECT id FROM ledger.rows_")}
                if wanted <= have or time.monotonic() > deadline:
                    break
                time.sleep(0.25)
            assert wanted <= have, f"galera-{n} lost {len(wanted - have)} of {len(wanted)} acknowledged rows"


def reconnect_first_member(members: Members) -> None:
    docker("network", "connect", "--alias", f"{members.prefix}-peers", members.prefix, members.name(1))
