"""Starts the tasks that decide which sessions this member serves: the writer role, drains and events."""

import os
import re
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial

from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.drain import Drains
from galera_swarm.services.supervisor.events import Events
from galera_swarm.services.supervisor.fallback import Fallback
from galera_swarm.services.supervisor.metrics import metrics
from galera_swarm.services.supervisor.register import Register
from galera_swarm.services.supervisor.repair import Repair
from galera_swarm.services.supervisor.role import WriterRole
from galera_swarm.services.supervisor.routes import Routes
from galera_swarm.services.supervisor.rules import Policy
from galera_swarm.services.supervisor.server import Server
from galera_swarm.services.supervisor.standby import Standby
from galera_swarm.services.supervisor.tasks import repeat
from galera_swarm.services.supervisor.trust import ProxyTrust
from galera_swarm.services.supervisor.wiring.parts import Parts

_SETS_SYNC_WAIT = re.compile(rb"^[^#;\n]*wsrep.(sync.wait|causal.reads)", re.IGNORECASE | re.MULTILINE)


@dataclass(frozen=True)
class Router:
    role: WriterRole
    drains: Drains
    routes: Routes


def start(parts: Parts) -> Router:
    """The role's turns and the health port are left to the caller."""
    state, logins, has_single_writer = parts.state, parts.logins, parts.settings.has_single_writer
    options = parts.paths.user_options.read_bytes() if parts.paths.user_options.exists() else b""
    policy = Policy(
        is_enforced=has_single_writer,
        silence_seconds=3 + int(os.environ.get("GALERA_EXTRA_SILENCE_SECONDS", "0")),
    )
    balancers, closers = Balancers(parts.peers.exchange.token, time.monotonic), ThreadPoolExecutor(8)
    connect = partial(parts.session, logins)
    server = Server(
        connect(5),
        state.running_server,
        lambda condition: closers.submit(drains.close, condition),
        keeps_sync_wait=bool(_SETS_SYNC_WAIT.search(options)),
    )
    role = WriterRole(policy, state, server, balancers, time.monotonic)
    drains: Drains = Drains(state=state, role=role, balancers=balancers, connect=partial(connect, 18))
    routes = Routes(
        state=state,
        role=role,
        balancers=balancers,
        metrics=partial(metrics, state, parts.blocking_ddl),
        close_balancer=lambda address: closers.submit(drains.close_balancer, address),
        make_read_only=Fallback(connect(3)).make_read_only,
    )
    repeat("drain clients for a backup", drains.follow_backup_request, 1)
    repeat("trust the load balancers", ProxyTrust(state, balancers, partial(connect, 4)).update, 0.25)
    events = Events(
        state, Register(parts.session(logins[:-1], 20)), time.monotonic, has_single_writer=has_single_writer
    )
    repeat("coordinate the events", events.turn, 1)
    root, mysql = parts.session(logins[:1], 30), parts.session(logins[-1:], 5)
    standby = Standby(state, role, time.monotonic, root=root, mysql=mysql)
    # Without a binary log, a cluster is neither a replica nor a source, but it may have been one.
    repeat("follow the cluster's read-only state", standby.turn, 0.2 if b"wsrep_gtid_mode" in options else 2)
    return Router(role, drains, routes)


def follow_orders(parts: Parts, router: Router, *, resync: Callable[[str], None]) -> None:
    if parts.settings.has_single_writer:
        repair = Repair(parts.state, parts.session(parts.logins, 5), router.drains.close_readers, resync)
        repeat("follow a repair", repair.follow_orders, 1)
