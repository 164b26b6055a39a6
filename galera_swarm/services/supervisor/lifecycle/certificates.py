"""Gives the server its certificates, for clients and for traffic between members, and reloads them.

The latter has its own CA, since any certificate from that CA can join the cluster. The Pulumi program writes
them to a volume that the server cannot read (providers/galera/tls_files.py), so it uses copies in memory.
Each certificate shares a file with its key, so that they are replaced together.
"""

import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, field

from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.run_files import RunFiles
from galera_swarm.services.supervisor.settings import Paths, Settings, first_line
from galera_swarm.services.supervisor.sql import Session, SqlError, error_text
from galera_swarm.services.supervisor.state import State


@dataclass
class Certificates:
    """connect: returns a session that may run FLUSH. connect_root: one that may set variables."""

    settings: Settings
    paths: Paths
    state: State
    connect: Callable[[], Session]
    connect_root: Callable[[], Session]
    #: The modification time of each file that the server has. An older one counts as a change too.
    _loaded: dict[str, int] = field(default_factory=dict)
    _is_required: bool = False

    def _names(self) -> list[str]:
        of_members = ["members.pem", "members-authority.pem"] * bool(self.settings.tls_members)
        return [*["clients.pem"] * bool(self.settings.tls_clients), *of_members]

    def _copy(self, name: str) -> int:
        changed = (self.paths.tls / name).stat().st_mtime_ns
        (self.paths.run / "tls").mkdir(0o700, exist_ok=True)
        RunFiles(self.paths.run / "tls").write(
            name, (self.paths.tls / name).read_text("utf-8").removesuffix("\n")
        )
        return changed

    def await_all(self, sleep: Callable[[float], None] = time.sleep) -> None:
        """No server starts without them."""
        for name in self._names():
            while True:
                with suppress(OSError):
                    self._loaded[name] = self._copy(name)
                    break
                text = f"Waiting for certificates: {name} is not in the volume at {self.paths.tls} yet"
                Reports(self.state).set_reason("no-certificates", text)
                sleep(5)

    def start_options(self) -> list[str]:
        """They may have been renewed while the member was parked."""
        for name in self._names():
            with suppress(OSError):
                self._loaded[name] = self._copy(name)
        self._is_required = self._must_require()
        return ["--require-secure-transport=ON"] * self._is_required

    def _must_require(self) -> bool:
        """Plain connections are refused only if two files agree.

        `clients` is written before the stack's own clients change, and `demanded` after they have. So no
        client is locked out while TLS is being required, or made optional again.
        """
        is_demanded = bool(self.settings.tls_clients) and (self.paths.tls / "demanded").exists()
        return is_demanded and first_line(self.paths.tls / "clients") == "required"

    def turn(self) -> None:
        """Whatever fails is tried again in the next turn."""
        phase = self.state.phase()
        if phase in ("primary", "nonprimary"):  # Its peers may have rejected the old certificate.
            self._renew()
        if phase == "primary" and (is_required := self._must_require()) != self._is_required:
            setting = f"require_secure_transport = {'ON' if is_required else 'OFF'}"
            if self._run(self.connect_root, f"SET GLOBAL {setting}", doing=f"set {setting}"):
                self._is_required = is_required
                Reports(self.state).say(f"{'Refusing' if is_required else 'Accepting'} clients without TLS")

    def _renew(self) -> None:
        renewed = {}
        for name in self._names():
            with suppress(FileNotFoundError):
                if (self.paths.tls / name).stat().st_mtime_ns != self._loaded.get(name):
                    renewed[name] = self._copy(name)
        # This reloads Galera's certificates too (sql_reload.cc).
        if renewed and self._run(self.connect, "FLUSH LOCAL SSL", doing="load the new certificates"):
            self._loaded |= renewed
            Reports(self.state).say(f"Loaded the new certificates: {' '.join(renewed)}")

    def _run(self, connect: Callable[[], Session], statement: str, *, doing: str) -> bool:
        try:
            with closing(connect()) as session:
                session.rows(statement)
        except SqlError as exc:
            Reports(self.state).say(f"Cannot {doing} yet: {error_text(exc)}")
            return False
        return True
