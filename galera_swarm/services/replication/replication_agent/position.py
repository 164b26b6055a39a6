"""A place in the binary log of the source, the server that the cluster replicates from."""

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Position:
    """A position in a source's binary log.

    MariaDB: gtids, such as `0-1-4711,5-2-3`, which is empty before the first transaction.

    MySQL: file and offset, because MariaDB cannot use MySQL's GTIDs.
    """

    gtids: str = ""
    file: str = ""
    offset: int = 0

    @property
    def order(self) -> tuple[int, int]:
        """Return a sort key for a file and offset."""
        return int(self.file.rpartition(".")[2] or 0), self.offset

    def __str__(self) -> str:
        return f"{self.file}:{self.offset}" if self.file else self.gtids
