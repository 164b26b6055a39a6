"""Starts the tasks that watch the server: its polls, stalls, peers and state transfers."""

import os
import time
from functools import partial
from pathlib import Path

from galera_swarm.services.supervisor import sql
from galera_swarm.services.supervisor.addresses import Addresses
from galera_swarm.services.supervisor.eviction.lifelines import Lifelines
from galera_swarm.services.supervisor.health_port import EXTRA_SECONDS, ask_health
from galera_swarm.services.supervisor.kernel import Kernel
from galera_swarm.services.supervisor.peers import Exchange, Peers
from galera_swarm.services.supervisor.polling.client import Client
from galera_swarm.services.supervisor.polling.poller import Poller
from galera_swarm.services.supervisor.provider import Provider
from galera_swarm.services.supervisor.run_files import CROWDED, RunFiles
from galera_swarm.services.supervisor.stalls.examiner import Examiner
from galera_swarm.services.supervisor.stalls.server import StalledServer
from galera_swarm.services.supervisor.tasks import ProcessLimit, repeat
from galera_swarm.services.supervisor.transfers.donor import DonorState, Transfers
from galera_swarm.services.supervisor.transfers.joiner import JoinWatch, report_sst
from galera_swarm.services.supervisor.watchdog import TIMEOUT_SECONDS, Watchdog


def watch_server(
    files: RunFiles, socket: str, logins: list[sql.Login], transfer_dir: Path, *, has_single_writer: bool
) -> None:
    """logins: those of `sql.logins`."""
    environment, kernel = os.environ, Kernel(files.data_dir)
    *administrators, mysql = logins
    monitor = sql.Login("galera_swarm_monitor", mysql.password)
    for_polls = [monitor, *(login for login in administrators if login.on_socket)]
    has_tls = bool(environment.get("GALERA_TLS_CLIENTS"))
    client = Client(
        files, partial(sql.connect, socket, seconds=2), for_polls, kernel.server_listens, has_tls=has_tls
    )
    poller = Poller(files, client, kernel, ask_health, time.monotonic, has_single_writer=has_single_writer)
    repeat("poll the server", poller.turn, 1)

    exchange, addresses = (
        Exchange(files, environment["GALERA_CLUSTER_NAME"]),
        Addresses(files, environment["GALERA_PEERS"]),
    )
    peers = Peers(files, exchange, addresses, 2 + EXTRA_SECONDS)
    repeat("look for peers outside the view", peers.report_outsiders, 2)
    repeat("forget departed peers", addresses.forget_departed, 600)
    provider = Provider(partial(sql.Session, socket, administrators, 2))
    lifelines = Lifelines(files, exchange, provider)
    repeat("keep the lifelines", lifelines.follow_view, 1)
    repeat("clear the list of evicted members", partial(lifelines.clear_list, poller.has_evicted), 0)

    server = StalledServer(files, partial(_session_for_stall, files, socket, logins), provider)
    _examine_stalls(server, poller, kernel, peers)
    _follow_transfers(files, sql.Session(socket, logins, 4), peers, transfer_dir)
    watchdog = Watchdog(
        files=files,
        ping=lambda: None if poller.has_answered() else sql.connect(socket, monitor, 5).close(),
        peers=peers,
        clock=time.monotonic,
        sleep=time.sleep,
        timeout=int(environment.get("unresponsive_timeout", TIMEOUT_SECONDS)),  # Only tests set it.
    )
    repeat("watch for a silent server", watchdog.turn, 5)
    repeat("probe the limit of processes", ProcessLimit(files).probe, 2)


def _session_for_stall(files: RunFiles, socket: str, logins: list[sql.Login]) -> sql.Session:
    """The account mysql can log in only on the socket, which a crowded server needs for its clients."""
    on_extra_port = [login for login in logins if not login.on_socket]
    return sql.Session(
        socket, on_extra_port if files.read(CROWDED) else [logins[-1], *on_extra_port], 1, as_bytes=True
    )


def _examine_stalls(server: StalledServer, poller: Poller, kernel: Kernel, peers: Peers) -> None:
    examiner = Examiner(
        files=server.files,
        poller=poller,
        server=server,
        kernel=kernel,
        ask_peers=peers.ask_all,
        sleep=time.sleep,
        patience=2 + int(os.environ.get("GALERA_EXTRA_STALL_SAMPLES", "0")),
    )
    repeat("examine a stall", examiner.turn, 0)
    repeat("check the free space", examiner.check_space, 5)
    repeat("report the free space", examiner.report_low_space, 30)


def _follow_transfers(files: RunFiles, session: sql.Session, peers: Peers, transfer_dir: Path) -> None:
    repeat("follow the donor's transfers", Transfers(files, time.monotonic).turn, 1)
    repeat("follow the donor's state", DonorState(files, session, peers, ask_health, time.monotonic).turn, 3)
    repeat("follow the join", JoinWatch(files, peers, time.monotonic).turn, 1)
    repeat("report the SST", partial(report_sst, files, transfer_dir), 10)
