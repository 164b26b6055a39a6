"""Splits a script for `galera-swarm sql` into pieces: plain bytes, client commands and LOAD DATA LOCAL.

The client runs in a member's container, where the user's files are not. So `source FILE` is replaced with the
file's content, and the caller uploads the file of each `LocalLoad`. New tables get InnoDB, and a dump loses
its system database. All other bytes pass unchanged.
"""

import os
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.services.agent_common.engines import with_innodb

_DEPTH, _BATCH_BYTES = 32, 1 << 16
_BOM = b"\xef\xbb\xbf"
#: For each opening quote or comment, matches the text up to its end.
_CLOSES = {
    b"'": re.compile(rb"(?s)(?>[^'\\]++|\\.)*+'"),
    b'"': re.compile(rb'(?s)(?>[^"\\]++|\\.)*+"'),
    b"`": re.compile(rb"[^`]*+`"),
    b"/*": re.compile(rb"(?s).*?\*/"),
}
_NAMED = re.compile(rb"(?i)(delimiter|source|\\\.|use|exit|quit|status|warnings|nowarning)(?=[\s;]|$)[ \t]*")
#: With NO_BACKSLASH_ESCAPES or a multibyte character set, such a quote ends its string. The rest of the file
#: is then left to the client, which knows; a misreading here could change data.
_ESCAPED_QUOTE = re.compile(rb"(?<!\\)(?>\\\\)*+\\'")
_MAY_CLOSE = re.compile(_ESCAPED_QUOTE.pattern + rb"[,);]")
#: Dumps begin by setting this mode, in which a backslash escapes, unless it ends a multibyte character.
_MODE_OF_DUMPS = re.compile(rb"""(?i)(/\*!\d+ )?SET .{0,40}SQL_MODE ?= ?['"]NO_AUTO_VALUE_ON_ZERO['"]""")
_MULTIBYTE = re.compile(rb"(?i)(/\*!\d+ )?SET NAMES '?(big5|cp932|gb18030|gbk|sjis)")
_SECTION = re.compile(rb"-- Current Database: `(.*)`|-- Dump completed")
_LOAD = re.compile(rb"(?i)LOAD\s")
_CREATE_TABLE = re.compile(rb"(?i)(/\*!\d+\s+)?CREATE\s+(OR\s+REPLACE\s+)?TABLE\b")
_CONVERTED = "tables are created with InnoDB, since Galera replicates no other engine"
_NO_ACCOUNTS = "the dump's database `mysql` is left out: declare its accounts in database.users"
_LOCAL_FILE = re.compile(
    rb"(?is)LOAD\s+(?:DATA|XML)\s+(?:LOW_PRIORITY\s+|CONCURRENT\s+)?LOCAL\s+INFILE\s*"
    rb"""(?P<literal>(?P<quote>['"])(?P<name>(?:\\.|(?P=quote){2}|(?!(?P=quote))[^\\])*)(?P=quote))"""
)


@dataclass(frozen=True)
class Command:
    """A client command, which the client refuses in binary mode.

    instead: the text that replaces it in that mode.
    """

    text: bytes
    instead: bytes


@dataclass(frozen=True)
class LocalLoad:
    """A LOAD DATA LOCAL: its text before the quoted file name, the file, and the text after it."""

    before: bytes
    path: Path
    after: bytes


Piece = bytes | Command | LocalLoad


def _path(name: bytes) -> Path:
    """Resolve a file name.

    Commands run in the project's directory, but the user means the one in which the command was typed.
    """
    return Path(os.environ.get("GALERA_SWARM_STARTED_IN", ""), os.path.expanduser(os.fsdecode(name)))


def open_file(path: Path) -> BinaryIO:
    """Open a file on this machine for reading. Raises OperationError."""
    try:
        return path.open("rb")
    except OSError as exc:
        message = f"cannot read {path} on this machine: {exc.strerror}"
        raise OperationError(message) from exc


def _joined(pieces: Iterable[Piece]) -> Iterator[Piece]:
    """Join text into few pieces, since each costs time, but never hold a whole sourced file in memory."""
    text = bytearray()
    try:
        for piece in pieces:
            if isinstance(piece, bytes):
                text += piece
            if len(text) > _BATCH_BYTES or not isinstance(piece, bytes):
                yield bytes(text)
                text.clear()
            if not isinstance(piece, bytes):
                yield piece
    except OperationError:
        yield bytes(text)  # or the client would run half of the statement before
        raise
    yield bytes(text)


class Script:
    """A tokenizer that follows quotes, comments and the delimiter as the `mariadb` client does."""

    def __init__(self) -> None:
        self._set_delimiter(b";")
        self._inside = b""  # the quote or comment that is open
        self._has_begun = False  # whether a statement is under way
        self._held: list[bytes] | None = None  # the text of a LOAD or CREATE TABLE, until its end
        self._is_load = False
        self.notes: list[str] = []
        """What was changed in the script, for the user."""
        self._depth, self._is_sandboxed = 0, False

    def pieces(self, lines: Iterable[bytes]) -> Iterator[Piece]:
        """Yield the script's pieces. Raises OperationError, between statements, for an unreadable file."""
        line = b"\n"
        ambiguous, is_followed = _MAY_CLOSE, True
        is_dump = is_multibyte = is_skipped = False
        for number, line in enumerate(lines):
            text = line if number else line.removeprefix(_BOM)
            if is_followed and not self._has_begun and not self._inside:
                is_dump |= bool(_MODE_OF_DUMPS.match(text))
                is_multibyte |= bool(_MULTIBYTE.match(text))
                if is_dump and (section := _SECTION.match(text)):
                    is_skipped = section[1] == b"mysql"
                    self.notes += [_NO_ACCOUNTS] * is_skipped
            if is_skipped:
                yield b"\n"  # errors cite line numbers
                continue
            if b"NO_BACKSLASH_ESCAPES" in line and not (is_dump and line.startswith(b"INSERT ")):
                ambiguous = _ESCAPED_QUOTE
            is_certain = self._is_load or (is_dump and not is_multibyte and ambiguous is _MAY_CLOSE)
            if is_followed and not is_certain and b"\\'" in line and ambiguous.search(line):
                is_followed, self._inside = False, b""
                yield self._release()
            yield from _joined(self._line(text)) if is_followed else [text]
        if not line.endswith(b"\n"):
            yield from self._text(b"\n")
        yield from self._end_statement()

    def _set_delimiter(self, delimiter: bytes) -> None:
        self._delimiter, mark = delimiter, re.escape(delimiter)
        plain = (
            rb"""[^'"`\\/#\-%s]++|-(?!-)|/(?!\*)|'(?>[^'\\]++|\\.)*+'|"(?>[^"\\]++|\\.)*+"|`[^`]*+`"""
            % re.escape(delimiter[:1])
        )
        self._plain = re.compile(rb"(?s)(?>(?!%s)(?:%s))++" % (mark, plain))
        self._token = re.compile(rb"""(?s)%s|(?:--(?=\s|$)|#).*|/\*(?!M?!)|\\[^\n]|.""" % mark)

    def _line(self, line: bytes) -> Iterator[Piece]:
        at = 0
        while at < len(line):
            start = at
            if self._inside:
                closed = _CLOSES[self._inside].match(line, at)
                at, self._inside = (closed.end(), b"") if closed else (len(line), self._inside)
                yield from self._text(line[start:at])
            elif not self._has_begun and line[at : at + 1].isspace():
                at += 1
                yield line[start:at]
            elif not self._has_begun and (named := _NAMED.match(line, at)):
                pieces, at = self._named(named, line)
                yield from pieces
            else:
                if not self._has_begun:
                    self._is_load = bool(_LOAD.match(line, at))
                    self._held = [] if self._is_load or _CREATE_TABLE.match(line, at) else None
                plain = self._plain.match(line, at)
                found = plain or self._token.match(line, at)
                at = found.end() if found else len(line)
                self._has_begun |= bool(plain)
                yield from self._text(line[start:at]) if plain else self._special(line[start:at])

    def _special(self, token: bytes) -> Iterator[Piece]:
        """Yield the pieces for a token that is not plain text, such as a delimiter or a backslash command."""
        if token in (self._delimiter, b"\\g", b"\\G"):
            yield from self._end_statement()
            yield token if token == self._delimiter else Command(token, self._delimiter)
        elif len(token) == 2 and token[:1] == b"\\" and token not in (b"\\N", b"\\-", b"\\C"):
            self._has_begun &= token != b"\\c"
            yield self._release()
            yield Command(token, token)
        else:
            self._is_sandboxed |= token == b"\\-"  # the first line of a dump: it may not read other files
            self._inside = token if token in _CLOSES else b""
            self._has_begun |= not token.startswith((b"--", b"#", b"/*"))
            yield from self._text(token)

    def _named(self, named: re.Match[bytes], line: bytes) -> tuple[Iterable[Piece], int]:
        """Return the command that starts a statement and its end: at the delimiter or with its line."""
        name, rest = named[1].lower(), line[named.end() :]
        if name == b"delimiter":
            word = b"".join(rest.split()[:1])
            self._set_delimiter(word.strip(b"'\"`") or self._delimiter)
            return [b"DELIMITER %s\n" % word], len(line)
        argument, delimiter, _ = rest.rstrip(b"\r\n").partition(self._delimiter)
        end = named.end() + len(argument) + len(delimiter)
        if name in (b"source", b"\\."):
            return self._source(argument.strip()), end
        if name == b"use" and (delimiter or not argument):  # ordinary SQL
            self._has_begun = True
            return [named[0]], named.end()
        text = named[0] + argument + b"\n" * (not delimiter) + self._delimiter  # a comment may end the line
        return [text if name == b"use" else Command(text, text)], end

    def _source(self, name: bytes) -> Iterator[Piece]:
        path = _path(name)
        if self._is_sandboxed or self._depth >= _DEPTH:
            why = "a dump may not read other files" if self._is_sandboxed else "the files include each other"
            message = f"source {path} is refused: {why}"
            raise OperationError(message)
        self._depth += 1
        with open_file(path) as file:
            yield from self.pieces(file)
        if self._inside:
            message = f"{path} ends inside a string or a comment"
            raise OperationError(message)
        yield self._delimiter + b"\n"  # a file's last statement needs none; an empty statement is ignored
        self._depth, self._is_sandboxed = self._depth - 1, False

    def _text(self, text: bytes) -> Iterator[Piece]:
        if self._held is None:
            yield text
        else:
            self._held.append(text)

    def _release(self) -> bytes:
        """Return the text that was held back, and hold no more of this statement."""
        text, self._held, self._is_load = b"".join(self._held or ()), None, False
        return text

    def _end_statement(self) -> Iterator[Piece]:
        statement = self._release()
        if found := _LOCAL_FILE.match(statement):
            name = re.sub(rb"(?s)\\(.)|(%s)\2" % found["quote"], rb"\1\2", found["name"])
            path = _path(name)
            yield LocalLoad(statement[: found.start("literal")], path, statement[found.end("literal") :])
        elif _CREATE_TABLE.match(statement):
            converted = with_innodb(statement)
            self.notes += [_CONVERTED] * (converted != statement)
            yield converted
        elif statement:
            yield statement
        self._has_begun = False
