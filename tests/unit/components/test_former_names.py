"""Programs written for earlier releases still run with the names that they use."""

import importlib
from pathlib import Path
from typing import Any

import pulumi
import pytest

from components.ground import Ground, ServiceHost
from components.stack import Onlooker, PlanCallback, deploy
from settings import Problem, Settings, lines, load, parse, release_series
from settings.checks import Check
from tests.unit.components.fake_engine import run
from tests.unit.components.stacks import Stacks
from tests.unit.settings.config import spoil

REFUSAL = Problem(key="database.image", text="is refused")
REFUSING = (Check(reads=(), find=lambda _: iter([REFUSAL])),)


def test_deploy_accepts_onlooker_and_returns_a_ground(tmp_path: Path) -> None:
    settings = Stacks(tmp_path).settings()
    seen: list[Settings] = []
    returned: list[Ground] = []
    former: dict[str, Any] = {"onlooker": lambda given, *_: seen.append(given)}
    run(lambda: returned.append(deploy(settings, **former)))
    assert seen == [settings]
    assert isinstance(returned[0], Ground)
    assert isinstance(returned[0].hosts["db-1"], ServiceHost)
    assert Onlooker is PlanCallback


def test_parse_accepts_further(tmp_path: Path) -> None:
    former: dict[str, Any] = {"further": REFUSING}
    problems = parse(spoil({}), "dev", tmp_path, **former)
    assert isinstance(problems, list)
    assert REFUSAL in problems


def test_load_accepts_further(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(importlib.import_module("settings.load"), "_read_all", lambda: spoil({}))
    former: dict[str, Any] = {"further": REFUSING}
    with pytest.raises(pulumi.RunError, match="is refused"):
        run(lambda: load("dev", root=tmp_path, **former))


def test_both_names_of_a_keyword_together_are_refused(tmp_path: Path) -> None:
    both: dict[str, Any] = {"further": REFUSING, "extra_checks": ()}
    with pytest.raises(TypeError, match="both extra_checks and its former name further"):
        parse(spoil({}), "dev", tmp_path, **both)


def test_lines_has_the_names_of_release_series() -> None:
    for name in ("NOTICE", "PRODUCTS", "Product", "Release", "concerns", "is_later", "runs", "way"):
        assert getattr(lines, name) is getattr(release_series, name)
    assert lines.Line is release_series.Series
