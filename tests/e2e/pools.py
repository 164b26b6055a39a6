"""SQLAlchemy pools with an ordinary account, whose clients hold named locks and open transactions.

The clients of all load balancers compete for the lock `leader`. Each load balancer also has a client with a
lock of its own, so that the loss of any server can leave an orphan.
"""

import itertools
import threading
import time
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial

from sqlalchemy import Connection, Engine, create_engine
from sqlalchemy.exc import DBAPIError

from tests.e2e.ledger import Endpoint, ask, connect

USER = DATABASE = "pooled"
PASSWORD = "P00led-word"
LEADER = "leader"
_SETUP = (
    f"CREATE DATABASE IF NOT EXISTS {DATABASE}",
    f"CREATE TABLE IF NOT EXISTS {DATABASE}.beats (client INT PRIMARY KEY, n INT)",
    f"INSERT IGNORE INTO {DATABASE}.beats SELECT seq, 0 FROM {DATABASE}.seq_0_to_31",
    f"CREATE USER IF NOT EXISTS {USER} IDENTIFIED BY '{PASSWORD}'",
    f"GRANT SELECT, UPDATE ON {DATABASE}.* TO {USER}",
)
_BEAT = "UPDATE beats SET n = n + 1 WHERE client = %s AND IS_USED_LOCK(%s) = CONNECTION_ID()"
_ANSWER_SECONDS, _OPEN_SECONDS = 15, 0.7


@dataclass
class Tenure:
    """A time during which a session certainly held a lock. A slow machine can only shorten it.

    It runs from the answer to GET_LOCK until the start of the last committed transaction that saw the lock.
    """

    lock: str
    member: str
    since: float
    until: float


def double_holders(tenures: Sequence[Tenure]) -> Iterator[str]:
    for first, second in itertools.combinations(sorted(tenures, key=lambda tenure: tenure.since), 2):
        if first.lock == second.lock and second.since < first.until:
            yield (
                f"the lock {first.lock} had two holders: a session on {first.member} still committed"
                f" {first.until - second.since:.1f} s after a session on {second.member} had got it"
            )


def create_account(endpoint: Endpoint, root_password: str) -> None:
    with connect(endpoint, root_password, seconds=120) as root:
        for statement in _SETUP:
            root.query(statement)


class Pools:
    """One pool for the writer port of each load balancer."""

    def __init__(self, ports: Sequence[Endpoint]) -> None:
        self.tenures: list[Tenure] = []
        self.locks = [LEADER, *(port.member for port in ports)]
        self._ports, self._ended = ports, threading.Event()

    @contextmanager
    def running(self) -> Iterator[None]:
        engines = {port.member: _engine(port) for port in self._ports}
        jobs = [(engine, lock) for own, engine in engines.items() for lock in (LEADER, own)]
        with ThreadPoolExecutor(len(jobs)) as threads:
            clients = [threads.submit(self._compete, *job, number) for number, job in enumerate(jobs)]
            try:
                yield
            finally:
                self._ended.set()
        for engine in engines.values():
            engine.dispose()
        for client in clients:
            client.result()

    def await_commits(self, locks: Collection[str], seconds: float, member: str = "") -> None:
        """Waits for a new commit under each of these locks; on that member, if one is named."""
        begun = time.monotonic()
        while idle := set(locks) - {
            tenure.lock
            for tenure in self.tenures
            if tenure.until > max(begun, tenure.since) and member in ("", tenure.member)
        }:
            assert time.monotonic() < begun + seconds, f"no pool commits under the locks {sorted(idle)}"
            time.sleep(0.2)

    def orphans(self, members: Sequence[Endpoint], root_password: str, seconds: float) -> Iterator[str]:
        """Yield what the members still hold for the closed pools after that time."""
        held = " UNION ALL ".join(
            [f"SELECT 'the lock {lock}' FROM DUAL WHERE NOT IS_FREE_LOCK('{lock}')" for lock in self.locks]
            + [f"SELECT CONCAT('the session ', id) FROM information_schema.processlist WHERE user = '{USER}'"]
        )
        deadline = time.monotonic() + seconds
        while True:
            found = [
                f"{what} is orphaned on {member.member}"
                for member in members
                for (what,) in ask(member, root_password, held, 120)
            ]
            if not found or time.monotonic() > deadline:
                yield from found
                return
            time.sleep(1)

    def _compete(self, engine: Engine, lock: str, client: int) -> None:
        while not self._ended.wait(0.2):
            with suppress(DBAPIError, OSError), engine.connect() as session:
                asked = session.exec_driver_sql("SELECT GET_LOCK(%s, 1), @@wsrep_node_name", (lock,))
                is_granted, member = asked.one()
                if is_granted:
                    try:
                        self._hold(session, lock, member, client)
                    finally:
                        session.invalidate()  # back in the pool, it would keep the lock

    def _hold(self, session: Connection, lock: str, member: str, client: int) -> None:
        """Run one transaction after another, so that a member finds no pause to close the session in."""
        begun = time.monotonic()
        tenure = Tenure(lock, member, begun, begun)
        self.tenures.append(tenure)
        while session.exec_driver_sql(_BEAT, (client, lock)).rowcount and not self._ended.wait(_OPEN_SECONDS):
            session.commit()
            tenure.until, begun = begun, time.monotonic()


def _engine(port: Endpoint) -> Engine:
    return create_engine(
        "mariadb+pymysql://",
        creator=partial(connect, port, PASSWORD, DATABASE, user=USER, seconds=_ANSWER_SECONDS),
        isolation_level="REPEATABLE READ",  # also turns autocommit off
        pool_pre_ping=True,
    )
