"""A member that answers the agent's statements from made-up tables."""

import itertools
import re
from dataclasses import dataclass, field

from pymysql import OperationalError


@dataclass
class FakeMember:
    """A session and its cursor. tables: the numbers of its tables, each of 20 columns and without a key."""

    tables: range | list[int]
    altered: tuple[int, ...] = ()
    rebuilt: tuple[int, ...] = ()
    locked: tuple[int, ...] = ()
    read: list[int] = field(default_factory=list)
    is_backing_up: bool = False
    dropped: list[str] = field(default_factory=list)
    stored: dict[str, str] = field(default_factory=dict)

    def cursor(self, *_):
        return self

    __enter__ = cursor

    def close(self, *_):
        pass

    __exit__ = close

    def execute(self, statement, values=None):
        self._rows = iter(self._answer(statement, values))

    def fetchall(self):
        return list(self._rows)

    def fetchmany(self, size):
        return list(itertools.islice(self._rows, size))

    def _answer(self, statement, values):
        only = re.search("table_name = _utf8mb4 X'(.*?)'", statement)
        numbers = [int(bytes.fromhex(only[1])[1:])] if only else self.tables
        if statement.startswith("SELECT kind"):
            return (("table", name(n).encode(), 7 + (n in self.altered)) for n in numbers)
        if "innodb_sys_tables" in statement:
            return (("d", f"t{n:05}", n + 10**6 * (n in self.rebuilt)) for n in numbers)
        if "information_schema.tables" in statement:
            return (("d", f"t{n:05}", "BASE TABLE", "InnoDB", 1) for n in numbers)
        if "information_schema.columns" in statement:
            return (("d", f"t{n:05}", f"c{c}", "int", "", None) for n in numbers for c in range(20))
        if table := re.match(r"SELECT COUNT.*`t(\d+)`", statement):
            if int(table[1]) in self.locked:
                raise OperationalError(1205, "Lock wait timeout exceeded")
            self.read.append(int(table[1]))
            return [(0, None)]
        return self._bookkeeping(statement, values)

    def _bookkeeping(self, statement, values):
        if statement.startswith("REPLACE"):
            key, value = values or ("due", statement)
            self.stored[key] = value
        if statement.startswith("DELETE"):
            self.stored.pop(statement.split("'")[1], None)
        if "what = 'job'" in statement:
            return [(1,)] * self.is_backing_up
        if statement.startswith("DROP"):
            self.dropped.append(statement.split()[-1])
        if statement.startswith("SELECT value") and values[0] in self.stored:
            return [(self.stored[values[0]],)]
        return [("galera_swarm_checks",)] * statement.startswith("SHOW TABLES")


def name(number):
    return f"`d`.`t{number:05}`"
