"""Runs a temporary server without networking or replication, and the client of the init scripts."""

import os
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NoReturn

from galera_swarm.services.agent_common.client_options import UNVERIFIED, login_options
from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.flavors.errors import SetupError, last_errors
from galera_swarm.services.supervisor.run_files import RunFiles
from galera_swarm.services.supervisor.server_log import last_lines
from galera_swarm.services.supervisor.settings import Paths, Settings


class SetupServer:
    """home: has the client's option file. install_options: as in `Flavor`."""

    def __init__(
        self, paths: Paths, options: Sequence[str], install_options: Sequence[str], settings: Settings
    ) -> None:
        self._paths, self._options, self._install_options = paths, options, install_options
        self._has_tls = bool(settings.tls_clients)
        self.home, self.socket, self.log = (
            paths.run / "home",
            paths.run / "newborn.sock",
            paths.run / "newborn.log",
        )
        self.login = self.home / ".my.cnf"
        self.process: subprocess.Popen[bytes] | None = None

    def fail(self, what: str, *outputs: str | Path) -> NoReturn:
        """Raise SetupError. outputs: texts, or the files that have them."""
        output = "\n".join(each if isinstance(each, str) else last_lines(each) for each in outputs)
        message = f"{what}: {last_errors(output, self._paths.secret('root_password'))}"
        raise SetupError(message, output)

    def _command(self, directory: Path, *options: str) -> list[str]:
        server = [programs.find(*programs.SERVER), f"--defaults-file={self._paths.options}"]
        return [*server, f"--datadir={directory}", *self._options, *options]

    def bootstrap(self, directory: Path, statements: str, *options: str) -> tuple[int, str]:
        """Run statements up to the first error, ignoring privileges. Return the status and the output."""
        command = self._command(directory, "--bootstrap", *self._install_options, *options)
        return programs.run(command, statements.encode())

    def start(self, directory: Path, root_password: str, *options: str) -> None:
        """Wait until it answers. Raises SetupError if it exits instead."""
        self._write_login(root_password)
        pid_file = self._paths.run / "newborn/mysqld.pid"  # Relay logs are named after it, as on a member.
        pid_file.parent.mkdir(exist_ok=True)
        places = (f"--socket={self.socket}", f"--log-error={self.log}", f"--pid-file={pid_file}")
        self.process = programs.start(self._command(directory, *places, "--max-allowed-packet=1G", *options))
        while self.process.poll() is None:
            if self.answers():
                return
            time.sleep(0.1)
        self.fail("the server on the new data did not start", self.log)

    def stop(self) -> bool:
        """Return whether it has shut down cleanly, and had not exited before."""
        process, self.process = self.process, None
        if not process or process.poll() is not None:
            return False
        process.terminate()
        return process.wait() == 0

    def _write_login(self, password: str) -> None:
        """The user's client options apply, except for how to connect."""
        lines = [
            *("[mysql]", "default-character-set=utf8mb4", *self._paths.includes()),
            *login_options("root", password),
            *(f"socket={self.socket}", "host=localhost", "protocol=socket", *[UNVERIFIED] * self._has_tls),
            *("[mysql]", "max-allowed-packet=1G", "loose-skip-print-query-on-error"),
        ]
        self.home.mkdir(exist_ok=True)
        RunFiles(self.home).write(self.login.name, "\n".join(lines))

    @property
    def environment(self) -> dict[str, str]:
        return {**os.environ, "HOME": str(self.home)}

    def client(self, *options: str) -> list[str]:
        return [programs.find(*programs.CLIENT), f"--defaults-file={self.login}", *options]

    def answers(self, statement: str = "DO 0") -> bool:
        return programs.run(self.client(), statement.encode(), env=self.environment)[0] == 0

    def sql(self, statements: str, *options: str, failing: str) -> str:
        """Return the client's output. Raises SetupError, whose message begins with `failing`."""
        errors = self._paths.run / "client.err"
        with errors.open("wb") as file:
            status, output = programs.run(
                self.client(*options), statements.encode(), env=self.environment, stderr=file
            )
        if status:
            self.fail(failing, errors)
        return output
