"""Starts the supervisor. services/galera/supervision/supervisor.sh passes the paths, and restarts it.

The main thread answers the health port and asks the other members. Whatever can block has its own thread.
"""

import asyncio
import os
import pwd
import re
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from galera_swarm.services.supervisor import health_port, slow_log, sql
from galera_swarm.services.supervisor.balancers import Balancers
from galera_swarm.services.supervisor.drain import Drains
from galera_swarm.services.supervisor.events import Events
from galera_swarm.services.supervisor.fallback import Fallback
from galera_swarm.services.supervisor.log import ErrorLog
from galera_swarm.services.supervisor.memory_guard import GuardSession, MemoryGuard
from galera_swarm.services.supervisor.memory_readings import MemoryReadings
from galera_swarm.services.supervisor.metrics import metrics
from galera_swarm.services.supervisor.priority import set_user_keeping_nice
from galera_swarm.services.supervisor.register import Register
from galera_swarm.services.supervisor.repair import Repair
from galera_swarm.services.supervisor.role import SOON, WriterRole
from galera_swarm.services.supervisor.routes import Routes
from galera_swarm.services.supervisor.rules import Policy, Question
from galera_swarm.services.supervisor.run_files import RunFiles, first_line
from galera_swarm.services.supervisor.server import Server
from galera_swarm.services.supervisor.standby import Standby
from galera_swarm.services.supervisor.tasks import repeat
from galera_swarm.services.supervisor.trust import ProxyTrust
from galera_swarm.services.supervisor.watch import watch_server
from galera_swarm.services.supervisor.work import WorkReport
from galera_swarm.services.supervisor.work_rules import SAMPLE_SECONDS

#: If the writer role takes no turn for this long, the kernel ends the process.
_HUNG_SECONDS = 120
_SETS_SYNC_WAIT = re.compile(rb"^[^#;\n]*wsrep.(sync.wait|causal.reads)", re.IGNORECASE | re.MULTILINE)


async def supervise(
    program_dir: Path,
    run_dir: Path,
    data_dir: Path,
    secrets_dir: Path,
    user_options: Path,
    socket: Path,
    transfer_dir: Path,
) -> None:
    environment = os.environ
    files = RunFiles(environment["GALERA_MEMBER"], run_dir, data_dir)
    logins = sql.logins(*(first_line(secrets_dir / f"galera_{of}_password") for of in ("root", "monitor")))
    options = user_options.read_bytes() if user_options.exists() else b""
    _become_mysql()

    policy = Policy(
        is_enforced=environment.get("GALERA_WRITERS") == "one",
        silence_seconds=3 + int(environment.get("GALERA_EXTRA_SILENCE_SECONDS", "0")),
    )
    balancers, closers = Balancers(files.read("exchange_token"), time.monotonic), ThreadPoolExecutor(8)
    connect = partial(sql.Session, str(socket), logins)
    server = Server(
        connect(seconds=5),
        files.running_server,
        lambda condition: closers.submit(drains.close, condition),
        keeps_sync_wait=bool(_SETS_SYNC_WAIT.search(options)),
    )
    role = WriterRole(policy, files, server, balancers, time.monotonic)
    drains: Drains = Drains(files=files, role=role, balancers=balancers, connect=partial(connect, seconds=18))
    routes = Routes(
        files=files,
        role=role,
        balancers=balancers,
        metrics=partial(metrics, files, program_dir),
        close_balancer=lambda address: closers.submit(drains.close_balancer, address),
        make_read_only=Fallback(connect(seconds=3)).make_read_only,
    )

    watch_server(files, str(socket), logins, transfer_dir, has_single_writer=policy.is_enforced)
    repeat("drain clients", drains.follow_stop_request, 0.2)
    repeat("drain clients for a backup", drains.follow_backup_request, 1)
    repeat("trust the load balancers", ProxyTrust(files, balancers, partial(connect, seconds=4)).update, 0.25)
    if policy.is_enforced:
        repeat("follow a repair", Repair(files, connect(seconds=5), drains.close_readers).follow_orders, 1)
    guard = GuardSession(sql.Session(str(socket), logins[-1:], seconds=10), connect(seconds=10))
    repeat("guard the memory", MemoryGuard(files, guard, MemoryReadings(), time.monotonic).watch, 0.2)
    repeat("report progress", WorkReport(files, transfer_dir).sample, SAMPLE_SECONDS)
    register = Register(sql.Session(str(socket), logins[:-1], seconds=20))
    events = Events(files, register, time.monotonic, has_single_writer=policy.is_enforced)
    repeat("coordinate the events", events.turn, 1)
    _follow_standby(files, role, socket, logins, options)
    _rotate_slow_log(files, connect(seconds=4))
    headers = {"Member": files.name, "Segment": environment.get("GALERA_SEGMENT", "")}
    async with await health_port.listen(
        routes.answer, {name: text for name, text in headers.items() if text}
    ):
        await _keep_role(role, files)


def _follow_standby(
    files: RunFiles, role: WriterRole, socket: Path, logins: list[sql.Login], options: bytes
) -> None:
    """Without a binary log, a cluster is neither a replica nor a source, but it may have been one."""
    root, mysql = sql.Session(str(socket), logins[:1], 30), sql.Session(str(socket), logins[-1:], 5)
    standby = Standby(files, role, time.monotonic, root=root, mysql=mysql)
    repeat("follow the cluster's read-only state", standby.turn, 0.2 if b"wsrep_gtid_mode" in options else 2)


def _rotate_slow_log(files: RunFiles, session: sql.Session) -> None:
    """Only tests set these variables."""
    environment = os.environ
    log = slow_log.SlowLog(files, session, int(environment.get("slow_log_limit", slow_log.LIMIT_BYTES)))
    repeat("rotate the slow log", log.turn, int(environment.get("slow_log_interval", slow_log.TURN_SECONDS)))


def _become_mysql() -> None:
    """Busy sessions must not delay the health answers. The server knows the account mysql by this user."""
    with suppress(PermissionError):
        os.setpriority(os.PRIO_PROCESS, 0, -10)
    user = pwd.getpwnam("mysql")
    os.setgroups([])
    os.setgid(user.pw_gid)
    set_user_keeping_nice(user.pw_uid)


async def _keep_role(role: WriterRole, files: RunFiles) -> None:
    """The scripts write to the FIFO `news` when the view or the phase changes, which clients may wait for."""
    loop, news, errors = asyncio.get_running_loop(), asyncio.Event(), ErrorLog("choose the writer")
    fifo = os.open(files.run_dir / "news", os.O_RDWR | os.O_NONBLOCK)

    def wake() -> None:
        os.read(fifo, 64)
        news.set()

    loop.add_reader(fifo, wake)
    with ThreadPoolExecutor(1) as worker:
        while True:
            signal.alarm(_HUNG_SECONDS)
            news.clear()
            pause = SOON
            try:
                member = files.observe()
                questions = role.questions(member)
                statuses = await _ask_all(questions, unless=news) if questions is not None else None
                if not news.is_set():
                    pause = await loop.run_in_executor(worker, role.act, member, statuses)
            except Exception as exc:  # noqa: BLE001 -- a failed turn must not end the health answers
                errors.failed(exc)
            with suppress(TimeoutError):
                await asyncio.wait_for(news.wait(), pause)


async def _ask_all(questions: list[Question], unless: asyncio.Event) -> dict[Question, int]:
    """A dead member is not waited for once it has left the view."""
    if not questions:
        return {}
    asked = asyncio.gather(*map(health_port.ask, questions))
    outdated = asyncio.ensure_future(unless.wait())
    either: list[asyncio.Future[Any]] = [asked, outdated]
    await asyncio.wait(either, return_when=asyncio.FIRST_COMPLETED)
    outdated.cancel()
    return dict(zip(questions, asked.result(), strict=True)) if asked.done() else {}


if __name__ == "__main__":
    asyncio.run(supervise(*map(Path, sys.argv[1:])))
