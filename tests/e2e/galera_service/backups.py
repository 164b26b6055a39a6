"""Backup agents beside plain members, with a repository in a local directory."""

import contextlib
import functools
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from datetime import datetime
from pathlib import Path

import pymysql
import pytest

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.backup import archiving
from galera_swarm.cli.operations.backup import restore as restore_module
from galera_swarm.cli.operations.backup.agents import Agent, active_agent
from galera_swarm.cli.operations.backup.listing import Stored, stored
from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.database import Database
from providers.backup.tools import copy_commands
from providers.ssh import Completed, Session, Target
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import NOTES, SERVICE, Ledger, Members, docker, eventually
from tests.e2e.galera_service.random_sql import rows
from tests.e2e.galera_service.restic_keys import cheapen_keys
from tests.member_scripts import program_dir

SCRIPTS = SERVICE.parent / "backup"
TOOL_IMAGE = Backup().image
PASSWORD = "a-password-of-the-store"


class Here(Session):
    """Runs a server's commands on this machine; the one swarm command is applied to plain containers."""

    def __init__(self, members: Members) -> None:
        self.name, self._members = "here", members

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        if command.startswith("docker service scale"):
            for wanted in command.split()[4:]:
                name, _, replicas = wanted.partition("=")
                number = int(name.rpartition("-")[2])
                if replicas == "0":
                    self._members.stop(number)
                else:
                    self._members.start(number)
            return Completed(exit_status=0, stdout="", stderr="")
        done = subprocess.run(
            ["bash", "-c", command],
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
            timeout=timeout_seconds,
        )
        return Completed(exit_status=done.returncode, stdout=done.stdout, stderr=done.stderr)


@dataclass
class Agents:
    """An agent beside each member, with the member's files and volume."""

    members: Members
    started: set[int] = field(default_factory=set)
    schedule: str = "0 0 1 1 *"
    """Once a year, as lists of numbers, so that only the first backup and its test start by themselves."""

    services: Path = SERVICE.parent
    """Where the agents' code is."""

    def __post_init__(self) -> None:
        for image in (TOOL_IMAGE, Backup().agent_image):
            build_image(image)
        for command in copy_commands(f"{self.members.prefix}-tools", TOOL_IMAGE, Backup().agent_image):
            docker(*command[1:])
        (self.members.scratch / "store").mkdir()
        self.secret("repository", "/store")
        self.secret("password", PASSWORD)

    def secret(self, name: str, value: str) -> None:
        (self.members.scratch / "secrets" / f"backup_{name}").write_text(value)

    def name(self, n: int) -> str:
        return f"{self.members.prefix}-backup-{n}"

    def prover(self, n: int) -> str:
        return f"{self.members.prefix}-backup-proof-{n}"

    def start(self, *numbers: int, more: Sequence[str] = ()) -> None:
        """Starts or replaces the agents, and waits until they answer."""
        for n in numbers:
            docker("stop", "--time", "20", self.name(n), self.prover(n), check=False)
            docker("rm", "-f", self.name(n), self.prover(n), check=False)
            self.started.add(n)
            beside = self.beside(n, more)
            label = f"--label=com.docker.swarm.service.name={self.name(n)}"
            docker("run", f"--name={self.name(n)}", f"--hostname=backup-{n}", label, *beside)
            # Restarted as in a swarm, except that the container is reused.
            docker("run", f"--name={self.prover(n)}", "--restart=always", *beside, "prover")
        for n in numbers:
            eventually(f"backup-{n} answers", functools.partial(self.answers, n), 60)

    def beside(self, n: int, more: Sequence[str]) -> list[str]:
        """Return the arguments of `docker run` that agent and prover share."""
        of, released = self.members, None if self.services == SERVICE.parent else self.services / "galera"
        return [
            *("--detach", "--network", of.prefix, "--memory=512m"),
            *("--entrypoint", "/opt/galera-swarm-backup/agent"),
            *(
                f"--volume={of.name(n)}:/var/lib/mysql",
                f"--volume={program_dir(released)}:/opt/galera-swarm:ro",
            ),
            *(
                f"--volume={self.services}/backup:/opt/galera-swarm-backup:ro",
                f"--volume={of.prefix}-tools:/opt/restic",
            ),
            *(
                # The source of releases up to 0.7.0 imports it by the first path.
                f"--volume={self.services}/agent_common:/opt/services/agent_common:ro",
                f"--volume={self.services}/agent_common:/opt/galera_swarm/services/agent_common:ro",
                f"--volume={Path(pymysql.__file__).parent}:/opt/pymysql:ro",
                "--env=PYTHONPATH=/opt",
            ),
            *(f"--volume={of.scratch}/secrets:/run/secrets:ro", f"--volume={of.scratch}/store:/store"),
            # Shared, or each new container would spend seconds on compiling.
            f"--volume={of.scratch}/bytecode:/run/galera-swarm-backup/bytecode",
            f"--volume={of.scratch}/user.cnf:/etc/mysql/conf.d/50-user.cnf:ro",
            *(f"--env=GALERA_MEMBER=galera-{n}", f"--env=GALERA_PEERS={of.prefix}-peers"),
            "--env=GALERA_CLUSTER_NAME=t",
            *(f"--env=BACKUP_MEMBER_HOST={of.name(n)}", f"--env=BACKUP_SCHEDULE={self.schedule}"),
            *("--env=BACKUP_ARCHIVE_SECONDS=2", f"--env=BACKUP_VERIFY={self.schedule}"),
            *(f"--env={setting}" for setting in more),
            of.image,
        ]

    def remove(self, *numbers: int) -> None:
        """Removes the agents at once, so that nothing uses the member's volume any more."""
        for n in numbers:
            docker("rm", "-f", "-v", self.name(n), self.prover(n), check=False)

    def until(self, what: str, ask: Callable[[], bool], seconds: float) -> None:
        """Wait like `eventually`, but poll less often: each starts Python, and often restic."""
        eventually(what, lambda: ask() or bool(time.sleep(1.5)), seconds)  # type: ignore[func-returns-value]

    def answers(self, n: int) -> bool:
        return bool(self.do(n, "ask", "turn", check=False))

    def do(self, n: int, *words: str, check: bool = True) -> str:
        return docker("exec", self.name(n), "/opt/galera-swarm-backup/do", *words, check=check, timeout=300)

    def run(self, n: int, job: str, *words: str) -> tuple[str, str]:
        """Return the exit status and output of a job."""
        self.do(n, "start", job, *words)
        output = ""

        def is_over() -> bool:
            nonlocal output
            ended = f"until [ -e /dev/shm/galera-swarm-jobs/{job}/status ]; do sleep 0.2; done"
            docker("exec", self.name(n), "timeout", "20", "sh", "-c", ended, check=False)
            output = self.do(n, "look", job, "1")
            return not output.startswith("running")

        eventually(f"the end of {job}", is_over, 600)
        status, _, text = output.partition("\n")
        return status, text

    def succeeds(self, n: int, *job: str) -> str:
        """Return the output of a job that has to succeed."""
        status, output = self.run(n, *job)
        assert status == "0", output
        return output

    def await_stream(self, n: int) -> None:
        """Wait until mariadb-backup reads the member's data, which takes it some seconds."""
        begun = "until grep -qsx mariadb-backup /proc/[0-9]*/comm; do sleep 0.1; done"
        docker("exec", self.name(n), "timeout", "100", "sh", "-c", begun)

    def noted(self) -> dict[str, int]:
        """Return when each row of the notebook was written."""
        notes = (line.split("\t") for line in self.do(1, "ask", "notebook").splitlines())
        return {words[0]: int(words[2]) for words in notes}

    def await_first_test(self) -> None:
        """Waits for the restore test that follows the first backup; both start by themselves.

        From then on, a repository in the local directory is quick to open.
        """
        self.until("the first restore test", lambda: not {"proof", "unproven"}.isdisjoint(self.noted()), 240)
        assert "proof" in self.noted(), self.do(1, "ask", "notebook")
        self.cheapen()

    def cheapen(self, directory: str = "") -> None:
        cheapen_keys(self.members.scratch / "store" / directory, PASSWORD)

    def follow_a_restore(self) -> None:
        """Waits for the backup that follows a restore by itself."""

        def have() -> bool:
            at = self.noted()
            return at.get("full", 0) >= at["line"] and "job" not in at

        self.until("a backup of the restored data", have, 120)

    def archived(self, n: int = 1) -> str:
        """Return the last transaction that a member has now, once it can be restored."""
        gtid = last_gtid(self.members, n)

        def is_archived() -> bool:
            output = self.do(1, "ask", "plan", "-", gtid)
            if "is ambiguous" in output:  # an earlier timeline has that number too
                output = self.do(1, "ask", "plan", self.backups(1)[0].id, gtid)
            return output.startswith("full") and "\nended " not in output

        self.until(f"{gtid} is archived", is_archived, 120)
        return gtid

    @contextmanager
    def fetched(self, target: str, backup: str = "-") -> Iterator[pymysql.Connection[pymysql.cursors.Cursor]]:
        """Yield a server on the data that a restore prepares beside the first member, which keeps running."""
        of = self.members
        status, output = self.run(1, "fetch", of.uuid(1), backup, target)
        assert status == "0", output
        docker(
            *("run", "--detach", "--name", of.name(9), "--network", of.prefix, "--entrypoint=mariadbd"),
            *(f"--volume={of.name(1)}:/var/lib/mysql", of.image, "--no-defaults", "--user=mysql"),
            *(f"--datadir={NOTES}/restore/data", "--skip-ssl"),
        )
        try:
            eventually("a server on the restored data", lambda: bool(of.status(9)))
            with of.connection(9, 300) as connection:
                yield connection
        finally:
            docker("rm", "-f", of.name(9))
            self.do(1, "ask", "settle")

    def reach(self) -> datetime:
        """Return the latest time that can be restored."""
        return self.backups(1)[0].until

    def await_reach(self, moment: datetime, seconds: float = 60) -> None:
        self.until(f"the archive reaches {moment}", lambda: self.reach() > moment, seconds)

    def backups(self, n: int) -> list[Stored]:
        question = "windows" if self.services == SERVICE.parent else "backups"
        return stored(self.do(n, "ask", question), self.do(n, "ask", "notebook"))

    def operated(self, *numbers: int) -> list[Agent]:
        """Return the agents as commands see them, with this machine in place of their servers."""
        here = Here(self.members)
        return [
            Agent(
                member=self.members.name(n),
                server="here",
                service=self.name(n),
                target=Target(host="here", private_key=""),
                _opened=[contextlib.nullcontext(), here],
            )
            for n in numbers
        ]

    def named(self, *numbers: int) -> list[Agent]:
        """Return the same under their members' own names, for commands that stop no member."""
        return [
            replace(agent, member=f"galera-{n}")
            for n, agent in zip(numbers, self.operated(*numbers), strict=True)
        ]

    def evidence(self, n: int) -> str:
        return docker("logs", self.name(n)) + self.do(n, "look", "take", "1", check=False)

    def close(self) -> None:
        self.remove(*self.started)
        docker("volume", "rm", f"{self.members.prefix}-tools", check=False)


@contextmanager
def backed_up_pair(scratch: Path, request: pytest.FixtureRequest, options: str = "") -> Iterator[Agents]:
    """Yield two members of the default image, after their first backup and restore test."""
    build_image(image := Database().effective_image)
    members = Members(scratch, image=image)
    environment = Database.model_validate({"myCnf": options}).environment()
    members.settings = [f"{name}={value}" for name, value in environment.items()]
    (scratch / "user.cnf").write_text(options + Backup(enabled=True).server_options(options))
    with contextlib.closing(members), contextlib.closing(Agents(members)) as agents:
        members.bootstrap(1, 2)
        agents.start(1, 2)
        try:
            agents.await_first_test()
            yield agents
        finally:
            for n in (1, 2) if request.session.testsfailed else ():
                print(docker("logs", agents.name(n), check=False))


def survives_a_crash(agents: Agents) -> None:
    """Asserts that after a crash of all members, writes are restorable again without a backup by hand."""
    members, numbers = agents.members, sorted(agents.started)
    members.sql(1, "CREATE OR REPLACE DATABASE crashed")
    members.sql(1, "CREATE TABLE crashed.t (i INT PRIMARY KEY) SELECT 0 AS i")
    domain, crashed = members.sql(1, "SELECT @@wsrep_gtid_domain_id"), time.time()
    members.kill(*numbers)
    members.start(*numbers)
    members.synced(*numbers, seconds=300)
    assert members.sql(1, "SELECT @@wsrep_gtid_domain_id") == domain
    kept = [members.sql(n, "SELECT i FROM crashed.t") for n in numbers]
    assert kept == [((0,),)] * len(numbers), f"the members have {kept}"
    agents.until("a backup", lambda: agents.noted()["full"] > crashed, 300)
    agents.follow_a_restore()
    for n in numbers:
        with members.connection(n, 60) as session, session.cursor() as cursor:
            cursor.execute("SET sql_log_bin = 0")
            cursor.execute(f"INSERT INTO crashed.t VALUES ({n})")
    written = time.time()
    agents.until("the archive", lambda: agents.reach().timestamp() > written + 1, 120)
    with agents.fetched("-") as data, data.cursor() as cursor:
        assert cursor.execute("SELECT * FROM crashed.t") == len(numbers) + 1, cursor.fetchall()
    assert all("\tfailed\t" not in agents.do(n, "ask", "health") for n in numbers)


def last_gtid(members: Members, n: int = 1) -> str:
    """Return the member's last GTID in the cluster's domain."""
    ((gtids,),) = members.sql(n, "SELECT @@gtid_binlog_pos")
    return next(gtid for gtid in str(gtids).split(",") if gtid.startswith("1-"))


@contextmanager
def writing(members: Members) -> Iterator[Ledger]:
    """Write during the block, and assert afterwards that every member has all rows."""
    with Ledger(members, (1,)) as ledger:
        eventually("the first rows", lambda: len(ledger.acknowledged) > 10)
        yield ledger
        before = len(ledger.acknowledged)
        eventually("more rows", lambda: len(ledger.acknowledged) > before + 10)
    members.synced(1, 2, 3)
    ledger.verify(1, 2, 3)


@contextmanager
def rest_server(members: Members, size: str) -> Iterator[str]:
    """Run restic's REST server on a disk of that size, and yield its URL."""
    name = f"{members.prefix}-rest"
    docker(
        *("run", "--detach", "--name", name, "--network", members.prefix, f"--tmpfs=/data:size={size}"),
        *(Backup().store_image, "rest-server", "--no-auth", "--path=/data", "--listen=:8000"),
    )
    try:
        yield f"rest:http://{name}:8000/"
    finally:
        docker("rm", "-f", "-v", name)


def restored(
    members: Members,
    agents: Agents,
    monkeypatch: pytest.MonkeyPatch,
    *,
    to: str = "",
    backup: str = "",
    uuid: str = "",
    absent: Sequence[str] = (),
    resumes: bool = False,
) -> None:
    """Does what `galera-swarm restore` does, with plain containers in place of a stack."""
    uuid, numbers = uuid or members.uuid(1), sorted(agents.started)

    def synced(*_: object) -> None:
        members.restart_on_failure(*numbers)
        members.synced(*numbers)

    monkeypatch.setattr(restore_module, "_await_synced", synced)
    monkeypatch.setattr(restore_module, "recreate_declared", lambda _: None)
    outputs: Outputs = {
        "database": {"clusterName": "t", "clusterUuid": uuid},
        "swarm": {"managers": ["here"], "workers": []},
    }
    operated = agents.operated(*numbers)
    monkeypatch.setattr(archiving, "active_agent", lambda _: active_agent(agents.named(*numbers)))
    restore_module.restore(
        outputs,
        operated,
        "none",
        to=to,
        backup=backup,
        confirm=lambda *_: True,
        absent=absent,
        resumes=resumes,
    )
    assert members.uuid(2) == uuid


def run(pair: Members, *statements: str, n: int = 1) -> None:
    with pair.connection(n, 120) as connection:
        for statement in statements:
            rows(connection, statement)
