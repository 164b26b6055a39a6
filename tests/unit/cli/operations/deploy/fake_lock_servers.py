"""Fake servers for the lock: each is a directory, and its `ssh` is bash."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from providers.lock.server_lock import ServerLock


class FakeServers:
    """Fake servers. failing: the error that SSH prints for a server instead of logging in."""

    def __init__(self, root: Path) -> None:
        self.root, self.failing = root, dict[str, str]()

    def __call__(self, server: Any, command: Sequence[str], *_: object) -> list[str]:
        if error := self.failing.get(server["address"]):
            return ["sh", "-c", 'echo "$0" >&2; exit 255', error]
        place = self.root / server["address"]
        place.mkdir(exist_ok=True)
        return [*command[:4], str(place / "lock"), str(place), command[-1]]

    def lock(self, purpose: str = "up", addresses: str = "abc") -> ServerLock:
        servers = [{"hostname": f"db-{at}", "address": address} for at, address in enumerate(addresses, 1)]
        return ServerLock("prod", purpose, servers, [], self.root)
