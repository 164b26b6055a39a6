"""Privileges with which an account can exceed them: the warning, the default and that of WordPress."""

import re
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.settings import grants
from tests.unit.settings.config import SITE, sound, spoil

GRANT = "database.users[0].grants[0]"


@pytest.mark.parametrize(
    ("grant", "fix"),
    [
        ({}, ""),
        ({"privileges": ["ALL"]}, "write [SELECT, INSERT"),
        ({"on": "shop.orders", "privileges": ["all privileges"]}, "REFERENCES, SHOW VIEW]"),
        ({"privileges": ["SELECT", "create  view"]}, "remove CREATE VIEW"),
        ({"on": "*.*", "privileges": ["EVENT", "TRIGGER"]}, "remove TRIGGER, EVENT"),
        ({"privileges": ["SELECT"], "grantOption": True}, "remove the key"),
        ({"privileges": list(grants.OF_APPLICATION)}, ""),
        ({"on": "*.*", "privileges": ["ALL"], "grantOption": True}, ""),
    ],
)
def test_a_risky_grant_gets_a_warning_with_its_fix(grant: dict[str, Any], fix: str) -> None:
    warnings = sound(spoil({GRANT: {"on": "shop.*", **grant}})).warnings
    assert [fix in warning.text for warning in warnings] == ([True] if fix else [])


@pytest.mark.parametrize(
    ("on", "lacking"),
    [
        ("shop.*", set()),
        (
            "shop.orders",
            {"LOCK TABLES", "CREATE TEMPORARY TABLES", "CREATE ROUTINE", "ALTER ROUTINE", "EXECUTE"},
        ),
    ],
)
def test_a_grant_without_privileges_has_those_of_an_application(on: str, lacking: set[str]) -> None:
    (grant,) = sound(spoil({GRANT: {"on": on}})).database.users[0].grants
    assert set(grant.effective_privileges) == set(grants.OF_APPLICATION) - lacking


def test_the_manual_has_the_default_list() -> None:
    listed = re.findall(
        r"privileges:\s+\[([^]]*)", (Path(__file__).parents[3] / "docs/how-to/connect.md").read_text()
    )
    assert tuple(privilege.strip() for privilege in listed[-1].split(",")) == (
        *grants.OF_APPLICATION,
        "TRIGGER",
    )


@pytest.mark.parametrize(("written", "warned"), [(None, []), (["ALL"], ["wordpress.privileges"])])
def test_a_site_is_warned_of_like_a_user(written: list[str] | None, warned: list[str]) -> None:
    settings = sound(spoil({**SITE, "wordpress.privileges": written}))
    assert [warning.key for warning in settings.warnings] == warned
