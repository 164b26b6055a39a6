"""A user whose host changes keeps its generated password, and its new account knows the former one."""

from copy import copy

import pytest

from galera_swarm.settings.changes import RECORD
from tests.unit.components.changed_stack import ONE, changed
from tests.unit.components.fake_engine import FakeEngine
from tests.unit.components.stacks import PASSWORD, USER, Stacks, touched


def with_accounts(*accounts: str) -> dict[str, object]:
    users = [dict(zip(("name", "host"), account.split("@"), strict=True)) for account in accounts]
    return {**ONE, "database.users": users}


def generated(engine: FakeEngine) -> list[str]:
    return sorted(password.name for password in engine.of_type(PASSWORD) if password.operation == "create")


@pytest.mark.parametrize("others", [(), ("app@localhost", "app-x@%")])
def test_a_narrowed_host_keeps_the_password(stacks: Stacks, others: tuple[str, ...]) -> None:
    keys = with_accounts("app@10.%", *others)
    engine, asked = changed(stacks, stacks.deployed(with_accounts("app@%", *others)), keys)
    assert (generated(engine), asked) == ([], "user app@% is deleted")
    assert engine[USER, "sql-app-10.any"].plain["former_host"] == "%"
    assert not any(name.startswith((USER, PASSWORD)) for name in touched(changed(stacks, engine, keys)[0]))


@pytest.mark.parametrize(
    ("before", "after", "new"),
    [
        (["app@%"], ["app@%", "app@10.%"], ["app-10.any"]),
        (["app@%"], ["app@10.%", "app@11.%"], ["app-10.any", "app-11.any"]),
        (["app@10.%", "app@11.%"], ["app@%"], ["app-any"]),
        (["app-x@%"], ["app@%"], ["app-any"]),
    ],
)
def test_an_account_without_one_predecessor_is_new(stacks: Stacks, before, after, new) -> None:
    engine, _ = changed(stacks, stacks.deployed(with_accounts(*before)), with_accounts(*after))
    assert generated(engine) == [f"sql-{name}-password" for name in new]
    assert not any(user.plain.get("former_host") for user in engine.of_type(USER))


@pytest.mark.parametrize(("host", "former"), [("%", None), ("10.%", "%"), ("11.%", "%")])
def test_the_password_survives_a_refused_change(stacks: Stacks, host: str, former: str | None) -> None:
    first = stacks.deployed(with_accounts("app@%"))
    narrowed, _ = changed(stacks, first, with_accounts("app@10.%"))
    refused, kept = copy(narrowed), (USER, RECORD)
    refused.shown = first.shown
    refused.registered = {urn: it for urn, it in narrowed.registered.items() if it.type not in kept}
    refused.registered |= {urn: it for urn, it in first.registered.items() if it.type in kept}
    engine, _ = changed(stacks, refused, with_accounts(f"app@{host}"))
    assert generated(engine) == []
    assert engine[USER, f"sql-app-{host.replace('%', 'any')}"].plain.get("former_host") == former
