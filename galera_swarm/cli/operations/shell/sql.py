"""`sql`: the member's own SQL client, logged in as root over its Unix socket.

The password is read inside the container, except for an interactive shell in this machine's own client. A
statement travels through stdin, since it may hold a password and arguments are visible to every user of the
server.
"""

import io
import os
import re
import secrets
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field
from itertools import chain
from queue import Empty, Queue
from threading import Thread
from typing import IO

from galera_swarm.cli.client.hosts import Host, hosts
from galera_swarm.cli.client.members import Answer, Member, is_writer, members_of, query, query_all, writer_of
from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.client.variables import variable_warning
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.shell.local_client import InMember, local_client, run_local_client
from galera_swarm.cli.operations.shell.packed import unpacked
from galera_swarm.cli.operations.shell.script import Command, LocalLoad, Piece, Script, open_file
from galera_swarm.cli.operations.shell.ssh import is_interactive
from galera_swarm.services.agent_common import dumps
from providers.containers import require_container
from providers.members.root_client import ROOT_CLIENT
from providers.ssh import SshError, UnreachableError

#: Runs in the container with the client's options as arguments.
_CLIENT = f"""export MYSQL_HISTFILE=/dev/null LC_ALL=C.UTF-8
{ROOT_CLIENT} --default-character-set=utf8mb4 --comments "$@"
"""
#: `--member` may name a read-only member. This replaces the usual init-command, so reads see all earlier
#: commits, as those of any client do.
_ALLOW_DDL = "--init-command=SET wsrep_OSU_method = TOI"
_MYSQL_DUMP = re.compile(rb"(.*\n){0,8}-- MySQL dump ")
#: A script is read whole before the client starts, unless it is longer than this or pauses for this long.
_KNOWN_BYTES, _KNOWN_SECONDS = 1 << 20, 0.5
#: Finds SET GLOBAL in lower-case text, to warn of it afterwards. A false match only costs a query.
_SETS_GLOBAL = re.compile(rb"(set|,)\s*(global\s|@@global\.)")
_Adapt = Callable[[Iterable[bytes]], Iterator[bytes]]
_NO_FILES = (
    "This shell runs in the member's container, and cannot read files on this machine. For `source` and"
    " LOAD DATA LOCAL, install the `mariadb` client here, or use `galera-swarm sql -e`."
)


def run_sql(
    outputs: Outputs, *, statement: str | None, member: str, database: str, output: Sequence[str] = ()
) -> int:
    """Run the statement, or else stdin; returns the client's exit status. Raises OperationError.

    output: the client's options for the format of results.
    """
    members, servers = members_of(outputs), hosts(outputs)
    with servers[members[0].server].shared() as first:  # usually the writer's, so one login serves
        chosen = _chosen(members, member, first)
        host = first if chosen.server == members[0].server else servers[chosen.server]
        is_mariadb = "MariaDB" in (outputs["database"].get("version") or "MariaDB")
        given = [*output, *[f"--database={database}"] * bool(database)]
        return _run_client(
            host, chosen, statement, given, dumps.for_mariadb if is_mariadb else dumps.for_percona
        )


def _run_client(
    host: Host, chosen: Member, statement: str | None, given: Sequence[str], adapt: _Adapt
) -> int:
    def in_member(*words: str, terminal: bool = False) -> AbstractContextManager[list[str]]:
        program = f'exec docker exec -{"it" if terminal else "i"} "$c" {shlex.join(words)}'
        return host.openssh(f"{require_container(chosen.service)}; {program}", terminal=terminal)

    options = ["--max-allowed-packet=1G", "--local-infile=1", _ALLOW_DDL, *given]
    batch = _Batch(in_member, adapt)
    if statement is not None:
        status = batch.run(io.BufferedReader(io.BytesIO(os.fsencode(statement))), options)
    elif not is_interactive():
        # Not sys.stdin, whose lock a thread that still reads it would hold at exit.
        status = batch.run(open(sys.stdin.fileno(), "rb", closefd=False), options)  # noqa: SIM115
    else:
        status = _run_shell(in_member, [*options, f"--prompt={chosen.name} [\\d]> "])
    if batch.sets_global or (statement is None and is_interactive()):
        _warn_of_variables(host, chosen)
    return status


def _run_shell(in_member: InMember, options: list[str]) -> int:
    if program := local_client():
        return run_local_client(program, in_member, options)
    print(_NO_FILES, file=sys.stderr)
    with in_member("bash", "-c", _CLIENT, "sql", *options, terminal=True) as command:
        return subprocess.run(command, check=False).returncode


def _warn_of_variables(host: Host, member: Member) -> None:
    """Warn of changed global variables.

    The statements have run, so a failure here must not hide their exit status. `status` checks again.
    """
    from galera_swarm.cli.client.accounts import (
        take_inventory,  # it loads Pulumi, which would slow down every `sql`
    )

    with suppress(SshError):
        for changed in take_inventory(host, member.service).changed_variables:
            print(f"warning: {variable_warning(changed, [member.name])}", file=sys.stderr)


def _lines(texts: Iterable[bytes]) -> Iterator[bytes]:
    unfinished: list[bytes] = []
    for line in chain.from_iterable(map(io.BytesIO, texts)):
        unfinished.append(line)
        if line.endswith(b"\n"):
            yield b"".join(unfinished)
            unfinished.clear()
    yield b"".join(unfinished)


@dataclass
class _Batch:
    """One script. Its files for LOAD DATA LOCAL are copied into `directory`, in the container.

    adapt: makes a MySQL dump loadable, as for init scripts.
    """

    in_member: InMember
    adapt: _Adapt
    directory: str = field(default_factory=lambda: f"/tmp/sql-{secrets.token_hex(8)}")  # noqa: S108
    uploads: int = 0
    sets_global: bool = False
    failure: Exception | None = None
    queue: Queue[Piece | None] = field(default_factory=lambda: Queue(maxsize=64))
    script: Script = field(default_factory=Script)

    def run(self, source: io.BufferedReader, options: list[str]) -> int:
        """Run the statements and return the client's exit status.

        Binary mode keeps NUL bytes but has no client commands, so it is switched off only when that is safe.
        """
        Thread(target=self._read, args=(source,), daemon=True).start()
        start, is_whole = self._start()
        text = b"".join(piece for piece in start if isinstance(piece, bytes))
        is_dump, has_commands = bool(_MYSQL_DUMP.match(text)), any(isinstance(p, Command) for p in start)
        is_binary = b"\0" in text or is_dump or not is_whole or not has_commands
        is_table = sys.stdout.isatty() and {"--batch", "--raw"}.isdisjoint(options)
        options = [*options, *["--binary-mode"] * is_binary, *["--table"] * is_table]
        pieces = start if is_whole else chain(start, iter(self.queue.get, None))
        texts = self._texts(pieces, is_binary)
        texts = self.adapt(_lines(texts)) if is_dump else texts
        try:
            with self.in_member("bash", "-c", _CLIENT, "sql", *options) as command:
                # `ssh` would hide that its output cannot be written, or report it as a failure of SSH.
                relay = None if sys.stdout.isatty() else subprocess.PIPE
                client = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=relay)
                Thread(target=self._send, args=(texts, client.stdin, is_binary), daemon=True).start()
                status = _print_results(client)
        finally:
            if self.uploads:
                with self.in_member("rm", "-rf", self.directory) as command:
                    subprocess.run(command, stdin=subprocess.DEVNULL, check=False)
        for note in dict.fromkeys(self.script.notes):
            print(f"note: {note}", file=sys.stderr)
        if self.failure and not status:
            raise self.failure
        return status

    def _read(self, source: io.BufferedReader) -> None:
        try:
            for piece in self.script.pieces(unpacked(source)):
                if isinstance(piece, bytes) and b"global" in (text := piece.lower()):
                    self.sets_global |= bool(_SETS_GLOBAL.search(text))
                self.queue.put(piece)
        except Exception as exc:  # noqa: BLE001 - raised by `run`, so that half a script is no success
            self.failure = exc
        self.queue.put(None)

    def _start(self) -> tuple[list[Piece], bool]:
        """Return the first pieces, and whether they are all."""
        pieces, size = list[Piece](), 0
        with suppress(Empty):
            while size < _KNOWN_BYTES:
                if (piece := self.queue.get(timeout=_KNOWN_SECONDS if pieces else None)) is None:
                    return pieces, True
                pieces.append(piece)
                size += len(piece) if isinstance(piece, bytes) else 0
        return pieces, False

    def _send(self, texts: Iterable[bytes], client: IO[bytes], is_binary: bool) -> None:
        with suppress(BrokenPipeError), client:  # the client stops at the first error
            try:
                for text in texts:
                    # Outside binary mode, the client drops one carriage return at the end of a line.
                    client.write(text if is_binary else text.replace(b"\n", b"\r\n"))
                    if self.queue.empty():
                        client.flush()
            except OperationError as exc:
                self.failure = exc

    def _texts(self, pieces: Iterable[Piece], is_binary: bool) -> Iterator[bytes]:
        for piece in pieces:
            match piece:
                case LocalLoad():
                    yield b"%s'%s'%s" % (piece.before, self._upload(piece).encode(), piece.after)
                case Command():
                    if is_binary and piece.text == b"\\G":
                        print("\\G counts as ; in a script that is long, slow or binary.", file=sys.stderr)
                    yield piece.instead if is_binary else piece.text
                case _:
                    yield piece

    def _upload(self, load: LocalLoad) -> str:
        with open_file(load.path) as file:
            self.uploads += 1
            copy = f"{self.directory}/{self.uploads}"
            receive = 'umask 077 && mkdir -p "${0%/*}" && cat >"$0"'
            with self.in_member("bash", "-c", receive, copy) as command:
                if subprocess.run(command, stdin=file, check=False).returncode == 0:
                    return copy
        message = f"{load.path} could not be copied into the member's container"
        raise OperationError(message)


def _print_results(client: subprocess.Popen[bytes]) -> int:
    """Copy the client's output to stdout as it arrives; returns its exit status. Raises OSError."""
    if client.stdout:
        with client.stdout:
            try:
                while chunk := os.read(client.stdout.fileno(), 1 << 16):
                    sys.stdout.buffer.write(chunk)
                    sys.stdout.buffer.flush()
            except OSError:
                client.terminate()
                client.wait()
                raise
    return client.wait()


def _chosen(members: list[Member], name: str, first_server: Host) -> Member:
    """Return the named member, or else the writer. Raises OperationError."""
    by_name = {member.name: member for member in members}
    if name:
        if name not in by_name:
            message = f"the stack has no member {name}; its members are {', '.join(by_name)}"
            raise OperationError(message)
        return by_name[name]
    try:
        first = query(first_server, members[0].service)
    except UnreachableError:  # this way retries, and names the cause behind a jump host
        (first,) = query_all(members[:1])
    except SshError as exc:
        first = Answer(failure=str(exc))
    if is_writer(first):
        return members[0]
    answers = dict(zip(by_name, [first, *query_all(members[1:])], strict=True))
    writer = writer_of(answers)
    if writer is None:
        states = "; ".join(
            f"{member}: {answer.failure or answer.state}" for member, answer in answers.items()
        )
        message = f"no member accepts queries ({states}); see `galera-swarm status`, or use --member"
        raise OperationError(message)
    return by_name[writer]
