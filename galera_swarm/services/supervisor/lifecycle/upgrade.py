"""Upgrades the system tables to this server's release series, and then updates the time zones.

A newer server runs on older tables, but lacks some features until mariadb-upgrade has run. Each member
upgrades its own tables without replicating the statements, since the others may still run the older server.
The state of the upgrade is read from the data, which may come from another member.
"""

import os
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from galera_swarm.services.agent_common.client_options import LOCAL_READS, UNVERIFIED, login_options
from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.bootstrap.time_zones import TimeZones
from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.flavors.errors import SetupError, last_errors
from galera_swarm.services.supervisor.flavors.mariadb import UPGRADE_MARKER, UPGRADE_PROGRAMS
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.run_files import CROWDED, RunFiles
from galera_swarm.services.supervisor.server_log import last_lines
from galera_swarm.services.supervisor.state import State

#: mariadb-upgrade has an account of its own: it cannot pass on a password with quotes, as root's may be.
_ACCOUNT = "galera_swarm_upgrade"
_LOCALLY = "SET SESSION wsrep_on = OFF, sql_log_bin = OFF, slow_query_log = OFF;\n"
_BEGIN = f"""{_LOCALLY}CREATE TABLE IF NOT EXISTS mysql.{UPGRADE_MARKER} (i INT PRIMARY KEY) ENGINE = InnoDB
    COMMENT = 'galera-swarm: an upgrade of this database is under way';
CREATE OR REPLACE USER {_ACCOUNT}@localhost IDENTIFIED BY '{{password}}';
GRANT ALL PRIVILEGES ON *.* TO {_ACCOUNT}@localhost WITH GRANT OPTION;
"""
#: Rebuilding a table stamps it with this release. A check would not, on a read-only server.
_END = f"""{_LOCALLY}ALTER TABLE mysql.global_priv FORCE;
DROP USER {_ACCOUNT}@localhost;
DROP TABLE mysql.{UPGRADE_MARKER};
"""
_ZONE_TRIES, _ZONE_SECONDS = 5, 600


@dataclass
class Upgrade:
    """Has its own thread, and acts once in each of the server's runs. version: without a suffix."""

    state: State
    flavor: Flavor
    version: str
    _run: str = ""
    _failures: int = 0
    _is_done: bool = False

    def turn(self) -> float | None:
        """After a failure, return the seconds until the next turn."""
        state = self.state
        if state.phase() != "primary":
            return None
        if (run := state.running_server()) != self._run:
            self._run, self._failures, self._is_done = run, 0, False
        if self._is_done or not run:
            return None
        return self._load_time_zones() if state.tables == "fit" else self._try_upgrade(run)

    def _try_upgrade(self, run: str) -> float:
        state, reports = self.state, Reports(self.state)
        reports.say(f"Upgrading the system tables to {self.version}")
        try:
            self._upgrade()
        except (SetupError, OSError) as exc:
            reports.report("upgrade-failed", f"Cannot upgrade the system tables: {exc}")
            self._failures += 1
            # A single failure may come from a conflict with another member's statement.
            if self._failures >= 3 and state.running_server() == run:
                state.tables = f"failed {self._failures} " + str(exc).replace("\n", "; ")
            return 3 if self._failures < 3 else 20
        reports.say(f"The system tables are upgraded to {self.version}")
        if state.running_server() == run:
            self._failures, state.tables = 0, "fit"
            state.record_if_synced()
        return 0.1

    def _upgrade(self) -> None:
        program, password = programs.find(*UPGRADE_PROGRAMS), f"Up-1{os.urandom(16).hex()}"
        output: list[str] = []
        self._sql(_BEGIN.format(password=password))
        with self._login(login_options(_ACCOUNT, password)) as login:
            command = [program, f"--defaults-file={login}", f"--tmpdir={self.flavor.paths.run}", "--force"]
            with programs.start(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
                for line in (line.decode(errors="replace").rstrip() for line in process.stdout or ()):
                    output = [*output[-200:], line]
                    if line.startswith("Phase "):
                        Reports(self.state).report("upgrade-progress", f"mariadb-upgrade: phase {line[6:]}")
        if process.returncode:
            raise self._failure("\n".join(output))
        self._sql(_END)

    def _load_time_zones(self) -> float | None:
        """A server that has just become Primary may answer late, or lose quorum."""
        zones = TimeZones(
            self.state.volume,
            self.flavor.paths.zones,
            self.flavor.time_zone_statements,
            lambda script: self._sql(script, _ZONE_SECONDS),
        )
        try:
            zones.ensure()
        except (SetupError, OSError) as exc:
            self._failures += 1
            if self._failures < _ZONE_TRIES:
                return 3
            Reports(self.state).say(f"Could not load the time zones; retrying at the next start: {exc}")
        self._is_done = True
        return None

    def _sql(self, script: str, seconds: float | None = None) -> str:
        """Run it as root in the image's client, which knows the commands in the time zones' script."""
        paths = self.flavor.paths
        crowded = [f"!include {paths.run / CROWDED}"] * self.flavor.has_extra_port
        with self._login(
            [*LOCAL_READS, *login_options("root", paths.secret("root_password"))], crowded
        ) as login:
            command = [programs.find(*programs.CLIENT), f"--defaults-file={login}", "-NB", "mysql"]
            with (errors := paths.run / "upgrade.err").open("wb") as file:
                status, output = programs.run(command, script.encode(), seconds=seconds, stderr=file)
        if status:
            raise self._failure(last_lines(errors))
        return output

    def _failure(self, output: str) -> SetupError:
        return SetupError(last_errors(output, self.flavor.paths.secret("root_password")))

    @contextmanager
    def _login(self, lines: Sequence[str], then: Sequence[str] = ()) -> Iterator[Path]:
        paths, has_tls = self.flavor.paths, bool(self.flavor.settings.tls_clients)
        path = paths.run / f"login.{os.urandom(4).hex()}"
        RunFiles(paths.run).write(
            path.name, "\n".join([*lines, f"socket={paths.socket}", *[UNVERIFIED] * has_tls, *then])
        )
        try:
            yield path
        finally:
            path.unlink()
