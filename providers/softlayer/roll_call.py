"""Batches the reads of SoftLayer guests (virtual servers) during a refresh into one list request.

A refresh reads each server separately, but the cloud limits requests, and one request lists a hundred
servers. Each cached guest is handed out once, so a second read is fresh. A guest that is missing from the
list is read by id, since only that response shows that it does not exist.
"""

import functools
import threading
from typing import Any

from providers.softlayer.client import Api
from providers.softlayer.errors import CloudError
from providers.softlayer.guest_wire import GUEST_MASK
from providers.softlayer.ordering import read_guest

# Pulumi reads the next server within milliseconds of the previous one.
_FRESH_SECONDS = 10.0
# After a failed list request, servers are read one by one for this long.
_DISTRUST_SECONDS = 600.0


class GuestCache:
    """A short-lived cache of the guests that have one ownership tag."""

    def __init__(self, mark: str) -> None:
        self._mark = mark
        self._lock = threading.Lock()
        self._listed = float("-inf")
        self._failed = float("-inf")
        self._cached: dict[int, dict[str, Any]] = {}
        self._served: set[int] = set()

    def read(self, api: Api, guest_id: int) -> dict[str, Any] | None:
        """Return the guest as `read_guest` does, from the shared list if possible."""
        with self._lock:
            now = api.clock.monotonic()
            if now - self._listed > _FRESH_SECONDS or guest_id in self._served:
                self._cached, self._served = {}, set()
                if now - self._failed > _DISTRUST_SECONDS:
                    self._cached = self._list(api)
                self._listed = api.clock.monotonic()
            self._served.add(guest_id)
            answer = self._cached.pop(guest_id, None)
        return answer or read_guest(api, guest_id)

    def _list(self, api: Api) -> dict[int, dict[str, Any]]:
        tag = {"operation": "in", "options": [{"name": "data", "value": [self._mark]}]}
        try:
            found = api.listing(
                "reading the stack's servers",
                "Account",
                "getVirtualGuests",
                mask=GUEST_MASK,
                filters={"virtualGuests": {"tagReferences": {"tag": {"name": tag}}}},
            )
        except CloudError:
            self._failed = api.clock.monotonic()
            return {}
        return {int(guest["id"]): guest for guest in found}


@functools.cache
def roll_call(_endpoint: str, mark: str) -> GuestCache:
    """Return this process's cache for a stack."""
    return GuestCache(mark)
