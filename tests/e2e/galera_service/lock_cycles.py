"""Seeded sequences of statements that make DDL wait for a lock whose holder does not release it."""

import random
from dataclasses import dataclass

TABLES = ("held", "other", "spare")

#: Each leaves its session with a lock on `held` that Galera's DDL does not take away.
_LOCKS = (
    ("LOCK TABLES held WRITE, spare WRITE",),
    ("LOCK TABLES held READ, spare WRITE",),
    ("SET autocommit = 0", "LOCK TABLES held WRITE, spare WRITE", "INSERT INTO spare VALUES (1)"),
)
#: Each is replicated, and then waits for that lock.
_DDL = (
    "RENAME TABLE held TO spare, other TO held",
    "RENAME TABLE held TO old, other TO held",
    "/* a migration */ ALTER TABLE held ADD n INT",
    "CREATE INDEX again ON held (id)",
    "TRUNCATE held",
    "DROP TABLE held",
    "CREATE OR REPLACE TABLE held (id INT PRIMARY KEY)",
    "EXECUTE IMMEDIATE 'DROP TABLE IF EXISTS held'",
)
#: What the lock's holder does next. All but the first wait for the DDL, which closes the cycle.
_NEXT = (
    (),
    ("DROP TABLE spare",),
    ("ALTER TABLE spare ADD n INT",),
    ("INSERT INTO spare VALUES (2)", "COMMIT"),
    ("INSERT INTO spare VALUES (3)", "UNLOCK TABLES"),
)
#: What another session does meanwhile. Some keep a thread busy, which is no progress.
_BESIDE = (
    (),
    ("BEGIN", "INSERT INTO other VALUES (1)", "COMMIT"),
    ("CREATE TABLE made (id INT PRIMARY KEY)",),
    ("CREATE TABLE made (id INT PRIMARY KEY) SELECT 1 AS id",),
    ("BEGIN NOT ATOMIC LOOP DO SLEEP(0.005); END LOOP; END",),
    ("CREATE TEMPORARY TABLE slow SELECT SLEEP(0.005) FROM seq_1_to_100000",),
)


@dataclass(frozen=True)
class Cycle:
    """The statements of three sessions, in the order in which they start."""

    lock: tuple[str, ...]
    ddl: str
    then: tuple[str, ...]
    beside: tuple[str, ...]


#: How gh-ost swaps two tables.
SWAP = Cycle(_LOCKS[0], _DDL[0], _NEXT[1], ())


def lock_cycle(seed: int) -> Cycle:
    pick = random.Random(seed).choice  # noqa: S311 - reproducible cases
    return Cycle(pick(_LOCKS), pick(_DDL), pick(_NEXT), pick(_BESIDE))
