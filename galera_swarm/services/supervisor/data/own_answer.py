"""Reports this member's state to its peers and to commands."""

import re
import time
from dataclasses import dataclass, field, replace

from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.election.ballot import Ballot
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.member import Answer, Phase
from galera_swarm.services.supervisor.settings import Settings
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import ABSENT, CONSENT, CREATING_PERMIT, DISCARD, READ_ONLY_TABLE

_FRESH_SECONDS = 3


@dataclass
class OwnAnswer:
    """series: of this image's server. recovered: an epoch, and the data that was found in it."""

    settings: Settings
    state: State
    history: History
    ballot: Ballot
    series: int | None
    recovered: tuple[str, Data] = field(default=("", Data()))

    @property
    def data(self) -> Data:
        return self.recovered[1]

    def absent(self) -> list[str]:
        """Return the members that the operator has declared gone: in the volume, or else in the settings."""
        text = self.state.volume.read(ABSENT) or self.settings.absent
        return text.split(",") if re.fullmatch("[A-Za-z0-9,._-]+", text) else []

    def answer(self, voted: str = "") -> Answer:
        """Members of 0.7.0 rely on the order of the fields. `Standing` describes those that elections use.

        voted: its reply to this request for its vote. gives: the joiner whose donor it is.
        applied, flow: its last polled seqno, and its state of flow control.
        stalled, leaving: why it has stopped applying, and whether it is about to restart for that reason.
        read_only: the cluster is. peers: the addresses at which it last reached its peers.
        """
        state, volume = self.state, self.state.volume
        epoch, phase, (recovered_in, data) = state.epoch, state.phase(), self.recovered
        if phase in ("primary", "nonprimary"):  # A running server's seqno is neither reported nor needed.
            data = Data(uuid=state.notified.uuid)
        elif recovered_in != epoch:
            data = Data()
        always = {
            **{"member": state.name, "epoch": epoch, "phase": phase},
            **{"data": data.kind, "uuid": data.uuid, "seqno": data.seqno, "safe": data.safe},
            "permit": "yes" if self._has_permit(data) else "no",
            **{"discard": self._override(DISCARD), "consent": self._override(CONSENT)},
            **self._history(phase, data),
            **{
                "vote": self.ballot.current(),
                "voted": voted,
                "gives": self._joiner(phase),
                "line": self.series,
            },
        }
        if_set = {
            "flaw": data.kind != "unknown" and data.flaw,
            "segment": self.settings.segment,
            **self._progress(),
            "read_only": volume.has(READ_ONLY_TABLE) and "yes",
            "writer": state.is_writer and "yes",
            "stalled": (state.stall or (0, ""))[1],
            "leaving": state.leaves_stalled and "yes",
            "peers": ",".join(volume.peer_addresses()),
        }
        fields = {key: "-" if value in ("", None) else str(value) for key, value in always.items()}
        return fields | {key: str(value) for key, value in if_set.items() if value}

    def _has_permit(self, data: Data) -> bool:
        permit, volume = self.state.permit, self.state.volume
        is_unused = bool(permit) and volume.read("born") != permit
        return is_unused and (data.kind == "none" or volume.read(CREATING_PERMIT) == permit)

    def _override(self, name: str) -> str:
        text = self.state.volume.read(name)
        return text if re.fullmatch("[a-z0-9:-]+", text) else ""

    def _history(self, phase: Phase, data: Data) -> dict[str, object]:
        view, ahead = self.history.view(), []
        if view and phase not in ("primary", "nonprimary"):
            ahead = self.history.members_ahead(view.uuid)
            view = replace(view, members=tuple(dict.fromkeys((*view.members, *ahead))))
        return {
            "view_uuid": view and view.uuid,
            "view_seqno": view and view.seqno,
            "view": view and ",".join(view.members),
            "quiet": self.history.quiet_since(data.uuid, data.seqno),
            "ahead": ",".join(ahead),
            "lineage": self.history.lineage_text(phase, data),
        }

    def _joiner(self, phase: Phase) -> str:
        """`nothing` is the donor state without a joiner, for example after a manual desync."""
        is_donor = phase == "primary" and self.state.notified.status == "donor"
        return (self.state.joiner or "nothing") if is_donor else ""

    def _progress(self) -> dict[str, str]:
        polled_at, position, flow = self.state.progress or (float("-inf"), None, "")
        if time.monotonic() - polled_at >= _FRESH_SECONDS:
            return {}
        return {"applied": "-" if position is None else str(position), "flow": flow}
