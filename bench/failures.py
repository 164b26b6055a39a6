"""Measures failovers: kills members of a stack under a client that writes through the load balancers.

`Stage` collects the results of `make bench`: `note` records one, with its upper limit as `target`.
`witnessed` runs that client, and fails if an acknowledged row is lost.
"""

import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from pymysql import MySQLError

from bench.production import ROW_COLUMNS, UNREPLICATED, Data
from bench.stage import Stage
from bench.timeline import show, timed_log_lines
from components.cluster_checks import NAME as CHECKS
from galera_swarm.services.backup.backup_agent.notebook import TABLE
from providers.containers import require_container
from tests.e2e.balancer_clients import balancer_ports, behind
from tests.e2e.cluster import VOLUME, Cluster, Member
from tests.e2e.galera_service.random_sql import rows
from tests.e2e.ledger import connect
from tests.e2e.stack import await_condition
from tests.e2e.witness import witnessed

_PATIENCE_SECONDS = 900
#: An SST deletes this file.
_MARK = f"{VOLUME}/bench-mark"


class Deployed:
    """A stack after its first backup and restore test."""

    def __init__(self, name: str, outputs: dict[str, Any]) -> None:
        self._name, self._cluster, self._crashed = name, Cluster.of(outputs), 0.0
        self._ports = balancer_ports(outputs, "writer")
        self.await_quiet()

    def await_quiet(self) -> None:
        """Waits for the backup agents. A backup may start up to 45 s after a crash of all members.

        The agents' shared table has a row for each fact, with its time. `full` is the last backup, and
        `proof` the last passed restore test. `job` exists during a backup, and `reading` during a restore or
        its test.
        """

        def is_quiet() -> bool:
            with suppress(MySQLError):
                notes = dict(self._cluster.ask(self._cluster.members[0], f"SELECT what, at FROM {TABLE}"))  # noqa: S608
                is_due = notes.get("full", 0) < self._crashed and time.time() < self._crashed + 45
                return "proof" in notes and not is_due and not notes.keys() & {"job", "reading"}
            return False

        await_condition("idle backup agents", is_quiet, 400, every=1)

    def load(self, data: Data) -> None:
        """Imports the tablespaces on each member, which bypasses Galera and the binary log."""
        with self._unchecked():
            for member in self._cluster.members:
                self._import(member, data)

    @contextmanager
    def _unchecked(self) -> Iterator[None]:
        """Stops `cluster-checks`, which would give the writer's new tables to the others by an SST."""
        manager = self._cluster.members[0]
        self._cluster.on(manager, f"docker service scale {CHECKS}=0")
        try:
            yield
        finally:
            self._cluster.on(manager, f"docker service scale {CHECKS}=1")

    def _import(self, member: Member, data: Data) -> None:
        with connect(member.endpoint, self._cluster.password, seconds=_PATIENCE_SECONDS) as session:
            rows(session, UNREPLICATED)
            rows(session, "CREATE DATABASE bench")
            for file in data.directory().glob("bench/*.ibd"):
                rows(session, f"CREATE TABLE bench.{file.stem} {ROW_COLUMNS}")
                rows(session, f"ALTER TABLE bench.{file.stem} DISCARD TABLESPACE")
                copy = f"cd {VOLUME}/bench && cat >{file.name} && chown --reference=. {file.name}"
                with file.open("rb") as content:
                    words = ["docker", "exec", "-i", member.container, "sh", "-c", copy]
                    subprocess.run(words, stdin=content, check=True)
                rows(session, f"ALTER TABLE bench.{file.stem} IMPORT TABLESPACE")
            # Until a checkpoint, mariadb-backup takes the tables for dropped.
            rows(session, "SET GLOBAL innodb_log_checkpoint_now = ON")

    def crashes(self, stage: Stage) -> dict[str, float]:
        """Kills the writer, and then all. Returns the seconds until all were Synced."""
        cluster, took = self._cluster, {}
        self.await_quiet()
        ((options,),) = cluster.ask(cluster.members[0], "SELECT @@wsrep_provider_options")
        label = f"{self._name}, gcache {re.findall('gcache.size = ([^;]+)', options)[0]}"
        writer = behind(self._ports[0], cluster.password)
        alone = [member for member in cluster.members if member.name == writer]
        for what, victims in (("writer killed", alone), ("all killed", cluster.members)):
            for member in victims:
                cluster.on(member, f"touch {_MARK}")
            with witnessed(cluster, self._ports) as witness:
                begun = time.time()
                took[what] = cluster.crash(*victims, timeout=_PATIENCE_SECONDS)
                self._crashed = time.time()
            for member in victims:
                log = cluster.on(member, f'{require_container(member.service)}; docker logs -t "$c" 2>&1')
                show(f"{label}, {what}: {member.name}", timed_log_lines(log, begun, self._crashed))
            copied = sum(bool(cluster.on(member, f"[ -e {_MARK} ] || echo SST")) for member in victims)
            stage.note("failures", f"{label}, {what}: all Synced", took[what], note="no row lost")
            stage.note("failures", f"{label}, {what}: write pause", witness.longest_pause_seconds)
            stage.note("failures", f"{label}, {what}: back by SST, not IST", copied, unit="members", target=0)
        return took
