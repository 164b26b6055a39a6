"""Tests that the cloud is checked along with the other rules, and only with valid settings."""

import runpy
from pathlib import Path
from typing import Any

import pulumi
import pytest

import components.public
from components import cloud_account
from components.cloud_account import CLOUD_ACCOUNT
from components.image_tags import IMAGE_TAGS
from galera_swarm.settings import Problem, Settings, parse
from tests.unit.settings.config import MISSING, TODAY, spoil

ROOT = Path(__file__).resolve().parents[3]


@pytest.fixture
def asked(monkeypatch: pytest.MonkeyPatch) -> list[tuple[str, str, str]]:
    """Return a cloud that refuses everybody, and who asked."""
    log: list[tuple[str, str, str]] = []

    def preflight(*credentials: str) -> tuple[str, str]:
        log.append(credentials)  # type: ignore[arg-type]
        return "cloud.apiKey", "the cloud refuses user operator with this key"

    monkeypatch.setattr(cloud_account, "preflight", preflight)
    return log


def found(changes: dict[str, Any]) -> dict[str, str | None]:
    outcome = parse(
        spoil(changes), "dev", Path("/nowhere"), secret_keys={"cloud"}, extra_checks=(CLOUD_ACCOUNT,)
    )
    assert not isinstance(outcome, Settings)
    return {problem.key: problem.value for problem in outcome if not problem.is_warning}


def test_cloud_problems_are_reported_with_all_others(
    asked: list[tuple[str, str, str]],
) -> None:
    problems = found({"servers.count": 0, "sevrers": {}})
    assert set(problems) == {"servers.count", "sevrers", "cloud.apiKey"}
    assert problems["cloud.apiKey"] is None, "a secret is not shown"
    assert asked == [("https://api.softlayer.com/xmlrpc/v3.1", "operator", "k3y-of-the-operator")]


@pytest.mark.parametrize(
    "changes",
    [
        {"cloud.apiKey": MISSING},
        {"cloud.username": MISSING},
        {"cloud.endpoint": "http://api.softlayer.com/xmlrpc/v3.1"},
        {"cloud.endpoint": 7},
        {"cloud.apiKey": {"secure": "v1:x:y"}, "servers.count": 0},
    ],
    ids=["no key", "no user", "no encryption", "no address", "a key that cannot be read"],
)
def test_a_cloud_that_cannot_be_asked_rightly_is_not_asked(
    asked: list[tuple[str, str, str]], changes: dict[str, Any]
) -> None:
    assert found(changes)
    assert asked == []


def test_the_program_asks_before_it_deploys(monkeypatch: pytest.MonkeyPatch) -> None:
    deployed: list[object] = []

    def load(stack: str, *, root: Path, extra_checks: tuple[object, ...]) -> str:
        assert (stack, root, extra_checks) == ("dev", ROOT, (CLOUD_ACCOUNT, IMAGE_TAGS))
        return "the settings"

    monkeypatch.setattr(pulumi, "get_stack", lambda: "dev")
    monkeypatch.setattr(components.public, "load", load)
    monkeypatch.setattr(components.public, "deploy", lambda given, **_: deployed.append(given))
    runpy.run_path(str(ROOT / "__main__.py"))
    assert deployed == ["the settings"]


def test_an_address_that_does_not_answer_is_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cloud_account, "preflight", lambda *_: ("cloud.endpoint", "does not answer"))
    outcome = parse(spoil({}), "dev", Path("/nowhere"), extra_checks=(CLOUD_ACCOUNT,), today=TODAY)
    assert isinstance(outcome, list)
    assert outcome[-1] == Problem(
        key="cloud.endpoint", value='"https://api.softlayer.com/xmlrpc/v3.1"', text="does not answer"
    )
