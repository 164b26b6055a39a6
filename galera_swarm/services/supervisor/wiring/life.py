"""Builds the member's lifecycle, and starts the tasks that serve it: peers, commands and notifications."""

import asyncio
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

from galera_swarm.services.supervisor.bootstrap.initial import InitialBootstrap
from galera_swarm.services.supervisor.control.accounts import Accounts
from galera_swarm.services.supervisor.control.recovery import Operator
from galera_swarm.services.supervisor.control.requests import Requests
from galera_swarm.services.supervisor.data.recovery import Recovery
from galera_swarm.services.supervisor.data.schema_sync import SchemaSync
from galera_swarm.services.supervisor.election.rounds import Election
from galera_swarm.services.supervisor.exchange.listener import Listener
from galera_swarm.services.supervisor.exchange.protocol import PORT
from galera_swarm.services.supervisor.lifecycle.certificates import Certificates
from galera_swarm.services.supervisor.lifecycle.component_watch import ComponentWatch
from galera_swarm.services.supervisor.lifecycle.launch import Launch
from galera_swarm.services.supervisor.lifecycle.loop import Lifecycle
from galera_swarm.services.supervisor.lifecycle.notifications import Notifications
from galera_swarm.services.supervisor.lifecycle.obstacles import Obstacles
from galera_swarm.services.supervisor.lifecycle.position import Position
from galera_swarm.services.supervisor.lifecycle.resources import ResourceGuard
from galera_swarm.services.supervisor.lifecycle.server_process import LogCopy, ServerProcess
from galera_swarm.services.supervisor.lifecycle.upgrade import Upgrade
from galera_swarm.services.supervisor.sql import Session
from galera_swarm.services.supervisor.tasks import repeat, serve
from galera_swarm.services.supervisor.wiring.parts import Parts


@dataclass(frozen=True)
class Life:
    lifecycle: Lifecycle
    process: ServerProcess
    operator: Operator


def start(parts: Parts, *, drain: Callable[[], None], stop: Callable[[], object]) -> Life:
    """The lifecycle itself is not started. drain: as in `ServerProcess`. stop: as in `Operator`."""
    state, own, peers, log = parts.state, parts.own, parts.peers, LogCopy(parts.paths.log)
    process, bootstrap = ServerProcess(state, log, drain), InitialBootstrap(state, parts.flavor)
    lifecycle = _lifecycle(parts, process, bootstrap)
    watch = ComponentWatch(own=own, peers=peers, process=process, bootstrap=bootstrap, clock=time.monotonic)
    repeat("copy the server's log", log.copy, 1)
    repeat("follow the component", watch.turn, 1)
    repeat("guard the resources", lifecycle.guard.turn, 1)
    repeat("upgrade the system tables", Upgrade(state, parts.flavor, parts.version).turn, 1)
    listener = Listener(
        state=state, exchange=peers.exchange, addresses=peers.addresses, ballot=own.ballot, answer=own.answer
    )
    serve("answer a peer", socket.create_server(("", PORT)), listener.serve)
    return Life(lifecycle, process, _serve_requests(parts, stop))


def _lifecycle(parts: Parts, process: ServerProcess, bootstrap: InitialBootstrap) -> Lifecycle:
    state, own, logins = parts.state, parts.own, parts.logins
    as_mysql, as_root = (partial(parts.session, some, 4) for some in (logins[::-1], logins[:-1]))
    certificates = Certificates(parts.settings, parts.paths, state, as_mysql, as_root)
    if parts.settings.tls_clients or parts.settings.tls_members:
        repeat("renew the certificates", certificates.turn, 5)
    recovery = Recovery(state, own.history, parts.kept, parts.flavor)
    obstacles = Obstacles(own, recovery, time.monotonic)
    return Lifecycle(
        election=Election(
            state=state,
            own=own,
            ballot=own.ballot,
            network=parts.peers,
            claims=parts.discovery,
            obstacle=obstacles.find,
            sleep=asyncio.sleep,
        ),
        position=Position(
            own=own, recovery=recovery, bootstrap=bootstrap, ask_peers=parts.peers.ask_all, sleep=time.sleep
        ),
        obstacles=obstacles,
        launch=Launch(
            own=own,
            recovery=recovery,
            bootstrap=bootstrap,
            version=parts.version,
            resolve=partial(parts.discovery.resolver.addresses, 3),
            tls_options=certificates.start_options,
        ),
        process=process,
        guard=ResourceGuard(state, process, parts.session(logins, 2)),
        schema=SchemaSync(state.volume),
        await_certificates=certificates.await_all,
    )


def _serve_requests(parts: Parts, stop: Callable[[], object]) -> Operator:
    def connect_root(password: str) -> Session:
        roots = [
            login
            for login in parts.logins
            if login.user == "root" and (login.on_socket or parts.flavor.has_extra_port)
        ]
        return parts.session([replace(login, password=password or login.password) for login in roots], 20)

    operator = Operator(
        state=parts.state,
        history=parts.own.history,
        kept=parts.kept,
        is_ephemeral=parts.settings.is_ephemeral,
        connect_root=connect_root,
        stop=stop,
    )
    notifications = Notifications(
        state=parts.state,
        history=parts.own.history,
        has_single_writer=parts.settings.has_single_writer,
        are_tables_current=parts.flavor.are_tables_current,
        sync_volume=parts.state.volume.sync_all,
    )
    accounts = Accounts(parts.paths, parts.session)
    requests = Requests(
        {
            **{"notify": notifications.handle, "status": parts.status.describe},
            **{"state": parts.status.in_memory, "read": parts.status.read, "logins": accounts.try_logins},
            **{"override": operator.override, "promote": operator.promote, "resync": operator.resync},
            **{"transfers": operator.transfers, "acknowledge": operator.acknowledge},
        }
    )
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(str(parts.paths.run / "control"))
    listener.listen()
    serve("answer a request", listener, requests.serve, must_answer=True)
    return operator
