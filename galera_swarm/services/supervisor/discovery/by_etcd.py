"""Registers this member in etcd every few seconds, under a lease, so that a dead member's entry expires.

etcd also records what must happen only once:

/galera/CLUSTER/nodes/MEMBER   a member's address, state, uuid, seqno and SST bytes, under its lease
/galera/CLUSTER/initialized    the permit of the initial bootstrap; written once
/galera/CLUSTER/uuid           the cluster UUID; written once
/galera/CLUSTER/bootstrap      the member that is bootstrapping, under its lease

The election's rules still apply: etcd supplies addresses, and peers are asked directly. While etcd is down,
no member may bootstrap, but a Primary component is still found through the name that Synced members share.
"""

import json
import os
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from galera_swarm.services.supervisor import network
from galera_swarm.services.supervisor.discovery.by_name import Discovery
from galera_swarm.services.supervisor.discovery.etcd import (
    Etcd,
    EtcdError,
    Json,
    delete,
    is_absent,
    is_equal,
    put,
)
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.election.table import Verdict
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.settings import Settings
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.tasks import repeat

_LEASE_SECONDS = 10


def _veto(reason: str, until: str) -> Verdict:
    return Verdict("park", "etcd-refuses", reason, until)


_SILENT = _veto("etcd does not answer, and without it a member cannot bootstrap", "etcd answers")


class EtcdDiscovery(Discovery):
    """describe: returns the state, uuid, seqno and sst_bytes of this member's entry."""

    def __init__(
        self, settings: Settings, state: State, etcd: Etcd, describe: Callable[[], Mapping[str, object]]
    ) -> None:
        super().__init__(settings.peers)
        self._settings, self._state, self._etcd, self._describe = settings, state, etcd, describe
        self._root = f"/galera/{settings.cluster}"
        #: announced: the lease under which the entry was last written. claim: ours, until it is released.
        self._address = self._lease = self._announced = self._claim = ""
        self._entries: Sequence[str] = ()
        self._has_recorded_uuid = self._has_ended = False
        #: While etcd is silent: when that was last logged.
        self._silent_at: float | None = None

    def start(self) -> None:
        self._address = network.own_address(self.resolver.addresses(3))
        self.register()
        repeat("register in etcd", self.register, 1)

    def end(self) -> None:
        """Peers then need not wait for the lease to expire."""
        self._has_ended = True
        if self._lease and self._silent_at is None:
            with suppress(EtcdError):
                self._etcd.revoke(self._lease)

    def addresses(self, seconds: float) -> set[str]:
        """etcd lists members that are not healthy yet, and DNS works when etcd is down."""
        found = super().addresses(seconds)
        for entry in self._entries if self._silent_at is None else ():
            with suppress(ValueError, KeyError, TypeError):
                found.add(str(json.loads(entry)["address"]))
        return found

    def register(self) -> float:
        """Return the seconds until the next time."""
        try:
            if not self._has_ended:
                self._update_entry()
        except EtcdError:
            if self._silent_at is None or time.monotonic() - self._silent_at >= 30:
                self._silent_at, endpoints = time.monotonic(), ", ".join(self._settings.etcd)
                say(
                    f"etcd does not answer ({endpoints}):"
                    " until it does, this member can join but not bootstrap"
                )
        else:
            self._silent_at = None
            with suppress(EtcdError):
                self._record_uuid()
                self._release_claim()
        return 3 if self._state.phase() == "primary" else 1

    def _update_entry(self) -> None:
        if not self._lease or not self._etcd.renew(self._lease):
            self._lease = self._etcd.grant(_LEASE_SECONDS)
        name, entries = self._state.name, self._etcd.values(f"{self._root}/nodes/")
        entry = json.dumps(
            {"member": name, "address": self._address, **self._describe()}, separators=(",", ":")
        )
        if self._lease != self._announced or entry not in entries:
            self._etcd.transact([], [put(f"{self._root}/nodes/{name}", entry, self._lease)])
            self._announced = self._lease
        self._entries = entries

    def _record_uuid(self) -> None:
        """The first Primary member does. An etcd that lost its data gets it from the next that starts."""
        key, uuid = f"{self._root}/uuid", self._state.notified.uuid
        if not self._has_recorded_uuid and self._state.phase() == "primary" and uuid:
            self._etcd.transact([is_absent(key)], [put(key, uuid)])
            self._has_recorded_uuid = True

    def _release_claim(self) -> None:
        """Do that once the bootstrap has succeeded or failed."""
        key, claim = f"{self._root}/bootstrap", self._claim
        if claim and self._state.phase() not in ("birth", "bootstrapping"):
            self._etcd.transact([is_equal(key, claim)], [delete(key)])
            if self._claim == claim:
                self._claim = ""

    # ---- claims ----

    def claim_join(self, uuid: str) -> Verdict | None:
        """If etcd is down, our own data decides."""
        with suppress(EtcdError):
            if (recorded := self._etcd.value(f"{self._root}/uuid")) not in ("", uuid):
                return _veto(
                    f"the Primary component has the UUID {uuid},"
                    f" but this cluster was created with {recorded}",
                    f"you stop the wrong cluster, or correct {self._root}/uuid in etcd",
                )
        return None

    def claim_initial_bootstrap(self, permit: str, data: Data) -> Verdict | None:
        """Only the first permit counts, and only until the cluster has a UUID. So an attempt can resume."""
        initialized, uuid = f"{self._root}/initialized", f"{self._root}/uuid"
        or_delete = f"answers, or you delete {self._root}/ in etcd"
        try:
            first_permit, recorded = self._etcd.value(initialized), self._etcd.value(uuid)
        except EtcdError:
            return _SILENT
        if recorded and (data.kind, data.uuid) != ("position", recorded):
            reason = f"this cluster already exists with the UUID {recorded}, and is not created again"
            return _veto(reason, f"a member with that UUID {or_delete}")
        if first_permit not in ("", permit):
            reason = f"this cluster was already created, with the permit {first_permit}"
            return _veto(reason, f"a member with its data {or_delete}")
        if first_permit:
            return self._take_claim([is_equal(initialized, permit)])
        return self._take_claim([is_absent(initialized), is_absent(uuid)], [put(initialized, permit)])

    def claim_bootstrap(self, uuid: str) -> Verdict | None:
        key = f"{self._root}/uuid"
        try:
            recorded = self._etcd.value(key)
        except EtcdError:
            return _SILENT
        if recorded not in ("", uuid):
            return _veto(
                f"this member's data has the UUID {uuid}, but this cluster was created with {recorded}",
                f"a member with that UUID answers, or you correct {key} in etcd",
            )
        return self._take_claim([is_equal(key, uuid) if recorded else is_absent(key)])

    def _take_claim(self, comparisons: Sequence[Json], writes: Sequence[Json] = ()) -> Verdict | None:
        """One transaction checks that nobody else bootstraps and that the values read still hold."""
        if not self._lease or self._silent_at is not None:
            return _SILENT
        key, claim = (
            f"{self._root}/bootstrap",
            f"{self._state.name} {self._state.epoch} {os.urandom(16).hex()}",
        )
        if former := self._claim:  # It may not be released yet, and would last as long as our lease.
            try:
                self._etcd.transact([is_equal(key, former)], [delete(key)])
            except EtcdError:
                return _SILENT
        self._claim, self._has_recorded_uuid = claim, False
        with suppress(EtcdError):
            if self._etcd.transact([is_absent(key), *comparisons], [*writes, put(key, claim, self._lease)]):
                return None
        with suppress(EtcdError):  # The write may have succeeded although its reply was lost.
            if self._etcd.value(key) == claim:
                return None
        until = f"that member is Primary, or its lease of {_LEASE_SECONDS} s expires"
        return _veto("etcd records that another member is bootstrapping", until)
