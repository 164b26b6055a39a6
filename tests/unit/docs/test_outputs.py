"""The table of outputs.md names each output of a stack with everything on, and each key in it."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest

from tests.unit.components.stacks import EVERYTHING, Stacks

PAGE = (Path(__file__).resolve().parents[3] / "docs/reference/outputs.md").read_text()


def rows() -> dict[str, set[str]]:
    """Return, for each output in the table, everything between backticks in its row."""
    table = PAGE.partition("| Output | Content |")[2].partition("\n\n")[0].rstrip()
    found: dict[str, set[str]] = {}
    for line in table.splitlines()[2:]:
        _, names, content, _ = line.split("|")
        found |= {name: set(re.findall(r"`(\w+)`", content)) for name in re.findall(r"`(\w+)`", names)}
    return found


@pytest.fixture(scope="module")
def outputs(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Any]:
    stacks = Stacks(tmp_path_factory.mktemp("project"))
    replica = {
        "database.replicateFrom": {
            "host": "10.0.0.5",
            "user": "migrate",
            "password": "a-word",
            "authority": "none",
        }
    }
    return stacks.deployed(replica).outputs | stacks.deployed(EVERYTHING).outputs


def test_every_output_has_its_line(outputs: dict[str, Any]) -> None:
    assert set(outputs) == set(rows())


def test_every_key_of_a_services_output_is_named(outputs: dict[str, Any]) -> None:
    named = rows()
    unnamed = {
        name: missing
        for name, value in outputs.items()
        if isinstance(value, Mapping) and name not in ("topology", "databaseUserPasswords")
        if (missing := set(value) - named[name])
    }
    assert unnamed == {}
