"""The backup agent's clients of the members, and of a server on restored data."""

import os
import socket
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pymysql

from galera_swarm.services.agent_common.client_options import LOCAL_READS, UNVERIFIED, login_options
from galera_swarm.services.agent_common.locks import IS_LOCKED
from galera_swarm.services.agent_common.login import AGENT_USER, EXTRA_PORT, is_from_server
from galera_swarm.services.agent_common.masking import without_secrets
from galera_swarm.services.agent_common.orders import CHECKS_TABLE, ORDERS_ROW, parse_orders
from galera_swarm.services.agent_common.session import open_session
from galera_swarm.services.agent_common.tokens import tokens

from .config import Config
from .errors import BackupError
from .outdated_tls import NO_CHECK_TIME, OutdatedTls
from .schedule import Standing
from .system import output_of, text_of, write_private

Rows = list[list[str]]
#: A text, which is split at its semicolons; or single statements, which are sent as they are.
Statements = str | Iterable[str]

#: The limit for each answer during a login.
_LOGIN_SECONDS = 3
#: A locked member counts as a donor (state 2), so that another member is archived and backed up.
_STANDING = f"""SELECT @@wsrep_node_name, @@timestamp, CONCAT(@@read_only) IN ('0', 'OFF'),
    MAX(IF(variable_name = 'WSREP_GCOMM_UUID', variable_value, '')),
    IF({IS_LOCKED}, 2, MAX(IF(variable_name = 'WSREP_LOCAL_STATE', variable_value, 0)))
    FROM information_schema.global_status WHERE variable_name IN ('WSREP_GCOMM_UUID', 'WSREP_LOCAL_STATE')"""
_ORDERS = f"""SELECT value, variable_value FROM {CHECKS_TABLE}, information_schema.global_status
    WHERE name = '{ORDERS_ROW}' AND variable_name = 'WSREP_LOCAL_STATE_UUID'"""


class SqlError(BackupError):
    """A server did not answer, or refused a statement."""


def split(text: str) -> list[str]:
    """Return the statements in a text without compound statements."""
    ends = [token.start for token in tokens(text) if token.is_one_of(";")]
    parts = (text[start + 1 : end] for start, end in zip([-1, *ends], [*ends, len(text)], strict=True))
    return list(filter(None, map(str.strip, parts)))


def _results(session: Any, statement: str, deadline: float | None) -> Iterator[Sequence[bytes | None]]:
    """Yield the rows of all results of a statement as they arrive. Raises MySQLError or TimeoutError."""

    def limit_wait() -> None:
        left = None if deadline is None else deadline - time.monotonic()
        if left is not None and left <= 0:
            raise TimeoutError
        session._read_timeout = session._write_timeout = left  # PyMySQL has no setter

    cursor = session.cursor(pymysql.cursors.SSCursor)
    try:
        limit_wait()
        cursor.execute(statement.encode(errors="surrogateescape"))
        while (row := cursor.fetchone()) is not None or cursor.nextset():
            if row is not None:
                yield row
                limit_wait()
    finally:
        # The finalizers would read an abandoned result to its end, or print a traceback if it is cut off.
        cursor.connection = None
        if result := session._result:
            result.unbuffered_active = False


@dataclass(frozen=True)
class Client:
    """A client for one server. Each call opens its own session. Values are text, and NULL is `NULL`.

    password: a file with it in the first line. tls: a member's CA, and the relay to that member.
    options: for the image's client programs.
    """

    name: str
    address: tuple[str, int] | Path
    user: str
    password: Path
    tls: OutdatedTls | None = None
    options: Sequence[str] = ()

    def _open(self, verify_flags: int = NO_CHECK_TIME) -> "pymysql.Connection[Any]":
        """Opens a session. By default an expired certificate is accepted; outdated_tls.py says why."""
        try:
            return open_session(
                self.address,
                self.user,
                self.password.read_bytes().partition(b"\n")[0].decode(),
                text_of(self.tls.authority) if self.tls else "",
                _LOGIN_SECONDS,
                settings=["max_statement_time = 0"],
                verify_flags=verify_flags,
                host=None if isinstance(self.address, Path) else self.address[0],
                use_unicode=False,
                conv=pymysql.converters.encoders,  # without decoders
            )
        except (pymysql.Error, OSError, RuntimeError) as exc:  # the last: an unknown authentication plugin
            raise self._error(exc) from exc

    def _error(self, exc: Exception) -> SqlError:
        has_code = isinstance(exc, pymysql.Error) and len(exc.args) == 2
        reason = "ERROR {}: {}".format(*exc.args) if has_code else str(exc)
        return SqlError(f"{self.name}: {without_secrets(reason)}")

    def _rows(
        self, statements: Statements, seconds: float | None, force: bool, errors: str
    ) -> Iterator[list[str]]:
        deadline = None if seconds is None else time.monotonic() + seconds
        with self._open() as session:
            for statement in split(statements) if isinstance(statements, str) else statements:
                try:
                    for row in _results(session, statement, deadline):
                        yield ["NULL" if value is None else value.decode(errors=errors) for value in row]
                except (pymysql.Error, TimeoutError) as exc:
                    if force and exc.args and is_from_server(exc.args[0]):
                        continue
                    if force:
                        return
                    if deadline is not None and time.monotonic() >= deadline:
                        message = f"{self.name} did not answer within {seconds} s"
                        raise SqlError(message) from exc
                    raise self._error(exc) from exc

    def query(self, statements: Statements, seconds: float | None = 10, *, force: bool = False) -> Rows:
        """Return the rows of all statements. seconds: the limit for all of them together.

        Raises SqlError. With `force`, an error or the time limit after the login only leaves rows out.
        """
        return list(self._rows(statements, seconds, force, "replace"))

    def stream(
        self, statements: Statements, seconds: float | None = None, *, force: bool = False
    ) -> Iterator[list[str]]:
        """Yield the rows of `query` as they arrive, and byte for byte."""
        return self._rows(statements, seconds, force, "surrogateescape")

    def login(self) -> list[str]:
        """Return the options for a client program, with a user and a route that work now."""
        try:
            session, options = self._open(verify_flags=0), self.options
        except SqlError as exc:
            if not self.tls or "CERTIFICATE_VERIFY_FAILED" not in str(exc):
                raise
            session, options = self._open(), self.tls.options
        with session:
            return [*options, f"--user={os.fsdecode(session.user or '')}"]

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
        self._password = config.secrets_dir / "galera_root_password"
        self._tls: dict[str, OutdatedTls] = {}
        self.own = self._client(config.member_host, config.member)

    def _client(self, host: str, name: str = "") -> Client:
        where = (f"--host={host}", f"--port={EXTRA_PORT}", "--protocol=tcp")
        tls = OutdatedTls(host, EXTRA_PORT, self._config.secret("authority"), self._relayed)
        options = (f"--defaults-file={self._config.login}", *where)
        tls = self._tls.setdefault(host, tls)
        return Client(name or host, (host, EXTRA_PORT), AGENT_USER, self._password, tls, options)

    def write_login(self) -> None:
        """Writes the programs' option files. From 11.4 on they verify by default; older ones skip TLS."""
        config, authority = self._config, self._config.secret("authority")
        unverified = [UNVERIFIED]
        login = [
            *LOCAL_READS,
            *login_options(AGENT_USER, self._password.read_text("utf-8").partition("\n")[0]),
        ]
        usual = [f"ssl-ca={authority}", "ssl-verify-server-cert"] if text_of(authority) else unverified
        for path, lines in ((self._relayed, [*unverified, "skip-ssl"]), (config.login, ["ssl", *usual])):
            write_private(path, "\n".join([*login, *lines, ""]))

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
        found, different = [], self._different(seconds)
        for member in self.everybody():
            try:
                name, clock, writable, identity, state = member.query(_STANDING, seconds)[0]
                ahead = float(clock) - time.time()
                number = int(state) if state.isdecimal() else 0
                found.append(Standing(name, identity, number, ahead, writable == "1", name in different))
            except SqlError:
                found.append(Standing("", "", 0))
        return found

    def _different(self, seconds: float) -> list[str]:
        """Return the members that wait for their repair. Before the first comparison there is no table."""
        with suppress(SqlError):
            for orders, cluster in self.own.query(_ORDERS, min(seconds, 2)):
                return parse_orders(orders, cluster).different
        return []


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
