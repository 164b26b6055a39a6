"""Replication agents beside plain members, started from the bundle and the secret that a stack gives them."""

import json
import secrets
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from itertools import pairwise
from pathlib import Path

from pydantic import SecretStr

from components.replication import agent_bundle, agent_config
from galera_swarm.services.replication.replication_agent.commands import NOT_THE_HOLDER
from galera_swarm.services.replication.replication_agent.errors import SqlError
from galera_swarm.services.replication.replication_agent.server import Login, Server
from galera_swarm.settings import binary_log
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.replication import ReplicationSource
from galera_swarm.settings.writers import WRITERS_VARIABLE
from providers.replication import PROGRAM, AgentReport, holders_report
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import Members, docker, eventually

IMAGE = "mariadb:11.8"
ONE_WRITER = f"{WRITERS_VARIABLE}=one"


@dataclass
class Followers:
    """One agent beside each member."""

    members: Members
    started: set[int] = field(default_factory=set)

    def name(self, n: int) -> str:
        return f"{self.members.prefix}-replication-{n}"

    def login(self, *numbers: int, user: str = "root", password: str = "") -> Login:
        hosts = [self.members.address(n) for n in numbers]
        return Login(hosts=hosts, user=user, password=password or self.members.password)

    def start(self, source: Login, *numbers: int, databases: Sequence[str] = ()) -> None:
        of = self.members
        given = ReplicationSource(
            host=tuple(source.hosts),
            user=source.user,
            password=SecretStr(source.password),
            databases=tuple(databases),
            authority=source.authority or "none",
        )
        self.stop(*numbers)
        domain = binary_log.cluster_domain((of.scratch / "user.cnf").read_text())
        has_one_writer = ONE_WRITER in of.settings
        (of.scratch / "replication").write_text(
            agent_config(given, of.password, None, declared=[], domain=domain, has_one_writer=has_one_writer)
        )
        (of.scratch / "replication.sh").write_text(agent_bundle())
        for n in numbers:
            self.started.add(n)
            docker(
                *("run", "--detach", f"--name={self.name(n)}", f"--network={of.prefix}", "--memory=512m"),
                f"--volume={of.scratch}/replication:/run/secrets/replication:ro",
                f"--volume={of.scratch}/replication.sh:/opt/agent.sh:ro",
                f"--volume={of.scratch}/metrics-{n}:/run/backup-figures",
                *(f"--env=GALERA_MEMBER=galera-{n}", f"--env=REPLICATION_MEMBER_HOST={of.name(n)}"),
                *(Backup().agent_image, "bash", "/opt/agent.sh", "serve"),
            )
        eventually("the agents to be unpacked", lambda: not any(map(self._is_unpacking, numbers)))

    def _is_unpacking(self, n: int) -> bool:
        return "/opt/agent.sh" in docker("exec", self.name(n), "cat", "/proc/1/cmdline", check=False)

    def stop(self, *numbers: int) -> None:
        for n in self.started & set(numbers):
            docker("stop", "--time=60", self.name(n))
            docker("rm", self.name(n))
            self.started.remove(n)

    def report(self) -> AgentReport:
        """Return the agents' report. `server` is the number of the member that replicates."""
        found = []
        for n in sorted(self.started):
            if text := docker(
                "exec", self.name(n), "cat", "/run/galera-swarm-replication/report.json", check=False
            ):
                values = json.loads(text)
                if time.time() - values.pop("at") < 30:
                    found.append(AgentReport(server=str(n), **values))
        return holders_report(found)

    def awaited(self, state: str, *, containing: str = "", not_on: int = 0) -> AgentReport:
        """Return the holder's report, once it is in that state."""
        deadline = time.monotonic() + 180
        while True:
            report = self.report()
            is_placed = report.server not in ("", str(not_on))
            if report.state == state and is_placed and containing in " ".join(report.problems):
                return report
            assert time.monotonic() < deadline, f"{report.problems}: not {state} {containing}: {report}"
            time.sleep(0.7)

    def run(self, *arguments: str) -> tuple[int, str]:
        """Exit status and output of a command on the holder."""
        for n in sorted(self.started):
            words = ["docker", "exec", self.name(n), PROGRAM, *arguments]
            done = subprocess.run(words, capture_output=True, text=True, timeout=400, check=False)
            if done.returncode != NOT_THE_HOLDER:
                break
        print(done.stdout + done.stderr)
        return done.returncode, done.stdout + done.stderr

    @contextmanager
    def paused(self, n: int) -> Iterator[None]:
        """Recreate the moment after a comparison: the replica only receives, and the agent has not noticed
        yet.
        """
        lock = "/run/galera-swarm-replication/lock"
        # The agent waits for the deleted lock, while a command gets a new one.
        hold = f"until ls -l /proc/1/fd | grep -q {lock}; do sleep 0.1; done; rm {lock}; echo held; cat"
        words = ["docker", "exec", "-i", self.name(n), "flock", lock, "sh", "-c", hold]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            assert holder.stdout
            assert holder.stdout.readline() == b"held\n"
            self.members.sql(n, "STOP SLAVE SQL_THREAD")
            yield

    def cut_over(self) -> str:
        """Cut over. On a starved machine a cutover runs out of time and is undone, as it should be."""
        for _ in range(5):
            self.awaited("following")
            status, output = self.run("cutover")
            if "goes on replicating" not in output:
                break
        assert status == 0
        return output

    def logs(self) -> str:
        found = (
            subprocess.run(["docker", "logs", self.name(n)], capture_output=True, text=True, check=False)
            for n in sorted(self.started)
        )
        return "\n---\n".join(result.stdout + result.stderr for result in found)


@contextmanager
def cluster(
    scratch: Path, *numbers: int, server_id: int | None, later: bool = False, settings: Sequence[str] = ()
) -> Iterator[Followers]:
    """Yield synced members with a binary log, and no agents yet.

    later: a rolling restart has turned the log on. settings: as for `Members`.
    """
    for image in (IMAGE, Backup().agent_image):
        build_image(image)
    members = Members(scratch=scratch, image=IMAGE, settings=settings)
    options = binary_log.server_options("", server_id=server_id, is_replica=True)
    (scratch / "user.cnf").write_text("" if later else options)
    made = Followers(members)
    try:
        members.bootstrap(*numbers)
        (scratch / "user.cnf").write_text(options)
        for n in numbers if later else ():
            members.stop(n)
            members.start(n)
            members.synced(*numbers)
        yield made
    finally:
        print(made.logs())
        for n in sorted(members.started):
            print(f"--- galera-{n}\n{members.log(n)[-2500:]}")
        for n in made.started:
            docker("rm", "-f", made.name(n), check=False)
        members.close()


class Shop:
    """An application that writes to the first of its servers that accepts writes.

    Each transaction adds a row and raises a counter, so one that is lost or repeated shows.
    """

    SCHEMA = (
        "CREATE DATABASE shop",
        "CREATE TABLE shop.orders (id VARCHAR(32) PRIMARY KEY)",
        "CREATE TABLE shop.counter (id INT PRIMARY KEY, n INT)",
        "INSERT INTO shop.counter VALUES (1, 0)",
        "CREATE USER app IDENTIFIED BY 'app-word'",
        "GRANT ALL ON shop.* TO app",
    )

    def __init__(self, *logins: Login) -> None:
        self.logins = logins
        self.acknowledged: list[tuple[str, int, float]] = []
        """Each row with the index of the login that took it, and when."""
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._write)

    @staticmethod
    def at(*hosts: str, port: int = 3306) -> Login:
        return Login(hosts=hosts, port=port, user="app", password="app-word")

    def __enter__(self) -> Shop:
        self._thread.start()
        self.progresses()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()

    def progresses(self, on: int | None = None) -> None:
        """Returns after twenty further transactions."""
        begun = len(self.acknowledged)
        later = lambda: [write for write in self.acknowledged[begun:] if on in (None, write[1])]  # noqa: E731
        eventually("the application writes", lambda: len(later()) >= 20)

    @property
    def longest_pause(self) -> float:
        moments = [write[2] for write in self.acknowledged]
        return max(later - earlier for earlier, later in pairwise(moments))

    def _write(self) -> None:
        index = 0
        while not self._stop.wait(0.05):
            try:
                with self.logins[index].connect(20) as server:
                    while not self._stop.wait(0.02):
                        row = secrets.token_hex(8)
                        server.rows("BEGIN")
                        server.rows("INSERT INTO shop.orders VALUES (%s)", row)
                        server.rows("UPDATE shop.counter SET n = n + 1")
                        server.rows("COMMIT")
                        self.acknowledged.append((row, index, time.monotonic()))
            except SqlError:
                index = (index + 1) % len(self.logins)

    def verify(self, login: Login) -> None:
        """Assert, once the writes have stopped, that each host gets every transaction exactly once."""
        wanted = {write[0] for write in self.acknowledged}

        def has_all(server: Server) -> bool:
            return wanted <= {row for (row,) in server.rows("SELECT id FROM shop.orders")}

        for host in login.hosts:
            with login.connect_to(host, 60) as server:
                eventually(f"{host} has every order", partial(has_all, server))
                assert server.value("SELECT n - (SELECT COUNT(*) FROM shop.orders) FROM shop.counter") == 0
