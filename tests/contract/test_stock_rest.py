"""The stock SoftLayer package works on the sandbox over REST as it does over XML-RPC."""

import json
import urllib.error
import urllib.request
from base64 import b64encode
from pathlib import Path
from typing import Any

import pytest
import SoftLayer

from tests.contract.conftest import PUBLIC_KEY, RunningCloud
from tests.contract.stock import API_KEY, USERNAME, place, ready, wanted


@pytest.fixture
def rest(cloud: RunningCloud, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> SoftLayer.API.BaseClient:
    """Return a client built from a config file, which picks REST because of the endpoint's path."""
    for name in ("SL_USERNAME", "SL_API_KEY", "https_proxy", "HTTPS_PROXY"):
        monkeypatch.delenv(name, raising=False)
    config = tmp_path / "rest.conf"
    account = f"username = {USERNAME}\napi_key = {API_KEY}"
    config.write_text(f"[softlayer]\n{account}\nendpoint_url = {cloud.rest_url}\ntimeout = 10\n")
    client = SoftLayer.create_client_from_env(config_file=str(config))
    assert client.transport.endpoint_url == cloud.rest_url
    return client


def test_the_life_of_a_guest_over_rest(cloud: RunningCloud, rest: SoftLayer.API.BaseClient) -> None:
    key = SoftLayer.SshKeyManager(rest).add_key(PUBLIC_KEY, "deploy")
    manager = SoftLayer.VSManager(rest)
    guest_id = place(rest, "web", sshKeys=[{"id": key["id"]}])
    ready(rest, guest_id)
    manager.edit(guest_id, hostname="front", tags="blue", userdata="größe €")
    guest = manager.get_instance(guest_id)
    assert (guest["hostname"], guest["userData"]) == ("front", [{"value": "größe €"}])
    assert [each["id"] for each in manager.list_instances(hostname="front", tags=["blue"])] == [guest_id]
    assert rest.call("Virtual_Guest", "powerOff", id=guest_id) is True
    assert cloud.driver.nodes[guest_id].state == "HALTED"
    assert manager.cancel_instance(guest_id) is True


def test_listings_are_paged_and_counted_over_rest(rest: SoftLayer.API.BaseClient) -> None:
    for number in range(5):
        place(rest, f"page-{number}")
    found = list(rest.iter_call("Account", "getVirtualGuests", mask="mask[hostname]", limit=2))
    assert [guest["hostname"] for guest in found] == [f"page-{number}" for number in range(5)]
    page = rest.call("Account", "getVirtualGuests", mask="mask[id]", limit=2, offset=4)
    assert (len(page), page.total_count) == (1, 5)


def ask(
    cloud: RunningCloud, verb: str, path: str, *, key: str = API_KEY, body: Any = None
) -> tuple[int, Any]:
    """Return the status and answer of a request, as a client of another language sends it."""
    headers = {"Authorization": "Basic " + b64encode(f"{USERNAME}:{key}".encode()).decode()}
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"{cloud.rest_url}/{path}", data=data, method=verb, headers=headers)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(request, timeout=10) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def test_the_verb_stands_for_the_method(cloud: RunningCloud) -> None:
    """softlayer-go and Terraform name no method for these."""
    status, made = ask(cloud, "POST", "SoftLayer_Virtual_Guest.json", body={"parameters": [wanted()]})
    assert status == 200
    path = f"SoftLayer_Virtual_Guest/{made['id']}.json"
    ready(cloud.client(), made["id"])
    assert ask(cloud, "PUT", path, body={"parameters": [{"notes": "kept"}]}) == (200, True)
    assert ask(cloud, "GET", f"{path}?objectMask=notes") == (200, {"notes": "kept"})
    assert ask(cloud, "GET", "SoftLayer_Account/VirtualGuests.json?objectMask=notes") == (
        200,
        [{"notes": "kept"}],
    )
    assert ask(cloud, "DELETE", path) == (200, True)


@pytest.mark.parametrize(
    ("path", "key", "status", "code", "message"),
    [
        ("SoftLayer_Account.json", "wrong", 401, "InvalidLegacyToken", "Invalid API token."),
        ("SoftLayer_Virtual_Guest/1.json", API_KEY, 404, "ObjectNotFound", "Unable to find object"),
        (
            "SoftLayer_Account/getNothing.json",
            API_KEY,
            500,
            "Public",
            "The sandbox does not implement the method",
        ),
        ("SoftLayer_Account.xml", API_KEY, 500, "WebService_BadRequest", "response format xml"),
        ("SoftLayer_Account.json?objectFilter={", API_KEY, 500, "WebService_BadRequest", "not well formed"),
        ("SoftLayer_Account.json?resultLimit=x", API_KEY, 500, "WebService_BadRequest", "result limit"),
        ("SoftLayer_Account.json?objectMask=mask[", API_KEY, 500, "WebService_ObjectMask", "not well formed"),
    ],
)
def test_refusals_have_a_status_a_code_and_a_message(
    cloud: RunningCloud, path: str, key: str, status: int, code: str, message: str
) -> None:
    found, answer = ask(cloud, "GET", path, key=key)
    assert (found, answer["code"]) == (status, f"SoftLayer_Exception_{code}")
    assert message in answer["error"]


def test_a_fault_script_breaks_rest_as_well(cloud: RunningCloud, rest: SoftLayer.API.BaseClient) -> None:
    cloud.fault(kind="rate-limit", method="getObject")
    with pytest.raises(SoftLayer.SoftLayerAPIError, match="Rate limit"):
        rest.call("Account", "getObject")
    assert cloud.call_count("Account", "getObject") == 1
