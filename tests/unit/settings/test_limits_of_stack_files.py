"""Every reader of stack files refuses an oversized one quickly, and accepts one at the limits."""

import json
import time
from pathlib import Path

import pytest

from galera_swarm.settings import stack_file
from galera_swarm.stack_yaml.limits import MOST_BYTES, MOST_LEVELS, MOST_VALUES
from galera_swarm.workstation.errors import ToolError
from galera_swarm.workstation.stack_endpoint import endpoint_of
from tests.unit.settings.config import problems_of, spoil


def chain(first: str, following: str, length: int) -> str:
    """Return a list of anchored values, in each of which ALIAS names the one before."""
    rest = (f"&a{n + 1} {following.replace('ALIAS', f'*a{n}')}" for n in range(length))
    return f"[&a0 {first}, {', '.join(rest)}]"


NINE = ", ".join(["ALIAS"] * 9)
OVERSIZED = {
    "nested lists": ("[" * 5000 + "]" * 5000, "32 levels, in line 2"),
    "one level too many": ("[" * (MOST_LEVELS - 1) + "]" * (MOST_LEVELS - 1), "32 levels"),
    "nested aliases": (chain("[x]", f"[{NINE}]", 9), "20,000, in line 2, with its aliases"),
    "merge keys": (chain("{a: 1}", f"{{<<: [{NINE}]}}", 9), "20,000"),
    "a chain of aliases": (chain("[x]", "[ALIAS]", 100), "32 levels"),
    "an alias of itself": ("&a [*a]", "32 levels"),
    "aliases of a long text": (chain("x" * 100_000, f"[{NINE}]", 1), "512 KiB"),
    "a long text": ("x" * MOST_BYTES, "512 KiB"),
    "a long list": (f"[{'1,' * 200_000}]", "20,000"),
    "JSON text, nested": (f"'{'[' * 100}{']' * 100}'", "32 levels"),
    "JSON text, nested beyond Python's stack": (f"'{'[' * 5000}{']' * 5000}'", "32 levels"),
    "JSON text, long": (f"'{json.dumps([1] * 50_000)}'", "20,000"),
}


def written(directory: Path, value: str) -> Path:
    file = directory / "Pulumi.prod.yaml"
    file.write_text(f"config:\n  galera-swarm:cloud: {value}\n")
    return file


@pytest.mark.parametrize("read", [stack_file.read, endpoint_of])
@pytest.mark.parametrize("case", OVERSIZED)
def test_a_file_past_a_limit_is_refused_by_name(tmp_path, read, case) -> None:
    value, limit = OVERSIZED[case]
    begun = time.thread_time()
    with pytest.raises((stack_file.StackFileError, ToolError), match=rf"prod\.yaml .* the limit of {limit}"):
        read(written(tmp_path, value))
    assert time.thread_time() - begun < 2


@pytest.mark.parametrize(
    "value",
    [
        "[" * (MOST_LEVELS - 2) + "]" * (MOST_LEVELS - 2),
        f"[{'1,' * (MOST_VALUES - 5)}]",
        f"[{'x' * (MOST_BYTES - 100)}]",
        chain("{a: 1}", "{<<: ALIAS, b: [1, 2]}", 10),
    ],
    ids=["levels", "values", "bytes", "aliases"],
)
def test_a_file_at_the_limits_is_read(tmp_path, value) -> None:
    assert isinstance(stack_file.read(written(tmp_path, value))["cloud"], list)


@pytest.mark.parametrize("typo", ["a: b: c", "a: 'open", "a: [open", "a: !!timestamp 2026-13-45", "a: \x01"])
def test_a_typo_after_the_endpoint_is_refused_too(tmp_path, typo) -> None:
    with pytest.raises(ToolError, match=r"prod\.yaml (is not valid YAML in line|has the control character)"):
        endpoint_of(written(tmp_path, f"{{endpoint: here}}\n  {typo}\n"))


@pytest.mark.parametrize("case", ["nested lists", "merge keys"])
def test_the_rules_within_a_file_have_the_same_limits(case) -> None:
    config = spoil({"monitoring.enabled": True, "monitoring.rules": f"groups: {OVERSIZED[case][0]}"})
    assert any("the limit of" in problem.text for problem in problems_of(config))
