"""Remembers where peers were last reached, as client or server, since Docker's DNS may lose their names.

Members pass these addresses on in their answers. An address is only a hint: whatever listens there counts
only through its signed answer.
"""

import re
import time
from collections.abc import Collection, Sequence
from contextlib import suppress

from galera_swarm.services.supervisor.settings import NAME
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import ADDRESS

#: After a long partition, a peer may return as a second Primary component.
_REMEMBERED_SECONDS = 7 * 86400


class Addresses:
    """Its methods use the volume. passed_on: the addresses in the peers' last answers."""

    def __init__(self, state: State) -> None:
        self._state, self._volume = state, state.volume
        self.passed_on: Sequence[str] = ()

    def record(self, member: str, address: str) -> None:
        is_peer = re.fullmatch(NAME, member) and member != self._state.name
        if is_peer and ADDRESS.fullmatch(address) and self._volume.read(f"peers/{member}") != address:
            with suppress(OSError):
                (self._volume.keep / "peers").mkdir(exist_ok=True)
                self._volume.write(f"peers/{member}", address)

    def remembered(self) -> set[str]:
        return {*self._volume.peer_addresses(), *filter(ADDRESS.fullmatch, self.passed_on)}

    def forget_departed(self, view: Collection[str]) -> None:
        """Forget the peers that have been outside the view for a week. A file's age is that time."""
        for path in list(self._volume.keep.glob("peers/*")) if self._state.server_pid else ():
            if path.name in view:
                path.touch()
            elif time.time() - path.stat().st_mtime > _REMEMBERED_SECONDS:
                path.unlink()
