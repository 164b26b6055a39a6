"""The main loop of the agent that makes a cluster replicate from `database.replicateFrom`.

Each member has an agent. One of them, the holder, makes its member replicate from the source; the others keep
theirs from replicating, and take over when the holder's member leaves the cluster.
"""

import signal
import sys
import time
from contextlib import suppress
from functools import partial

from galera_swarm.services.agent_common.login import AGENT_USER

from .config import Config
from .errors import ReplicationError
from .holder import Holder
from .replica import Replica
from .report import Report, publish, withdraw
from .server import Server
from .state import READ_ONLY, State, read_pairs
from .system import in_control, log_line
from .upkeep import adopt_domain

#: Seconds for one answer of the member. Stopping the replica waits for the statement that it is applying.
_SECONDS = 600
#: For the other agents to take over from one that has given up.
_ABSTAIN_SECONDS = 4
#: Root cannot stand in on a read-only cluster.
_IS_ROOT = "SELECT CURRENT_USER() = 'root@%'"


class Agent:
    """Keeps one session on its member."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._member: Server | None = None
        self._holder: Holder | None = None
        self._abstains_until = 0.0

    def step(self) -> Report:
        """Run one pass. A member closes all sessions when it becomes read-only, which is no failure."""
        had_session = self._member is not None
        report = self._attempt()
        return self._attempt() if had_session and self._member is None else report

    def _attempt(self) -> Report:
        try:
            member = self._member = self._member or self._config.member.connect(_SECONDS)
            if member.status("wsrep_ready") != "ON":
                return self._idle("its member is not ready")
            if member.value(_IS_ROOT) and read_pairs(member, READ_ONLY) is not None:
                return self._idle(f"its member refuses the account {AGENT_USER}; run `galera-swarm up`")
            state = State(member)
            if adopt_domain(self._config, member, state):
                return self._idle(f"its member now logs in GTID domain {self._config.domain}")
            if not state.is_ours:
                self._holder = None
                if (replica := Replica(member)).is_configured:
                    replica.reset()
                is_fit = member.status("wsrep_local_state_comment") == "Synced"
                if not is_fit or time.monotonic() < self._abstains_until or not state.claim():
                    return Report(state="idle")
                log_line("This member now replicates")
            self._holder = self._holder or Holder(self._config, partial(publish, self._config))
            report = self._holder.step(member, state)
            if self._holder.gives_up:
                self._holder, self._abstains_until = None, time.monotonic() + _ABSTAIN_SECONDS
                self.resign()
            return report
        except ReplicationError as exc:
            return self._idle(str(exc))

    def _idle(self, why: str) -> Report:
        if self._member:
            self._member.close()
        self._member = self._holder = None
        return Report(state="idle", problems=[why])

    def resign(self) -> None:
        """Stop this member's replica and release the claim, so that another agent takes over.

        No replica runs unsupervised.
        """
        with suppress(ReplicationError), self._config.member.connect(20) as member:
            if (state := State(member)).is_ours:
                Replica(member).reset()
                state.release()


def serve(config: Config) -> None:
    """Runs the agent until SIGTERM."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    agent, logged = Agent(config), ("idle", list[str]())
    try:
        while True:
            with in_control(config):
                report = agent.step()
            publish(config, report)
            if (report.state, report.problems) != logged:
                logged = (report.state, report.problems)
                log_line(": ".join([f"State: {report.state}", *report.problems]))
            time.sleep(1)
    finally:
        withdraw(config)
        with in_control(config):
            agent.resign()
