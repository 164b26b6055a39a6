"""Privileges with which an account can exceed them: the warning, the default and that of WordPress."""

import re
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.settings import grants, site_privileges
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


def account(privilege: str, name: str = "wordpress-sql-wordpress-any") -> dict[str, Any]:
    outputs = {"user": "wordpress", "grants": [{"on": "wordpress.*", "privileges": [privilege]}]}
    return {"type": "pulumi-python:dynamic/galera:DatabaseUser", "urn": f"urn::{name}", "outputs": outputs}


COMPONENT = {"type": "galera-swarm:galera:SqlObjects", "urn": "urn::wordpress-sql"}
DECLARED = {**COMPONENT, "outputs": {"declaredUsers": {"wordpress@%": account("ALL")["outputs"]["grants"]}}}


@pytest.mark.parametrize(
    ("state", "written", "expected"),
    [
        ([], None, grants.OF_APPLICATION),
        ([account("ALL", "sql-wordpress-any")], None, grants.OF_APPLICATION),
        ([COMPONENT], None, grants.OF_APPLICATION),
        ([COMPONENT, account("ALL")], None, ("ALL",)),
        ([DECLARED, account("SELECT")], None, ("ALL",)),
        ([DECLARED, account("ALL")], ["SELECT"], ("SELECT",)),
    ],
    ids=["new", "another user", "interrupted", "early release", "drift after a refresh", "asked for"],
)
def test_a_running_site_loses_no_privilege_unasked(
    state: list[dict[str, Any]], written: list[str] | None, expected: tuple[str, ...]
) -> None:
    raw = spoil({**SITE, "wordpress.privileges": written})
    settings = sound(raw, privileges=site_privileges.deployed(state))
    assert settings.wordpress.privileges == expected
    assert [warning.key for warning in settings.warnings] == ["wordpress.privileges"] * ("ALL" in expected)
