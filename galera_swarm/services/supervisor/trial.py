"""Validates a configuration before any member gets it, by starting this image's server on throwaway data.

Only a real start checks storage engines, logs, keys and time zones. providers/galera/trial.py runs this.

stdin has the length of the user's option file in bytes, and then the file. Closing stdin cancels the run.
GALERA_TRIAL_DATA has the options with which the running members' data was created, and is empty if there is
no data yet. It also has a pseudo-option, for whether that data has time zones.

stdout gets a line with the verdict and the versions of the server and its Galera library ("-" if none was
loaded), and then the server's errors. There are three verdicts:

good           the server starts
refused LINE   that line keeps it from starting; 0 if it fails without the user's file too
failed         the validation failed for another reason
"""

import os
import re
import shutil
import sys
import threading
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import DEVNULL, Popen

from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.bootstrap.time_zones import link_former_names
from galera_swarm.services.supervisor.flavors.base import Flavor, server_version
from galera_swarm.services.supervisor.flavors.choice import flavor_of
from galera_swarm.services.supervisor.flavors.errors import SetupError
from galera_swarm.services.supervisor.flavors.options import write_options
from galera_swarm.services.supervisor.priority import become_mysql
from galera_swarm.services.supervisor.server_log import last_lines
from galera_swarm.services.supervisor.settings import Paths, read_settings

_INCONCLUSIVE = re.compile(
    r"did not start within|No space left|exceeds available storage|Cannot allocate memory"
    r'|[Ee]rr(or|no|code):? "?(28|12\b)'
)
_FOLLOW_ON = re.compile(
    r"Aborting|Plugin '.*' registration as .* failed\.|Unknown/unsupported storage engine: .*"
    r"|InnoDB: Plugin initialization aborted .*|Parsing options for plugin .*"
    r"|WSREP: (Exception|View callback failed).*"
)
_MESSAGE = re.compile(
    r"(?:.*\[(ERROR|Warning)\] (?:\[MY-[0-9]+\] \[[^]]+\] )?)?(?:[^ ]*(?:mariadbd|mysqld): )?(.*)"
)
#: This is outside the data directory, which must be empty for the install.
_KEEP = Path("/var/tmp/galera-swarm")  # noqa: S108 -- a throwaway container's
_FACTS = "SELECT @@lower_case_table_names; SHOW GLOBAL STATUS LIKE 'wsrep_provider_version'"


def extract_errors(log: str, *, has_failed: bool) -> list[str]:
    """Leave out follow-on errors. Not every fatal condition is an error, so the last line may count."""
    lines = (line for line in log.split("\n") if line and "[Note]" not in line and "[System]" not in line)
    messages = [found.groups() for found in map(_MESSAGE.fullmatch, lines) if found]
    messages = [
        (level, text) for level, text in messages if level == "Warning" or not _FOLLOW_ON.fullmatch(text)
    ]
    errors = list(dict.fromkeys(text for level, text in messages if level == "ERROR"))
    return errors or [text for _, text in messages[-1:] if has_failed]


def _kind_of(errors: Sequence[str]) -> str:
    return re.sub("'[^']*'|[0-9]", "", "".join(errors[-1:]))


@dataclass
class Trial:
    """lines: of the user's file. data_options: GALERA_TRIAL_DATA. seconds: for one start."""

    flavor: Flavor
    lines: Sequence[bytes]
    data_options: Sequence[str]
    seconds: float = 180
    errors: list[str] = field(default_factory=list)
    library: str = ""
    #: The number of the user's lines with which the data was created.
    _data_lines: int | None = None
    #: The kind of error with which the whole file fails.
    _kind: str = ""

    def verdict(self) -> str:
        """Without Galera the server exits at once, and no Galera errors follow the real one."""
        count = len(self.lines)
        if self._starts(count, with_galera=True):
            return "good"
        needs_galera = self._starts(count, with_galera=False)
        if needs_galera and self._starts(count, with_galera=True):
            return "good"
        if any(map(_INCONCLUSIVE.search, self.errors)):
            return "failed"
        # The line is the last of the shortest prefix that fails with the same kind of error.
        accepted, refused, refusal, self._kind = -1, count, self.errors, _kind_of(self.errors)
        while refused - accepted > 1:
            middle = (refused + accepted) // 2
            if self._starts(middle, with_galera=needs_galera) or _kind_of(self.errors) != self._kind:
                accepted = middle
            else:
                refused, refusal = middle, self.errors
        self.errors = refusal
        return f"refused {refused}"

    def _starts(self, count: int, *, with_galera: bool) -> bool:
        """A cluster's first configuration creates its data; every later one starts on existing data."""
        if self._data_lines is None and not self._make_data(count):
            return False
        if self._run(count, with_galera=with_galera):
            return True
        may_be_the_data = (
            self._data_lines != count and not self.data_options and _kind_of(self.errors) != self._kind
        )
        return may_be_the_data and self._make_data(count) and self._run(count, with_galera=with_galera)

    def _use(self, count: int, *more: str) -> None:
        self.flavor.paths.user_options.write_bytes(b"".join(self.lines[:count]))
        write_options(self.flavor, *more, keep=_KEEP)

    def _make_data(self, count: int) -> bool:
        paths, self._data_lines = self.flavor.paths, None
        for path in (*paths.data.iterdir(), *paths.run.glob("*.log")):
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        self._use(0 if self.data_options else count, "[mysqld]", *self.data_options)
        # Loading the zones takes longer than everything else. No client needs an account.
        names_zone = re.search(b"time[-_]zone", b"".join(self.lines), re.IGNORECASE)
        has_zones = names_zone and "loose_time_zones=0" not in self.data_options
        try:
            self.flavor.install_data(paths.data, self.flavor.time_zone_statements() if has_zones else "")
        except SetupError as exc:
            self.errors = extract_errors(exc.output, has_failed=True)
            return False
        self._data_lines = count
        return True

    def _run(self, count: int, *, with_galera: bool) -> bool:
        paths = self.flavor.paths
        self._use(count)
        for path in (
            paths.log,
            *(paths.data / name for name in ("grastate.dat", "gvwstate.dat", "galera.cache")),
        ):
            path.unlink(missing_ok=True)
        as_cluster = (
            "--wsrep-new-cluster",
            "--wsrep-cluster-address=gcomm://",
            "--wsrep-node-address=127.0.0.1",
        )
        options = as_cluster if with_galera else ("--wsrep-provider=none", "--loose-wsrep-on=OFF")
        command = self.flavor.server_command("--wsrep-notify-cmd=", *options)
        with (
            (paths.run / "run.out").open("wb") as output,
            programs.start(command, stdout=output, stderr=output) as server,
        ):
            failure = self._await_start(server)
            server.kill()
        log = self._log() + (f"\n[ERROR] {failure}" if failure else "")
        self.errors = extract_errors(log, has_failed=failure is not None)
        return failure is None

    def _log(self) -> str:
        return last_lines(self.flavor.paths.run / "run.out") + last_lines(self.flavor.paths.log)

    def _await_start(self, server: "Popen[bytes]") -> str | None:
        """Return None if it has started properly, and otherwise what its log does not say."""
        deadline = time.monotonic() + self.seconds
        client = [
            programs.find(*programs.CLIENT),
            "--no-defaults",
            "--user=root",
            f"--socket={self.flavor.paths.socket}",
        ]
        while not (facts := programs.run([*client, "-NBe", _FACTS], stderr=DEVNULL)[1]):
            # Galera may keep a server from exiting that has given up.
            if server.poll() is not None or re.search(r"(?m)\[ERROR\].* Aborting$", self._log()):
                return ""
            if time.monotonic() >= deadline:
                return f"did not start within {self.seconds} s"
            time.sleep(0.1)
        case, _, library = facts.partition("\n")
        self.library = library.partition("\t")[2].strip()
        # MariaDB would start with a changed value, but no longer find tables with capitals in their names.
        for given in re.findall("[_-]names=([0-9])", " ".join(self.data_options)):
            if given != case:
                return f"lower_case_table_names cannot be changed: it is {given} in the cluster"
        return None


def _exit_when_closed() -> None:
    while os.read(0, 4096):
        pass
    os._exit(1)


def main() -> None:
    paths, stdin = Paths(), sys.stdin.buffer
    lines = stdin.read(int(stdin.readline())).splitlines(keepends=True)
    for directory in (paths.run, paths.data, paths.socket.parent, paths.user_options.parent):
        directory.mkdir(parents=True, exist_ok=True)
        shutil.chown(directory, "mysql")
    become_mysql()
    threading.Thread(target=_exit_when_closed, daemon=True).start()
    link_former_names(paths.zones)
    trial = Trial(
        flavor_of(read_settings(os.environ), paths), lines, os.environ.get("GALERA_TRIAL_DATA", "").split()
    )
    print(f"{trial.verdict()} by {server_version()} {trial.library or '-'}", *trial.errors, sep="\n")


if __name__ == "__main__":
    main()
