"""Decides whether a restart can delete data, for `up`, its repairs, `patch`, `rejoin` and `drill`.

The program and the commands each describe the deployed data in their own way (`components/data_guard.py`,
`operations/last_copy.py`), and call `judge_restart`. An ephemeral database has no volumes.
"""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Literal

from providers.restart_check import RESTART_ANYWAY, RESTART_VARIABLE, is_forced

Kind = Literal["database", "aerospike"]


@dataclass(frozen=True, kw_only=True)
class Volatile:
    """Data that exists only in running containers.

    name: in words. servers: those that hold a part of it. copies: on how many of them each record is.
    """

    kind: Kind
    name: str
    servers: frozenset[str]
    copies: int


def ephemeral_database(servers: Iterable[str]) -> Volatile:
    """Describe an ephemeral database.

    Members on one server count once, because a restart of Docker stops them together.
    """
    holders = frozenset(servers)
    return Volatile(kind="database", name="the ephemeral database", servers=holders, copies=len(holders))


def memory_namespace(name: str, servers: Iterable[str], replication_factor: int) -> Volatile:
    """Describe an Aerospike namespace with `storage: memory`."""
    holders, words = frozenset(servers), f"Aerospike's in-memory namespace {name}"
    copies = min(len(holders), replication_factor)
    return Volatile(kind="aerospike", name=words, servers=holders, copies=copies)


@dataclass(frozen=True)
class Verdict:
    """Whether a restart is safe.

    lost: the data that the restart could delete, in words; empty if it is safe.
    """

    lost: str

    @property
    def refusal(self) -> str:
        """Return why the restart is refused, as the end of a sentence.

        The result is empty if it is safe, or if the operator accepts the loss.
        """
        if not self.lost or is_forced():
            return ""
        override = f"{RESTART_VARIABLE}={RESTART_ANYWAY}"
        return f"could delete {self.lost}; save that data, and accept the loss with {override}"


def judge_restart(
    data: Iterable[Volatile], servers: Collection[str], *, unchecked: Collection[Kind] = ()
) -> Verdict:
    """Judge a restart of containers on servers that may be down at the same time. Data is lost if as many of
    its servers restart as it has copies.

    unchecked: the kinds whose other copies the caller does not wait for, so that none of them counts.
    """
    lost = (
        volatile.name
        for volatile in data
        if len(volatile.servers & {*servers})
        >= (1 if volatile.kind in unchecked else max(1, volatile.copies))
    )
    return Verdict(" and ".join(dict.fromkeys(lost)))
