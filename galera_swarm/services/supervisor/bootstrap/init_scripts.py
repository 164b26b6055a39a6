"""Runs the init scripts in name order, against a private server on the new data.

They may be scripts written for the official image (services/galera/stock.sh), or dumps of other servers.
"""

import os
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import IO, cast

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.bootstrap import dump_files
from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.flavors.errors import SetupError, mask_secrets
from galera_swarm.services.supervisor.kernel import Kernel
from galera_swarm.services.supervisor.log import say, show
from galera_swarm.services.supervisor.volume import Volume, disk_usage

#: A script may run for this long without visible progress. Only tests set the variable.
_IDLE_SECONDS = int(os.environ.get("script_idle_timeout", "600"))  # noqa: SIM112
#: An engine that the user's wsrep_mode replicates stays.
_UNREPLICATED = """SELECT
    CONCAT('`', REPLACE(table_schema, '`', '``'), '`.`', REPLACE(table_name, '`', '``'), '`')
    FROM information_schema.tables WHERE engine IN ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE')
    AND BINARY table_schema NOT IN ('mysql', 'sys', 'information_schema')
    /*M!100600 AND NOT FIND_IN_SET(CONCAT('REPLICATE_', engine), @@global.wsrep_mode) */"""
_PLAIN_OUTPUT = ("--binary-mode", "--default-character-set=utf8mb4", "--skip-table", "--raw", "-NB")


class InitScripts:
    """directory: the new data. The Pulumi program delivers the scripts in the volume, with the permit."""

    def __init__(self, flavor: Flavor, volume: Volume, directory: Path) -> None:
        self._flavor, self._setup, self._volume, self._directory = flavor, flavor.setup, volume, directory
        self._password, self._output = flavor.paths.secret("root_password"), directory / "init-script.out"
        #: The default database of scripts that select none, with its character set and collation.
        self._database, *self._encoding = volume.read("birth/database").split() or [""]
        self._began = 0

    def run(self) -> None:
        """Raises SetupError."""
        if not (scripts := self._find()):
            return
        self._note_beginning()
        self._setup.start(self._directory, self._password)
        try:
            self._create_database(scripts)
            for script in scripts:
                self._restore_root_access()
                self._run_script(script)
            self._restore_root_access()
            self._convert_to_innodb()
        finally:
            is_stopped = self._setup.stop()
        if not is_stopped:
            self._setup.fail("the server exited during the init scripts", self._setup.log)
        self._remove_sourceless_replication()
        # The Pulumi program creates these accounts later.
        accounts = (line.split(maxsplit=1) for line in self._volume.lines("birth/accounts") if line)
        self._recreate_accounts(
            "".join(f"DROP USER IF EXISTS '{user}'@'{host}';\n" for user, host in accounts)
        )

    def _find(self) -> list[Path]:
        """Delivered ones are linked into the image's directory, where scripts may look for them."""
        of_image = self._flavor.paths.init_scripts
        delivered = sorted(self._volume.keep.glob("birth/initdb.d/[!.]*"))
        own = sorted(path for path in of_image.glob("[!.]*") if path.is_file() and not path.is_symlink())
        for path in delivered:
            with suppress(OSError):
                (of_image / path.name).unlink(missing_ok=True)
                (of_image / path.name).symlink_to(path)
        return [*delivered, *own]

    def _note_beginning(self) -> None:
        """Files get their times from a coarser clock than ours."""
        (stamp := self._flavor.paths.run / "scripts.begun").write_text("begun")
        self._began = stamp.stat().st_mtime_ns

    def _recreate_accounts(self, then: str = "") -> None:
        self._flavor.recreate_accounts(self._directory, then, scripts_began=self._began)
        self._note_beginning()

    def _restore_root_access(self) -> None:
        """A dump may have replaced the accounts, and the new ones may already be in effect."""
        if self._setup.answers():
            return
        if not self._setup.stop():
            self._setup.fail("the server exited during the init scripts", self._setup.log)
        self._recreate_accounts()
        self._setup.start(self._directory, self._password)

    def _create_database(self, scripts: list[Path]) -> None:
        name = self._database
        if name and not any(dump_files.creates_database(script, name) for script in scripts):
            encoding = "CHARACTER SET {} COLLATE {}".format(*self._encoding)
            statement = f"CREATE DATABASE IF NOT EXISTS {identifier(name)} {encoding}"
            self._setup.sql(statement, failing=f"the database {name} could not be created")

    def _convert_to_innodb(self) -> None:
        """Do that while there is still only one copy of the tables, and the rows of MEMORY tables exist."""
        tables = self._setup.sql(_UNREPLICATED, *_PLAIN_OUTPUT, failing="the tables could not be listed")
        for table in filter(None, tables.split("\n")):
            say(f"Initial bootstrap: converting {table} to InnoDB")
            self._setup.sql(
                "SET sql_mode = 'ALLOW_INVALID_DATES';"
                f" ALTER TABLE {table} ENGINE = InnoDB ROW_FORMAT = DYNAMIC",
                *_PLAIN_OUTPUT,
                failing="Galera replicates only InnoDB,"
                f" and the init scripts' table {table} cannot be converted",
            )

    def _remove_sourceless_replication(self) -> None:
        """A dump may set a position (--master-data). It is kept only with a host, on the fourth line."""
        source = self._directory / "master.info"
        if source.exists() and not any(source.read_bytes().split(b"\n")[3:4]):
            for pattern in ("master.info", "multi-master.info", "relay-log.info", "*-relay-bin.*"):
                for path in self._directory.glob(pattern):
                    path.unlink()

    # ---- one script ----

    def _run_script(self, script: Path) -> None:
        say(f"Initial bootstrap: running the init script {script.name}")
        with self._output.open("wb") as output:
            if re.search(r"\.sql(\.(gz|xz|zst))?$", script.name, re.IGNORECASE):
                is_done = self._run_sql(script, output)
            elif script.suffix.lower() == ".sh":
                is_done = self._run_shell(script, output)
            else:
                say(f"Initial bootstrap: skipping {script.name}, which is neither SQL nor a shell script")
                is_done = True
        if not is_done:
            self._setup.fail(f"the init script {script.name} failed", self._output)
        self._output.unlink()

    def _start(self, command: list[str], output: IO[bytes], **variables: str) -> "subprocess.Popen[bytes]":
        environment = self._setup.environment | variables
        return programs.start(command, stdin=subprocess.PIPE, stdout=output, stderr=output, env=environment)

    def _run_sql(self, script: Path, output: IO[bytes]) -> bool:
        has_database = self._database and self._setup.answers(f"USE {identifier(self._database)}")
        command = self._setup.client(*[f"--database={self._database}"] * bool(has_database))
        with dump_files.start_reading(script, output) as reader, ThreadPoolExecutor(1) as feeder:
            client = self._start(command, output)

            def feed() -> None:
                with cast("IO[bytes]", client.stdin) as stdin:
                    stdin.writelines(self._flavor.adapt_dump(dump_files.text_of(reader)))

            feeding = feeder.submit(feed)
            is_loaded = self._await(client, script) and not feeding.exception()
        return is_loaded and reader.returncode == 0

    def _run_shell(self, script: Path, output: IO[bytes]) -> bool:
        """Root's password arrives on stdin and stays a shell variable, never an argument or exported."""
        if script.is_relative_to(self._volume.keep):  # It loses its byte order mark and carriage returns.
            script.write_bytes(re.sub(rb"(?m)\A\xef\xbb\xbf|\r$", b"", script.read_bytes()))
        shell = self._start(
            ["bash", "-c", '. "$1" && . "$0"', str(script), str(self._flavor.paths.program / "stock.sh")],
            output,
            MYSQL_HOME=str(self._setup.home),
            SOCKET=str(self._setup.socket),
            MYSQL_DATABASE=self._database,
            MARIADB_DATABASE=self._database,
        )
        with cast("IO[bytes]", shell.stdin) as stdin:
            stdin.write(f"{self._password}\n".encode())
        return self._await(shell, script)

    def _await(self, process: "subprocess.Popen[bytes]", script: Path) -> bool:
        """Copy its output to the log, and return whether it has succeeded. One without progress is killed."""
        activity, active_at, unfinished = self._activity(), time.monotonic(), b""
        with self._output.open("rb") as output:
            while process.returncode is None:
                with suppress(subprocess.TimeoutExpired):
                    process.wait(1)
                lines, end, unfinished = (unfinished + output.read()).rpartition(b"\n")
                self._show(lines + end)
                if time.monotonic() - active_at >= 3 and (now := self._activity()) != activity:
                    activity, active_at = now, time.monotonic()
                if time.monotonic() - active_at >= _IDLE_SECONDS:
                    programs.kill_with_descendants([process.pid])
                    process.wait()
                    idle = f"did nothing for {_IDLE_SECONDS} s and was killed: is it waiting for input?"
                    message = f"the init script {script.name} {idle}"
                    raise SetupError(message)
        self._show(unfinished and unfinished + b"\n")
        return process.returncode == 0

    def _show(self, output: bytes) -> None:
        show(mask_secrets(output.decode(errors="replace"), self._password).encode())

    def _activity(self) -> tuple[int, ...]:
        """Progress is output, a change in the data's size, or 5 s of the server's CPU."""
        ticks = Kernel(self._directory).ticks(self._setup.process.pid if self._setup.process else 0)
        return self._output.stat().st_size, disk_usage(self._directory), ticks // 500
