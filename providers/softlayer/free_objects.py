"""Creates and removes SoftLayer objects that cost nothing, for the providers of SSH keys and groups."""

from collections.abc import Callable, Mapping
from typing import Any

from providers.softlayer.client import PATIENCE, Api
from providers.softlayer.clock import backoff_pauses, jittered
from providers.softlayer.errors import NotFoundError, RefusedError, TransactionTimeoutError
from providers.softlayer.progress import Progress
from providers.softlayer.readiness import GONE_SECONDS

Find = Callable[[], dict[str, Any] | None]
Template = Callable[[], Mapping[str, Any]]


def find_or_create(api: Api, doing: str, service: str, find: Find, template: Template) -> dict[str, Any]:
    """Return the object that `find` returns, or else a new one that createObject makes from the template.

    After any fault it searches again, and retries only if the fault is transient. Raises CloudError.
    """
    found = find()
    if found is not None:
        return found
    wanted = template()
    begun = api.clock.monotonic()
    for pause in backoff_pauses(0.5, 2.0, 30.0):
        created, fault = api.once(service, "createObject", wanted)
        if fault is None and isinstance(created, dict) and created.get("id"):
            return created
        found = find()
        if found is not None:
            return found
        wait = jittered(pause)
        if fault is not None and api.clock.monotonic() - begun + wait > PATIENCE.get(fault.kind, 0.0):
            raise fault.error(api.subject, doing, api.endpoint) from fault.cause
        api.clock.sleep(wait)
    raise AssertionError  # backoff_pauses() never ends


def remove_when_free(
    api: Api, service: str, id_: int, mask: str, is_free: Callable[[Mapping[str, Any]], bool]
) -> None:
    """Remove a group as soon as the cloud allows; a cancelled guest blocks that until it is reclaimed.

    Raises TransactionTimeoutError on timeout, and whatever `is_free` raises.
    """
    progress = Progress(api.clock, api.subject)
    for pause in backoff_pauses(0.3, 1.5, 10.0):
        found = api.found("reading it", service, id_, mask=mask)
        if found is None or (is_free(found) and _is_removed(api, service, id_)):
            return
        if progress.elapsed_seconds + pause > GONE_SECONDS:
            if is_free(found):
                # No cancelled guest blocks it, so let the cloud's own error explain what does.
                api.call("removing it", service, "deleteObject", id=id_)
                return
            message = (
                f"{api.subject}: the cloud has not reclaimed its cancelled guests in "
                f"{GONE_SECONDS / 60:.0f} min, and keeps it until then, at no cost: run again"
            )
            raise TransactionTimeoutError(message)
        progress.report("waiting until its cancelled guests are reclaimed")
        api.clock.sleep(pause)
    raise AssertionError  # backoff_pauses() never ends


def _is_removed(api: Api, service: str, id_: int) -> bool:
    """Remove the object; False if the cloud refuses because it is still in use."""
    try:
        api.call("removing it", service, "deleteObject", id=id_)
    except NotFoundError:
        return True
    except RefusedError:
        return False
    return True
