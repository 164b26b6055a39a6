"""Runs a private database server on restored data, without networking or a binary log.

Restores and restore tests use it to replay the archived log and to read tables. It has the members' options,
and `own` always holds the options that override them.
"""

import os
import secrets
import shutil
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from galera_swarm.services.agent_common.waiting import wait_for

from .config import Config
from .errors import BackupError, last_errors
from .options import buffer_pool_mb, cluster_domain, option_file, zone_environment
from .sql import Client, SqlError
from .system import as_member, killed_for_memory, locked, output_of, remove, text_of, write_private

#: The replayed log may change root's password. The members' own account statements remove this account again.
_ACCOUNT = "galera_swarm_restore"
#: An unused ID, since the server would treat events with its own ID as its relay log's.
_SERVER_ID = 4294967291


def members_options(config: Config) -> list[str]:
    """Return the options that a member starts with."""
    with locked(config.spool / "options.lock"):
        as_member("options")
        printed = output_of("my_print_defaults", f"--defaults-file={config.run_dir}/my.cnf", "--mysqld")
    return printed.split("\n")


def client_of(config: Config) -> Client:
    """Return a client for the server that runs in this container."""
    socket, password = config.run_dir / "restored" / "socket", config.run_dir / "restored.password"
    return Client("the server on the restored data", socket, _ACCOUNT, password)


class Server:
    """A server that can be started repeatedly, one at a time in a container."""

    def __init__(self, config: Config, data: Path) -> None:
        self._config, self._data = config, data
        self._run = config.run_dir / "restored"
        self._members = members_options(config)
        self.cluster_domain = cluster_domain(self._members)
        """The GTID domain of this agent's stack; the data may be another stack's."""

    def _start(
        self, own: Mapping[str, object], *words: str, stdin: int | None = None
    ) -> "subprocess.Popen[bytes]":
        remove(self._run)
        self._run.mkdir(mode=0o700)
        shutil.chown(self._run, "mysql")
        options = {
            **{"user": "mysql", "datadir": self._data, "skip_networking": "ON", "server_id": _SERVER_ID},
            **{"socket": self._run / "socket", "pid_file": self._run / "pid", "event_scheduler": "OFF"},
            **{
                "innodb_buffer_pool_size": f"{buffer_pool_mb(self._config.memory_mb)}M",
                "key_buffer_size": "8M",
            },
            **{"innodb_buffer_pool_dump_at_shutdown": "OFF", "innodb_buffer_pool_load_at_startup": "OFF"},
            **{"aria_pagecache_buffer_size": "16M", "max_allowed_packet": "1G", "max_connections": 10},
            "skip_slave_start": "ON",
            "ssl": "OFF",  # else MariaDB 11.4 and newer spend seconds on generating a key
            **own,
        }
        write_private(self._run / "my.cnf", option_file(self._members, options))
        with (self._config.spool / "server.log").open("wb") as log:
            command = ["mariadbd", f"--defaults-file={self._run}/my.cnf", *words]
            environment = {**os.environ, **zone_environment(self._members)}
            return subprocess.Popen(
                command, stdin=stdin or subprocess.DEVNULL, stdout=log, stderr=log, env=environment
            )

    def _fault(self, status: int) -> BackupError:
        if status == -9:
            return killed_for_memory("the server on the restored data", self._config.memory_mb)
        log = text_of(self._config.spool / "server.log")
        return BackupError(f"the server on the restored data ended with status {status}: {last_errors(log)}")

    def bootstrap(self, statements: str) -> None:
        """Runs statements without privilege checks, up to the first that fails."""
        own = {"default_time_zone": "SYSTEM", "enforce_storage_engine": ""}
        process = self._start(own, "--bootstrap", stdin=subprocess.PIPE)
        process.communicate(f"SET sql_mode = '';\n{statements}".encode(errors="surrogateescape"))
        if process.returncode:
            raise self._fault(process.returncode)

    @contextmanager
    def running(self, own: Mapping[str, object] | None = None) -> Iterator[Client]:
        """Runs the server for the block. After an error it is killed, since the data is then discarded."""
        password = f"{secrets.token_hex(24)}-aaAA-{secrets.token_urlsafe(12)}"  # passes validation plugins
        client, accounts = client_of(self._config), self._config.run_dir / "restored.sql"
        write_private(client.password, password)
        write_private(
            accounts,
            f"SET sql_mode = '';\nDROP USER IF EXISTS {_ACCOUNT}@localhost;\n"
            f"GRANT ALL ON *.* TO {_ACCOUNT}@localhost IDENTIFIED BY '{password}';\n",
        )
        process = self._start({**(own or {}), "init_file": accounts})
        try:
            wait_for(lambda: process.poll() is not None or (self._run / "pid").exists(), float("inf"), 0.05)
            yield self._awaited(process, client)
            process.terminate()
            if process.wait():
                raise self._fault(process.returncode)
        except SqlError as exc:
            if wait_for(lambda: process.poll() is not None, 3):
                raise self._fault(process.returncode) from exc
            raise
        finally:
            process.kill()
            process.wait()

    def _awaited(self, process: "subprocess.Popen[bytes]", client: Client) -> Client:
        def answers() -> bool:
            try:
                client.query("DO 0")
            except SqlError as exc:
                if process.poll() is not None or "ERROR 1045" in str(exc):
                    raise
                return False
            return True

        wait_for(answers, float("inf"), 0.1)
        return client
