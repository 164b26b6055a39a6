"""Servers that a stack's state does not know, as the account shows them."""

import json
import re
from collections.abc import Mapping
from typing import Any

import pytest

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.guests import __main__ as command
from galera_swarm.cli.operations.guests.left import GUEST_TYPE, left
from providers.softlayer.errors import CloudError, OrderDoubtError
from providers.softlayer.traces import second_state
from tests.contract.conftest import RunningCloud
from tests.contract.softlayer.harness import MARK, guest_props, guests
from tests.contract.stock import API_KEY, USERNAME

STACK = MARK.removeprefix("galera-swarm:")


@pytest.fixture
def state(cloud: RunningCloud, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return the ids of the guests that the stack's state knows."""
    known: list[str] = []
    given = {"endpoint": cloud.url, "username": USERNAME, "apiKey": API_KEY}

    def fake_pulumi(_environment: object, *words: str) -> str:
        servers = {"domain": "example.com"}
        output: Mapping[str, Any] = {
            "galera-swarm:cloud": {"value": json.dumps(given), "secret": True},
            "galera-swarm:servers": {"value": json.dumps(servers), "objectValue": servers, "secret": False},
        }
        if words[:2] == ("stack", "export"):
            output = {
                "deployment": {"resources": [{"type": GUEST_TYPE, "id": guest_id} for guest_id in known]}
            }
        return json.dumps(output)

    monkeypatch.setattr("galera_swarm.cli.client.stack.pulumi", fake_pulumi)
    return known


def test_what_the_state_does_not_know_is_named(
    cloud: RunningCloud, state: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    ours = guests().create(guest_props(cloud)).id
    guests().create(guest_props(cloud, hostname="other-1", mark="galera-swarm:other"))
    assert left(STACK) == [
        f"db-1.example.com (id {ours}): running and billed, with the stack's ownership tag"
    ]
    assert command.main(["left", "--stack", STACK]) == command.LEFT
    assert f"db-1.example.com (id {ours})" in capsys.readouterr().out
    state.append(str(ours))
    assert left(STACK) == []
    assert command.main(["left", "--stack", STACK]) == 0


def test_what_is_cancelled_is_not_left(cloud: RunningCloud, state: list[str]) -> None:
    made = guests().create(guest_props(cloud))
    guests().delete(made.id, dict(made.outs or {}))
    assert left(STACK) == []


def test_an_order_whose_server_does_not_show_is_left(
    cloud: RunningCloud, state: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    cloud.fault(method="placeOrder", kind="hide", seconds=3600.0)
    with pytest.raises(OrderDoubtError):
        guests(orderDoubtSeconds=0.5).create(guest_props(cloud))
    (line,) = left(STACK)
    assert re.fullmatch(r"db-1\.example\.com: pending in order [0-9]+ \(APPROVED\), and not listed yet", line)
    assert command.main(["left", "--stack", STACK]) == command.LEFT
    shown = capsys.readouterr().out
    assert line in shown
    assert "`galera-swarm up` adopts them, and `galera-swarm down` then cancels them" in shown


def test_a_server_that_is_being_made_is_left_once(cloud: RunningCloud, state: list[str]) -> None:
    cloud.fault(method="placeOrder", kind="provision-hold")
    with pytest.raises(CloudError):
        guests().create(guest_props(cloud, provision_timeout_minutes=0.0))
    assert [line.partition(" (")[0] for line in left(STACK)] == ["db-1.example.com"]


@pytest.mark.parametrize("fault", [{"kind": "hide", "seconds": 3600.0}, {"kind": "provision-hold"}])
def test_an_empty_state_adopts_no_server_that_is_on_its_way(cloud: RunningCloud, fault: Any) -> None:
    account, order = {"username": USERNAME, "apiKey": API_KEY}, guest_props(cloud)
    made = guests().create(order)
    guests().delete(made.id, dict(made.outs or {}))
    assert second_state(account, [order]) == ""
    cloud.fault(method="placeOrder", **fault)
    with pytest.raises(CloudError):
        guests(orderDoubtSeconds=0.5).create(guest_props(cloud, provision_timeout_minutes=0.0))
    assert "its servers exist (db-1.example.com)" in second_state(account, [order])


def test_an_order_of_other_names_is_not_ours(cloud: RunningCloud, state: list[str]) -> None:
    cloud.fault(method="placeOrder", kind="hide", seconds=3600.0, times=2)
    for name in ({"hostname": "web-1"}, {"domain": "other.example.com"}):
        with pytest.raises(OrderDoubtError):
            guests(orderDoubtSeconds=0.5).create(guest_props(cloud, **name))
    assert left(STACK) == []


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        (["--stack", STACK], "Missing argument"),
        (["left", "--stack", ""], "set but empty"),
        (["left", "--stack", STACK, "--stack", "other"], "given twice"),
        (["left", "--stak", STACK], "did you mean --stack?"),
    ],
)
def test_a_bad_command_line_is_no_all_clear(
    state: list[str], capsys: pytest.CaptureFixture[str], words: list[str], problem: str
) -> None:
    assert command.main(words) == command.BAD_USAGE
    assert problem in capsys.readouterr().err


@pytest.mark.parametrize(
    ("config", "missing"),
    [
        ({}, "has no galera-swarm:cloud"),
        ({"cloud": {"endpoint": "http://127.0.0.1:1", "username": "a", "apiKey": "b"}}, "servers.domain"),
    ],
)
def test_nobody_to_ask_is_no_all_clear(
    state: list[str],
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    config: dict[str, Any],
    missing: str,
) -> None:
    given = {f"galera-swarm:{name}": {"value": json.dumps(section)} for name, section in config.items()}
    monkeypatch.setattr("galera_swarm.cli.client.stack.pulumi", lambda *_: json.dumps(given))
    with pytest.raises(OperationError, match=missing):
        left(STACK)
    assert command.main(["left", "--stack", STACK]) == 1
    assert missing in capsys.readouterr().err
