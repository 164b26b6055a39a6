"""A real poller and client, whose server, clock and peers are fakes."""

from contextlib import nullcontext
from pathlib import Path

from galera_swarm.services.supervisor.kernel import Kernel
from galera_swarm.services.supervisor.polling.client import Client
from galera_swarm.services.supervisor.polling.poller import Poller
from galera_swarm.services.supervisor.sql import Login, SqlError
from galera_swarm.services.supervisor.state import OfRun
from tests.unit.services.supervisor.fakes import PID, FakeClock, FakeMember, polled

SYNCED = {
    "wsrep_cluster_status": "Primary",
    "wsrep_ready": "ON",
    "wsrep_local_state": "4",
    "wsrep_last_committed": "10",
    "max_connections": "100",
}
DONOR, JOINED = (SYNCED | {"wsrep_local_state": state} for state in "23")
FULL, EXPIRED = SqlError(1040, "Too many connections"), SqlError(1820, "You must SET PASSWORD")
LATE = SqlError(2013, "Lost connection")
LATE.__context__ = TimeoutError()
USERS = ("galera_swarm_monitor", "root", "galera_swarm_agent")


class FakeConnection:
    def __init__(self, server, login):
        self.server, self.login, self.is_open = server, login, True

    def cursor(self):
        return nullcontext(self)

    def execute(self, statement):
        if not self.is_open:
            raise SqlError(2013, "Lost connection")
        self.rows = self.server.answer_to(self.login)

    def fetchall(self):
        return self.rows.items()

    def close(self):
        self.is_open = False


class FakeServer:
    """answer: the values, an error, or a function of the login that returns one. others: their statuses."""

    def __init__(
        self,
        root: Path,
        last="yes Synced",
        *,
        has_single_writer=False,
        has_tls=False,
        has_extra_port=False,
        **notes,
    ):
        self.member = FakeMember(root, last_poll=polled(last) if last else OfRun().last_poll, **notes)
        self.state, self.clock = self.member.state, FakeClock()
        self.answer, self.others, self.asked, self.connections = SYNCED, [200], 0, []
        self.listens, self.ticks_per_poll, self._ticks = True, 0, 0
        self._stat = root / f"{PID}/stat"
        self._stat.parent.mkdir()
        logins = [Login(user, 'pass"word\\') for user in USERS]
        client = Client(
            self.state,
            self._connect,
            logins,
            lambda: self.listens,
            has_tls=has_tls,
            has_extra_port=has_extra_port,
        )
        kernel = Kernel(root, proc=str(root))
        self.poller = Poller(
            self.state, client, kernel, self._ask, self.clock, has_single_writer=has_single_writer
        )

    def answer_to(self, login):
        answer = self.answer(login) if callable(self.answer) else self.answer
        if isinstance(answer, SqlError):
            raise answer
        return answer

    def _connect(self, login):
        self.answer_to(login)
        self.connections.append(FakeConnection(self, login))
        return self.connections[-1]

    def _ask(self, addresses):
        self.asked += 1
        return self.others

    def poll(self, answer=None) -> str:
        """Return the health and its reason."""
        self.answer = answer or self.answer
        self._ticks += self.ticks_per_poll
        self._stat.write_text(f"{PID} (a) b) S {'0 ' * 11}{self._ticks} 0\n")
        self.poller.turn()
        result = self.state.last_poll
        return f"{result.health} {result.reason}"

    def healths(self, answers) -> list[str]:
        return [self.poll(answer).split()[0] for answer in answers]
