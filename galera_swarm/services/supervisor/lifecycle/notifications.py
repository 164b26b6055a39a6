"""Handles wsrep_notify_cmd, which the server calls at every change of view or status, and waits for.

So a view is on disk before the member acts in it, whether to serve a joiner or to commit.
"""

import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from signal import SIGKILL

from galera_swarm.services.agent_common.waiting import wait_for
from galera_swarm.services.supervisor.data import inconsistency
from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.election.standing import LastView
from galera_swarm.services.supervisor.member import NULL_UUID, UUID, Notified
from galera_swarm.services.supervisor.reports import Reports
from galera_swarm.services.supervisor.server_log import last_lines, lines_with
from galera_swarm.services.supervisor.state import State

_LOGGED_VIEW = re.compile(
    r"(?m)(?:^View:|Recovered view from SST:).*\n((?:(?:  [a-z_]+(?:\(\d+\))?:|\t\d+: ).*\n)*)"
)


def logged_seqno(log: str, uuid: str, names: Collection[str]) -> int:
    """Return the seqno of the newest view in the log if that is the Primary view of these members, or -1.

    The server logs a view just before its notification, from the same thread, and in Galera 4 each Primary
    view has its own seqno.
    """
    view = ["", *_LOGGED_VIEW.findall(log)][-1]
    position = re.search(rf"(?m)^  id: {uuid}:([0-9]+)$", view)
    is_same = sorted(re.findall(r"(?m)^\t\d+: \S+ (\S+)", view)) == sorted(names)
    return int(position[1]) if position and is_same and "  status: primary\n" in view else -1


def next_notified(before: Notified, arguments: Mapping[str, str]) -> Notified:
    """A notification may carry only a status; the other fields then keep their previous values."""
    status = arguments.get("--status", before.status).lower()
    is_primary = {"yes": True, "no": False}.get(arguments.get("--primary", "").lower(), before.is_primary)
    uuid = arguments.get("--uuid", NULL_UUID)
    return Notified(
        status=status,
        is_primary=False if status in ("disconnected", "disconnecting") else is_primary,
        uuid=before.uuid if uuid == NULL_UUID else uuid,
    )


@dataclass(kw_only=True)
class Notifications:
    """sync_volume: syncs its whole filesystem. fence_seconds: for a former writer to become read-only."""

    state: State
    history: History
    has_single_writer: bool
    are_tables_current: Callable[[], bool]
    sync_volume: Callable[[], object]
    fence_seconds: float = 10
    _synced_run: str = ""

    def handle(self, words: str) -> None:
        """words: the server's arguments. --members has the form UUID/NAME/ADDRESS:PORT,..."""
        state, arguments = self.state, dict(re.findall(r"(--\w+) +(?!--)(\S+)", words))
        primary, members = arguments.get("--primary", "").lower(), arguments.get("--members", "")
        with state.recording:
            if not state.server_pid or not self._fence_former_writer(primary):
                return
            if primary == "no":
                inconsistency.mark_if_logged(state)
                inconsistency.mark_if_unlogged(state)
            if primary == "yes":
                self._sync_transfer()
            if members:  # A donor looks its joiner up in them.
                state.recent_views = (members, *state.recent_views[:9])
            if primary == "yes":
                self._record_view(arguments.get("--uuid", ""), members)
            self._record_status(next_notified(state.notified, arguments))

    def _fence_former_writer(self, primary: str) -> bool:
        """While a writer is without quorum, the others may choose another.

        So it must be read-only before it acts in a Primary view again. Return False if it was killed instead.
        """
        state = self.state
        if self.has_single_writer and primary == "no" and state.has_reserved:
            state.has_lost_quorum = True
        elif primary == "yes" and state.was_primary:
            state.wake_role()
            wait_for(lambda: not (state.has_lost_quorum and state.server_pid), self.fence_seconds, 0.02)
            if state.has_lost_quorum and state.server_pid:
                Reports(state).say("This former writer could not be made read-only; restarting the server")
                state.steps_down = True
                state.signal_server(SIGKILL)
                return False
        return True

    def _sync_transfer(self) -> None:
        """The SST script moves the data into place without a sync, which a power cut could undo."""
        state, run = self.state, self.state.running_server()
        if not state.was_primary and self._synced_run != run and lines_with(state.log, "Proceeding with SST"):
            self.sync_volume()
            self._synced_run = run

    def _record_view(self, uuid: str, members: str) -> None:
        state, names = (
            self.state,
            sorted({entry.split("/")[1] for entry in members.split(",") if "/" in entry}),
        )
        if not re.fullmatch(UUID, uuid) or uuid == NULL_UUID or state.name not in names:
            return
        recorded = self.history.view()
        if state.view_now == f"{uuid} {members}" and recorded and recorded.members == tuple(names):
            return
        try:
            self.history.record_view(
                LastView(uuid, logged_seqno(last_lines(state.log), uuid, names), tuple(names))
            )
        except OSError:
            Reports(state).say(
                f"Cannot write the last Primary view to {state.volume.keep}: {','.join(names)}"
            )
        state.view_now = f"{uuid} {members}"  # The writer role needs it, whatever the disk does.

    def _record_status(self, notified: Notified) -> None:
        state = self.state
        if notified.status in ("joined", "synced", "donor"):  # It has its data.
            state.tables = state.tables or ("fit" if self.are_tables_current() else "behind")
            state.was_primary = state.was_primary or notified.is_primary is True
        if state.notified.is_primary and notified.is_primary is False and (view := self.history.view()):
            state.lost_after_view = view.seqno
        state.notified = notified
        state.record_if_synced()
