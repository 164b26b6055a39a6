"""SoftLayer's API client for one operation: explicit endpoint, timeouts, a shared rate limit, retries.

The SoftLayer package is imported on first use, because it loads all its managers, and neither a preview nor
the program itself needs it. The endpoint is always passed, since the package's default is the real cloud.
"""

import functools
import os
import sys
from collections.abc import Callable, Mapping
from typing import Any, Protocol
from urllib.parse import urlsplit
from xml.parsers.expat import ExpatError
from xmlrpc.client import Error as XmlRpcError

from providers.softlayer.clock import Clock, SystemClock, backoff_pauses, jittered
from providers.softlayer.credentials import Credentials
from providers.softlayer.errors import CloudError, NotFoundError
from providers.softlayer.faults import Fault, Kind, classify
from providers.softlayer.request_budget import RequestBudget, budget_of

LOOPBACK_HOSTS = frozenset({"127.0.0.1", "localhost", "::1"})
CONNECT_TIMEOUT_SECONDS = 10.0
# Seconds for which a call is retried, by kind of fault.
PATIENCE: Mapping[Kind, float] = {Kind.RATE_LIMIT: 600.0, Kind.BROKEN: 120.0, Kind.NOT_SENT: 30.0}


class RawCall(Protocol):
    """The signature of `call` in the SoftLayer package's client."""

    def __call__(self, service: str, method: str, *args: Any, **options: Any) -> Any:
        """Make one call; options are id, mask, filter, limit, iter."""


class Api:
    """Calls the API on behalf of one resource. Every failure is raised as a CloudError.

    subject: the resource's name in messages, which also name the step (`doing`).
    order_call: `call` with a longer timeout. doubt_seconds: how long to search for an order of unknown
    outcome.
    """

    def __init__(
        self,
        *,
        call: RawCall,
        order_call: RawCall,
        endpoint: str,
        subject: str,
        failures: tuple[type[Exception], ...],
        clock: Clock,
        doubt_seconds: float,
    ) -> None:
        self._call = call
        self._order_call = order_call
        self._failures = failures
        self.endpoint = endpoint
        self.subject = subject
        self.clock = clock
        self.doubt_seconds = doubt_seconds

    def call(self, doing: str, service: str, method: str, *args: Any, **options: Any) -> Any:
        """Make an idempotent call.

        Retries after rate limits, lost responses and failed connections; otherwise raises the mapped
        CloudError.
        """
        started = self.clock.monotonic()
        for pause in backoff_pauses(0.5, 2.0, 30.0):
            result, fault = self._attempt(self._call, service, method, args, options)
            if fault is None:
                return result
            patience = PATIENCE.get(fault.kind, 0.0)
            wait = jittered(pause)
            if self.clock.monotonic() - started + wait > patience:
                raise fault.error(self.subject, doing, self.endpoint) from fault.cause
            self.clock.sleep(wait)
        raise AssertionError  # backoff_pauses() never ends

    def call_once(self, doing: str, service: str, method: str, *args: Any, **options: Any) -> Any:
        """Make a call without retries; a failure raises the mapped CloudError."""
        result, fault = self._attempt(self._call, service, method, args, options)
        if fault is not None:
            raise fault.error(self.subject, doing, self.endpoint) from fault.cause
        return result

    def listing(
        self, doing: str, service: str, method: str, *, mask: str, filters: Any
    ) -> list[dict[str, Any]]:
        """Read a whole list, page by page.

        Raises BrokenCallError for a response that is not a list of objects, so that it cannot pass for empty.
        """
        found = self.call(doing, service, method, mask=mask, filter=filters, iter=True)
        if not isinstance(found, list) or not all(
            isinstance(item, dict) and item.get("id") for item in found
        ):
            raise self.malformed_error(doing)
        return found

    def found(self, doing: str, service: str, id_: int, *, mask: str) -> dict[str, Any] | None:
        """Read one object; None only if the API reports that the id does not exist.

        Raises BrokenCallError for any other response that is not this object.
        """
        try:
            result = self.call(doing, service, "getObject", id=id_, mask=mask)
        except NotFoundError:
            return None
        if not isinstance(result, dict) or str(result.get("id")) != str(id_):
            raise self.malformed_error(doing)
        return result

    def malformed_error(self, doing: str) -> CloudError:
        """Return the error for a response that is not a fault, but has the wrong shape."""
        fault = Fault(Kind.BROKEN, "", "the API's answer has an unexpected format")
        return fault.error(self.subject, doing, self.endpoint)

    def once(self, service: str, method: str, *args: Any, **options: Any) -> tuple[Any, Fault | None]:
        """Send a call exactly once, with the long timeout; hand back its result or its fault."""
        return self._attempt(self._order_call, service, method, args, options)

    def _attempt(
        self, call: RawCall, service: str, method: str, args: tuple[Any, ...], options: dict[str, Any]
    ) -> tuple[Any, Fault | None]:
        try:
            return call(service, method, *args, **options), None
        except self._failures as exc:
            return None, classify(exc)


def connect(endpoint: str, credentials: Credentials, subject: str, clock: Clock | None = None) -> Api:
    """Build the client for one operation on `subject`."""
    make, failures = _softlayer()
    return Api(
        call=make(endpoint, credentials, credentials.timeout_seconds, clock),
        order_call=make(endpoint, credentials, credentials.order_timeout_seconds, clock),
        endpoint=endpoint,
        subject=subject,
        failures=failures,
        clock=clock or SystemClock(),
        doubt_seconds=credentials.doubt_seconds,
    )


class Paced:
    """A transport that rate-limits its requests, including each page of a list.

    A rate limit fault slows down all users of the budget; the first one prints a notice.
    """

    def __init__(
        self, send: Callable[[Any], Any], budget: RequestBudget, failures: tuple[type[Exception], ...]
    ) -> None:
        self._send = send
        self._budget = budget
        self._failures = failures

    def __call__(self, request: Any) -> Any:
        """Send a request of the SoftLayer package."""
        self._budget.take()
        try:
            return self._send(request)
        except self._failures as exc:
            fault = classify(exc)
            if fault.kind is Kind.RATE_LIMIT and self._budget.refused(fault.text):
                sys.stderr.write(
                    f"the cloud is rate-limiting this API user ({fault.text}): the run waits and continues"
                    " more slowly; other programs of the same user share the limit\n"
                )
                sys.stderr.flush()
            raise


@functools.cache
def _softlayer() -> tuple[Callable[..., RawCall], tuple[type[Exception], ...]]:
    """Return the SoftLayer package's client builder, and everything its calls are known to raise."""
    import SoftLayer
    from SoftLayer.transports import XmlRpcTransport

    failures = (SoftLayer.SoftLayerError, ExpatError, XmlRpcError)

    def make(endpoint: str, credentials: Credentials, timeout: float, clock: Clock | None = None) -> RawCall:
        # The proxy is the environment's, except for the sandbox. ~/.softlayer may not redirect the calls.
        transport = XmlRpcTransport(
            endpoint_url=endpoint, timeout=(min(CONNECT_TIMEOUT_SECONDS, timeout), timeout), proxy=None
        )
        if (urlsplit(endpoint).hostname or "") in LOOPBACK_HOSTS:
            transport.client.trust_env = False
        auth = SoftLayer.BasicAuthentication(credentials.username, credentials.api_key)
        paced = Paced(transport, budget_of(endpoint, credentials.username, clock), failures)
        client = SoftLayer.BaseClient(auth=auth, transport=paced, config_file=os.devnull)
        call: RawCall = client.call
        return call

    return make, failures
