"""A fake replication source with a binary log."""

import struct
from collections.abc import Iterator
from typing import Any
from unittest.mock import MagicMock

from galera_swarm.services.replication.replication_agent.errors import SqlError
from galera_swarm.services.replication.replication_agent.position import Position
from galera_swarm.services.replication.replication_agent.server import Server

KNOWN = ["1", "log.000002", 200]


class FakeSource(Server):
    """A server with one log file, which runs RESET MASTER just before its request number `reset_at`."""

    def __init__(self, file: str, begun: int, end: Position, reset_at: int = -1) -> None:
        super().__init__("source", MagicMock())
        self.variables, self.is_mysql, self.version = {"server_id": "1"}, bool(end.file), (8, 4)
        self.file, self.begun, self.end, self.reset_at = file, begun, end, reset_at
        self.requests = 0

    def _receive(self) -> None:
        if self.requests == self.reset_at:
            self.file, self.begun, self.end = "log.000001", 300, Position(offset=158)
        self.requests += 1

    def rows(self, statement: str | bytes, *_: object) -> list[tuple[Any, ...]]:
        self._receive()
        if str(statement).startswith("SHOW BINARY LOG"):
            return [(self.file, self.end.offset)]
        return [("" if "BINLOG_GTID_POS" in str(statement) else self.end.gtids,)]

    def log_events(self, file: str, _: int) -> Iterator[bytes]:
        self._receive()
        if file != self.file:
            message = "Could not find first log file name in binary log index file"
            raise SqlError(message, 1236)
        return iter([b"rotate", struct.pack("<xI67xI", self.begun, self.begun)])
