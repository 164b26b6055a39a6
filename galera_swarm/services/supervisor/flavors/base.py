"""What the supervisor needs of a flavor of the server."""

import re
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import ClassVar

from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.flavors.setup_server import SetupServer
from galera_swarm.services.supervisor.settings import Paths, Settings


def server_version() -> str:
    """Return that of this image's server, with any suffix."""
    printed = programs.output_of([programs.find(*programs.SERVER), "--no-defaults", "--version"])
    return printed.partition(" Ver ")[2].partition(" ")[0]


def series_of(version: str) -> int | None:
    """Return 1011 for 10.11.14."""
    found = re.match(r"([0-9]+)\.([0-9]+)\.", version)
    return int(found[1]) * 100 + int(found[2]) if found else None


def sql_text(text: str) -> str:
    return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


class Flavor(ABC):
    """version: of the image's server, if known. Methods that change data raise SetupError."""

    #: An SST is received here, inside the data directory.
    transfer_dir: ClassVar[str]
    #: The server's default for event_scheduler.
    scheduler_default: ClassVar[str]
    #: The extra port has its own connections, for when clients have used up theirs (polling/client.py).
    has_extra_port: ClassVar[bool]
    #: These run a server without networking or replication, and apply while its system tables are created.
    setup_options: ClassVar[Sequence[str]]
    install_options: ClassVar[Sequence[str]] = ()
    #: These override the user's, and those of the next are for the SST's script.
    own_options: ClassVar[Sequence[str]]
    transfer_options: ClassVar[Sequence[str]]

    def __init__(self, settings: Settings, paths: Paths, version: str = "") -> None:
        self.settings, self.paths, self.version, self.series = settings, paths, version, series_of(version)
        self.setup = SetupServer(paths, self.setup_options, self.install_options, settings)

    def server_command(self, *options: str) -> list[str]:
        return [programs.find(*programs.SERVER), f"--defaults-file={self.paths.options}", *options]

    def recovery_command(self, *options: str) -> list[str]:
        return self.server_command(
            *("--wsrep-recover", "--wsrep-cluster-address=gcomm://", "--skip-networking"),
            *("--innodb-buffer-pool-dump-at-shutdown=OFF", "--innodb-buffer-pool-load-at-startup=OFF"),
            *self.recovery_options(self.paths.run / "recovery.err"),
            *options,
        )

    def recover(self) -> str:
        """Run the server's crash recovery, and return its log."""
        errors = self.paths.run / "recovery.err"
        errors.unlink(missing_ok=True)
        command = self.recovery_command()
        status, log = programs.run(command)
        log += f"{Path(command[0]).name} --wsrep-recover ended with status {status}\n" if status else ""
        return log + (errors.read_text("utf-8", "replace") if errors.exists() else "")

    @abstractmethod
    def default_options(self) -> list[str]:
        """Return the lines that the user's files may override."""

    @abstractmethod
    def recovery_options(self, errors: Path) -> list[str]:
        """errors: where a server logs that cannot log to its output."""

    @abstractmethod
    def start_options(self, recovery_log: str, *, continues_history: bool) -> list[str]:
        """continues_history: it bootstraps, and other members may join it by IST."""

    @abstractmethod
    def clear_transfer(self) -> None:
        """Remove what a killed SST has left, before a start. Raises OSError."""

    @abstractmethod
    def foreign_flavor(self) -> str:
        """Return the flavor of the data, unless it is ours."""

    @abstractmethod
    def install_data(self, directory: Path, statements: str) -> None:
        """Create the system tables in an empty directory, and run the statements."""

    @abstractmethod
    def time_zone_statements(self) -> str:
        """Return those that load the time zones, or nothing if the image lacks the tool."""

    @abstractmethod
    def account_statements(self) -> str:
        """Return those that create our accounts, whether they exist or not."""

    @abstractmethod
    def recreate_accounts(self, directory: Path, then: str, *, scripts_began: int) -> None:
        """Recreate our accounts after init scripts, keep the others, and run the statements.

        scripts_began: in nanoseconds. A dump of all databases brings its server's accounts.
        """

    @abstractmethod
    def adapt_dump(self, lines: Iterable[bytes]) -> Iterator[bytes]:
        """Make another server's dump loadable."""

    @abstractmethod
    def are_tables_current(self) -> bool:
        """Return whether the system tables need no upgrade by us."""
