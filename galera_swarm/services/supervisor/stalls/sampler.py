"""Takes the samples of one examination."""

from dataclasses import replace

from galera_swarm.services.supervisor import server_log
from galera_swarm.services.supervisor.kernel import Kernel
from galera_swarm.services.supervisor.polling import answers
from galera_swarm.services.supervisor.polling.answers import Flow, Status
from galera_swarm.services.supervisor.sql import SqlError
from galera_swarm.services.supervisor.stalls.activity import Readings, find_cause, read_sessions
from galera_swarm.services.supervisor.stalls.rules import Sample
from galera_swarm.services.supervisor.stalls.server import StalledServer
from galera_swarm.services.supervisor.state import State


class Sampler:
    """status: the latest. It begins with the position at which the server stands."""

    def __init__(self, state: State, server: StalledServer, kernel: Kernel, position: int | None) -> None:
        self._state, self._server, self._kernel = state, server, kernel
        self.status, self._readings = Status(position=position), Readings()

    def take(self, flow: Flow, *, is_behind: bool) -> Sample | None:
        """Return None if the server is too slow. One that does not answer the poll needs no answer here."""
        try:
            processes = self._server.processes()
            if flow is not Flow.MUTE:
                self.status = self._server.status()
        except SqlError:
            if flow is not Flow.MUTE:
                return None
            processes = []
        sessions, kernel, before = (
            read_sessions(processes, is_desynced=self.status.state == answers.State.DONOR),
            self._kernel,
            self._readings,
        )
        threads = kernel.threads(self._state.server_pid, sessions.threads)
        now = Readings(threads=threads, disk=kernel.disk(), free_kib=self._state.volume.left_kib())
        self._readings = replace(now, threads={**before.threads, **threads})
        return Sample(
            cause=find_cause(sessions, before, now, is_behind=is_behind),
            sessions=sessions,
            flow=flow,
            queue=self.status.queue,
            free_kib=now.free_kib,
            is_paused_by_client=sessions.is_desynced and self._is_paused_by_client(),
        )

    def _is_paused_by_client(self) -> bool:
        """Writes must not wait for our own backups and transfers. The log may be truncated during a lock."""
        state = self._state
        if state.drain or state.joiner:
            return False
        return state.lock_spares_writer is not None or server_log.is_provider_paused(state.log)
