"""Waits for room in a SoftLayer placement group, before a guest (a virtual server) is ordered into it.

A cancelled guest holds its place until the cloud has reclaimed it.
"""

from collections.abc import Callable

from providers.softlayer.client import Api
from providers.softlayer.clock import backoff_pauses
from providers.softlayer.errors import RefusedError
from providers.softlayer.guest_wire import is_cancelled
from providers.softlayer.progress import Progress

#: The most guests in one group (IBM's guide: vsi_placegroup).
LARGEST_GROUP = 5
_RECLAIM_SECONDS = 1800.0
_MASK = "id,guests[id,billingItem[id,cancellationDate],activeTransaction[transactionStatus[name]]]"


def wait_for_room(api: Api, group_id: int, still_wanted: Callable[[], None]) -> None:
    """Wait while cancelled guests hold places that new ones need. Raises RefusedError on timeout.

    A stack puts four guests into a group, so one cancelled guest blocks nothing, however many of the four are
    being replaced at once. Whether there is room at all is left to the order.
    still_wanted: raises an error if the order is no longer wanted.
    """
    progress = Progress(api.clock, api.subject)
    for pause in backoff_pauses(0.3, 1.5, 10.0):
        group = api.found("looking for room", "Virtual_PlacementGroup", group_id, mask=_MASK) or {}
        guests = group.get("guests") or []
        cancelled = sum(is_cancelled(guest) for guest in guests)
        if cancelled == 0 or (cancelled == 1 and len(guests) < LARGEST_GROUP):
            return
        still_wanted()
        if progress.elapsed_seconds + pause > _RECLAIM_SECONDS:
            message = (
                f"{api.subject}: {cancelled} cancelled guests still hold their places in placement group "
                f"{group_id} after {_RECLAIM_SECONDS / 60:.0f} min, and nothing was ordered: run again later"
            )
            raise RefusedError(message)
        progress.report("waiting until cancelled guests leave its placement group")
        api.clock.sleep(pause)
