"""The objects that several of the supervisor's tasks share."""

import re
from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from galera_swarm.services.supervisor import findings, sql
from galera_swarm.services.supervisor.control.status import Status
from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.data.own_answer import OwnAnswer
from galera_swarm.services.supervisor.discovery.by_name import Discovery
from galera_swarm.services.supervisor.election.ballot import Ballot
from galera_swarm.services.supervisor.eviction.lifelines import GALERA_PORT
from galera_swarm.services.supervisor.exchange.addresses import Addresses
from galera_swarm.services.supervisor.exchange.peers import Peers
from galera_swarm.services.supervisor.exchange.protocol import Exchange
from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.health_client import EXTRA_SECONDS
from galera_swarm.services.supervisor.kernel import Kernel
from galera_swarm.services.supervisor.run_files import RunFiles
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import Volume, disk_usage


class Parts:
    """logins: those of `sql.logins`. version: the server's, without a suffix."""

    def __init__(self, flavor: Flavor) -> None:
        settings, paths = flavor.settings, flavor.paths
        self.flavor, self.settings, self.paths, self.files = flavor, settings, paths, RunFiles(paths.run)
        self.version = re.sub("[^0-9.].*", "", flavor.version)
        self.transfer_dir = paths.data / flavor.transfer_dir
        self.logins = sql.logins(paths.secret("root_password"), paths.secret("monitor_password"))
        self.state = state = State(settings.member, Volume(paths.data), paths.log, self.files.publish)
        state.activity, state.worked = "recovering", 0
        state.is_in_group = partial(Kernel(paths.data).server_listens, GALERA_PORT)
        self.kept = KeptData(state.volume)
        history = History(state.volume)
        self.own = OwnAnswer(settings, state, history, Ballot(state, history.widen_view), flavor.series)
        self.status = Status(
            own=self.own,
            kept=self.kept,
            connect=self.session,
            logins=self.logins,
            blocking_ddl=self.blocking_ddl,
        )
        self.discovery = self._etcd_discovery() if settings.etcd else Discovery(settings.peers)
        exchange = Exchange(settings.cluster, paths.secret("exchange_token"))
        self.peers = Peers(state, exchange, Addresses(state), self.discovery.addresses, 2 + EXTRA_SECONDS)

    def session(self, logins: Sequence[sql.Login], seconds: float) -> sql.Session:
        return sql.Session(str(self.paths.socket), logins, seconds)

    def observer(self, seconds: float) -> sql.Session:
        """Return a session that sees and can close every other, and whose texts are bytes.

        The account mysql can log in only on the socket, which a crowded server needs for its clients.
        """
        on_extra_port = [login for login in self.logins if not login.on_socket]
        logins = on_extra_port if self.state.is_crowded else [self.logins[-1], *on_extra_port]
        return sql.Session(str(self.paths.socket), logins, seconds, as_bytes=True)

    def blocking_ddl(self) -> findings.BlockingDdl | None:
        return findings.blocking_ddl(self.observer(3))

    def _etcd_discovery(self) -> Discovery:
        """Members of the other mode need no memory for these modules."""
        from galera_swarm.services.supervisor.discovery.by_etcd import EtcdDiscovery
        from galera_swarm.services.supervisor.discovery.etcd import Etcd, tls_context

        etcd = Etcd(self.settings.etcd, partial(tls_context, self.settings, self.paths))
        return EtcdDiscovery(self.settings, self.state, etcd, self._describe_for_etcd)

    def _describe_for_etcd(self) -> dict[str, object]:
        answer = self.own.answer()
        state, seqno = answer["phase"], answer["seqno"]
        if state in ("primary", "nonprimary"):
            with suppress(sql.SqlError, KeyError):
                variables = self.status.variables(2)
                state, seqno = variables["wsrep_local_state_comment"], variables["wsrep_last_committed"]
        received = disk_usage(self.transfer_dir) << 10 if answer["phase"] == "joining" else 0
        return {"state": state, "uuid": answer["uuid"], "seqno": seqno, "sst_bytes": received}
