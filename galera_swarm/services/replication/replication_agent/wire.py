"""Reads results and binary log events in the form in which the server sends them.

PyMySQL takes several microseconds for a row, which would limit the speed of a copy, and it cannot read a
binary log. So this module uses its internals.
"""

import socket
import struct
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import pymysql
from pymysql.constants import COMMAND, CR

from galera_swarm.services.agent_common.masking import presentable

from .errors import SqlError
from .server import Server, as_error

#: A packet of this size is continued in the next one.
_FULL = 0xFFFFFF
_NULL, _END, _ERROR = 0xFB, 0xFE, 0xFF
#: The first byte of a longer value gives how many bytes its length has.
_LENGTH_BYTES = {0xFC: 2, 0xFD: 3, 0xFE: 8}
_STOP_AT_THE_END = 1
_KEEPALIVE = {socket.TCP_KEEPIDLE: 30, socket.TCP_KEEPINTVL: 10, socket.TCP_KEEPCNT: 6}


def raw_rows(server: Server, select: str) -> Iterator[bytes]:
    """Return each row for `fields`. The session is unusable unless all of them are read."""
    for _ in _packets(server, (COMMAND.COM_QUERY, select.encode())):
        pass  # the description of the columns
    return _packets(server)


def fields(row: bytes) -> list[memoryview | None]:
    """Return the values of a row, in the text protocol."""
    found: list[memoryview | None] = []
    view, at = memoryview(row), 0
    while at < len(row):
        size = row[at]
        at += 1
        if size == _NULL:
            found.append(None)
            continue
        if size > _NULL:
            start, at = at, at + _LENGTH_BYTES[size]
            size = int.from_bytes(row[start:at], "little")
        found.append(view[at : at + size])
        at += size
    return found


def log_events(server: Server, file: str, offset: int) -> Iterator[bytes]:
    """Return the binary log from there to its end, each event after one zero byte. `reconnect` has to follow.

    The request has server id 0, so it displaces no replica.
    """
    server.rows(
        "SET @master_binlog_checksum = @@global.binlog_checksum,"
        " @source_binlog_checksum = @@global.binlog_checksum, @mariadb_slave_capability = 4"
    )
    request = struct.pack("<IHI", offset, _STOP_AT_THE_END, 0) + file.encode()
    return _packets(server, (COMMAND.COM_BINLOG_DUMP, request))


def reconnect(server: Server) -> None:
    """Replaces the session with a new one."""
    server.close()
    try:
        server.connection.connect()
    except (pymysql.Error, OSError) as exc:
        raise as_error(server.name, exc) from exc


def keep_alive(server: Server) -> None:
    """Enable TCP keepalive, by which a session without a read timeout notices that its server is gone."""
    for option, value in _KEEPALIVE.items():
        _internals(server)._sock.setsockopt(socket.IPPROTO_TCP, option, value)


def interrupt(server: Server) -> None:
    """Makes the session fail in the thread that uses it."""
    if (connected := _internals(server)._sock) is not None:
        with suppress(OSError):
            socket.socket.shutdown(connected, socket.SHUT_RDWR)  # SSLSocket's would go on in clear text


def warning_count(server: Server) -> int:
    """Return the number of warnings from the last statement."""
    return int(_internals(server)._result.warning_count)


def _internals(server: Server) -> Any:
    return server.connection


def _packets(server: Server, command: tuple[int, bytes] | None = None) -> Iterator[bytes]:
    """Yields packets up to the next end marker."""
    connection = _internals(server)
    try:
        if command:
            connection._execute_command(*command)
        read = connection._rfile.read
        while True:
            header = read(4)
            size = int.from_bytes(header[:3], "little")
            packet = read(size)
            if size == _FULL:
                packet = bytearray(packet)
                while size == _FULL and len(packet) % _FULL == 0:
                    header = read(4)
                    size = int.from_bytes(header[:3], "little")
                    packet += read(size)
            if len(header) < 4 or len(packet) % _FULL != size:
                raise pymysql.OperationalError(CR.CR_SERVER_LOST, "the connection was lost")
            if packet[0] == _ERROR:
                text = presentable(packet[9:].decode(errors="replace"))
                message = f"{server.name}: {text}"
                raise SqlError(message, int.from_bytes(packet[1:3], "little"), server.name)
            if packet[0] == _END and len(packet) < 9:
                return
            yield packet
    except (pymysql.Error, OSError) as exc:
        raise as_error(server.name, exc) from exc
