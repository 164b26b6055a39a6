"""Starts the tasks that watch the server: its polls, stalls, memory, peers and state transfers."""

import os
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from galera_swarm.services.supervisor import slow_log, sql
from galera_swarm.services.supervisor.eviction.lifelines import Lifelines
from galera_swarm.services.supervisor.flavors.options import provider_options
from galera_swarm.services.supervisor.health_client import ask_health
from galera_swarm.services.supervisor.kernel import Kernel
from galera_swarm.services.supervisor.memory_guard import GuardSession, MemoryGuard
from galera_swarm.services.supervisor.memory_readings import MemoryReadings
from galera_swarm.services.supervisor.polling.client import Client
from galera_swarm.services.supervisor.polling.poller import Poller
from galera_swarm.services.supervisor.provider import Provider
from galera_swarm.services.supervisor.stalls.examiner import Examiner
from galera_swarm.services.supervisor.stalls.server import StalledServer
from galera_swarm.services.supervisor.tasks import repeat
from galera_swarm.services.supervisor.transfers.donor import DonorState, Transfers
from galera_swarm.services.supervisor.transfers.joiner import JoinWatch, report_sst
from galera_swarm.services.supervisor.watchdog import TIMEOUT_SECONDS, Watchdog
from galera_swarm.services.supervisor.wiring.parts import Parts
from galera_swarm.services.supervisor.work import WorkReport
from galera_swarm.services.supervisor.work_rules import SAMPLE_SECONDS


def _of_tests(name: str, otherwise: int) -> int:
    """Only tests set these variables."""
    return int(os.environ.get(name, otherwise))


def start(parts: Parts, *, restart: Callable[[], None]) -> None:
    """restart: drains the clients, and restarts the server."""
    state, logins, peers, kernel = parts.state, parts.logins, parts.peers, Kernel(parts.paths.data)
    *administrators, mysql = logins
    monitor, connect = replace(mysql, user=sql.MONITOR_USER), partial(sql.connect, str(parts.paths.socket))
    client = Client(
        state,
        partial(connect, seconds=2),
        [monitor, *(login for login in administrators if login.on_socket)],
        kernel.server_listens,
        has_tls=bool(parts.settings.tls_clients),
        has_extra_port=parts.flavor.has_extra_port,
    )
    has_single_writer = parts.settings.has_single_writer
    poller = Poller(state, client, kernel, ask_health, time.monotonic, has_single_writer=has_single_writer)
    repeat("poll the server", poller.turn, 1)

    provider = Provider(
        partial(parts.session, administrators, 2), provider_options(parts.settings, parts.paths)
    )
    lifelines = Lifelines(state, peers, provider)
    repeat("keep the lifelines", lifelines.follow_view, 1)
    repeat("clear the list of evicted members", partial(lifelines.clear_list, poller.has_evicted), 0)
    repeat("forget departed peers", lambda: peers.addresses.forget_departed(state.member_names()), 600)

    _examine_stalls(parts, StalledServer(state, partial(parts.observer, 1), provider), poller, kernel)
    _follow_transfers(parts, restart)
    watchdog = Watchdog(
        state=state,
        ping=lambda: None if poller.has_answered() else connect(monitor, 5).close(),
        peers=peers,
        clock=time.monotonic,
        sleep=time.sleep,
        timeout=_of_tests("unresponsive_timeout", TIMEOUT_SECONDS),
    )
    repeat("watch for a silent server", watchdog.turn, 5)
    guard = GuardSession(parts.session([mysql], 10), parts.session(logins, 10))
    repeat("guard the memory", MemoryGuard(state, guard, MemoryReadings(), time.monotonic).watch, 0.2)
    repeat("report progress", WorkReport(state, parts.transfer_dir).sample, SAMPLE_SECONDS)
    log = slow_log.SlowLog(state, parts.session(logins, 4), _of_tests("slow_log_limit", slow_log.LIMIT_BYTES))
    repeat("rotate the slow log", log.turn, _of_tests("slow_log_interval", slow_log.TURN_SECONDS))


def _examine_stalls(parts: Parts, server: StalledServer, poller: Poller, kernel: Kernel) -> None:
    examiner = Examiner(
        state=parts.state,
        poller=poller,
        server=server,
        kernel=kernel,
        ask_peers=parts.peers.ask_all,
        sleep=time.sleep,
        patience=2 + int(os.environ.get("GALERA_EXTRA_STALL_SAMPLES", "0")),
    )
    repeat("examine a stall", examiner.turn, 0)
    repeat("check the free space", examiner.check_space, 5)
    repeat("report the free space", examiner.report_low_space, 30)


def _follow_transfers(parts: Parts, restart: Callable[[], None]) -> None:
    state, peers = parts.state, parts.peers
    donor = DonorState(state, parts.session(parts.logins, 4), peers, ask_health, time.monotonic, restart)
    repeat("follow the donor's transfers", Transfers(state, time.monotonic).turn, 1)
    repeat("follow the donor's state", donor.turn, 3)
    join = JoinWatch(state, peers, parts.session(parts.logins, 1), time.monotonic)
    repeat("follow the join", join.turn, 1)
    repeat("report the SST", partial(report_sst, state, parts.transfer_dir), 10)
