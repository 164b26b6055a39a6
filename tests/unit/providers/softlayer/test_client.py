"""The client's retries, their time limits, and its rate limiting."""

from typing import Any

import pytest
from SoftLayer import SoftLayerAPIError
from SoftLayer.exceptions import TransportError

from providers.softlayer import errors
from providers.softlayer.client import Api, Paced, connect
from providers.softlayer.credentials import Credentials
from providers.softlayer.request_budget import RequestBudget
from tests.unit.providers.softlayer.fakes import FAILURES, REFUSALS, FakeClock


class FakeCall:
    """A call that fails `failures` times, then succeeds."""

    def __init__(self, failures: int, exc: Exception) -> None:
        self.failures = failures
        self.exc = exc
        self.count = 0

    def __call__(self, service: str, method: str, *args: Any, **options: Any) -> Any:
        self.count += 1
        if self.count <= self.failures:
            raise self.exc
        return "answer"


def api_with(call: FakeCall, clock: FakeClock) -> Api:
    return Api(
        call=call,
        order_call=call,
        endpoint="https://api.example.com/xmlrpc/v3.1",
        subject="guest db-1",
        failures=FAILURES,
        clock=clock,
        doubt_seconds=1,
    )


@pytest.mark.parametrize("name", ["rate limit", "429", "500", "lost before commit"])
def test_transient_errors_are_retried(name: str) -> None:
    call = FakeCall(4, REFUSALS[name])
    assert api_with(call, FakeClock()).call("reading it", "Account", "getObject") == "answer"
    assert call.count == 5


@pytest.mark.parametrize("name", ["capacity", "no such price", "bad key"])
def test_permanent_errors_are_not_retried(name: str) -> None:
    call = FakeCall(1, REFUSALS[name])
    with pytest.raises(errors.CloudError):
        api_with(call, FakeClock()).call("reading it", "Account", "getObject")
    assert call.count == 1


@pytest.mark.parametrize(
    ("name", "error", "least", "most"),
    [
        ("rate limit", errors.RateLimitError, 500, 600),
        ("500", errors.BrokenCallError, 80, 120),
    ],
)
def test_retries_time_out(name: str, error: type[Exception], least: float, most: float) -> None:
    clock = FakeClock()
    with pytest.raises(error) as raised:
        api_with(FakeCall(10**6, REFUSALS[name]), clock).call("reading it", "Account", "getObject")
    assert least <= clock.now <= most
    assert raised.value.__cause__ is REFUSALS[name]


def test_waits_grow_and_differ() -> None:
    clock = FakeClock()
    api_with(FakeCall(5, REFUSALS["rate limit"]), clock).call("reading it", "Account", "getObject")
    assert len(set(clock.sleeps)) == 5
    assert all(0.5 * 2**n * 0.5 <= pause <= 0.5 * 2**n for n, pause in enumerate(clock.sleeps))


@pytest.mark.parametrize("exc", [TransportError(0, "reset"), SoftLayerAPIError("SoftLayer_Exception", "x")])
def test_once_never_retries(exc: Exception) -> None:
    call = FakeCall(1, exc)
    result, fault = api_with(call, FakeClock()).once("Product_Order", "placeOrder", {})
    assert (result, call.count) == (None, 1)
    assert fault is not None


def test_a_rate_limit_is_reported_once(capsys: pytest.CaptureFixture[str]) -> None:
    def refuse(request: Any) -> Any:
        raise request

    clock = FakeClock()
    send = Paced(refuse, RequestBudget(clock=clock), FAILURES)
    text = "Rate limit of 5 requests for every 1 second(s) exceeded."
    for _ in range(3):
        with pytest.raises(SoftLayerAPIError):
            send(SoftLayerAPIError("SoftLayer_Exception_WebService_RateLimitExceeded", text))
    stderr = capsys.readouterr().err
    assert stderr.count("\n") == 1
    assert "is rate-limiting this API user (Rate limit of 5 requests" in stderr
    assert clock.now >= 2, "after a refusal the rest of that second is let pass"


def test_an_endpoint_that_nobody_serves_is_named() -> None:
    clock = FakeClock()
    api = connect(
        "http://127.0.0.1:1/xmlrpc/v3.1", Credentials(username="u", api_key="secret-key"), "guest x", clock
    )
    with pytest.raises(errors.UnavailableError, match=r"no connection to http://127\.0\.0\.1:1") as raised:
        api.call("reading it", "Account", "getObject")
    assert clock.now <= 30
    assert "secret-key" not in str(raised.value)


@pytest.mark.parametrize(
    "answer", [None, "", {}, "text", [None], [{"hostname": "db-1"}], [{"id": 1}, "text"]]
)
def test_a_malformed_response_is_not_taken_for_an_empty_list(answer: Any) -> None:
    api = api_with(FakeCall(0, ValueError()), FakeClock())
    api._call = lambda *_, **__: answer  # type: ignore[assignment]
    with pytest.raises(
        errors.BrokenCallError, match="guest db-1: looking failed: the API's answer has an unexpected format"
    ):
        api.listing("looking", "Account", "getVirtualGuests", mask="id", filters=None)


@pytest.mark.parametrize("answer", [[], [{"id": 1}]])
def test_a_well_formed_list_is_returned(answer: list[dict[str, Any]]) -> None:
    api = api_with(FakeCall(0, ValueError()), FakeClock())
    api._call = lambda *_, **__: answer  # type: ignore[assignment]
    assert api.listing("looking", "Account", "getVirtualGuests", mask="id", filters=None) == answer
