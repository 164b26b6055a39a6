"""The database of the sandbox's SoftLayer API: SQLite in WAL mode, committed before any response.

One connection serves all threads under a lock. Every change happens inside `write()`, which commits at its
end or rolls back, so killing the process never loses a committed order.

Listed records are decoded once and shared, because one page of servers reads all of them a hundred times.
Treat them as read-only; to change a guest, read it with `guest`.
"""

import ipaddress
import json
import sqlite3
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path
from typing import Any

from galera_swarm.sandbox.api.errors import refuse_as
from galera_swarm.sandbox.api.records import Guest, Order, PriceLine, SshKey, Transaction

_TABLES = """
create table if not exists sequences (kind text primary key, next integer not null);
create table if not exists ssh_keys (id integer primary key, key text not null unique, document text not
null); create table if not exists guests (id integer primary key, gone integer not null, document text not
null); create table if not exists orders (id integer primary key, document text not null); create table if
not exists transactions (
    id integer primary key, guest_id integer not null, done integer not null, document text not null
);
create table if not exists addresses (address text primary key, network text not null, guest_id integer not
null); create table if not exists tags (id integer primary key, name text not null unique); create table if
not exists edits (kind text not null, id integer not null, document text not null,
    primary key (kind, id));
create table if not exists objects (kind text not null, id integer not null, document text not null,
    primary key (kind, id));
create index if not exists transactions_of_guests on transactions (guest_id, id);
create index if not exists unfinished_transactions on transactions (id) where done = 0;
"""


_FIRST_IDS = {
    "guest": 100001,
    "order": 500001,
    "transaction": 700001,
    "ssh_key": 200001,
    "billing": 900001,
    "order_item": 800001,
    "tag": 300001,
    "placement_group": 400001,
    "security_group": 410001,
    "security_rule": 420001,
    "security_binding": 430001,
    "dedicated_host": 440001,
    "image": 450001,
}


class Store:
    """All records of one sandbox."""

    def __init__(self, path: Path) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        self._lock = threading.RLock()
        self._depth = 0
        self._version = 0  # counts the writes; the caches below record the version that they reflect
        self._answers: dict[tuple[str, tuple[object, ...]], list[tuple[Any, ...]]] = {}
        self._answers_of = 0
        self._lists: dict[str, tuple[int, dict[str, Any]]] = {}
        self._db = sqlite3.connect(path, check_same_thread=False, isolation_level=None, timeout=30)
        self._db.execute("pragma journal_mode=wal")
        self._db.execute("pragma synchronous=full")
        self._db.executescript(_TABLES)

    def close(self) -> None:
        """Close the database; no call may follow."""
        with self._lock:
            self._db.close()

    @contextmanager
    def write(self) -> Iterator[None]:
        """Commit all changes of the block together at its end, or none of them after an exception."""
        with self._lock:
            if self._depth == 0:
                self._db.execute("begin immediate")
            self._depth += 1
            try:
                yield
            except BaseException:
                self._depth -= 1
                if self._depth == 0:
                    self._db.execute("rollback")
                raise
            finally:
                self._version += 1
            self._depth -= 1
            if self._depth == 0:
                self._db.execute("commit")

    def _rows(self, sql: str, *values: object) -> list[tuple[Any, ...]]:
        """Return the rows of a query, cached until the next write."""
        with self._lock:
            if self._answers_of != self._version:
                self._answers, self._answers_of = {}, self._version
            if (sql, values) not in self._answers:
                self._answers[sql, values] = self._db.execute(sql, values).fetchall()
            return self._answers[sql, values]

    def _listed[T](self, sql: str, decode: Callable[[str], T]) -> list[T]:
        """Return the decoded documents of a query; unchanged documents are not decoded again."""
        with self._lock:
            version, known = self._lists.get(sql, (-1, {}))
            if version != self._version:
                texts = [row[0] for row in self._db.execute(sql)]
                known = {text: known[text] if text in known else decode(text) for text in texts}
                self._lists[sql] = (self._version, known)
            return list(known.values())

    def _change(self, sql: str, *values: object) -> None:
        with self.write():
            self._db.execute(sql, values)

    def next_id(self, kind: str) -> int:
        """Return a new id for this kind, never used before. Call it inside `write()`."""
        with self.write():
            found = self._rows("select next from sequences where kind = ?", kind)
            given = int(found[0][0]) if found else _FIRST_IDS[kind]
            self._db.execute("insert or replace into sequences values (?, ?)", (kind, given + 1))
            return given

    # SSH keys

    def put_key(self, key: SshKey) -> None:
        """Store a key; raises sqlite3.IntegrityError when another key has the same text."""
        self._change(
            "insert into ssh_keys values (?, ?, ?)"
            " on conflict (id) do update set document = excluded.document",
            key.id,
            key.key,
            json.dumps(asdict(key)),
        )

    def drop_key(self, key_id: int) -> None:
        """Forget a key."""
        self._change("delete from ssh_keys where id = ?", key_id)

    def ssh_keys(self) -> list[SshKey]:
        """Return all keys, oldest first."""
        rows = self._rows("select document from ssh_keys order by id")
        return [SshKey(**json.loads(row[0])) for row in rows]

    # Guests

    def put_guest(self, guest: Guest) -> None:
        """Store a guest as it is now."""
        document = json.dumps(asdict(guest))
        self._change("insert or replace into guests values (?, ?, ?)", guest.id, guest.gone, document)

    def guest(self, guest_id: int) -> Guest | None:
        """Return a guest by its id, even if it is gone."""
        rows = self._rows("select document from guests where id = ?", guest_id)
        return _guest(rows[0][0]) if rows else None

    def guests(self) -> list[Guest]:
        """Return all guests that are not gone, oldest first."""
        return self._listed("select document from guests where gone = 0 order by id", _guest)

    def all_guests(self) -> list[Guest]:
        """Return all guests, including those that are gone, oldest first."""
        return self._listed("select document from guests order by id", _guest)

    # Orders

    def put_order(self, order: Order) -> None:
        """Store an order."""
        self._change("insert or replace into orders values (?, ?)", order.id, json.dumps(asdict(order)))

    def orders(self) -> list[Order]:
        """Return all orders, oldest first."""
        return self._listed("select document from orders order by id", _order)

    def order(self, order_id: int) -> Order | None:
        """Return an order by its id."""
        rows = self._rows("select document from orders where id = ?", order_id)
        return _order(rows[0][0]) if rows else None

    # Transactions

    def put_transaction(self, transaction: Transaction) -> None:
        """Store a transaction as it is now."""
        self._change(
            "insert or replace into transactions values (?, ?, ?, ?)",
            transaction.id,
            transaction.guest_id,
            transaction.done,
            json.dumps(asdict(transaction)),
        )

    def transaction(self, transaction_id: int) -> Transaction | None:
        """Return a transaction by its id."""
        rows = self._rows("select document from transactions where id = ?", transaction_id)
        return Transaction(**json.loads(rows[0][0])) if rows else None

    def unfinished(self, guest_id: int | None = None) -> list[Transaction]:
        """Return the transactions that are not done, of one guest or of all, oldest first."""
        sql = "select document from transactions where done = 0"
        if guest_id is None:
            rows = self._rows(f"{sql} order by id")
        else:
            rows = self._rows(f"{sql} and guest_id = ? order by id", guest_id)
        return [Transaction(**json.loads(row[0])) for row in rows]

    def last_transaction(self, guest_id: int) -> Transaction | None:
        """Return the newest transaction of a guest."""
        sql = "select document from transactions where guest_id = ? order by id desc limit 1"
        rows = self._rows(sql, guest_id)
        return Transaction(**json.loads(rows[0][0])) if rows else None

    # Addresses

    def take_address(self, network: ipaddress.IPv4Network, first: int, guest_id: int) -> str:
        """Give a guest the lowest free address from the network's `first` host on."""
        name = str(network)
        with self.write():
            taken = {row[0] for row in self._rows("select address from addresses where network = ?", name)}
            for offset in range(first, network.num_addresses - 1):
                address = str(network[offset])
                if address not in taken:
                    self._change("insert into addresses values (?, ?, ?)", address, name, guest_id)
                    return address
        code = "Network_Subnet_InsufficientAddresses"
        refuse_as(code, f"Could not place order. All addresses of {network} are taken.")

    def release_addresses(self, guest_id: int) -> None:
        """Make the addresses of a guest free again."""
        self._change("delete from addresses where guest_id = ?", guest_id)

    # Tags and edits of objects that are otherwise fixed

    def tag_id(self, name: str) -> int:
        """Return the id of a tag, made when it is new."""
        known = self._rows("select id from tags where name = ?", name)
        if not known:
            with self.write():
                known = self._rows("select id from tags where name = ?", name) or [(self.next_id("tag"),)]
                self._db.execute("insert or ignore into tags values (?, ?)", (known[0][0], name))
        return int(known[0][0])

    def tags(self) -> list[tuple[int, str]]:
        """Return all tags that were ever used, with their ids."""
        return [(int(row[0]), str(row[1])) for row in self._rows("select id, name from tags order by name")]

    def drop_tag(self, name: str) -> None:
        """Forget a tag."""
        self._change("delete from tags where name = ?", name)

    def edit(self, kind: str, object_id: int, changes: dict[str, Any]) -> None:
        """Store changed properties of an object that has no record of its own, such as a VLAN."""
        with self.write():
            document = json.dumps(self.edits(kind, object_id) | changes)
            self._db.execute("insert or replace into edits values (?, ?, ?)", (kind, object_id, document))

    def documents(self, kind: str) -> dict[int, dict[str, Any]]:
        """Return all that `edit` remembers of one kind, by id."""
        rows = self._rows("select id, document from edits where kind = ? order by id", kind)
        return {int(row[0]): dict(json.loads(row[1])) for row in rows}

    def edits(self, kind: str, object_id: int) -> dict[str, Any]:
        """Return the changed properties of a catalogue object."""
        rows = self._rows("select document from edits where kind = ? and id = ?", kind, object_id)
        return dict(json.loads(rows[0][0])) if rows else {}

    # Objects of services that need no more than a document each

    def put_object(self, kind: str, document: dict[str, Any]) -> None:
        """Store an object under its `id`."""
        self._change(
            "insert or replace into objects values (?, ?, ?)", kind, document["id"], json.dumps(document)
        )

    def drop_object(self, kind: str, object_id: int) -> None:
        """Forget an object."""
        self._change("delete from objects where kind = ? and id = ?", kind, object_id)

    def objects(self, kind: str) -> list[dict[str, Any]]:
        """Return all objects of a kind, oldest first."""
        rows = self._rows("select document from objects where kind = ? order by id", kind)
        return [dict(json.loads(row[0])) for row in rows]


def _guest(document: str) -> Guest:
    values = json.loads(document)
    values["lines"] = [PriceLine(**line) for line in values["lines"]]
    return Guest(**values)


def _order(document: str) -> Order:
    values = json.loads(document)
    values["lines"] = [PriceLine(**line) for line in values["lines"]]
    return Order(**values)
