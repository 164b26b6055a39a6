"""Runs the backup agent's SQL through the image's client, which fits its server's plugins and TLS."""

import os
import re
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from itertools import chain
from pathlib import Path

from galera_swarm.services.agent_common.locks import IS_LOCKED  # isort: skip
from galera_swarm.services.agent_common.login import AGENT_USER, EXTRA_PORT, SESSION, WRITER_ROLE, is_from_server, log_in  # noqa: E501  # fmt: skip  # isort: skip

from .config import Config
from .errors import BackupError, last_errors
from .outdated_tls import OutdatedTls
from .schedule import Standing
from .system import as_member, output_of, text_of

Rows = list[list[str]]

_SESSION = (
    f"{SESSION}, autocommit = 1, max_statement_time = 0, NAMES utf8mb4;\n"
    # Without dirty reads, a member that is not Synced would refuse the block.
    "SET SESSION wsrep_dirty_reads = ON;\nDELIMITER //\n"
    "BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;"
    f" SET ROLE {WRITER_ROLE}; END//\n"
    "DELIMITER ;\nSET SESSION wsrep_dirty_reads = OFF;\n"
)
_BATCH = ("--connect-timeout=3", "--binary-mode", "--skip-reconnect", "-NB")
#: Without "at line", so no statement has run.
_TLS_REFUSED = re.compile(r"^ERROR 2026 \(HY000\):.*[Cc]ertificate", re.MULTILINE)
_ESCAPED = re.compile(r"\\(.)")
_ESCAPES = {"n": "\n", "t": "\t", "0": "\0"}
#: A locked member counts as a donor (state 2), so that another member is archived and backed up.
_STANDING = f"""SELECT @@wsrep_node_name, @@timestamp, CONCAT(@@read_only) IN ('0', 'OFF'),
    MAX(IF(variable_name = 'WSREP_GCOMM_UUID', variable_value, '')),
    IF({IS_LOCKED}, 2, MAX(IF(variable_name = 'WSREP_LOCAL_STATE', variable_value, 0)))
    FROM information_schema.global_status WHERE variable_name IN ('WSREP_GCOMM_UUID', 'WSREP_LOCAL_STATE')"""


class SqlError(BackupError):
    """A server did not answer, or refused a statement."""


class _RefusedError(SqlError):
    """The login was refused, so no statement has run."""


def read_rows(output: bytes) -> Rows:
    """Parses the client's batch output, dropping a truncated last line."""
    return [_values(line) for line in output.decode(errors="replace").split("\n")[:-1]]


def _refuses_session(errors: str) -> bool:
    """Return whether the server has refused the login or `_SESSION`, which an expired password cannot run."""
    first = re.search(r"^ERROR (\d+)(?: \(\w+\))?(?: at line (\d+))?", errors, re.MULTILINE)
    return first is not None and is_from_server(int(first[1])) and int(first[2] or 0) <= _SESSION.count("\n")


def _as(user: str) -> list[str]:
    return [f"--user={user}"] if user else []


def _values(line: str) -> list[str]:
    if "\\" not in line:
        return line.split("\t")
    return [_ESCAPED.sub(lambda match: _ESCAPES.get(match[1], match[1]), value) for value in line.split("\t")]


@dataclass(frozen=True)
class Client:
    """A client for one server. Each call opens its own session.

    user: replaces the user in the options. tls: the relay to use if the server's certificate has expired.
    """

    name: str
    options: Sequence[str]
    user: str = ""
    tls: OutdatedTls | None = None

    def query(self, statements: str, seconds: float | None = 10, *, force: bool = False) -> Rows:
        """Return the rows of all statements. With `force`, errors only leave rows out."""
        with suppress(*[_RefusedError] * force):
            attempt = partial(self._query, statements, seconds, force)
            return log_in(self.user, attempt, lambda exc: isinstance(exc, _RefusedError))
        return []

    def login(self) -> list[str]:
        """Return the options for another client program, with a user that the server accepts now."""
        user = self.user and self.value("SET wsrep_sync_wait = 0; SELECT USER()").partition("@")[0]
        return [*self._options(), *_as(user)]

    def _options(self) -> Sequence[str]:
        return self.tls.options if self.tls and self.tls.is_needed else self.options

    def _query(self, statements: str, seconds: float | None, force: bool, user: str) -> Rows:
        options = self._options()
        try:
            done = subprocess.run(
                ["mariadb", *options, *_as(user), *_BATCH, *["--force"] * force],
                input=(_SESSION + statements).encode(errors="surrogateescape"),
                # The system's CAs verify no member, and loading them nearly doubles the cost of a call.
                env={**os.environ, "SSL_CERT_FILE": os.devnull},
                capture_output=True,
                timeout=seconds,
                check=False,
            )
        except subprocess.TimeoutExpired as exc:
            message = f"{self.name} did not answer within {seconds} s"
            raise SqlError(message) from exc
        errors = done.stderr.decode(errors="replace")
        if self.tls and options == self.options and _TLS_REFUSED.search(errors):
            self.tls.is_needed = True
            return self._query(statements, seconds, force, user)
        is_refused = not done.stdout and _refuses_session(errors)
        if is_refused or (done.returncode and not force):
            message = f"{self.name}: {last_errors(errors)}"
            raise (_RefusedError if is_refused else SqlError)(message)
        return read_rows(done.stdout)

    def stream(
        self, statements: str | Iterable[str], seconds: float | None = None, *, force: bool = False
    ) -> Iterator[list[str]]:
        """Yields rows byte for byte. An error or the time limit then raises SqlError, unless `force`."""
        command = ["timeout", "--foreground", "--signal=KILL", str(seconds)] if seconds else []
        command += ["mariadb", *self.login(), *_BATCH, "--max-allowed-packet=1G"]
        command += ["--force", "--unbuffered"] if force else ["--quick"]
        parts = [statements] if isinstance(statements, str) else statements
        with tempfile.TemporaryFile() as given, tempfile.TemporaryFile() as errors:
            given.writelines(part.encode() for part in chain([_SESSION], parts))
            given.seek(0)
            with subprocess.Popen(command, stdin=given, stdout=subprocess.PIPE, stderr=errors) as process:
                for line in process.stdout or ():
                    if line.endswith(b"\n"):
                        yield _values(line[:-1].decode(errors="surrogateescape"))
            if process.returncode and not force:
                errors.seek(0)
                message = f"{self.name}: {last_errors(errors.read().decode(errors='replace'))}"
                raise SqlError(message)

    def value(self, statements: str, seconds: float = 10) -> str:
        """Return the last value of the last row; empty if there is none."""
        rows = self.query(statements, seconds)
        return rows[-1][-1] if rows else ""

    def status(self, name: str) -> str:
        """Return a global status variable."""
        return self.value(f"SHOW GLOBAL STATUS LIKE '{name}'")

    def is_synced(self) -> bool:
        """Return whether the server is a Synced member, and so in a Primary component."""
        with suppress(SqlError):
            return self.status("wsrep_local_state_comment") == "Synced"
        return False

    def serves(self) -> bool:
        """Return whether the server can take writes: it is Synced, a donor or desynced."""
        with suppress(SqlError):
            return self.status("wsrep_local_state") in ("2", "4")
        return False

    def download_log(self, name: str, directory: Path, offset: int = 0) -> list[Path]:
        """Copies a binary log file into the directory; with an offset, the whole log from there on."""
        rest = [f"--start-position={offset}", "--to-last-log"] if offset else []
        remote = ["mariadb-binlog", *self.login(), "--read-from-remote-server", "--raw", *rest]
        output_of("timeout", "15" if offset else "300", *remote, f"--result-file={directory}/", name)
        return sorted(directory.glob("*.[0-9]*"))


class Cluster:
    """Clients for the members, from the agent beside one of them."""

    def __init__(self, config: Config) -> None:
        self._config, self._relayed = config, config.login.with_suffix(".relayed.cnf")
        self._tls: dict[str, OutdatedTls] = {}
        self.own = self._client(config.member_host, config.member)

    def _client(self, host: str, name: str = "") -> Client:
        where = (f"--host={host}", f"--port={EXTRA_PORT}", "--protocol=tcp")
        tls = OutdatedTls(host, EXTRA_PORT, self._config.secret("authority"), self._relayed)
        options = (f"--defaults-file={self._config.login}", *where)
        return Client(name or host, options, AGENT_USER, self._tls.setdefault(host, tls))

    def write_login(self) -> None:
        """Writes the option files. Clients verify certificates by default from 11.4 on; older skip TLS."""
        config, authority = self._config, self._config.secret("authority")
        unverified = ["disable-ssl-verify-server-cert"]
        usual = [f"ssl-ca={authority}", "ssl-verify-server-cert"] if text_of(authority) else unverified
        for path, lines in ((self._relayed, [*unverified, "skip-ssl"]), (config.login, ["ssl", *usual])):
            as_member("client_config", path, AGENT_USER, config.secrets_dir / "galera_root_password")
            with path.open("a") as file:
                file.write("\n".join([*lines, ""]))

    def others(self) -> list[Client]:
        """Return all members but ours.

        Certificates name their services, so with a CA they are reached by name.
        """
        addresses = sorted(_resolved(self._config.peers) - _resolved(self._config.member_host))
        is_verified = bool(text_of(self._config.secret("authority")))
        return [self._client(_service_at(address) if is_verified else address) for address in addresses]

    def everybody(self) -> list[Client]:
        """Return all members, ours last, since a backup may block it."""
        return [*self.others(), self.own]

    def anywhere(
        self, statements: str, seconds: float = 10, only: Callable[[Client], bool] | None = None
    ) -> Rows:
        """Runs the statements on the first member that accepts them."""
        reasons = []
        for member in filter(only, self.everybody()):
            try:
                return member.query(statements, seconds)
            except SqlError as exc:
                reasons.append(str(exc))
        message = f"no member takes SQL: {'; '.join(reasons) or 'none is Synced'}"
        raise SqlError(message)

    def standings(self, seconds: float = 10) -> list[Standing]:
        """Return the state of the member at each address; empty for one that does not answer."""
        found = []
        for member in self.everybody():
            try:
                name, clock, writable, identity, state = member.query(_STANDING, seconds)[0]
                ahead = float(clock) - time.time()
                number = int(state) if state.isdecimal() else 0
                found.append(Standing(name, identity, number, ahead, is_writable=writable == "1"))
            except SqlError:
                found.append(Standing("", "", 0))
        return found


def _resolved(name: str) -> set[str]:
    try:
        return {str(info[4][0]) for info in socket.getaddrinfo(name, None, socket.AF_INET)}
    except OSError:
        return set()


def _service_at(address: str) -> str:
    """Return the service at an address, which Docker's DNS resolves to SERVICE.SLOT.TASK.NETWORK."""
    try:
        return socket.gethostbyaddr(address)[0].partition(".")[0]
    except OSError:
        return address
