"""Finds the other members: in DNS, in etcd, and at the addresses where they were last reached.

An address is only a hint. Whatever listens there counts only through its signed answer.
"""

import base64
import json
import re
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from galera_swarm.services.supervisor.run_files import RunFiles, first_line

ADDRESS = re.compile(r"[0-9]+(?:\.[0-9]+){3}")
#: After a long partition, a peer may return as a second Primary component.
_REMEMBERED_SECONDS = 7 * 86400


class Addresses:
    """name: the DNS name that all members share. passed_on: the addresses in the peers' last answers."""

    def __init__(self, files: RunFiles, name: str) -> None:
        self._files, self._name, self._resolver = files, name, ThreadPoolExecutor(1)
        self.passed_on: list[str] = []

    def listed(self, seconds: float) -> set[str]:
        """Return those of running members, with this one's. etcd lists members before they are healthy."""
        found = set()
        # Only mode `homogeneous` has this file (services/galera/etcd/discovery.sh).
        for entry in () if self._files.has("etcd_silent") else self._files.lines("registered"):
            with suppress(ValueError, KeyError, TypeError):
                found.add(str(json.loads(base64.b64decode(entry))["address"]))
        # The lookup has no timeout of its own, and Docker's DNS may hang.
        with suppress(OSError, RuntimeError):  # The latter, if no thread can start.
            lookup = self._resolver.submit(socket.gethostbyname_ex, self._name)
            try:
                found.update(lookup.result(seconds)[2])
            finally:
                lookup.cancel()
        return set(filter(ADDRESS.fullmatch, found))

    def remembered(self) -> set[str]:
        """Return those that Docker's DNS may have lost. This reads the volume."""
        recorded = []
        with suppress(OSError):  # A failing disk is a reason to ask the peers.
            recorded = [first_line(path) for path in self._files.keep_dir.glob("peers/*")]
        of_scripts = self._files.read("passed_on").split(",")
        return set(filter(ADDRESS.fullmatch, (*recorded, *of_scripts, *self.passed_on)))

    def forget_departed(self) -> None:
        """Forget the peers that have been outside the view for a week. A file's age is that time."""
        members = self._files.recorded_view().get("view", "").split(",")
        for path in list(self._files.keep_dir.glob("peers/*")) if self._files.running_server() else ():
            if path.name in members:  # Only its owner, who may be root, could set its time.
                draft = self._files.keep_dir / "peer.new"
                draft.write_bytes(path.read_bytes())
                draft.replace(path)
            elif time.time() - path.stat().st_mtime > _REMEMBERED_SECONDS:
                path.unlink()
