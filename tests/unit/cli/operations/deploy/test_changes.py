"""Tests what `preview` shows of Pulumi's plan."""

from typing import Any

import pytest

from galera_swarm.cli.operations.deploy.changes import UNKNOWN, screen
from tests.printed import piped
from tests.unit.cli.operations.deploy.plan_steps import DYNAMIC, GUEST, SERVICE, SYNCED, guest, step


def shown(*steps: dict[str, Any], messages: tuple[str, ...] = ()) -> list[str]:
    lines = screen({"steps": list(steps), "diagnostics": [{"message": f"{line}\n"} for line in messages]})
    return [line for line in piped(*lines[2:]) if line]


def test_no_change_is_one_line() -> None:
    same = step("same", GUEST, "db-1", new=guest(1))
    assert screen({"steps": [same]}) == ["`galera-swarm up` would change nothing"]
    cost = "the stack, before tax: 109.50 USD per month, as before"
    assert screen({"steps": [same], "diagnostics": [{"message": f"{cost}\n"}]})[1:] == [cost]


def test_similar_items_share_one_line_and_one_price() -> None:
    numbers = range(1, 28)
    orders = [step("create", GUEST, f"db-{number}", new=guest(number)) for number in numbers]
    checks = [step("create", SYNCED, f"galera-{number}-synced", new={"triggers": []}) for number in numbers]
    services = [step("create", SERVICE, f"galera-{number}", new={}) for number in numbers]
    prices = [f"db-{number}.x.org would be ordered: 0.1 USD per hour" for number in numbers]
    assert shown(*orders, *checks, *services, messages=(*prices, "27 to order: 2.7 USD per hour")) == [
        "+ 27 servers db-1 … db-27 ordered, 0.1 USD per hour each",
        "+ 27 members galera-1 … galera-27 new",
        "27 to order: 2.7 USD per hour",
        "and 27 supporting resources; to list them: galera-swarm preview --raw",
    ]


def test_a_range_of_names_hides_no_gap() -> None:
    orders = [step("create", GUEST, f"db-{number}", new=guest(number)) for number in (1, 2, 4, 5)]
    assert shown(*orders) == ["+ 4 servers db-1, db-2, db-4, db-5 ordered"]


def test_a_changed_and_a_cancelled_server_show_what_they_change_of_the_price() -> None:
    messages = (
        "db-1.x.org would be resized: +14.60 USD per month",
        "db-3.x.org would be cancelled: -36.50 USD per month",
        "db-4.x.org would be ordered: at an unknown price",
    )
    steps = (
        step("update", GUEST, "db-1", guest(1, memory_mb=4096), guest(1, memory_mb=8192)),
        step("delete", GUEST, "db-3", guest(3)),
        step("create", GUEST, "db-4", new=guest(4)),
    )
    assert shown(*steps, messages=messages) == [
        "+ server db-4 ordered, at an unknown price",
        "- server db-3 cancelled, -36.50 USD per month",
        "~ server db-1 reboots: memoryMb 4096 → 8192, +14.60 USD per month",
    ]


@pytest.mark.parametrize(
    ("change", "line"),
    [
        (
            step("update", GUEST, "db-1", guest(1, memory_mb=4096), guest(1, memory_mb=8192)),
            "~ server db-1 reboots: memoryMb 4096 → 8192",
        ),
        (
            step("update", GUEST, "db-1", guest(1), guest(1, notes="new", tags=UNKNOWN)),
            "~ server db-1 notes none → new, tags none → ?",
        ),
        (step("replace", GUEST, "db-1", guest(1), guest(1)), "± server db-1 cancelled and ordered again"),
        (
            step("create-replacement", GUEST, "db-1", new=guest(1)),
            "± server db-1 cancelled and ordered again",
        ),
        (step("delete", GUEST, "db-1", guest(1)), "- server db-1 cancelled"),
        (step("delete", SYNCED, "galera-3-synced", {}), "- member galera-3 deleted"),
        (
            step("update", SYNCED, "galera-1-synced", {"triggers": ["a"]}, {"triggers": ["b"]}),
            "~ member galera-1 restarts",
        ),
        (
            step("replace", "docker:index/serviceConfig:ServiceConfig", "galera-my-cnf", {}, {}),
            "~ file galera-my-cnf new content",
        ),
        (step("update", SERVICE, "mine", {}, {}), "~ service mine changed"),
        (step("update", SERVICE, "mine", {"taskSpec": 1}, {"taskSpec": 2}), "~ service mine restarts"),
        (step("replace", "docker:index/network:Network", "network", {}, {}), "± network network replaced"),
        (
            step("create", f"{DYNAMIC}galera:DatabaseUser", "sql-a", new={"user": "a", "host": "%"}),
            "+ user a@% new",
        ),
    ],
)
def test_changes_are_described_in_the_users_terms(change: dict[str, Any], line: str) -> None:
    assert shown(change) == [line]


def test_a_readiness_check_that_only_gains_managers_restarts_nothing() -> None:
    asked = step("update", SYNCED, "galera-1-synced", {"triggers": [1]}, {"triggers": [1], "managers": 5})
    assert shown(asked) == ["and 1 supporting resources; to list them: galera-swarm preview --raw"]


def test_existing_servers_are_neither_ordered_nor_cancelled() -> None:
    existing = f"{DYNAMIC}existing:ExistingServer"
    lines = shown(step("create", existing, "db-4", new={}), step("delete", existing, "db-3"))
    assert lines == ["+ existing server db-4 prepared", "- existing server db-3 cleaned up; its data stays"]
