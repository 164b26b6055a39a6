"""Carries out the commands `discard`, `force-bootstrap`, `promote`, `resync` and `acknowledge`."""

import re
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import asdict, dataclass, field

from galera_swarm.services.agent_common.waiting import wait_for
from galera_swarm.services.supervisor.control.requests import RefusedError, Reply
from galera_swarm.services.supervisor.data.history import History
from galera_swarm.services.supervisor.data.kept import KeptData
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.server_log import lines_with
from galera_swarm.services.supervisor.settings import NAME
from galera_swarm.services.supervisor.sql import Session, SqlError, error_text
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.transfers.failures import SST_FAILURES

_OVERRIDE_SECONDS, _MAX_OVERRIDE_SECONDS, _PROMOTION_SECONDS = 60, 900, 20
#: MariaDB 11.8 has a plugin with a variable for each of the provider's options, and then takes no list.
_PROMOTIONS = ("wsrep_provider_options = 'pc.bootstrap=true'", "wsrep_provider_pc_bootstrap = ON")


def _require(condition: object, otherwise: str) -> None:
    if not condition:
        raise RefusedError(otherwise)


@dataclass(kw_only=True)
class Operator:
    """connect_root: takes a password, or nothing for the container's. stop: ends the container gracefully."""

    state: State
    history: History
    kept: KeptData
    is_ephemeral: bool
    connect_root: Callable[[str], Session]
    stop: Callable[[], object]
    clock: Callable[[], float] = time.monotonic
    sleep: Callable[[float], None] = time.sleep
    promotion_seconds: float = _PROMOTION_SECONDS
    _promoting: threading.Lock = field(default_factory=threading.Lock)

    def override(self, name: str, value: str, *, acts_now: bool) -> Reply:
        """Write `discard` or `consent`, and wait until the member acts on it, if it can at once.

        A leftover override would apply after a later crash, so one that has no effect is withdrawn.
        """
        volume, phase, file = self.state.volume, self.state.phase(), f"operator/{name}"
        _require(name in ("discard", "consent"), "it knows no such override")
        _require(
            phase in ("parked", "failed"), f"it is {phase}, and this command works only on a parked member"
        )
        try:
            volume.make_directory("operator")
            volume.write_durably(file, value)
        except OSError as exc:
            message = f"its volume cannot be written{volume.room_left()}"
            raise RefusedError(message) from exc
        say(f"the operator's override: {name} {value}")
        if not acts_now:
            return {"outcome": "has the override, and acts on it when a member is Primary"}
        try:
            return {"outcome": self._await_effect(name)}
        finally:
            volume.remove(file)

    def _await_effect(self, name: str) -> str:
        began = recovered_at = self.clock()
        while self.clock() < min(recovered_at + _OVERRIDE_SECONDS, began + _MAX_OVERRIDE_SECONDS):
            match name, self.state.phase():
                case _, "primary":
                    return "is Primary"
                case "discard", "joining" if (
                    self.state.server_pid
                ):  # Until then, it still reads the override.
                    return "takes the data of the Primary"
                case ("consent", "bootstrapping") | ("discard", "failed"):  # A recovery may take long.
                    recovered_at = self.clock()
            self.sleep(0.2)
        message = (
            f"it is {self.state.phase()} after {self.clock() - began:.0f} s for another reason,"
            " and the override was withdrawn: see galera-swarm status"
        )
        raise RefusedError(message)

    def promote(self, root_password: str = "") -> None:
        """Make this member's component Primary. During a rotation, root's password may not be ours."""
        _require(self._promoting.acquire(blocking=False), "another promotion of this member is under way")
        try:
            phase = self.state.phase()
            _require(
                phase == "nonprimary",
                f"it is {phase}, and only a member that runs without quorum can be promoted",
            )
            with closing(self.connect_root(root_password)) as session:
                self._promote(session)
        finally:
            self._promoting.release()

    def _promote(self, session: Session) -> None:
        """The position first goes into the lineage, so that a member with later transactions has diverged."""
        volume, uuid = self.state.volume, self.state.notified.uuid
        try:
            seqno = _status(session, "wsrep_last_committed")
        except SqlError as exc:
            message = f"its server does not answer root: {error_text(exc)}"
            raise RefusedError(message) from exc
        _require(uuid and re.fullmatch("[0-9]{1,18}", seqno), "its server does not tell its position")
        before = "\n".join(volume.lines("lineage")).strip()
        try:
            self.history.extend_lineage(uuid, int(seqno))
        except OSError as exc:
            message = f"its volume cannot be written{volume.room_left()}"
            raise RefusedError(message) from exc
        error = _ask_for_promotion(session)
        if wait_for(lambda: _is_primary(session), self.promotion_seconds, 0.3):
            say(f"promoted by the operator at {uuid}:{seqno}")
            return
        if before:
            volume.write_durably("lineage", before)
        else:
            volume.remove_durably("lineage")
        message = (
            f"it did not become Primary within {self.promotion_seconds} s: {error or 'no error was reported'}"
        )
        raise RefusedError(message)

    def resync(self, donor: str = "") -> None:
        """Restart the member, which then takes a full copy of the donor's data, or of any member's."""
        _require(not donor or re.fullmatch(NAME, donor), "no member has the donor's name")
        _require(
            not (donor and self.is_ephemeral),
            "with database.storage: ephemeral it cannot remember a donor; leave out --donor",
        )
        self.kept.request_resync(donor)
        self.state.volume.remove(SST_FAILURES)
        threading.Timer(1, self.stop).start()  # A parked member would exit before it has replied.

    def repair(self, donor: str) -> None:
        """Resync a member that differs, but only if its old data can be kept."""
        if not self.is_ephemeral and self.kept.has_room_for_copy():
            say(f"Restarting to take the data of {donor}, since this member differs")
            self.resync(donor)
        else:
            say(
                f"This member differs from {donor}, and is not resynced"
                " because it has no room to keep its old data"
            )

    def transfers(self) -> Reply:
        """Return what Galera has logged of the running server's state transfers."""
        return {"lines": lines_with(self.state.log, "State transfer from")}

    def acknowledge(self, times: Sequence[int], *, deletes_data: bool = False) -> Reply:
        """Return the incidents that remain."""
        _require(all(isinstance(each, int) for each in times), "incidents are named by their times")
        self.kept.acknowledge(times, deletes_data=deletes_data)
        return {"incidents": [asdict(incident) for incident in self.kept.incidents()]}


def _status(session: Session, name: str) -> str:
    return "".join(row[1] for row in session.rows(f"SHOW GLOBAL STATUS LIKE '{name}'"))


def _is_primary(session: Session) -> bool:
    with suppress(SqlError):
        return _status(session, "wsrep_cluster_status") == "Primary"
    return False


def _ask_for_promotion(session: Session) -> str:
    """Return the first error, if every form fails."""
    errors = []
    for assignment in _PROMOTIONS:
        try:
            session.rows(f"SET GLOBAL {assignment}")
        except SqlError as exc:
            errors.append(error_text(exc))
        else:
            return ""
    return errors[0]
