"""An account loses privileges without a broken object, and without a moment in which it has none."""

from typing import Any

import pytest

from providers.galera import DatabaseUserProvider, GaleraError
from tests.unit.providers.galera.fake_maria import FakeMaria, installed

KEY = ("app", "%")
SHOP = r"`my\_shop`.*"
ALL, LIST = {"my_shop.*": ["ALL"]}, {"my_shop.*": ["SELECT"]}
Declared = dict[str, list[str]]


@pytest.fixture
def maria(monkeypatch: pytest.MonkeyPatch) -> FakeMaria:
    return installed(monkeypatch)


def user(grants: Declared, password: str = "secret") -> dict[str, Any]:  # noqa: S107
    way = {"members": [], "port": 3306.0, "root_password": "root"}
    listed = [{"on": on, "privileges": privileges} for on, privileges in grants.items()]
    return {**way, "user": "app", "host": "%", "password": password, "grants": listed}


@pytest.mark.parametrize(
    ("kind", "old", "new", "advice"),
    [
        ("view", ALL, LIST, "on my_shop.*, write privileges: [CREATE VIEW, SELECT]"),
        ("trigger", ALL, LIST, "on my_shop.*, write privileges: [SELECT, TRIGGER]"),
        ("event", ALL, LIST, "on my_shop.*, write privileges: [EVENT, SELECT]"),
        ("trigger", {"my_shop.*": ["SELECT", "TRIGGER"]}, LIST, "[SELECT, TRIGGER]"),
        ("trigger", {"*.*": ["ALL"]}, LIST, "on my_shop.*, write"),
        ("trigger", {"my_shop.t": ["ALL"]}, {"my_shop.t": ["SELECT"]}, "on my_shop.t, write"),
    ],
)
def test_an_object_that_needs_the_privilege_stops_the_update(
    maria: FakeMaria, kind: str, old: Declared, new: Declared, advice: str
) -> None:
    DatabaseUserProvider().create(user(old))
    maria.objects[kind] = [("app@%", "my_shop", "o", "" if kind == "event" else "t")]
    maria.log.clear()
    with pytest.raises(GaleraError, match=f"{kind} `my_shop`.`o`") as refusal:
        DatabaseUserProvider().update("app@%", user(old), user(new, "another"))
    assert advice in str(refusal.value)
    assert all(statement.startswith(("SELECT", "SHOW")) for statement in maria.log)


@pytest.mark.parametrize(
    ("kind", "definer", "old", "new"),
    [
        ("trigger", "app@10.%", ALL, LIST),
        ("trigger", "app@%", ALL, {"my_shop.*": ["SELECT", "TRIGGER"]}),
        ("trigger", "app@%", ALL, {**LIST, "my_shop.t": ["TRIGGER"]}),
        ("trigger", "app@%", {**ALL, "other.*": ["ALL"]}, {**ALL, "other.*": ["SELECT"]}),
        ("trigger", "app@%", ALL, {"other.*": ["SELECT"]}),
        ("view", "app@%", {"my_shop.*": ["SELECT", "CREATE VIEW"]}, LIST),
    ],
    ids=["another definer", "kept", "kept on the table", "elsewhere", "no access left", "a view still works"],
)
def test_other_objects_do_not(
    maria: FakeMaria, kind: str, definer: str, old: Declared, new: Declared
) -> None:
    provider = DatabaseUserProvider()
    provider.create(user(old))
    maria.objects[kind] = [(definer, "my_shop", "o", "t")]
    provider.update("app@%", user(old), user(new))
    assert not provider.diff("app@%", provider.read("app@%", user(new)).outs or {}, user(new)).changes


def test_a_new_host_does_not_get_a_trigger_without_its_privilege(maria: FakeMaria) -> None:
    DatabaseUserProvider().create(user(ALL))
    maria.objects["trigger"] = [("app@%", "my_shop", "o", "t")]
    with pytest.raises(GaleraError, match=r"trigger `my_shop`.`o`.*\[SELECT, TRIGGER\]"):
        DatabaseUserProvider().create(user(LIST) | {"host": "10.%", "former_host": "%"})
    assert [*maria.grants] == [KEY]


def test_a_privilege_that_stays_is_never_revoked(maria: FakeMaria) -> None:
    DatabaseUserProvider().create(user(ALL))
    maria.log.clear()
    DatabaseUserProvider().update("app@%", user(ALL), user(LIST))
    assert maria.grants[KEY] == {SHOP: {"SELECT"}}
    assert not [statement for statement in maria.log if statement.startswith(("GRANT", "REVOKE ALL"))]


def test_an_interrupted_update_is_completed(maria: FakeMaria) -> None:
    DatabaseUserProvider().create(user(ALL))
    maria.grants[KEY][SHOP] = {"SELECT", "TRIGGER", "EVENT"}
    DatabaseUserProvider().update("app@%", user(ALL), user(LIST))
    assert maria.grants[KEY] == {SHOP: {"SELECT"}}
